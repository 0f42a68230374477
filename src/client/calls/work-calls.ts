import type { StrategyName } from '../../tasks/strategies/all.ts';
import { checkFinite, inPath } from '../arguments.ts';
import type { Method, RequestOptions } from '../link/http.ts';
import type { QueueStatsRecord } from './queue-stats.ts';
import type { CallOptions, GroupCheckpoint, ReadOptions, TaskSubmission, WaitReason, WriteOptions } from '../types.ts';

// The client's calls about queues, rules, groups, swarms and schedules. docs/guide/work.md describes their fields.

/** Each field is optional, at any depth. Null gives it its default again. */
type Changes<T> = {
  readonly [Name in keyof T]?: (T[Name] extends readonly unknown[] | string | number ? T[Name] : Changes<T[Name]>) | null;
};

interface Limits {
  readonly swarm: string;
  readonly maxRunning: number;
  readonly rate: { readonly count: number; readonly perMs: number; readonly burst: number };
  readonly intake: Limits['rate'];
  readonly keepMs: number;
  readonly agingMs: number;
}

interface Settings {
  readonly weight: number;
  readonly strategy: StrategyName;
  readonly weights: { readonly load: number; readonly latency: number; readonly failures: number };
  readonly requires: readonly string[];
  readonly task: {
    readonly priority: number;
    readonly maxAttempts: number;
    readonly leaseMs: number;
    readonly attemptTimeoutMs?: number;
    readonly backoff: NonNullable<TaskSubmission['backoff']>;
  };
  readonly maxWaiting: number;
  readonly warnAt: number;
  readonly breaker: { readonly failures: number; readonly openMs: number; readonly trialMs: number };
  readonly dead: { readonly keep: number; readonly forMs: number };
}

/** `{ usd: { limit: 20, reserve: 0.5 }, perMs: 86_400_000 }` */
type BudgetSettings = Readonly<Record<string, { readonly limit?: number; readonly reserve?: number | null } | number | null>>;

export interface QueueChanges extends Changes<Settings & Limits> {
  readonly budget?: BudgetSettings | null;
  readonly paused?: boolean | { readonly by?: string; readonly reason?: string };
}

export interface QueueRecord extends Settings, Partial<Limits> {
  readonly name: string;
  readonly paused: boolean;
  readonly budget?: BudgetSettings;
  readonly warnings?: readonly string[];
  /** Of the budget, in the present period. */
  readonly spent?: Readonly<Record<string, number>>;
  readonly waiting: number;
  readonly running: number;
  readonly closed: readonly WaitReason[];
}

export interface RouteRule {
  readonly id: string;
  readonly when: Readonly<Record<string, string | { readonly re: string }>>;
  readonly to: string | readonly { readonly queue: string; readonly weight?: number }[];
  readonly by?: string;
}

export interface RouteTable {
  readonly rules: readonly RouteRule[];
  readonly version: number;
}

export interface GroupRecord {
  readonly name: string;
  readonly holder: string | null;
  readonly fence: number;
  readonly checkpoint?: GroupCheckpoint;
  readonly members: readonly { readonly id: string; readonly role?: 'primary' | 'backup' }[];
}

export interface ScheduleSettings {
  readonly cron: string;
  /** `UTC` when absent. */
  readonly tz?: string;
  readonly task: Omit<TaskSubmission, 'id' | 'after' | 'afterFailure'>;
  readonly overlap?: 'skip' | 'queue';
  readonly missed?: 'last' | 'all' | 'none';
}

export interface ScheduleRecord extends Required<ScheduleSettings> {
  readonly name: string;
  readonly nextAt: string | null;
  readonly lastTask?: string;
}

/** The client's requests over HTTP. */
export interface HttpCalls {
  readonly send: <T>(method: Method, path: string, body: unknown, options: ReadOptions & WriteOptions) => Promise<T>;
  readonly get: <T>(path: string, options: ReadOptions, query: RequestOptions['query']) => Promise<T>;
  readonly list: <T>(path: string, options: ReadOptions, query?: RequestOptions['query']) => AsyncGenerator<T>;
}

const pathOf = (table: string, name: string, action = ''): string => `/v1/${table}/${inPath(name)}${action}`;

export const queueCalls = ({ send, list }: HttpCalls) => ({
  list: (options: ReadOptions = {}) => list<QueueRecord>('/v1/queues', options),
  get: (name: string, options: ReadOptions = {}) => send<QueueRecord>('GET', pathOf('queues', name), undefined, options),
  /** The queue's work in the last hour. */
  stats: (name: string, options: ReadOptions = {}) => send<QueueStatsRecord>('GET', pathOf('queues', name, '/stats'), undefined, options),
  /** Creates the queue, or changes the settings that are named. */
  set: async (name: string, changes: QueueChanges = {}, options: WriteOptions = {}) => {
    checkFinite(changes);
    return await send<QueueRecord>('PUT', pathOf('queues', name), changes, options);
  },
  delete: (name: string, options: CallOptions = {}) => send<{ index: number }>('DELETE', pathOf('queues', name), undefined, options),
});

export const routeCalls = ({ send }: HttpCalls) => ({
  get: (options: ReadOptions = {}) => send<RouteTable>('GET', '/v1/routes', undefined, options),
  /** Replaces all rules. With `ifVersion`, only if that is still their version. */
  set: (rules: readonly RouteRule[], { ifVersion, ...options }: WriteOptions & { readonly ifVersion?: number | undefined } = {}) =>
    send<RouteTable>('PUT', '/v1/routes', { rules, ifVersion }, options),
  /** The queue that such a task would get. */
  test: (task: Partial<Pick<TaskSubmission, 'id' | 'type' | 'swarm' | 'key' | 'labels'>>, options: ReadOptions = {}) =>
    send<{ queue: string; rule: string | null }>('POST', '/v1/routes/test', task, options),
});

export const groupCalls = ({ send, list }: HttpCalls) => ({
  list: (options: ReadOptions = {}) => list<GroupRecord>('/v1/groups', options),
  get: (name: string, options: ReadOptions = {}) => send<GroupRecord>('GET', pathOf('groups', name), undefined, options),
  /** Gives the seat to a member. With `fence`, only if the seat has not moved since. */
  move: (name: string, to: string, { fence, ...options }: WriteOptions & { readonly fence?: number | undefined } = {}) =>
    send<GroupRecord>('POST', pathOf('groups', name, '/move'), { to, fence }, options),
  /** For the holder: records where the state is saved. At most once a second. */
  checkpoint: (name: string, fence: number, checkpoint: GroupCheckpoint, options: WriteOptions = {}) =>
    send<GroupRecord>('POST', pathOf('groups', name, '/checkpoint'), { ...checkpoint, fence }, options),
  /** For the holder: sends a change of the state to the other members. Best effort, up to 64 KiB of JSON. */
  sendState: (name: string, fence: number, seq: number, data: unknown, options: CallOptions = {}) =>
    send<{ delivered: number; reachable: number }>('POST', pathOf('groups', name, '/state'), { fence, seq, data }, options),
});

export const swarmCalls = ({ send }: HttpCalls) => ({
  /** Sends a message to the agents that listen now. Best effort, up to 64 KiB of JSON. */
  broadcast: (name: string, message: unknown, options: WriteOptions = {}) =>
    send<{ delivered: number; reachable: number }>('POST', pathOf('swarms', name, '/broadcast'), { message }, options),
  /** Drains all its agents. After `withinMs`, their workers release what they still hold. */
  drain: (name: string, { withinMs, ...options }: WriteOptions & { readonly withinMs?: number | undefined } = {}) =>
    send<{ agents: string[]; index: number }>('POST', pathOf('swarms', name, '/drain'), { withinMs }, options),
});

export const scheduleCalls = ({ send, list }: HttpCalls) => ({
  list: (options: ReadOptions = {}) => list<ScheduleRecord>('/v1/schedules', options),
  get: (name: string, options: ReadOptions = {}) => send<ScheduleRecord>('GET', pathOf('schedules', name), undefined, options),
  set: (name: string, settings: ScheduleSettings, options: WriteOptions = {}) =>
    send<ScheduleRecord>('PUT', pathOf('schedules', name), settings, options),
  delete: (name: string, options: CallOptions = {}) => send<{ index: number }>('DELETE', pathOf('schedules', name), undefined, options),
});
