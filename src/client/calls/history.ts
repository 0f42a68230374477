import { summedStats } from '../../contract/stats-sums.ts';
import type { FailedState } from '../../tasks/task.ts';
import { inPath } from '../arguments.ts';
import type { HttpQuery } from '../link/http-options.ts';
import type { HistoryGap, ReadOptions, TaskRecord, Usage, WriteOptions } from '../types.ts';
import type { Requester } from './requester.ts';
import type { TaskSteps } from './steps.ts';

type EndState = 'succeeded' | FailedState;
/** A date, its text in ISO 8601, or Unix milliseconds. */
type Time = Date | string | number;

export interface HistoryFilter {
  readonly state?: EndState | readonly EndState[] | undefined;
  readonly queue?: string | undefined;
  readonly type?: string | undefined;
  readonly agent?: string | undefined;
  /** Labels that a task must have, or one as `name=value`. */
  readonly label?: string | Readonly<Record<string, string>> | undefined;
  readonly correlation?: string | undefined;
  readonly batch?: string | undefined;
  /** The beginning of the id. */
  readonly prefix?: string | undefined;
  /** A part of the id or title, in any letter case. */
  readonly search?: string | undefined;
  /** `since <= time of the end < until`. */
  readonly since?: Time | undefined;
  readonly until?: Time | undefined;
  /** False leaves out the ends after which the task was retried. */
  readonly retried?: boolean | undefined;
}

export interface HistoryQuery extends HistoryFilter {
  /** `newest` when absent. */
  readonly order?: 'oldest' | 'newest' | undefined;
  /** Whole tasks, with payload and result. */
  readonly full?: boolean | undefined;
}

/** A task as it has ended. */
export interface EndRecord extends TaskRecord {
  readonly endedAt: string;
  /** Why it has ended without success. */
  readonly reason?: string;
  /** It was requeued, or replaced by a copy, after this end. */
  readonly retried?: true;
  /** These four are set in a whole task that has used steps. */
  readonly steps?: TaskSteps['items'];
  readonly saved?: unknown;
  readonly signals?: TaskSteps['signals'];
  readonly children?: readonly (TaskSteps['children'][number] & { readonly result?: unknown; readonly error?: string })[];
}

type LargeFields = 'payload' | 'requires' | 'priority' | 'maxAttempts' | 'leaseMs' | 'backoff' | 'history';
/** The same without `full`. It has only the beginning of the error. */
export type EndSummary = Omit<EndRecord, LargeFields> & Partial<Pick<EndRecord, LargeFields>>;

/** All that the history has of an id, the oldest first. `createdIndex` tells tasks with the same id apart. */
export interface TaskPast {
  readonly id: string;
  readonly ends: readonly EndRecord[];
  readonly attempts: readonly {
    readonly createdIndex: number;
    readonly attempt: number;
    readonly fence: number;
    readonly agent: string;
    readonly startedAt: string;
    readonly endedAt: string;
    readonly reason: string;
    readonly error?: string;
    readonly stack?: string;
    readonly usage?: Usage;
  }[];
  readonly files: readonly {
    readonly createdIndex: number;
    readonly fence: number;
    readonly name: string;
    readonly bytes: number;
    readonly sha256: string;
    readonly attachedAt: string;
  }[];
  /** There are older records than fit into an answer. */
  readonly isCut?: true;
  readonly gaps?: readonly HistoryGap[];
}

export interface HistorySettings {
  readonly keepMs: number;
  /** No record up to this Unix time in milliseconds is kept. It only rises. */
  readonly floorTs: number;
  /** Of the node that has answered. */
  readonly status: { readonly node: string; readonly bytes: number; readonly maxBytes: number; readonly gaps: readonly HistoryGap[] };
}

interface EndCounts extends Readonly<Record<EndState, number>> {
  /** The tasks that have ended at an agent, and the sums of their last attempts' times. */
  readonly ran: number;
  readonly waitedMs: number;
  readonly durationMs: number;
  /** Of all attempts. */
  readonly usage: Usage;
}

export interface HistoryStatsRecord {
  readonly total: EndCounts;
  readonly groups: readonly (EndCounts & { readonly key: string })[];
  /** Errors that are alike, the most frequent first, each with its newest task. */
  readonly causes: readonly { readonly cause: string; readonly count: number; readonly task: string; readonly lastAt: string }[];
  readonly gaps?: readonly HistoryGap[] | undefined;
}

type StatsFilter = HistoryFilter & { readonly by?: 'queue' | 'type' | 'agent' | 'state' | `label:${string}` | undefined };

export const labelQuery = (labels: Readonly<Record<string, string>> = {}): readonly string[] =>
  Object.entries(labels).map((pair) => pair.join('='));

const timeOf = (time: Time | undefined): string | number | undefined => (time instanceof Date ? time.getTime() : time);

/** A filter as the routes of the history take it. */
export const historyQueryOf = ({ state, label, since, until, retried, full, ...rest }: HistoryQuery): HttpQuery => ({
  ...rest,
  state: state?.toString(),
  label: typeof label === 'string' ? label : labelQuery(label),
  since: timeOf(since),
  until: timeOf(until),
  retried: retried?.toString(),
  full: full?.toString(),
});

export const historyCalls = (via: Requester) => ({
  /** Ended tasks. @throws QuorateError `unavailable` after the last one if some may lack, with `failure.data.gaps`. */
  list: (query: HistoryQuery = {}, options: ReadOptions = {}): AsyncGenerator<EndSummary> =>
    via.list('/v1/history', options, historyQueryOf(query)),
  /** The same as whole tasks, by default the oldest first. */
  export: (filter: HistoryFilter & Pick<HistoryQuery, 'order'> = {}, options: ReadOptions = {}): AsyncGenerator<EndRecord> =>
    via.list('/v1/history', options, historyQueryOf({ ...filter, order: filter.order ?? 'oldest', full: true })),
  /** Every end, attempt and file of an id. */
  get: (id: string, options: ReadOptions = {}): Promise<TaskPast> => via.get(`/v1/history/tasks/${inPath(id)}`, options),
  /** Counts and usage, in all and for each group. @throws QuorateError `unavailable` if a cell doesn't answer. */
  stats: (filter: StatsFilter = {}, options: ReadOptions = {}): Promise<HistoryStatsRecord> =>
    summedStats((cursor) => via.get('/v1/history/stats', options, { ...historyQueryOf(filter), cursor })),
  /** Erases up to 1,000 ended tasks for good: all, or none. */
  erase: (ids: string | readonly string[], options: WriteOptions = {}): Promise<{ erased: number; index: number }> =>
    via.send('POST', '/v1/history/erase', { ids: [ids].flat() }, options),
  settings: (options: ReadOptions = {}): Promise<HistorySettings> => via.get('/v1/history/settings', options),
  set: (changes: Partial<Pick<HistorySettings, 'keepMs' | 'floorTs'>>, options: WriteOptions = {}): Promise<HistorySettings> =>
    via.send('PUT', '/v1/history/settings', changes, options),
});
