import { isHeld } from '../../tasks/task.ts';
import { recordUsage } from '../../tasks/usage.ts';
import { maxErrorLength, maxStackLength } from '../bounds.ts';
import { command } from '../command.ts';
import { failAttempt } from '../failing.ts';
import { flag, since, text } from '../field.ts';
import { heldTask, holding, isRefusal } from '../holding.ts';
import { taskAccepted, wrongState } from '../apply-context.ts';
import { usageField } from '../work-fields.ts';

/** Records a failed attempt. If the failure is retryable and attempts are left, the task is requeued after a pause. */
export const failTask = command({
  op: 'FailTask',
  number: 13,
  fields: {
    ...holding,
    error: text(0, maxErrorLength),
    retryable: flag,
    usage: since(3, usageField),
    stack: since(6, text(0, maxStackLength)),
  },
  growth: 'little',
  subject: (report) => ({ held: [report] }),
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'work',
  steps: 'usual',
  check: 'none',
  unseats: ({ task }, { tasks }) => [tasks.get(task)?.agent],
  apply(context, failure) {
    const task = heldTask(context, failure);
    if (isRefusal(task)) return task;
    if (!isHeld(task.state)) return wrongState(task);
    recordUsage(context, task, failure.usage, true);
    failAttempt(context, task, failure);
    return taskAccepted(task);
  },
});
