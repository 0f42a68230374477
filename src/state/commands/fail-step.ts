import { stepLimits } from '../../core/steps.ts';
import { amended, stepNamed } from '../../tasks/logbook.ts';
import { logbookOf } from '../../tasks/task.ts';
import { maxErrorLength } from '../bounds.ts';
import { command } from '../command.ts';
import { stepName, text, whole } from '../field.ts';
import { isRefusal } from '../holding.ts';
import { lackInLogbook, saving, savingAccepted, savingFacts, writableTask, writeLogbook } from '../saving.ts';

/**
 * Counts a failed attempt of a step that has further ones, so that the next holder of the task goes on with the next
 * attempt. A repeat or a late copy changes nothing.
 */
export const failStep = command({
  op: 'FailStep',
  number: 107,
  fields: { ...saving, name: stepName, attempt: whole(1, stepLimits.attempts), error: text(0, maxErrorLength) },
  ...savingFacts,
  since: 7,
  check: 'none',
  apply(context, given) {
    const task = writableTask(context, given);
    if (isRefusal(task)) return task;
    const { name, attempt, error, usage } = given;
    const before = logbookOf(task);
    const known = before.retries.find((each) => each.name === name);
    if (attempt <= (known?.attempts ?? 0) || stepNamed(before, name) !== undefined) return savingAccepted(context, task, usage);
    const logbook = amended(before, { retries: [...before.retries.filter((each) => each !== known), { name, attempts: attempt, error }] });
    const lack = lackInLogbook(context, task, logbook, `step ${name}`);
    if (lack !== undefined) return lack;
    writeLogbook(context, task, { logbook });
    return savingAccepted(context, task, usage);
  },
});
