import { versionWith } from '../core/state-rules.ts';
import { spanText } from '../tasks/gates/gate.ts';
import { sparesAttempts } from '../tasks/gates/outage.ts';
import { maxShortError } from '../tasks/limits.ts';
import { stayingOnce } from '../tasks/passing.ts';
import type { StoredTask } from '../tasks/stored-task.ts';
import { backoffMs, lastAttemptOf, withError } from '../tasks/task.ts';
import { become, end, endCancelling, remembered } from '../tasks/transitions.ts';
import { hasRoomFor, type ApplyContext, mayEndWith } from './apply-context.ts';

// How an attempt fails: by the word of its agent, or by its timeout.

interface FailedAttempt {
  readonly error: string;
  readonly stack?: string | undefined;
  readonly retryable: boolean;
}

/** Ends the attempt of a held task. If it may have another one, it waits for that; otherwise it is dead. */
export function failAttempt(context: ApplyContext, task: StoredTask, failure: FailedAttempt, note?: string): void {
  const { retryable } = failure;
  const isTrial = sparesAttempts(context.queues.of(task), context.ts);
  const last = keptOf(
    task,
    failure,
    (length) => mayEndWith(context, task, length) && (!context.tasks.graph.isNamed(task) || mayStay(context, length)),
  );
  if (task.state === 'cancelling') {
    context.tasks.move(task, last);
    endCancelling(context, task, 'failed');
  } else if (retryable && (isTrial || task.attempt < lastAttemptOf(task))) {
    const stay = stayingOnce(task);
    if (stay !== undefined) context.tasks.move(task, stay);
    const notBeforeTs = context.ts + backoffMs(task.id, task.attempt - (task.extras?.attemptsBefore ?? 0), task.backoff);
    const kept = keptOf(
      task,
      failure,
      (length) => context.version < versionWith.allTextCounted || (hasRoomFor(context, length) && mayStay(context, length)),
    );
    const spared = isTrial && { attempt: task.attempt - 1, extras: { ...kept.extras, trials: (task.extras?.trials ?? 0) + 1 } };
    const avoided = context.version >= versionWith.failedAgentsAvoided &&
      task.agent !== undefined && {
        excluded: remembered(task.excluded, task.agent),
        exclusionEndsTs: notBeforeTs + context.limits.exclusionMs,
      };
    become(context, task, 'retry_wait', { agent: undefined, notBeforeTs, ...kept, ...spared, ...avoided }, 'failed', note);
  } else {
    end(context, task, 'dead', last, retryable ? 'attempts_exhausted' : 'not_retryable', note);
  }
}

/** Fails an attempt that has run for its `attemptTimeoutMs`. It needs no answer of the agent, which may hang. */
export function timeOut(context: ApplyContext, task: StoredTask): void {
  const error = `the attempt timed out after ${spanText(task.extras?.attemptTimeoutMs ?? 0)}; a retry by hand gets the queue's --attempt-timeout if that is longer`;
  failAttempt(context, task, { error, retryable: true }, 'timed out');
}

/** As much of the failure's text as fits. The stack is the first to go. */
function keptOf(task: StoredTask, { error, stack }: FailedAttempt, fits: (length: number) => boolean): ReturnType<typeof withError> {
  if (stack !== undefined && fits(error.length + stack.length)) return withError(task, error, stack);
  return withError(task, fits(error.length) ? error : undefined);
}

/**
 * Whether there is room for the error of a task that can't be removed, because it waits for its retry or others name
 * it. A million may fail together, and no node refuses a failure. So long errors get only a small part of the room.
 */
const mayStay = ({ version, tasks, limits }: ApplyContext, length: number): boolean =>
  version < versionWith.boundedErrors || length <= maxShortError || tasks.liveErrorText + length <= limits.maxTaskText / 16;
