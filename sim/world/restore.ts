import type { Step } from '../plan/plan.ts';
import type { Machine } from './machine.ts';
import { minVoters, OlderCopy } from './older-copy.ts';
import type { World } from './world.ts';

const lookUs = 250_000;
/** Looks at a running node that has not noticed its older copy, after which an operator empties its disk. */
const patience = 12;

/** Moves a step `restore` to the time of its copy. The copy is not older than the world. */
export function fromItsCopy(step: Step): Step {
  const { atMs, action } = step;
  if (action.kind !== 'restore') return step;
  const agoMs = Math.min(atMs, action.agoMs);
  return { ...step, atMs: atMs - agoMs, action: { ...action, agoMs } };
}

/**
 * Stops the node for a moment and copies its data directory, as docs/recovery.md says. After `agoMs` the node crashes
 * and gets the copy back. It starts `forMs` later.
 */
export function restoreLater(world: World, machine: Machine, agoMs: number, forMs: number): void {
  const { queue, counts } = world;
  const putBack = copyOf(machine);
  // Until its time has come, which may be after the faults have ended.
  counts.abandoned.push('restore');
  queue.after(agoMs * 1000, () => {
    if (world.isHealed) return;
    counts.abandoned.splice(counts.abandoned.indexOf('restore'), 1);
    const nodes = [machine.index];
    const witnesses = world.machines.flatMap(({ process, isPaused }) => {
      // A paused node still believes that it hears what it heard before.
      if (process === undefined || isPaused || !process.connections.isOpen(machine.id)) return [];
      return process.node.partition.protocol.detector.isHeard(machine.id, process.clock.monotonicMs()) ? process : [];
    });
    const isSurvivable = !world.isChanging && world.canSpare(nodes) && !world.mayFound(nodes);
    // A liar may have spoiled the signatures by which it would know its own later adverts.
    const isHonest = !machine.isRewritten && !world.observer.attackers.has(machine.id);
    if (putBack === undefined || !isSurvivable || witnesses.length === 0 || !isHonest) {
      counts.abandoned.push('restore');
      return;
    }
    world.noteFault(forMs);
    machine.crash();
    counts.restores++;
    world.trace.event('restore', machine.index, agoMs);
    putBack();
    const copy = new OlderCopy(witnesses);
    machine.olderCopy = copy;
    queue.after(Math.max(1, forMs * 1000), () => machine.start());
    watch(world, machine, copy, patience);
  });
}

function copyOf(machine: Machine): (() => void) | undefined {
  if ((machine.replica?.raft.configuration.voters.length ?? 0) < minVoters || machine.isRewritten) return undefined;
  machine.crash({ isPowerLost: false });
  const putBack = machine.isWhole ? machine.disk.copy() : undefined;
  machine.start();
  return putBack;
}

function watch(world: World, machine: Machine, copy: OlderCopy, looks: number): void {
  if (machine.olderCopy !== copy) return;
  if (looks > 0) return world.queue.after(lookUs, () => watch(world, machine, copy, looks - Number(machine.isUp)));
  world.noteFault(0);
  machine.damage('lose');
  machine.olderCopy = undefined;
  machine.start();
}
