import { causeOf } from '../../src/contract/cause.ts';
import type { Gaps, Listed, Page } from './answers.ts';
import { periods, timeOf } from './periods.ts';
import { pairsIn } from './place.ts';
import { get, type Query, type Refusal, refusalOf } from './request.ts';

/** Fields of the address. `state` may list several, `last` names a period, and `cause` is that of a failure. */
export type Filter = Readonly<Record<string, string | undefined>>;

export interface Found extends Page<Listed> {
  /** The search has ended before its page was full. A deeper one may find more. */
  readonly isCut: boolean;
  readonly gaps: Gaps;
  /** Why only the state was searched. */
  readonly refusal?: Refusal | undefined;
}

const pageSize = 100;
/** Requests to one list, for each step of a search's depth. */
const requestsPerStep = 25;

const endStates = new Set(['succeeded', 'dead', 'cancelled', 'expired']);
export const hasEnded = (state: string): boolean => endStates.has(state);

/** When it ended, or else when it was submitted. */
export const timeOfTask = ({ endedAt, createdAt }: Listed): number => Date.parse(endedAt ?? createdAt);

const causeOfTask = ({ error, reason, history, state }: Listed): string => causeOf(error, reason ?? history?.at(-1)?.reason ?? state);

/**
 * A page of the tasks that meet a filter, from the state and the history together, the newest first. The two have no
 * common positions. So a cursor is the time of the last task shown, and the number of those shown with that time.
 */
export async function searchTasks(filter: Filter, cursor = '', depth = 1): Promise<Found> {
  const { state, last, since = last, cause, label, ...others } = filter;
  const [, lastMs, shown = '0'] = /^(\d+)-(\d+)$/.exec(cursor) ?? [];
  const query = {
    ...others,
    ...(lastMs !== undefined && { until: Number(lastMs) + 1 }),
    label: pairsIn(label),
    since: since !== undefined && periods.has(since) ? timeOf(since) : since,
    order: 'newest',
  };
  const states = state?.split(',');
  // A dismissed task counts as no failure, but a search for its name finds it.
  const meets = (task: Listed): boolean =>
    (cause === undefined || causeOfTask(task) === cause) && (states === undefined || task.dismissed !== true);
  const end = Number(shown) + pageSize;
  const search = (path: string, fields: Query) => firstOf(path, { ...query, ...fields }, meets, end, depth * requestsPerStep);
  const ends = states?.filter(hasEnded).join(',');
  const live = await Promise.all((states ?? [undefined]).map((each) => search('/v1/tasks', { state: each })));
  // After the state, so that a task which leaves it meanwhile is found here.
  const past: Found =
    ends === ''
      ? nothing
      : await search('/v1/history', { state: ends, retried: 'false' }).catch((error: unknown) => ({
          ...nothing,
          refusal: refusalOf(error),
        }));
  const lists = [past, ...live];
  const byKey = new Map(lists.flatMap(({ items }) => items).map((task) => [`${task.id} ${task.createdIndex}`, task]));
  const all = [...byKey.values()].toSorted((a, b) => timeOfTask(b) - timeOfTask(a));
  const isCut = lists.some((list) => list.isCut);
  const hasMore = all.length > end || lists.some((list) => list.cursor !== undefined);
  const next = hasMore && !isCut ? { cursor: cursorAfter(all.slice(0, end)) } : {};
  return { items: all.slice(Number(shown), end), ...next, isCut, gaps: past.gaps, refusal: past.refusal };
}

function cursorAfter(tasks: readonly Listed[]): string {
  const times = tasks.map(timeOfTask);
  return `${times.at(-1)}-${times.filter((atMs) => atMs === times.at(-1)).length}`;
}

const nothing: Found = { items: [], isCut: false, gaps: undefined };

/** A node looks at only so many tasks for one page. So a rare task comes after pages that are empty. */
async function firstOf(path: string, query: Query, meets: (task: Listed) => boolean, wanted: number, maxRequests: number): Promise<Found> {
  const items: Listed[] = [];
  const gaps: NonNullable<Gaps> = [];
  let cursor: string | undefined;
  for (let left = maxRequests; left > 0 && items.length < wanted; left--) {
    const page = await get<Page<Listed> & { readonly gaps?: Gaps }>(path, { ...query, cursor, limit: Math.min(wanted, 1000) });
    items.push(...page.items.filter(meets));
    gaps.push(...(page.gaps ?? []));
    cursor = page.cursor;
    if (cursor === undefined) return { items, gaps, isCut: false };
  }
  return { items, gaps, ...(cursor !== undefined && { cursor }), isCut: items.length < wanted };
}
