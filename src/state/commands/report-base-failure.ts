import { failuresBeforePause, sourcePlaceOf } from '../../tasks/sources.ts';
import { command } from '../command.ts';
import { holding, isRefusal } from '../holding.ts';
import { done } from '../apply-context.ts';
import { writableTask } from '../saving.ts';
import { commitField } from '../source-fields.ts';

/**
 * A change is about to die of a check that also fails on its base. The second such row pauses its batch, because each
 * further row would pay for the same. If a person resumes the batch, it is not paused again at that base.
 */
export const reportBaseFailure = command({
  op: 'ReportBaseFailure',
  number: 121,
  since: 7,
  fields: { ...holding, commit: commitField },
  growth: 'little',
  subject: (held) => ({ held: [held] }),
  cell: ({ task }) => ({ name: task }),
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { commit, ...held }) {
    const task = writableTask(context, held);
    if (isRefusal(task)) return task;
    const { source, owner, batch } = sourcePlaceOf(context, task);
    const known = source?.failures ?? [];
    if (batch === undefined || source?.commit !== commit || known.length === failuresBeforePause || known.includes(owner.id)) return done;
    const failures = [...known, owner.id];
    // Without a row to hold back, a pause would only surprise the next retry.
    const holdsRows = failures.length === failuresBeforePause && batch.counts.waiting > 0;
    context.batches.put({ ...batch, source: { ...source, failures }, isPaused: batch.isPaused || holdsRows });
    return done;
  },
});
