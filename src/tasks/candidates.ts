import type { AgentId } from '../core/ids.ts';
import type { Registry } from '../registry/registry.ts';
import { isFreeOfCharge } from './batches.ts';
import { closedUntilTs } from './gates/all.ts';
import { exhaustionOf } from './gates/batch-budget.ts';
import type { GateTables } from './gates/gate.ts';
import { type GroupIndex, maxGroups, minIndexed, type OpenGroups, type PendingGroup } from './open-groups.ts';
import type { PendingView } from './pending-tasks.ts';
import type { DemandEntry, RoundFacts } from './workers.ts';

// Chooses the groups of pending tasks that one round of the scheduler examines.

/**
 * Limit of what one round looks up to find the agents for tasks, some 10 ms. Thousands of agents may wait for work
 * while thousands of tasks have requirements that none of them satisfies. The next round goes on with the other groups.
 */
const maxLookups = 2 ** 17;
/** With more groups for each agent that asks, it is cheaper to look up the groups of each agent. */
const groupsPerAgent = 4;
/** Rounds see a queue from so long before its gate opens, and set the leader's timer for that moment. */
const noticeMs = 1000;

type Facts = Pick<RoundFacts, 'work' | 'demand' | 'ts'>;
type Groups = ReadonlySet<PendingGroup>;

/** The groups of which an asking agent may start a task, as many as one round has time for. May park others. */
export function candidateGroups(pending: PendingView, facts: Facts): readonly PendingGroup[] {
  const open = pending.open();
  open.reopenForAgents(facts.work.registry.registrations);
  open.reopenDue(facts.ts);
  const asked = askedFor(open, facts);
  const few = asked && affordable(asked, open, facts);
  if (few?.isCut === false) return few.all;
  const { all, isCut } = affordable(open.inTurn(), open, facts);
  // Otherwise thousands of groups that no agent takes would delay each task of the others until its next turn.
  return isCut ? [...new Set([...all, ...affordable(pending.served(), open, facts).all])] : all;
}

/** False if no registered agent could start a pending task. Cheap, however many agents have open claims. */
export function hasWork({ registry, tasks }: Pick<GateTables, 'registry' | 'tasks'>): boolean {
  const open = tasks.pending.open();
  open.reopenForAgents(registry.registrations);
  for (const group of open.inTurn()) {
    if (ableFor(group, registry) > 0) return true;
    open.park(group, 'agents');
  }
  return open.size > 0 || open.hasTimed;
}

/** At least the number of registered agents that satisfy the group's requirements. */
const ableFor = ({ requires, swarm }: PendingGroup, registry: Registry): number => registry.rarest(requires, swarm)?.size ?? Infinity;

/** The first groups that may start a task, as many as one round has time for. `isCut`: there may be more. */
function affordable(
  groups: Iterable<PendingGroup>,
  open: OpenGroups,
  { work, demand, ts }: Facts,
): { readonly all: readonly PendingGroup[]; readonly isCut: boolean } {
  const all: PendingGroup[] = [];
  const needs = new Set<string>();
  let lookups = 0;
  let seen = 0;
  for (const group of groups) {
    seen++;
    const able = ableFor(group, work.registry);
    const untilTs = closedUntilTs(work, work.queues.of(group), ts) - noticeMs;
    if (untilTs > ts) open.park(group, 'queue', untilTs);
    else if (isStoppedByBatch(group, work)) open.park(group, 'batch');
    else if (able === 0) open.park(group, 'agents');
    else {
      if (!needs.has(group.needs)) lookups += Math.min(able, demand.size) * (1 + group.requires.length);
      if (lookups > maxLookups && all.length > 0) return { all, isCut: true };
      needs.add(group.needs);
      all.push(group);
    }
  }
  return { all, isCut: seen >= maxGroups };
}

/** Whether the group's batch is paused, or has used up its budget. */
function isStoppedByBatch({ batch: id, lanes }: PendingGroup, { batches }: GateTables): boolean {
  const batch = batches.get(id);
  if (batch?.budget === undefined || batch.isPaused) return batch?.isPaused === true;
  const firsts = [...lanes.values()].flatMap((lane) => lane.first() ?? []);
  return firsts.every((task) => !isFreeOfCharge(task) && exhaustionOf(batches.owning(task)) !== undefined);
}

/** A superset of the groups that the asking agents take. Undefined if it is cheaper to look at all open groups. */
function askedFor(open: OpenGroups, { work, demand }: Facts): readonly PendingGroup[] | undefined {
  if (open.size < Math.max(minIndexed, groupsPerAgent * demand.size)) return undefined;
  const { index } = open;
  const mayScanNeeds = index.needs.size * demand.size < open.size;
  const sets = new Set<Groups>();
  let left = Math.min(open.size / 2, maxGroups);
  for (const id of demand.keys()) {
    const entry = demand.get(id);
    if (entry === undefined || entry.slots === 0) continue;
    const [fewest] = supersetsFor(id, entry, index, work.registry, mayScanNeeds).toSorted((a, b) => sizeOf(a) - sizeOf(b));
    if (fewest === undefined) return undefined;
    for (const groups of fewest) {
      if (!sets.has(groups)) left -= groups.size;
      sets.add(groups);
    }
    if (left < 0) return undefined;
  }
  return [...new Set(sets.values().flatMap((groups) => groups))];
}

/** Each of the lists has all groups that the agent takes: by its queues, by its types, or by its capabilities. */
function supersetsFor(id: AgentId, { types }: DemandEntry, index: GroupIndex, registry: Registry, mayScanNeeds: boolean): Groups[][] {
  const queues = registry.get(id)?.queues;
  const isSatisfied = ([group]: Groups): boolean => group !== undefined && registry.satisfies(id, group.requires, group.swarm);
  const lists: Groups[][] = [];
  if (queues !== undefined) lists.push(queues.flatMap((queue) => index.queue.get(queue) ?? []));
  if (types !== undefined) lists.push([...types].flatMap((type) => index.type.get(type) ?? []));
  if (mayScanNeeds) lists.push([...index.needs.values()].filter(isSatisfied));
  return lists;
}

const sizeOf = (list: readonly Groups[]): number => list.reduce((sum, { size }) => sum + size, 0);
