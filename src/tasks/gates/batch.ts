import { taskArgument } from '../../core/ids.ts';
import type { StoredBatch } from '../batches.ts';
import { isPausedByBase } from '../sources.ts';
import { owningBatchOf } from '../task.ts';
import type { TaskGate } from './gate.ts';

/** Closed while the task's batch is paused. */
export const batchGate: TaskGate = {
  name: 'batch',
  isClosed: ({ batches }, task) => batches.get(owningBatchOf(task))?.isPaused === true,
  why({ batches }, task) {
    const id = owningBatchOf(task) ?? '';
    const batch = batches.get(id);
    return batch !== undefined && isPausedByBase(batch)
      ? whyPausedByBase(batch)
      : { detail: `batch ${id} is paused`, next: `quorate batch resume ${taskArgument(id)}` };
  },
};

export const whyPausedByBase = ({ id, source }: StoredBatch): { readonly detail: string; readonly next: string } => ({
  detail: `batch ${id} is paused, because ${source?.failures?.join(' and ')} died of a check that fails on the base ${source?.commit?.slice(0, 12)} too; commit a mend first, or go on without one by \`quorate batch resume ${taskArgument(id)}\``,
  next: `quorate task retry --batch ${taskArgument(id)} --from base`,
});
