import { versionWith } from '../../core/state-rules.ts';
import { isTerminal } from '../../tasks/task.ts';
import { cancel } from '../../tasks/transitions.ts';
import { command } from '../command.ts';
import { taskName } from '../field.ts';
import { taskAccepted, unknownTask, wrongState } from '../apply-context.ts';

/** A waiting task ends at once. If an agent holds the task, it is asked to stop. */
export const cancelTask = command({
  op: 'CancelTask',
  number: 8,
  fields: { task: taskName },
  growth: 'little',
  subject: ({ task }) => ({ tasks: [task] }),
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'submit',
  steps: 'usual',
  check: 'none',
  apply(context, { task: id }) {
    const task = context.tasks.record(id);
    if (task === undefined) return unknownTask(id);
    // The client may repeat a request whose answer was lost.
    if (task.state === 'cancelling' || task.state === 'cancelled')
      return context.version < versionWith.repeatableCancel ? wrongState(task) : taskAccepted(task);
    if (isTerminal(task.state)) return wrongState(task);
    cancel(context, task, 'client');
    return taskAccepted(task);
  },
});
