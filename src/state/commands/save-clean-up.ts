import { stepLimits, withdrawalOf } from '../../core/steps.ts';
import { amended, type CleanUp, type SavedStep, standingCleanUps, stepNamed } from '../../tasks/logbook.ts';
import type { StoredTask } from '../../tasks/stored-task.ts';
import { emitStep } from '../../tasks/task-apply-context.ts';
import { logbookOf } from '../../tasks/task.ts';
import { queueFor } from '../admission.ts';
import { command } from '../command.ts';
import { list, stepName } from '../field.ts';
import { isRefusal } from '../holding.ts';
import { type CommandOutcome, type ApplyContext, refused } from '../apply-context.ts';
import { afterProgress, obstacleToStep, saving, savingAccepted, seenField, stepConflict, writableTask, writeLogbook } from '../saving.ts';
import { type Submission, submissionText, taskFields } from '../work-fields.ts';
import { inheriting, spawningFacts } from './spawn-tasks.ts';

/**
 * Saves a clean-up task as a step. Without a task, saves the step that withdraws the clean-up task of this name. It is
 * accepted for a task that is being cancelled, which needs it most.
 */
export const saveCleanUp = command({
  op: 'SaveCleanUp',
  number: 108,
  fields: { ...saving, name: stepName, tasks: list(1, taskFields), seen: seenField },
  ...spawningFacts,
  since: 7,
  apply(context, given) {
    const task = writableTask(context, given);
    if (isRefusal(task)) return task;
    const { fence, usage, seen } = given;
    const [submission] = given.tasks;
    const logbook = logbookOf(task);
    const name = submission === undefined ? withdrawalOf(given.name) : given.name;
    const value = JSON.stringify(submission?.task ?? null);
    const known = stepNamed(logbook, name);
    if (known !== undefined)
      return known.kind === 'cleanup' && known.value === value ? savingAccepted(context, task, usage) : stepConflict(known);
    if (submission === undefined && !logbook.cleanUps.some(({ step }) => step === given.name))
      return refused('invalid_argument', `there is no clean-up task ${given.name} to withdraw`);
    const added = submission === undefined ? [] : cleanUpOf(context, task, name, inheriting(task, submission));
    if ('ok' in added) return added;
    const step: SavedStep = { name, kind: 'cleanup', value, error: undefined, fence, startedTs: context.ts, endedTs: context.ts, seen };
    const next = amended(logbook, { steps: [...logbook.steps, step], cleanUps: logbook.cleanUps.concat(added) });
    const lack = obstacleToStep(context, task, next, name);
    if (lack !== undefined) return lack;
    writeLogbook(context, task, afterProgress(task, next));
    emitStep(context, task);
    return savingAccepted(context, task, usage);
  },
});

/** Checks the task now, because no handler would hear of a rejection when it is submitted. */
function cleanUpOf(context: ApplyContext, task: StoredTask, step: string, submission: Submission): CleanUp | CommandOutcome {
  const { task: id, options } = submission;
  if (standingCleanUps(logbookOf(task)).length >= stepLimits.cleanUps)
    return refused('too_large', `a task may have ${stepLimits.cleanUps} clean-up tasks; withdraw some, or give one a list`);
  if (options?.after !== undefined) return refused('invalid_argument', "a clean-up task can't have predecessors; leave out after");
  const isSaved = logbookOf(task).steps.some(({ kind, value }) => kind === 'cleanup' && value === JSON.stringify(id));
  if (isSaved || (context.tasks.get(id) ?? context.tasks.purged(id)) !== undefined)
    return refused('id_conflict', `a clean-up task needs a new id, and ${id} is taken; leave the id out`);
  const queue = queueFor(context, submission);
  return typeof queue === 'string' ? { step, submission: submissionText({ ...submission, queue }), isSubmitted: false } : queue;
}
