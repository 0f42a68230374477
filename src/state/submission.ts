import { type Failure, failure } from '../core/errors.ts';
import type { TaskId } from '../core/ids.ts';
import { defaultSettings } from '../tasks/queues.ts';
import type { TaskOptions } from '../tasks/task.ts';
import type { CommandOf } from './commands.ts';
import { hasDefault, queuedFields, type Submission } from './work-fields.ts';

type Optional = (typeof queuedFields)[number] | 'requires' | 'swarm' | 'deadlineMs' | 'delayMs' | 'queue';

/** A task as an interface accepts it. `payload` is plain JSON. */
export type TaskBody = TaskOptions & { readonly type: string; readonly payload: unknown } & {
  readonly [Name in Optional]?: Submission[Name] | undefined;
};

export const optionNames = [
  'title',
  'labels',
  'after',
  'afterFailure',
  'approval',
  'key',
  'inOrder',
  'correlation',
  'traceparent',
  'baggage',
  'attemptTimeoutMs',
] as const;

/**
 * The command that submits a task. Its digest doesn't depend on the interface, so that a repeat through another one is
 * recognised.
 */
export function submissionOf(task: TaskId, body: TaskBody, sha256: (text: string) => string): CommandOf<'SubmitTask'> {
  const usual = defaultSettings.task;
  // One by one, because spreads would take longer than all the rest.
  const { type, requires = [], swarm, deadlineMs, delayMs = 0, queue } = body;
  const { priority = usual.priority, maxAttempts = usual.maxAttempts, leaseMs = usual.leaseMs, backoff = usual.backoff } = body;
  const options = optionsOf(body);
  const { payload } = body;
  // In the order of the digest, so that sorting them costs little.
  const sent = { backoff, deadlineMs, delayMs, leaseMs, maxAttempts, options, payload, priority, queue, requires, swarm, type };
  const named = queuedFields.filter((field) => body[field] !== undefined && hasDefault(sent, field));
  return {
    op: 'SubmitTask',
    task,
    type,
    payload: JSON.stringify(payload),
    digest: sha256(canonical(sent)),
    requires,
    swarm,
    priority,
    maxAttempts,
    leaseMs,
    deadlineMs,
    delayMs,
    backoff,
    queue,
    own: named.length === 0 ? undefined : named,
    options,
  };
}

/** Undefined if the task has none. */
function optionsOf(body: TaskOptions): TaskOptions | undefined {
  if (optionNames.every((name) => body[name] === undefined)) return undefined;
  const { title, labels, afterFailure, approval, key, inOrder, correlation, traceparent, baggage, attemptTimeoutMs } = body;
  const after = body.after?.length === 0 ? undefined : body.after && [...new Set(body.after)];
  return { title, labels, after, afterFailure, approval, key, inOrder, correlation, traceparent, baggage, attemptTimeoutMs };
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
