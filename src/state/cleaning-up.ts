import { stepArgument, stepLimits } from '../core/steps.ts';
import { dueCleanUps } from '../tasks/clean-ups.ts';
import { amended } from '../tasks/logbook.ts';
import { logbookOf, maxTasksPerCommand, type Task } from '../tasks/task.ts';
import { admitPromised } from './admission.ts';
import { type CommandOutcome, type ApplyContext, refused } from './apply-context.ts';
import { readSubmissionText } from './work-fields.ts';

// How a `Tick` submits the clean-up tasks of cancelled and expired tasks (docs/decisions/0073-clean-up-tasks.md).

/** Submits the clean-up tasks that are due, as many as one command may. The newest of a task comes first. */
export function submitCleanUps(context: ApplyContext): void {
  const { tasks, limits, index, ts } = context;
  for (let moved = 0; moved < limits.maxMovesPerTick && tasks.nextPlace(index) + stepLimits.cleanUps <= maxTasksPerCommand;) {
    const task = tasks.nextOwing;
    if (task === undefined) return;
    const due = dueCleanUps(task);
    // No ancestor may cancel a clean-up task, and no budget may hold it back.
    const link = { id: task.id, level: 0, payer: undefined, batch: undefined };
    for (const cleanUp of due.toReversed()) {
      const submission = readSubmissionText(cleanUp.submission);
      if ((tasks.get(submission.task) ?? tasks.purged(submission.task)) === undefined)
        admitPromised(context, submission, { link, turnTs: ts });
    }
    const cleanUps = logbookOf(task).cleanUps.map((each) => ({
      step: each.step,
      submission: each.submission,
      isSubmitted: due.includes(each),
    }));
    tasks.move(task, { extras: { ...task.extras, logbook: amended(logbookOf(task), { cleanUps }) } });
    moved += due.length;
  }
}

export const cleanUpPending = ({ id }: Task): CommandOutcome =>
  refused('overloaded', `the clean-up tasks of ${id} are about to be submitted; try again`);

/** The rejection of a retry that would rely on saved work which a clean-up task undoes. */
export function undoneRefusal(task: Pick<Task, 'id' | 'state' | 'extras'>, from: string | undefined): CommandOutcome | undefined {
  const [undone] = dueCleanUps(task);
  if (undone === undefined) return undefined;
  const names = logbookOf(task).steps.map(({ name }) => name);
  if (from !== undefined && names.slice(0, names.indexOf(undone.step) + 1).includes(from)) return undefined;
  const advice = `retry it from that step or an earlier one; --from ${stepArgument(names[0] ?? undone.step)} repeats all its work`;
  return refused('step_conflict', `the clean-up task of step ${undone.step} undoes saved work of ${task.id}; ${advice}`);
}
