import type { Agent, Batch, Page, Queue, Splits, Status, Task, Vote, WaitingList } from './answers.ts';
import { findPage } from './paging.ts';
import { type Occasions, Reading } from './reading.ts';
import { get } from './request.ts';

// Readings that several pages share.

/** Most items of a list. */
const windowSize = 200;

export const heldStates = ['running', 'assigned', 'cancelling'] as const;

export const status = new Reading(() => get<Status>('/v1/status'), {
  on: ['member', 'links', 'divergence'],
  againMs: ({ isCatchingUp, disk }) => (isCatchingUp || disk.isHung ? 2000 : 30_000),
});

export const waiting: Reading<WaitingList> = new Reading(() => get<WaitingList>('/v1/waiting'), {
  on: ['task', 'queue', 'agent'],
  // A stall and the end of a rest or of a budget's period are in no entry of the log.
  againMs: ({ items }) => (items.length > 0 || countIn(queues.read.peek().data, ['running']) > 0 ? 10_000 : undefined),
});

export const queues = new Reading(() => findPage<Queue>('/v1/queues', {}, Infinity), { on: ['task', 'queue'] });

export const batches = new Reading(() => get<Page<Batch>>('/v1/batches', { limit: windowSize }), { on: ['task'], gapMs: 1000 });

/** Ballots have no events. */
export const voteOccasions: Occasions<Page<Vote>> = {
  on: ['vote'],
  againMs: ({ items }) => (items.some(({ state }) => state === 'open') ? 2000 : undefined),
};

/** The open votes come first, and are usually few. */
export const votes = new Reading(async () => {
  const first = await get<Page<Vote>>('/v1/votes', { limit: 50 });
  return first.cursor !== undefined && first.items.at(-1)?.state === 'open' ? await get<Page<Vote>>('/v1/votes', { limit: 1000 }) : first;
}, voteOccasions);

/** Suspicions come from gossip, and have no events. */
export const agents = new Reading(() => get<Page<Agent>>('/v1/agents', { limit: windowSize }), {
  on: ['agent', 'task', 'breaker', 'links'],
  gapMs: 1000,
  againMs: ({ items }) => (items.length > 0 ? 10_000 : undefined),
});

export const held = new Reading(() => tasksIn(heldStates, { limit: windowSize }), { on: ['task', 'progress'] });

export const splitOccasions: Occasions<Splits> = {
  on: ['partition', 'links'],
  againMs: ({ items }) => (items.at(-1)?.endMs === null ? 5000 : undefined),
};

export const splits = new Reading(() => get<Splits>('/v1/partition/history', { limit: 20 }), splitOccasions);

/** The first tasks of each state together. `cursor` only says that there are more. */
export async function tasksIn(
  states: readonly Task['state'][],
  query: Readonly<Record<string, string | number | undefined>>,
): Promise<Page<Task>> {
  const pages = await Promise.all(states.map((state) => get<Page<Task>>('/v1/tasks', { ...query, state })));
  // A task that changes its state between the requests may be in two answers.
  const items = [...new Map(pages.flatMap((page) => page.items).map((task) => [task.id, task])).values()];
  const cursor = pages.find((page) => page.cursor !== undefined)?.cursor;
  return { items, ...(cursor === undefined ? {} : { cursor }) };
}

/** Number of tasks in these states, in one queue or in all. */
export const countIn = (all: Page<Queue> | undefined, states: readonly string[], queue?: string): number =>
  (all?.items ?? [])
    .filter(({ name }) => (queue ?? name) === name)
    .reduce((sum, { tasks }) => states.reduce((more, state) => more + (tasks[state] ?? 0), sum), 0);

/** The name of a member, from its id. */
export const nameOf = (node: string): string => status.read.value.data?.members.find(({ nodeId }) => nodeId === node)?.name ?? node;

/** Votes need four voters, so that one may lie. */
export const hasTooFewVoters = (): boolean => (status.read.value.data?.members.filter(({ voter }) => voter).length ?? 4) < 4;

/** True if the vote is open and lacks this node's ballot. */
export const lacksBallot = ({ state, leftMs, ballots }: Vote): boolean => {
  const own = status.read.value.data;
  return state === 'open' && leftMs !== 0 && own?.mayVote === true && !ballots.some(({ node }) => node === own.nodeId);
};
