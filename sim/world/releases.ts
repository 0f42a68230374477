import { newestVersion } from '../../src/state/versions.ts';
import { hold } from '../violation.ts';
import type { Machine } from './machine.ts';
import type { World } from './world.ts';

// An earlier release is this program with `knownVersion`: it has the rules of all earlier state versions, and stops at
// a command of a later one.

const lookUs = 250_000;

/** Stops the node, to start it as the release whose newest state version is this one. */
export function install(world: World, machine: Machine, release: number): void {
  machine.crash({ isPowerLost: false });
  world.counts.releasesInstalled++;
  world.trace.event('install', machine.index, release);
  machine.release = release;
}

/** Begins a step that gives the node another release. Returns its end. On the way back it takes the leader's state. */
export function beginInstall(world: World, machine: Machine, release: number, forMs: number): () => void {
  if (release >= machine.release) {
    install(world, machine, release);
    return () => machine.start();
  }
  machine.replica?.repair.goBack();
  // Also if the faults end meanwhile, because the node serves nothing until its restart.
  world.queue.after(Math.max(1, forMs * 1000), () => {
    install(world, machine, world.isHealed ? machine.release : release);
    machine.start();
  });
  return () => {};
}

/**
 * Gives the newest release to each node that has met a later command or state than it knows, such as a learner that was
 * away. It has stopped then, and waits for its operator.
 */
export function upgradeStragglers(world: World): void {
  for (const machine of world.machines) {
    if (machine.process?.isOutdated !== true && (machine.replica?.state.version ?? 0) <= machine.release) continue;
    world.noteFault(0);
    install(world, machine, newestVersion);
    machine.start();
  }
  world.queue.after(lookUs, () => upgradeStragglers(world));
}

/**
 * Asks the nodes to finish an upgrade until they have done so, and leaves out the voters that are down. If it is due,
 * that must be before the step ends.
 */
export function finishUpgrade(world: World, nodes: readonly number[], goal: number, isDue: boolean): (() => void) | undefined {
  const behind = (): readonly number[] => nodes.filter((node) => (world.replica(node)?.state.version ?? 0) < goal);
  const ask = (): void => {
    lookAtStatus(world);
    for (const replica of behind().flatMap((node) => world.replica(node) ?? [])) {
      const without = world.machines.filter(({ id, isUp }) => !isUp && replica.raft.configuration.voters.includes(id)).map(({ id }) => id);
      for (const id of without) world.releases.leftOut.add(id);
      replica.requests.upgrade({ without }, undefined, () => {});
    }
    if (behind().length > 0) world.queue.after(500_000, ask);
  };
  ask();
  if (!isDue) return undefined;
  return () => hold(behind().length === 0, 'upgrades-are-finished', () => `n${(behind()[0] ?? 0) + 1} still has an earlier state version`);
}

/** Notes the members that `upgrade status` shows as heard. */
function lookAtStatus(world: World): void {
  const leader = world.leader === undefined ? undefined : world.replica(world.leader);
  if (leader === undefined) return;
  const { term } = leader.raft;
  leader.requests.upgrade(undefined, undefined, (answer) => {
    if (!answer.ok || leader.raft.term !== term) return;
    const index = leader.raft.status().lastIndex;
    for (const { node, knows } of answer.value.known)
      if (knows > 0 && world.releases.heard.get(node)?.term !== term) world.releases.heard.set(node, { term, index });
  });
}
