import * as z from 'zod';
import { taskArgument } from '../../core/ids.ts';
import type { Task, TaskState } from '../../tasks/task.ts';
import { shownJson } from '../text.ts';
import { dateOf } from '../views.ts';

/** Marks the tasks that were submitted over A2A. Rules can route by it. */
export const doorLabel = { door: 'a2a' };

export const isOfDoor = (task: Task): boolean => task.extras?.labels?.['door'] === doorLabel.door;

const states: Readonly<Record<TaskState, string>> = {
  blocked: 'SUBMITTED',
  pending: 'SUBMITTED',
  retry_wait: 'SUBMITTED',
  assigned: 'WORKING',
  running: 'WORKING',
  cancelling: 'WORKING',
  succeeded: 'COMPLETED',
  dead: 'FAILED',
  expired: 'FAILED',
  cancelled: 'CANCELED',
};

export const waitsForApproval = ({ state, extras }: Task): boolean => state === 'blocked' && extras?.asked !== undefined;

export const a2aStateOf = (task: Task): string => `TASK_STATE_${waitsForApproval(task) ? 'INPUT_REQUIRED' : states[task.state]}`;

/** A task that waits again after an attempt has the time of its submission. */
export const statusTsOf = ({ endedTs, assignedTs, createdTs }: Task): number => endedTs ?? assignedTs ?? createdTs;

const payloadSchema = z.object({ messageId: z.string(), parts: z.array(z.unknown()) });

/** The task as A2A has it. Its history is the message that submitted it, and its artifact is its result. */
export function a2aTask(task: Task, shows: { readonly history: boolean; readonly artifacts: boolean }): Record<string, unknown> {
  const { id, state, attempt } = task;
  const contextId = task.extras?.correlation ?? id;
  const text = remarkOn(task);
  const about = { taskId: id, contextId };
  const message =
    text === undefined ? undefined : { messageId: `${id}.${attempt}.${state}`, ...about, role: 'ROLE_AGENT', parts: [{ text }] };
  const sent = shows.history ? payloadSchema.safeParse(shownJson(task.payload)).data : undefined;
  const result = shows.artifacts ? shownJson(task.result ?? 'null') : null;
  const part = typeof result === 'string' ? { text: result } : { data: result };
  return {
    id,
    contextId,
    status: { state: a2aStateOf(task), message, timestamp: dateOf(statusTsOf(task)) },
    artifacts: result === null ? undefined : [{ artifactId: 'result', name: 'result', parts: [part] }],
    history: sent && [{ ...sent, ...about, role: 'ROLE_USER' }],
  };
}

function remarkOn(task: Task): string | undefined {
  if (waitsForApproval(task)) return `waits for approval: quorate approve ${taskArgument(task.id)}`;
  if (task.state === 'cancelling') return 'its agent was asked to stop';
  if (task.state === 'expired') return 'its deadline has passed';
  return task.state === 'dead' ? (task.error ?? 'its attempts are used up') : undefined;
}
