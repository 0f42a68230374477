import { stepLimits } from '../../core/steps.ts';
import { amended, type SavedStep, stepNamed } from '../../tasks/logbook.ts';
import { emitStep } from '../../tasks/task-apply-context.ts';
import { logbookOf } from '../../tasks/task.ts';
import { maxErrorLength } from '../bounds.ts';
import { command } from '../command.ts';
import { optional, since, stepName, text, whole } from '../field.ts';
import { isRefusal } from '../holding.ts';
import {
  afterProgress,
  obstacleToStep,
  saving,
  savingAccepted,
  savingFacts,
  seenField,
  stepConflict,
  writableTask,
  writeLogbook,
} from '../saving.ts';

/** Appends a step. A repeat is accepted. So is the step of a task that is being cancelled: its effect has happened. */
export const saveStep = command({
  op: 'SaveStep',
  number: 88,
  /** `value` is JSON text, and `ms` the time that the step took. */
  fields: {
    ...saving,
    name: stepName,
    value: text(1, stepLimits.valueLength),
    error: optional(text(0, maxErrorLength)),
    ms: whole(0),
    seen: seenField,
    note: since(7, text(1, stepLimits.noteLength)),
  },
  ...savingFacts,
  batch: { target: ({ task }) => task },
  check: 'none',
  json: ({ value }) => ({ field: 'value', text: value }),
  apply(context, given) {
    const task = writableTask(context, given);
    if (isRefusal(task)) return task;
    const { value, error, fence, usage, seen, note } = given;
    const logbook = logbookOf(task);
    const known = stepNamed(logbook, given.name);
    if (known !== undefined)
      return known.kind === 'run' && known.value === value && known.error === error
        ? savingAccepted(context, task, usage)
        : stepConflict(known);
    const startedTs = Math.max(context.ts - given.ms, task.assignedTs ?? 0);
    const step: SavedStep = { name: given.name, kind: 'run', value, error, fence, startedTs, endedTs: context.ts, seen, note };
    const next = amended(logbook, { steps: [...logbook.steps, step], retries: logbook.retries.filter(({ name }) => name !== step.name) });
    const lack = obstacleToStep(context, task, next, step.name);
    if (lack !== undefined) return lack;
    writeLogbook(context, task, afterProgress(task, next));
    emitStep(context, task);
    return savingAccepted(context, task, usage);
  },
});
