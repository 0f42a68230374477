import { taskArgument } from '../../core/ids.ts';
import { owningBatchOf } from '../task.ts';
import type { TaskGate } from './gate.ts';

/** Closed while the task's batch is paused. */
export const batchGate: TaskGate = {
  name: 'batch',
  isClosed: ({ batches }, task) => batches.get(owningBatchOf(task))?.isPaused === true,
  why: (_tables, task) => ({
    detail: `batch ${owningBatchOf(task)} is paused`,
    next: `quorate batch resume ${taskArgument(owningBatchOf(task) ?? '')}`,
  }),
};
