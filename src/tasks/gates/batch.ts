import { taskArgument } from '../../core/ids.ts';
import type { TaskGate } from './gate.ts';

/** Closed while the task's batch is paused. */
export const batchGate: TaskGate = {
  name: 'batch',
  isClosed: ({ batches }, { extras }) => batches.get(extras?.batch)?.isPaused === true,
  why: (_tables, { extras: { batch = '' } = {} }) => ({
    detail: `batch ${batch} is paused`,
    next: `quorate batch resume ${taskArgument(batch)}`,
  }),
};
