import { stepLimits } from '../../core/steps.ts';
import { amended } from '../../tasks/logbook.ts';
import { logbookOf } from '../../tasks/task.ts';
import { command } from '../command.ts';
import { flag, text, whole } from '../field.ts';
import { isRefusal } from '../holding.ts';
import { lackInLogbook, saving, savingAccepted, savingFacts, writableTask, writeLogbook } from '../saving.ts';

/** Replaces the task's one checkpoint. Under one fence, a late copy with a lower `seq` replaces none. */
export const saveCheckpoint = command({
  op: 'SaveCheckpoint',
  number: 89,
  /** `value` is JSON text. */
  fields: { ...saving, value: text(1, stepLimits.valueLength), seq: whole(0), stay: flag },
  ...savingFacts,
  check: 'none',
  json: ({ value }) => ({ field: 'value', text: value }),
  apply(context, given) {
    const task = writableTask(context, given);
    if (isRefusal(task)) return task;
    const { value, fence, seq, stay, usage } = given;
    const before = logbookOf(task);
    if (before.checkpoint?.fence === fence && before.checkpoint.seq > seq) return savingAccepted(context, task, usage);
    const logbook = amended(before, { checkpoint: { value, fence, seq, steps: before.steps.length, stay } });
    const lack = lackInLogbook(context, task, logbook, 'the checkpoint');
    if (lack !== undefined) return lack;
    writeLogbook(context, task, { logbook });
    return savingAccepted(context, task, usage);
  },
});
