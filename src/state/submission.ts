import { type Failure, failure } from '../core/errors.ts';
import type { TaskId } from '../core/ids.ts';
import { capabilitiesFor, hasInstructions } from '../core/instructions.ts';
import { canonical } from '../core/json-value.ts';
import { jsonIn } from '../core/parse-json.ts';
import { comparableFieldsOf } from '../core/schema-fields.ts';
import { withoutLaterFields } from '../core/trace-headers.ts';
import { defaultSettings } from '../tasks/queues.ts';
import { type ClientOption, clientOptions, pickOptions, type TaskOptions } from '../tasks/task-options.ts';
import type { CommandOf } from './commands.ts';
import { hasDefault, queuedFields, type Submission } from './work-fields.ts';

type Optional = (typeof queuedFields)[number] | 'requires' | 'swarm' | 'deadlineMs' | 'delayMs' | 'queue';

/** A task as an interface accepts it. `payload` is plain JSON. */
export type TaskBody = Pick<TaskOptions, Exclude<ClientOption, 'answerSchema'>> & {
  readonly type: string;
  readonly payload: unknown;
  /** An object, or its JSON text. */
  readonly answerSchema?: unknown;
} & {
  readonly [Name in Optional]?: Submission[Name] | undefined;
};

const noTags: readonly string[] = [];
const usualBackoff = canonical(defaultSettings.task.backoff);

/**
 * The command that submits a task. Its digest doesn't depend on the interface, so that a repeat through another one is
 * recognised. `payload`: the text of the body's payload, if the caller has it.
 */
export function submissionOf(
  task: TaskId,
  body: TaskBody,
  sha256: (text: string) => string,
  payload = JSON.stringify(body.payload),
): CommandOf<'SubmitTask'> {
  const usual = defaultSettings.task;
  // One by one, because spreads would take longer than all the rest.
  const { type, requires: needs = noTags, swarm, deadlineMs, delayMs = 0, queue } = body;
  const { priority = usual.priority, maxAttempts = usual.maxAttempts, leaseMs = usual.leaseMs, backoff = usual.backoff } = body;
  const options = optionsOf(hasNoSchemaObject(body) ? body : { ...body, answerSchema: JSON.stringify(body.answerSchema) });
  // Anything but a list is refused later.
  const requires =
    options && hasInstructions(options) && Array.isArray(needs) ? [...new Set([...needs, ...capabilitiesFor(options)])] : needs;
  // The same as `canonical` gives for an object with these fields, in a fraction of its time.
  const sent =
    `{"backoff":${backoff === usual.backoff ? usualBackoff : canonical(backoff)}${member('deadlineMs', deadlineMs)}` +
    `,"delayMs":${delayMs},"leaseMs":${leaseMs},"maxAttempts":${maxAttempts}${member('options', options)}` +
    `,"payload":${isSorted(body.payload) ? payload : canonical(body.payload)},"priority":${priority}${member('queue', queue)}` +
    `,"requires":${JSON.stringify(requires)}${member('swarm', swarm)},"type":${JSON.stringify(type)}}`;
  const named = queuedFields.filter((field) => body[field] !== undefined && hasDefault({ priority, maxAttempts, leaseMs, backoff }, field));
  return {
    op: 'SubmitTask',
    task,
    type,
    payload,
    digest: sha256(sent),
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

const hasNoSchemaObject = (body: TaskBody): body is TaskBody & TaskOptions =>
  body.answerSchema === undefined || typeof body.answerSchema === 'string';

/** The options that a client may set. Undefined if the task has none. */
export function optionsOf(body: TaskOptions): TaskOptions | undefined {
  if (!hasOptions(body)) return undefined;
  const isAgreement = (body.agree ?? body.agreeOn) !== undefined;
  // The log names the compared fields, so that `apply` never reads a schema.
  const given = isAgreement ? { ...body, agreeOn: body.agreeOn ?? comparableFieldsOf(jsonIn(body.answerSchema ?? '{}')) } : body;
  const options = pickOptions(given, clientOptions);
  const { after, traceparent } = options;
  if (after?.length === 0) delete options.after;
  else if (after !== undefined) options.after = [...new Set(after)];
  if (typeof traceparent === 'string') options.traceparent = withoutLaterFields(traceparent);
  return options;
}

const clientOptionNames: ReadonlySet<string> = new Set(clientOptions);

/** Looks at the body's few fields and not at all options, because most tasks have none. */
function hasOptions(body: TaskOptions): boolean {
  for (const name in body) if (clientOptionNames.has(name) && Reflect.get(body, name) !== undefined) return true;
  return false;
}

/**
 * The reason why a task with an id of its own was not submitted, although the log answered: its idempotency key belongs
 * to another task. The log can't tell, because a generated id differs in every repeat.
 */
export const keyConflict = (id: string | undefined, answered: string): Failure | undefined =>
  id === undefined || id === answered
    ? undefined
    : failure('idempotency_conflict', `the idempotency key was used for the task ${answered}, so ${id} was not submitted; use a new key`);

const member = (name: string, value: unknown): string => (value === undefined ? '' : `,"${name}":${canonical(value)}`);

/** Whether `JSON.stringify` gives the canonical text of this plain JSON. */
function isSorted(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return true;
  if (Array.isArray(value)) return value.every((item) => isSorted(item));
  return Object.keys(value).every((name, at, names) => (at === 0 || (names[at - 1] ?? '') < name) && isSorted(Reflect.get(value, name)));
}
