import { optionsWith } from '../tasks/task-options.ts';

/** The fields that a task's answer and a submission have in common, without its id and its trace. */
const sameFields = [
  'type',
  'payload',
  'requires',
  'swarm',
  'queue',
  'priority',
  'maxAttempts',
  'leaseMs',
  'backoff',
  ...optionsWith('rerun', true),
] as const;

type Ended = { readonly [Name in (typeof sameFields)[number] | 'createdAt' | 'deadlineAt' | 'retriedIndex']?: unknown };

/** The body that submits a task again, from the answer of `GET /v1/tasks/ID`. It starts at once, and is in no batch. */
export function rerunOf(task: Ended): Record<string, unknown> {
  const { createdAt, deadlineAt, retriedIndex } = task;
  // After a retry, the deadline counts from a time that the answer lacks.
  const hasDeadline = typeof createdAt === 'string' && typeof deadlineAt === 'string' && retriedIndex === undefined;
  const deadlineMs = hasDeadline ? Date.parse(deadlineAt) - Date.parse(createdAt) : undefined;
  return { ...Object.fromEntries(sameFields.map((name) => [name, task[name]])), deadlineMs };
}
