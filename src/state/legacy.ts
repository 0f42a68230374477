import type { CommandOf } from './commands.ts';
import { submissionOf } from './submission.ts';

/**
 * @deprecated The digests that any release gives a task. The library of 0.1.0 didn't sort the fields, and left those
 * of the backoff in the caller's order. There are none for a task with fields that 0.1.0 didn't have.
 */
export function digestsOfReleases(command: CommandOf<'SubmitTask'>, sha256: (text: string) => string): readonly string[] {
  if (command.queue !== undefined || command.options !== undefined) return [];
  const { type, requires, swarm, priority, maxAttempts, leaseMs, deadlineMs, delayMs, backoff } = command;
  const payload: unknown = JSON.parse(command.payload);
  const body = { type, payload, requires, swarm, priority, maxAttempts, leaseMs, deadlineMs, delayMs, backoff };
  const fields = Object.entries(backoff);
  const orders = fields.map((_, i) => [...fields.slice(i), ...fields.slice(0, i)]).flatMap((order) => [order, order.toReversed()]);
  const head = JSON.stringify({ ...body, backoff: undefined }).slice(0, -1);
  const unsorted = orders.map((order) => sha256(`${head},"backoff":${JSON.stringify(Object.fromEntries(order))}}`));
  return [...unsorted, submissionOf(command.task, body, sha256).digest];
}
