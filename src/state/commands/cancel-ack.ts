import { endCancelling } from '../../tasks/transitions.ts';
import { command } from '../command.ts';
import { heldTask, holding, isRefusal } from '../holding.ts';
import { taskAccepted, wrongState } from '../apply-context.ts';

/** The agent has stopped working on a task that is being cancelled. */
export const cancelAck = command({
  op: 'CancelAck',
  number: 15,
  fields: holding,
  growth: 'little',
  subject: 'none',
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, ack) {
    const task = heldTask(context, ack);
    if (isRefusal(task)) return task;
    if (task.state !== 'cancelling') return wrongState(task);
    endCancelling(context, task, 'acknowledged');
    return taskAccepted(task);
  },
});
