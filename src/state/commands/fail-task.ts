import { backoffMs, isHeld } from '../../tasks/task.ts';
import { become, end, endCancelling } from '../../tasks/transitions.ts';
import { recordUsage } from '../../tasks/usage.ts';
import { maxErrorLength } from '../bounds.ts';
import { command } from '../command.ts';
import { flag, since, text } from '../field.ts';
import { heldTask, holding, isRefusal } from '../holding.ts';
import { hasRoomFor, type Machine, mayEndWith, taskAccepted, wrongState } from '../machine.ts';
import { usageField } from '../work-fields.ts';

/** Records a failed attempt. If the failure is retryable and attempts are left, the task is requeued after a pause. */
export const failTask = command({
  op: 'FailTask',
  number: 13,
  fields: { ...holding, error: text(0, maxErrorLength), retryable: flag, usage: since(3, usageField) },
  apply(machine, failure) {
    const task = heldTask(machine, failure);
    if (isRefusal(task)) return task;
    if (!isHeld(task.state)) return wrongState(task);
    const { error, retryable, usage } = failure;
    recordUsage(machine, task, usage, true);
    const isLastKept = mayEndWith(machine, task, error.length) && (!machine.tasks.graph.isNamed(task) || mayStay(machine, error));
    const last = { error: isLastKept ? error : undefined };
    if (task.state === 'cancelling') {
      machine.tasks.move(task, last);
      endCancelling(machine, task, 'failed');
    } else if (retryable && task.attempt < task.maxAttempts) {
      const notBeforeTs = machine.ts + backoffMs(task.id, task.attempt, task.backoff);
      const isKept = machine.version < 2 || (hasRoomFor(machine, error.length) && mayStay(machine, error));
      become(machine, task, 'retry_wait', { agent: undefined, error: isKept ? error : undefined, notBeforeTs }, 'failed');
    } else {
      end(machine, task, 'dead', last, retryable ? 'attempts_exhausted' : 'not_retryable');
    }
    return taskAccepted(task);
  },
});

const maxShortError = 200;

/**
 * Whether there is room for the error of a task that can't be removed, because it waits for its retry or others name
 * it. A million may fail together, and no node refuses a failure. So long errors get only a small part of the room.
 */
const mayStay = ({ version, tasks, limits }: Machine, { length }: string): boolean =>
  version < 5 || length <= maxShortError || tasks.liveErrorText + length <= limits.maxTaskText / 16;
