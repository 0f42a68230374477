import { taskArgument } from '../../core/ids.ts';
import type { Task } from '../task.ts';
import { spanText, type TaskGate } from './gate.ts';

/** Closed until a person, or a vote of the members, has approved the task. */
export const approvalGate: TaskGate = {
  name: 'approval',
  isClosed: (_tables, { extras }) => extras?.asked !== undefined,
  why: (_tables, { id, extras }, ts) => ({
    detail: `waits for ${extras?.approval === 'vote' ? 'a vote of the members' : 'a person'} to approve it, asked ${spanText(ts - (extras?.asked?.ts ?? ts))} ago`,
    next: `quorate approve ${taskArgument(id)}`,
  }),
};

/**
 * The payload of the vote that approves a task. So what was approved is what runs, and an old certificate opens nothing
 * after a retry.
 */
export const approvalPayload = ({ digest, extras }: Task): string => JSON.stringify({ digest, since: extras?.asked?.index });
