import { isHeld } from '../../tasks/task.ts';
import { recordUsage } from '../../tasks/usage.ts';
import { command } from '../command.ts';
import { heldTask, holding, isRefusal } from '../holding.ts';
import { taskAccepted, wrongState } from '../apply-context.ts';
import { usageField } from '../work-fields.ts';

/** The usage of an attempt so far. The leader logs it from the heartbeats of the task. */
export const reportUsage = command({
  op: 'ReportUsage',
  number: 47,
  since: 3,
  fields: { ...holding, usage: usageField },
  growth: 'little',
  subject: 'none',
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, report) {
    const task = heldTask(context, report);
    if (isRefusal(task)) return task;
    if (!isHeld(task.state)) return wrongState(task);
    recordUsage(context, task, report.usage, false);
    return taskAccepted(task);
  },
});
