import { causeOf } from '../../src/contract/cause.ts';
import type { Gaps, Listed, Page } from './answers.ts';
import { periods, timeOf } from './periods.ts';
import { pairsIn } from './place.ts';
import { get, type Query, type Refusal, refusalOf } from './request.ts';

/** Fields of the address. `state` may list several, `last` names a period, and `cause` is that of a failure. */
export type Filter = Readonly<Record<string, string | undefined>>;

export interface Found {
  readonly items: readonly Listed[];
  /** A deeper search may find more. */
  readonly hasMore: boolean;
  readonly gaps: Gaps;
  /** Why only the state was searched. */
  readonly refusal?: Refusal | undefined;
}

/** For each step of a search's depth: the tasks that it shows, and its requests to one list. */
const [tasksPerStep, requestsPerStep] = [100, 25];

const endStates = new Set(['succeeded', 'dead', 'cancelled', 'expired']);
export const hasEnded = (state: string): boolean => endStates.has(state);

/** When it ended, or else when it was submitted. */
export const timeOfTask = ({ endedAt, createdAt }: Listed): number => Date.parse(endedAt ?? createdAt);

const causeOfTask = ({ error, reason, history, state }: Listed): string => causeOf(error, reason ?? history?.at(-1)?.reason ?? state);

/** The newest tasks that meet a filter, from the state and the history together. */
export async function searchTasks({ state, last, since = last, cause, label, ...others }: Filter, depth: number): Promise<Found> {
  const query = {
    ...others,
    label: pairsIn(label),
    since: since !== undefined && periods.has(since) ? timeOf(since) : since,
    order: 'newest',
  };
  const meets = (task: Listed): boolean => cause === undefined || causeOfTask(task) === cause;
  const states = state?.split(',');
  const ends = states?.filter(hasEnded).join(',');
  const live = await Promise.all((states ?? [undefined]).map((each) => firstOf('/v1/tasks', { ...query, state: each }, meets, depth)));
  // After the state, so that a task which leaves it meanwhile is found here.
  const past: Found =
    ends === ''
      ? nothing
      : await firstOf('/v1/history', { ...query, state: ends, retried: 'false' }, meets, depth).catch((error: unknown) => ({
          ...nothing,
          refusal: refusalOf(error),
        }));
  const lists = [past, ...live];
  const all = [...new Map(lists.flatMap(({ items }) => items).map((task) => [`${task.id} ${task.createdIndex}`, task])).values()];
  const items = all.toSorted((a, b) => timeOfTask(b) - timeOfTask(a)).slice(0, depth * tasksPerStep);
  return { ...past, items, hasMore: items.length < all.length || lists.some(({ hasMore }) => hasMore) };
}

const nothing: Found = { items: [], hasMore: false, gaps: undefined };

/** A node looks at only so many tasks for one page. So a rare task comes after pages that are empty. */
async function firstOf(path: string, query: Query, meets: (task: Listed) => boolean, depth: number): Promise<Found> {
  const [items, gaps]: [Listed[], NonNullable<Gaps>] = [[], []];
  const wanted = depth * tasksPerStep;
  let cursor: string | undefined;
  for (let left = depth * requestsPerStep; left > 0 && items.length < wanted; left--) {
    const page = await get<Page<Listed> & { readonly gaps?: Gaps }>(path, { ...query, cursor, limit: Math.min(wanted, 1000) });
    items.push(...page.items.filter(meets));
    gaps.push(...(page.gaps ?? []));
    cursor = page.cursor;
    if (cursor === undefined) break;
  }
  return { items, gaps, hasMore: cursor !== undefined };
}
