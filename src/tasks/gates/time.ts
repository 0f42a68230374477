import { quoted, spanText, type TaskGate } from './gate.ts';

/** Closed during a task's delay, and during the pause after a failure. */
export const timeGate: TaskGate = {
  name: 'time',
  isClosed: (_tables, { notBeforeTs }, ts) => ts < notBeforeTs,
  why: (_tables, { attempt, maxAttempts, notBeforeTs, error }, ts) => ({
    detail: `attempt ${attempt + 1} of ${maxAttempts} starts in ${spanText(notBeforeTs - ts)}${quoted(', after ', error)}`,
  }),
};
