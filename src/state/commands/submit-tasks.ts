import { versionWith } from '../../core/state-rules.ts';
import { maxTasksPerCommand } from '../../tasks/task.ts';
import { admit } from '../admission.ts';
import { maxAfterInCommand, maxRuleSteps } from '../bounds.ts';
import { command } from '../command.ts';
import { list } from '../field.ts';
import { flawOfTasks } from '../input-rules.ts';
import { done, refused } from '../machine.ts';
import { needsSteps } from '../steps.ts';
import { taskFields } from '../work-fields.ts';

/** Adds tasks that are tied by `after`: all of them, or none. Later ones may name earlier ones. */
export const submitTasks = command({
  op: 'SubmitTasks',
  number: 53,
  since: 3,
  fields: { tasks: list(maxTasksPerCommand, taskFields) },
  growth: 'data',
  subject: ({ tasks }) => ({
    swarms: tasks.map(({ swarm }) => swarm),
    submitted: tasks.map(({ task }) => task),
    queues: tasks.map(({ queue }) => queue),
    tasks: tasks.flatMap(({ options }) => options?.after ?? []),
  }),
  cell: ({ tasks }) => ({ tasks: tasks.flatMap(({ task, options }) => [task, ...(options?.after ?? [])]) }),
  sender: 'member',
  streamScope: 'never',
  steps: ({ tasks }, { rules }) => tasks.reduce((steps, task) => steps + rules.stepsForOne(task) + needsSteps, 0),
  check: ({ tasks }) => flawOfTasks(tasks),
  submissions: ({ tasks }) => tasks,
  audited: ({ tasks }) => ({ taskIds: tasks.map(({ task }) => task) }),
  essence: ({ tasks }) => tasks.map(({ task, digest }) => [task, digest]),
  apply(machine, { tasks }) {
    const edges = tasks.reduce((sum, { options }) => sum + (options?.after?.length ?? 0), 0);
    if (edges > maxAfterInCommand)
      return refused('too_large', `the tied tasks have ${edges} names in after; the limit is ${maxAfterInCommand}; submit them in parts`);
    if (
      machine.version >= versionWith.boundedTiedTasks &&
      machine.rules.stepsFor(tasks.filter(({ queue }) => queue === undefined)) > maxRuleSteps
    )
      return refused('too_large', 'the rules would take too long for the tied tasks; name their queues, or submit them in parts');
    const added = admit(machine, tasks);
    return 'ok' in added ? added : done;
  },
});
