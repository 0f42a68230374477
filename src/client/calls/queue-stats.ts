import type { TaskState } from '../../tasks/task.ts';

/** A histogram. `counts` has one number for each of `boundsMs`, and one for all that took longer. */
interface Durations {
  readonly count: number;
  readonly sumMs: number;
  readonly maxMs: number;
  /** At least half took no longer. */
  readonly p50Ms: number;
  readonly p95Ms: number;
  readonly p99Ms: number;
  /** The same for 99.9 %. */
  readonly p999Ms: number;
  readonly counts: readonly number[];
}

interface QueueFigures {
  readonly submitted: number;
  /** From when a task was due to its assignment. */
  readonly waited: Durations;
  /** From an assignment to its success or failure. */
  readonly ran: Durations;
  /** Ends of attempts and tasks, by the state that followed. */
  readonly ends: readonly { readonly state: TaskState; readonly reason?: string; readonly count: number }[];
  readonly breakersOpened: number;
  readonly outages: number;
  readonly mostWaiting: number;
}

/** The work of a queue in the last hour, as the node that answers has counted it. */
export interface QueueStatsRecord extends QueueFigures {
  readonly queue: string;
  /** The node has counted everything after this date. */
  readonly since: string;
  readonly waiting: number;
  readonly running: number;
  readonly minutes: readonly (QueueFigures & { readonly at: string })[];
  readonly boundsMs: readonly number[];
  /** Of all agents. */
  readonly breakersOpen: number;
  /** Of all queues. */
  readonly ruleCache: { readonly hits: number; readonly misses: number };
}
