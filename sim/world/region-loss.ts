import { isJoint } from '../../src/raft/configuration.ts';
import { isQuorum } from '../invariants/quorums.ts';
import type { Action, Plan, Step } from '../plan/plan.ts';
import { nodesIn } from '../plan/regions.ts';
import { hold } from '../violation.ts';
import { workingLeader, write } from './expectations.ts';
import type { World } from './world.ts';

/** The time in which a write is acknowledged again. */
const dueMs = 3000;
/** Time after which an earlier fault has no effect any more. */
const aftermathMs = 3000;
const lookMs = 50;

/**
 * After the loss of a region another one leads and takes writes within 3 s, if nothing else fails (docs/deploy.md,
 * "Regions"). Call it before the steps are scheduled. It watches each step that takes a whole region away, and is
 * alone.
 */
export function watchRegionLosses(world: World, plan: Plan): void {
  if (plan.regions === undefined || !isOrdinary(plan)) return;
  for (const step of plan.steps) {
    const lost = Object.keys(plan.regions.nodes).find((region) => takesAway(step.action, nodesIn(plan.regions, region)));
    const isWhole = step.forMs > dueMs && step.atMs + dueMs < plan.faultyMs;
    if (lost === undefined || !isWhole || plan.steps.some((other) => other !== step && disturbs(other, step))) continue;
    const others = world.indices.filter((node) => !nodesIn(plan.regions, lost).includes(node));
    world.queue.after(step.atMs * 1000, () => watch(world, lost, others));
  }
}

/** The default timeouts, round trips of a tenth of the election timeout at most, and nothing else that is slow. */
function isOrdinary({ regions, links = [], network, disk, timeouts, work, limits, steps }: Plan): boolean {
  const longestUs = Math.max((regions?.rttMs ?? 0) * 500, network.maxDelayUs, ...links.map(({ delayUs }) => delayUs));
  const isQuick = longestUs <= 50_000 && disk.maxWriteUs <= 20_000 && network.lossChance + network.tailChance === 0;
  return isQuick && (timeouts ?? work ?? limits) === undefined && steps.every(({ on }) => on === undefined);
}

function takesAway(action: Action, nodes: readonly number[]): boolean {
  const isRegion = (who: readonly unknown[] = []): boolean => who.length === nodes.length && nodes.every((node) => who.includes(node));
  if (action.kind === 'split') return action.groups.length === 2 && isRegion(action.groups[0]) && action.groups[1]?.join() === 'others';
  return (action.kind === 'crash' || action.kind === 'kill' || action.kind === 'pause') && isRegion(action.who);
}

function disturbs({ atMs, forMs, action: { kind } }: Step, loss: Step): boolean {
  if (kind === 'prefer' || kind === 'upgrade') return false;
  const lastsMs = kind === 'transfer' ? 1000 : kind === 'members' || (kind === 'drift' && forMs === 0) ? Infinity : forMs + aftermathMs;
  return atMs <= loss.atMs + dueMs && atMs + lastsMs > loss.atMs;
}

function watch(world: World, region: string, others: readonly number[]): void {
  const { queue, machines } = world;
  const leader = workingLeader(world);
  const configuration = leader === undefined ? undefined : world.replica(leader)?.raft.configuration;
  const isLeft = (id: string): boolean => machines.some((one) => one.id === id && others.includes(one.index) && one.isUp && one.isWhole);
  // A cluster that survives only a zone, or whose voters are changing, has promised nothing.
  if (configuration === undefined || isJoint(configuration) || world.isChanging || !isQuorum(configuration, isLeft)) return;
  const fromUs = queue.nowUs;
  let isWritten = false;
  const look = (): void => {
    const now = workingLeader(world);
    const isOver = queue.nowUs - fromUs >= dueMs * 1000;
    if (isWritten || isOver)
      return hold(
        isWritten,
        'a-lost-region-is-replaced',
        () => `3 s after the loss of region ${region}, ${now === undefined ? 'no node leads' : 'no write was acknowledged'}`,
      );
    if (now !== undefined && others.includes(now))
      write(world, now, ({ ok }) => {
        isWritten ||= ok;
      });
    return queue.after(lookMs * 1000, look);
  };
  queue.after(lookMs * 1000, look);
}
