import { type Failure, failure } from '../core/errors.ts';
import type { TaskId } from '../core/ids.ts';
import type { CommandOf } from './commands.ts';

type SubmitTask = CommandOf<'SubmitTask'>;

/** Default values of a task's fields, for all interfaces. */
export const taskDefaults = {
  requires: [] as readonly string[],
  priority: 0,
  maxAttempts: 3,
  leaseMs: 10_000,
  delayMs: 0,
  backoff: { baseMs: 1000, factor: 2, maxMs: 60_000 },
};

/** A task as an interface accepts it, with all defaults filled in. */
interface TaskBody extends Omit<SubmitTask, 'op' | 'task' | 'payload' | 'digest'> {
  /** Plain JSON. */
  readonly payload: unknown;
}

/**
 * The command that submits a task. Its digest doesn't depend on the interface, so that a repeat through another one is
 * recognised.
 */
export function submissionOf(task: TaskId, body: TaskBody, sha256: (text: string) => string): SubmitTask {
  const { type, requires, swarm, priority, maxAttempts, leaseMs, deadlineMs, delayMs, backoff } = body;
  const [payload, digest] = [JSON.stringify(body.payload), sha256(canonical(body))];
  return { op: 'SubmitTask', task, type, payload, digest, requires, swarm, priority, maxAttempts, leaseMs, deadlineMs, delayMs, backoff };
}

/**
 * The reason why a task with an id of its own was not submitted, although the log answered: its idempotency key belongs
 * to another task. The log can't tell, because a generated id differs in every repeat.
 */
export const keyConflict = (id: string | undefined, answered: string): Failure | undefined =>
  id === undefined || id === answered
    ? undefined
    : failure('idempotency_conflict', `the idempotency key was used for the task ${answered}, so ${id} was not submitted; use a new key`);

/** JSON with sorted fields, so that equal bodies give equal text. */
function canonical(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(canonical).join(',')}]`;
  if (typeof value === 'number' && Number.isFinite(value)) return String(value);
  if (typeof value !== 'object' || value === null) return JSON.stringify(value) ?? 'null';
  let fields = '';
  for (const name of Object.keys(value).toSorted()) {
    const field: unknown = Reflect.get(value, name);
    if (field !== undefined) fields += `${fields && ','}${JSON.stringify(name)}:${canonical(field)}`;
  }
  return `{${fields}}`;
}
