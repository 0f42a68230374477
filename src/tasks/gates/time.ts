import { lastAttemptOf } from '../task.ts';
import { quoted, spanText, type TaskGate } from './gate.ts';

/** Closed during a task's delay, and during the pause after a failure. */
export const timeGate: TaskGate = {
  name: 'time',
  isClosed: (_tables, { notBeforeTs }, ts) => ts < notBeforeTs,
  why: (_tables, task, ts) => ({
    detail: `attempt ${task.attempt + 1} of ${lastAttemptOf(task)} starts in ${spanText(task.notBeforeTs - ts)}${quoted(', after ', task.error)}`,
  }),
};
