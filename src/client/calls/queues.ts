import type { StrategyName } from '../../tasks/strategies/all.ts';
import { inPath } from '../arguments.ts';
import type { ReadOptions, TaskSubmission, WaitReason, WriteOptions } from '../types.ts';
import type { QueueStatsRecord } from './queue-stats.ts';
import type { Requester } from './requester.ts';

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
  /** The ended tasks that the history keeps. */
  readonly history: 'all' | 'failures' | 'none';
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

export const queueCalls = (via: Requester) => ({
  list: (options: ReadOptions = {}) => via.list<QueueRecord>('/v1/queues', options),
  get: (name: string, options: ReadOptions = {}) => via.send<QueueRecord>('GET', `/v1/queues/${inPath(name)}`, undefined, options),
  /** The queue's work in the last hour. */
  stats: (name: string, options: ReadOptions = {}) =>
    via.send<QueueStatsRecord>('GET', `/v1/queues/${inPath(name)}/stats`, undefined, options),
  /** Creates the queue, or changes the settings that are named. */
  set: async (name: string, changes: QueueChanges = {}, options: WriteOptions = {}) =>
    await via.send<QueueRecord>('PUT', `/v1/queues/${inPath(name)}`, changes, options),
  delete: (name: string, options: WriteOptions = {}) =>
    via.send<{ index: number; dead?: { count: number; newest: string[] } }>('DELETE', `/v1/queues/${inPath(name)}`, undefined, options),
});
