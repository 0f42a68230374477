import { versionWith } from '../core/state-rules.ts';
import { maxAfterInCommand, maxRuleSteps } from './bounds.ts';
import { type CommandOutcome, type ApplyContext, refused } from './apply-context.ts';
import { needsSteps, type StepTables } from './steps.ts';
import type { Subject } from './subject.ts';
import type { Submission } from './work-fields.ts';

// The facts and limits of commands that add all of their tasks, or none.

interface Tied {
  readonly tasks: readonly Submission[];
}

export const subjectOfTied = ({ tasks }: Tied): Subject => ({
  swarms: tasks.map(({ swarm }) => swarm),
  submitted: tasks.map(({ task }) => task),
  queues: tasks.map(({ queue }) => queue),
  tasks: tasks.flatMap(({ options }) => options?.after ?? []),
});

export const stepsOfTied = ({ tasks }: Tied, { rules }: StepTables): number =>
  tasks.reduce((steps, task) => steps + rules.stepsForOne(task) + needsSteps, 0);

/** The rejection of tasks that would take too long to add. */
export function excessOfTied(context: ApplyContext, tasks: readonly Submission[]): CommandOutcome | undefined {
  const edges = tasks.reduce((sum, { options }) => sum + (options?.after?.length ?? 0), 0);
  if (edges > maxAfterInCommand)
    return refused('too_large', `the tied tasks have ${edges} names in after; the limit is ${maxAfterInCommand}; submit them in parts`);
  if (
    context.version >= versionWith.boundedTiedTasks &&
    context.rules.stepsFor(tasks.filter(({ queue }) => queue === undefined)) > maxRuleSteps
  )
    return refused('too_large', 'the rules would take too long for the tied tasks; name their queues, or submit them in parts');
  return undefined;
}
