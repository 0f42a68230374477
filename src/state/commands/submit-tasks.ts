import { maxTasksPerCommand } from '../../tasks/task.ts';
import { admit } from '../admission.ts';
import { command } from '../command.ts';
import { list } from '../field.ts';
import { done } from '../machine.ts';
import { taskFields } from '../work-fields.ts';

/** Adds tasks that are tied by `after`: all of them, or none. Later ones may name earlier ones. */
export const submitTasks = command({
  op: 'SubmitTasks',
  number: 53,
  since: 3,
  fields: { tasks: list(maxTasksPerCommand, taskFields) },
  essence: ({ tasks }) => tasks.map(({ task, digest }) => [task, digest]),
  apply(machine, { tasks }) {
    const added = admit(machine, tasks);
    return 'ok' in added ? added : done;
  },
});
