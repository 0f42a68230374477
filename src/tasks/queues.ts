import { defaultLeaseMs } from '../core/patient-lease.ts';
import { defined } from '../core/assert.ts';
import type { TaskId } from '../core/ids.ts';
import { versionWith } from '../core/state-rules.ts';
import type { Rate } from './bucket.ts';
import { allDeadTasks } from './limits.ts';
import type { StrategyName } from './strategies/all.ts';
import type { LoadWeights } from './strategies/strategy.ts';
import type { TaskOptions } from './task-options.ts';
import { type Amounts, defaultQueue, type Task } from './task.ts';

/** The amount of one unit that the tasks of a queue may spend. Each held task reserves a part. */
export interface Allowance {
  readonly limit: number;
  /** A twentieth of the limit if undefined. */
  readonly reserve: number | undefined;
}

export interface Budget {
  /** Length of a period, counted from 1970 in UTC. Undefined: the budget is never refilled. */
  readonly perMs: number | undefined;
  readonly units: Readonly<Record<string, Allowance>>;
}

/** `failures` are failed attempts, and ends other than `succeeded`. */
export const historyModes = ['all', 'failures', 'none'] as const;
export type HistoryMode = (typeof historyModes)[number];

/** The settings of a queue. docs/cli.md#queue-set describes each. */
export interface QueueSettings {
  readonly weight: number;
  readonly strategy: StrategyName;
  readonly weights: LoadWeights;
  readonly requires: readonly string[];
  readonly swarm: string | undefined;
  /** For tasks that don't say otherwise. */
  readonly task: Pick<Task, 'priority' | 'maxAttempts' | 'leaseMs' | 'backoff'> & Pick<TaskOptions, 'attemptTimeoutMs'>;
  readonly maxWaiting: number;
  readonly warnAt: number;
  readonly maxRunning: number | undefined;
  readonly rate: Rate | undefined;
  readonly intake: Rate | undefined;
  readonly budget: Budget | undefined;
  readonly breaker: { readonly failures: number; readonly openMs: number; readonly trialMs: number };
  readonly dead: { readonly keep: number; readonly forMs: number };
  /** These are absent while they have their defaults, so that the state is the same as before version 6. */
  readonly keepMs?: number | undefined;
  readonly agingMs?: number | undefined;
  readonly history?: HistoryMode | undefined;
}

export const defaultSettings: QueueSettings = {
  weight: 1,
  strategy: 'least-used',
  weights: { load: 0.5, latency: 0.3, failures: 0.2 },
  requires: [],
  swarm: undefined,
  task: { priority: 0, maxAttempts: 3, leaseMs: defaultLeaseMs, backoff: { baseMs: 1000, factor: 2, maxMs: 60_000 } },
  maxWaiting: 100_000,
  warnAt: 0.8,
  maxRunning: undefined,
  rate: undefined,
  intake: undefined,
  budget: undefined,
  breaker: { failures: 5, openMs: 30_000, trialMs: 10_000 },
  dead: { keep: allDeadTasks, forMs: 7 * 86_400_000 },
};

/** The defaults before state version 10. */
export const earlierSettings: QueueSettings = { ...defaultSettings, dead: { ...defaultSettings.dead, keep: 1000 } };

export const defaultSettingsIn = (version: number): QueueSettings =>
  version < versionWith.deadTasksStay ? earlierSettings : defaultSettings;

export interface Pause {
  readonly by: string | undefined;
  readonly reason: string | undefined;
  readonly ts: number;
}

/** The attempts of a queue that have failed in a row. */
export interface Failures {
  readonly count: number;
  readonly lastTask: TaskId;
  readonly lastError: string;
  /** During an outage: when the next task may start. */
  readonly trialTs: number;
  /** When the outage began; unknown before state version 6. */
  readonly sinceTs?: number | undefined;
}

export const fillLevels = ['normal', 'warning', 'full'] as const;

/** A queue: its settings, and what `apply` counts. The fields are replaced, and their values never change. */
export interface Queue {
  readonly name: string;
  settings: QueueSettings;
  pause: Pause | undefined;
  /** The buckets of `rate` and `intake` (`bucket.ts`). */
  rateUs: number;
  intakeUs: number;
  /** Spent in the period that contains `spentTs`. */
  spent: Amounts;
  spentTs: number;
  failures: Failures | undefined;
  /** As watchers were last told. */
  level: (typeof fillLevels)[number];
}

export const newQueue = (name: string, settings = defaultSettings): Queue => ({
  name,
  settings,
  pause: undefined,
  rateUs: 0,
  intakeUs: 0,
  spent: new Map(),
  spentTs: 0,
  failures: undefined,
  level: 'normal',
});

/** The queues by name, in order of creation. `default` always exists. Only `apply` changes them. */
export class Queues extends Map<string, Queue> {
  constructor(version: number) {
    super([[defaultQueue, newQueue(defaultQueue, defaultSettingsIn(version))]]);
  }

  /** The queue of an unfinished task. */
  of({ queue }: Pick<Task, 'queue'>): Queue {
    return defined(this.get(queue), 'a queue with unfinished tasks exists');
  }
}
