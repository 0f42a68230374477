import { failure, QuorateError } from '../../core/errors.ts';
import { isOmitted } from '../../tasks/handed-texts.ts';
import { defaultQueue } from '../../tasks/task.ts';
import { failedWith } from '../answers.ts';
import { checkUsage, jsonOf } from '../arguments.ts';
import type { QuorateClient } from '../client.ts';
import type { TaskContext, WorkerTask } from './handler.ts';
import type { Surroundings } from '../surroundings.ts';
import { TaskNews } from './task-news.ts';
import type { ClaimedTask, Usage } from '../types.ts';

/** A task that was assigned to this worker. */
export interface Held {
  readonly task: ClaimedTask;
  readonly abort: AbortController;
  /** Since when it waits for a handler, or occupies one. */
  sinceMs: number;
  /** Ends its wait for a handler; undefined unless it could begin at once. */
  begin: (() => void) | undefined;
  /**
   * Monotonic time by which the worker must have stopped, counted from when the last renewal was sent. If none was
   * answered yet: how long to try.
   */
  leaseEndsMs: number;
  /** The same for the agent's time to live, if that is shorter than the lease: each renewal is a sign of life. */
  ttlEndsMs: number;
  /** When the cluster fails the attempt; undefined if it has no timeout. */
  readonly timesOutMs: number | undefined;
  /** When to renew the lease next; Infinity while that is under way. */
  renewMs: number;
  /** Its handler begins only after a renewal, which starts the attempt in the log. */
  renewsFirst: boolean;
  readonly news: TaskNews;
  isSendingOutput: boolean;
  usage: Usage | undefined;
  /** Why the handler's result no longer counts. */
  givenUp: 'lost' | 'cancelled' | 'released' | undefined;
  /** When to report that its handler ignores the signal. */
  stuckMs: number;
  isBegun: boolean;
  /** Its handler has ended, and the cluster has yet to confirm how. */
  isUnconfirmed: boolean;
  /** Bytes of its result or error, and of its last output. */
  untaken: number;
}

export function newlyHeld(task: ClaimedTask, nowMs: number): Held {
  return {
    task,
    abort: new AbortController(),
    sinceMs: nowMs,
    begin: undefined,
    leaseEndsMs: nowMs + task.leaseMs,
    ttlEndsMs: Infinity,
    timesOutMs: task.attemptTimeoutMs === undefined ? undefined : nowMs + task.attemptTimeoutMs,
    renewMs: Infinity,
    renewsFirst: true,
    news: new TaskNews(),
    isSendingOutput: false,
    usage: undefined,
    givenUp: undefined,
    stuckMs: Infinity,
    isBegun: false,
    isUnconfirmed: false,
    untaken: 0,
  };
}

/** The cluster has confirmed a renewal that was sent at `sentMs`. */
export function extend(held: Pick<Held, 'leaseEndsMs' | 'ttlEndsMs'>, sentMs: number, leaseMs: number, ttlMs: number): void {
  held.leaseEndsMs = sentMs + 0.9 * leaseMs;
  // The cluster adds a tenth to a lease, and nothing to the time to live.
  if (ttlMs < leaseMs) held.ttlEndsMs = sentMs + 0.8 * ttlMs;
  else held.leaseEndsMs = Math.min(held.leaseEndsMs, sentMs + 0.8 * ttlMs);
}

/** Time from one renewal to the next. */
export const renewalMs = (leaseMs: number, ttlMs: number): number => (ttlMs < leaseMs ? ttlMs / 10 : Math.min(leaseMs / 3, ttlMs / 4));

export function taskContext({ task, abort, news }: Held): TaskContext {
  return {
    // Node.js makes the signal when it is first read, which takes longer than a quick handler.
    get signal() {
      return abort.signal;
    },
    attempt: task.attempt,
    fence: task.fence,
    traceparent: task.traceparent ?? undefined,
    deadlineMs: task.deadlineMs ?? undefined,
    progress: (fraction, note) => news.setProgress(fraction, note),
    output: (text) => news.write(text),
  };
}

/** The task as its handler sees it. */
export function workerTask(held: Held): WorkerTask {
  const { taskId: id, type, payload, queue = defaultQueue, correlation, traceparent, baggage, after } = held.task;
  return {
    id,
    type,
    payload: JSON.parse(payload),
    queue,
    correlation: correlation ?? undefined,
    traceparent: traceparent ?? undefined,
    baggage: baggage ?? undefined,
    after: (after ?? []).map(({ result, ...before }) => ({
      ...before,
      result: typeof result === 'string' ? JSON.parse(result) : undefined,
      ...(isOmitted(before.state, result) && { omitted: true }),
    })),
    usage(totals) {
      checkUsage({ ...held.usage, ...totals });
      held.usage = { ...held.usage, ...totals };
    },
  };
}

/** The task with the results that did not fit into its claim, as far as the client may read them. */
export async function withOmittedResults(task: WorkerTask, { tasks }: QuorateClient, signal: AbortSignal): Promise<WorkerTask> {
  const after = [...task.after];
  try {
    for (const [at, { id, state, omitted }] of after.entries())
      if (omitted) after[at] = { id, state, result: (await tasks.result(id, { signal })).result };
  } catch (error) {
    if (!failedWith(error, 'forbidden')) throw error;
  }
  return { ...task, after };
}

/** Time that a handler has to end after its attempt has timed out. It allows for killing a command. */
const abandonMs = 3000;

/** Stops waiting for a handler that hangs beyond its timeout. With its slot, it could stop a whole list. */
export function withinTimeout<T>(work: Promise<T>, { timesOutMs, abort }: Held, surroundings: Surroundings): Promise<T> {
  if (timesOutMs === undefined) return work;
  return new Promise((resolve, reject) => {
    const ended = Promise.resolve(work).then(resolve, reject);
    abort.signal.addEventListener('abort', () => {
      // The cluster may refuse a renewal just before this worker's clock gets there.
      if (surroundings.now() >= timesOutMs - abandonMs)
        void ended.then(surroundings.after(abandonMs, () => reject(new Error('the attempt timed out'))));
    });
  });
}

/** Names the task, and why its lease may have ended before the report. */
export function reportError({ task, givenUp }: Held, error: unknown): unknown {
  if (!(error instanceof QuorateError)) return error;
  const { code, detail, data } = error.failure;
  const why =
    givenUp === 'lost' && error.isDefinite
      ? '; its lease ended first: no node could take the result, or a handler blocked this process'
      : '';
  return new QuorateError(failure(code, `reporting attempt ${task.attempt} of task ${task.taskId} failed: ${detail}${why}`, data), {
    cause: error,
  });
}

/**
 * A copy of a result, and its bytes as JSON: the next handler may change the object before it is sent. One that the
 * client rejects stays as it is.
 */
export function copyOf(result: unknown): { readonly result: unknown; readonly length: number } {
  try {
    const text = jsonOf('result', result, Infinity);
    return { result: typeof result === 'object' ? JSON.parse(text) : result, length: Buffer.byteLength(text) };
  } catch {
    return { result, length: 0 };
  }
}
