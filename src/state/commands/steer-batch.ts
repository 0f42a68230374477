import { command } from '../command.ts';
import { oneOf, taskName } from '../field.ts';
import { done } from '../apply-context.ts';
import { unknownBatch } from '../row-rules.ts';

/** Pauses or resumes the starts of a batch's rows. `close` stops the submissions that are under way. */
export const steerBatch = command({
  op: 'SteerBatch',
  number: 86,
  since: 6,
  fields: { batch: taskName, change: oneOf(['pause', 'resume', 'close']) },
  growth: 'little',
  subject: ({ batch }) => ({ batch }),
  cell: ({ batch }) => ({ name: batch }),
  sender: 'member',
  streamScope: 'never',
  steps: 'quick',
  check: 'none',
  audited: ({ batch, change }) => ({ name: batch, type: change }),
  apply({ batches }, { batch: id, change }) {
    const batch = batches.get(id);
    if (batch === undefined) return unknownBatch(id);
    batches.put(change === 'close' ? { ...batch, closings: batch.closings + 1 } : { ...batch, isPaused: change === 'pause' });
    return done;
  },
});
