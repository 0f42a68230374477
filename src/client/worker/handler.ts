import { QuorateError } from '../../core/errors.ts';
import { type RestScope, restScopes } from '../../tasks/resting.ts';
import type { HandlerOption } from '../../tasks/task-options.ts';
import type { FailedState, TaskState } from '../../tasks/task.ts';
import type { AttachedFile, TaskSubmission, Usage } from '../types.ts';
import type { StepContext } from './step-context.ts';

export interface WorkerTask extends Pick<TaskSubmission, HandlerOption> {
  readonly id: string;
  /** Tells it from an earlier task with the same id. */
  readonly createdIndex?: number | undefined;
  readonly type: string;
  readonly payload: unknown;
  /** The task's prompt, with the payload's fields in place of its placeholders. */
  readonly prompt?: string | undefined;
  /** JSON Schema that the result should fit. The handler has to check that. */
  readonly answerSchema?: Readonly<Record<string, unknown>> | undefined;
  readonly queue: string;
  readonly correlation: string | undefined;
  /** W3C Trace Context: the span of this attempt if the cluster sends traces, otherwise that of the submitter. */
  readonly traceparent: string | undefined;
  readonly baggage: string | undefined;
  /**
   * Its predecessors, with their results. Beyond 64 KiB in all, the worker reads them one by one. So none is
   * `omitted` in a handler.
   */
  readonly after: readonly { readonly id: string; readonly state: TaskState; readonly result: unknown; readonly omitted?: true }[];
  /**
   * Reports what this attempt has used so far, in total: `{ usd: 0.1 }`. It counts towards the budget of the queue.
   * @throws QuorateError if an amount or a unit is not valid.
   */
  usage(totals: Usage): void;
}

export interface TaskContext extends StepContext {
  /**
   * Aborted when the lease is lost, the attempt times out, the task waits or is cancelled, or the worker stops. The
   * handler's result is ignored from then on. Never aborted after the handler has ended.
   */
  readonly signal: AbortSignal;
  readonly attempt: number;
  /**
   * Increases with every assignment. Pass it to the systems that the task writes to, so that they can reject an earlier
   * holder.
   */
  readonly fence: number;
  /** The same as the task's. */
  readonly traceparent: string | undefined;
  /** The same as the task's. */
  readonly tracestate?: string | undefined;
  /**
   * Milliseconds to the deadline, from when the node gave the task to this worker, up to 0.25 s before it began.
   * Undefined if it has none. The signal aborts after the deadline, with the agent's next heartbeat.
   */
  readonly deadlineMs: number | undefined;
  /** Milliseconds until this attempt times out, from the same moment. Undefined if it has no timeout. */
  readonly attemptTimeoutMs?: number | undefined;
  /**
   * Reports progress, 0 to 1, with a note that is cut to 4096 characters. Both replace the last report. The cluster has
   * them after a second or so, in memory only.
   */
  progress(fraction: number, note?: string): void;
  /**
   * Adds to the attempt's output. The history keeps its first 4 MiB and its last 64 KiB. A replay doesn't repeat what
   * earlier runs have written outside their steps.
   */
  output(text: string): void;
  /**
   * Keeps a file of up to 8 MiB with this attempt, and resolves once it is durable. Text is written as UTF-8.
   * @throws QuorateError if the name is a path, a limit is passed, or the queue's `history` is not `all`.
   */
  attach(name: string, content: Uint8Array | string): Promise<AttachedFile>;
}

/**
 * The returned value becomes the task's result, as JSON. An error fails the attempt; the task is retried unless it is a
 * `FatalTaskError`. A `WorkerUnavailableError` costs no attempt.
 */
export type TaskHandler = (task: WorkerTask, context: TaskContext) => Promise<unknown>;

/** Thrown by a handler if a retry would not help. */
export class FatalTaskError extends Error {
  override readonly name = 'FatalTaskError';
}

/** Thrown by `ctx.call` and by `run` if their task has not succeeded. The message is the error of a dead task. */
export class TaskFailedError extends FatalTaskError {
  /** The id of that task. */
  readonly task: string;
  readonly state: FailedState;

  constructor(message: string, { task, state }: { readonly task: string; readonly state: FailedState }) {
    super(message);
    this.task = task;
    this.state = state;
  }
}

/**
 * Thrown by a handler if no task could succeed at this worker for now, as at a usage limit. The task goes back without
 * an attempt, and the agent rests: it gets no task for `retryAfterMs`, or else for a time that doubles with each rest.
 * All agents of its `account` rest with it. For a fault of this machine, such as a full disk, set `scope: 'agent'`.
 */
export class WorkerUnavailableError extends Error {
  override readonly name = 'WorkerUnavailableError';
  readonly retryAfterMs: number | undefined;
  readonly scope: RestScope;

  constructor(
    reason: string,
    {
      retryAfterMs,
      scope = 'account',
      ...options
    }: ErrorOptions & { readonly retryAfterMs?: number | undefined; readonly scope?: RestScope | undefined } = {},
  ) {
    super(reason, options);
    if (!restScopes.includes(scope)) throw new TypeError(`the scope of a rest is ${restScopes.join(' or ')}, not ${scope}`);
    this.retryAfterMs = retryAfterMs;
    this.scope = scope;
  }
}

/** The error of `attach` for a file that no attempt may have. */
export class RefusedFileError extends QuorateError {}

/** True for an error that every further attempt would meet again. */
export const isFinalError = (thrown: unknown): boolean => thrown instanceof FatalTaskError || thrown instanceof RefusedFileError;
