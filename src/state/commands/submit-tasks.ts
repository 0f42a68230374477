import { maxTasksPerCommand } from '../../tasks/task.ts';
import { admit } from '../admission.ts';
import { maxAfterInCommand, maxRuleSteps } from '../bounds.ts';
import { command } from '../command.ts';
import { list } from '../field.ts';
import { done, refused } from '../machine.ts';
import { taskFields } from '../work-fields.ts';

/** Adds tasks that are tied by `after`: all of them, or none. Later ones may name earlier ones. */
export const submitTasks = command({
  op: 'SubmitTasks',
  number: 53,
  since: 3,
  fields: { tasks: list(maxTasksPerCommand, taskFields) },
  essence: ({ tasks }) => tasks.map(({ task, digest }) => [task, digest]),
  apply(machine, { tasks }) {
    const edges = tasks.reduce((sum, { options }) => sum + (options?.after?.length ?? 0), 0);
    if (edges > maxAfterInCommand)
      return refused('too_large', `the tied tasks have ${edges} names in after; the limit is ${maxAfterInCommand}; submit them in parts`);
    if (machine.version >= 4 && machine.rules.stepsFor(tasks.filter(({ queue }) => queue === undefined)) > maxRuleSteps)
      return refused('too_large', 'the rules would take too long for the tied tasks; name their queues, or submit them in parts');
    const added = admit(machine, tasks);
    return 'ok' in added ? added : done;
  },
});
