import { maxTasksPerCommand } from '../../tasks/task.ts';
import { admit } from '../admission.ts';
import { command } from '../command.ts';
import { list } from '../field.ts';
import { flawOfTasks } from '../input-rules.ts';
import { done } from '../apply-context.ts';
import { excessOfTied, stepsOfTied, subjectOfTied } from '../tied-tasks.ts';
import { taskFields } from '../work-fields.ts';

/** Adds tasks that are tied by `after`: all of them, or none. Later ones may name earlier ones. */
export const submitTasks = command({
  op: 'SubmitTasks',
  number: 53,
  since: 3,
  fields: { tasks: list(maxTasksPerCommand, taskFields) },
  growth: 'data',
  subject: subjectOfTied,
  cell: ({ tasks }) => ({ tasks: tasks.flatMap(({ task, options }) => [task, ...(options?.after ?? [])]) }),
  sender: 'member',
  streamScope: 'never',
  steps: stepsOfTied,
  check: ({ tasks }) => flawOfTasks(tasks),
  submissions: ({ tasks }) => tasks,
  audited: ({ tasks }) => ({ taskIds: tasks.map(({ task }) => task) }),
  essence: ({ tasks }) => tasks.map(({ task, digest }) => [task, digest]),
  apply(context, { tasks }) {
    const added = excessOfTied(context, tasks) ?? admit(context, tasks);
    return 'ok' in added ? added : done;
  },
});
