import { hash } from 'node:crypto';
import { checkTemplate, columnsOfPayload } from '../contract/template.ts';
import { flawOfValues, type ValueChanges } from '../core/agent-values.ts';
import { failure, type FailureCode, messageOf, QuorateError } from '../core/errors.ts';
import { type AgentId, agentId, type TaskId, taskId } from '../core/ids.ts';
import { exactJsonOf, hiddenContentOf } from '../core/json-value.ts';
import { isObject } from '../core/object-of.ts';
import { maxKeyLength, maxPayloadLength } from '../state/bounds.ts';
import { checkValueSize } from '../state/input-rules.ts';
import type { CommandOf } from '../state/commands.ts';
import { Flaw } from '../state/field.ts';
import type { LockGrant } from '../state/locking.ts';
import { isLockName, lockNameRule } from '../state/locks.ts';
import { submissionOf, type TaskBody } from '../state/submission.ts';
import { queuedFields, usageField } from '../state/work-fields.ts';
import { clientOptions } from '../tasks/task-options.ts';
import type { Consistency, KeyChange, NewAgent, ReadOptions, TaskQuery, TaskSubmission, Usage } from './types.ts';

// Checks of what callers pass. Programs without types may pass anything, and every failure is a `QuorateError`.

export const sha256Of = (text: string): string => hash('sha256', text);

/** The fields of a task besides its type, payload and id. */
export const optionalFields: ReadonlySet<string> = new Set([
  'requires',
  'swarm',
  'deadlineMs',
  'delayMs',
  ...queuedFields,
  'queue',
  ...clientOptions,
]);
const taskFields = ['type', 'payload', 'id', ...optionalFields];
const callFields = ['idempotencyKey', 'signal', 'timeoutMs', 'cell'];
const writeFields = ['ifVersion', 'ifHeld', ...callFields];
const purgeFields = ['queue', 'type', ...callFields];
const changeFields = ['key', 'value', 'delete', 'ifVersion'];
const agentFields = [
  'id',
  'capabilities',
  'swarms',
  'concurrency',
  'ahead',
  'weight',
  'labels',
  'ttlMs',
  'role',
  'group',
  'soft',
  'holdMs',
  'resumes',
  'queues',
  'account',
];

/** The command that submits a task. `made`: its id if it has none. */
export function submission(task: TaskSubmission, made: string): CommandOf<'SubmitTask'> {
  if (typeof task !== 'object' || task === null) throw new QuorateError(failure('invalid_argument', 'the task is not an object'));
  const text = jsonOf('payload', task.payload, maxPayloadLength);
  const payload: unknown = typeof task.payload === 'string' ? task.payload : JSON.parse(text);
  checkFields('task', task, taskFields);
  // A node may check the digest, so it covers only what is sent: no null.
  const body: { -readonly [Name in keyof TaskBody]: TaskBody[Name] } = { type: task.type, payload };
  for (const name of Object.keys(task)) {
    if (!optionalFields.has(name)) continue;
    const given: unknown = Reflect.get(task, name);
    checkPlain(name, given);
    Reflect.set(body, name, given ?? undefined);
  }
  if (Array.isArray(body.requires)) body.requires = [...body.requires];
  if (Array.isArray(body.race)) body.race = [...body.race];
  if (Array.isArray(body.agreeOn)) body.agreeOn = [...body.agreeOn];
  if (body.labels !== undefined) body.labels = copied(body.labels);
  if (body.budget !== undefined) body.budget = copied(body.budget);
  if (body.backoff !== undefined) body.backoff = checkedBackoff(body.backoff);
  if (body.after !== undefined && !Array.isArray(body.after))
    throw new QuorateError(failure('invalid_argument', 'after must be a list of ids'));
  if (typeof body.prompt === 'string') checkTemplate(body.prompt, columnsOfPayload(payload));
  const id = taskNamed(task.id ?? made);
  // The digest of a value that is nested thousands of levels deep overflows the stack.
  return named(() => submissionOf(id, body, sha256Of, text));
}

function checkedBackoff(backoff: NonNullable<TaskBody['backoff']>): TaskBody['backoff'] {
  checkFields('backoff', backoff, ['baseMs', 'factor', 'maxMs']);
  return { baseMs: backoff.baseMs, factor: backoff.factor, maxMs: backoff.maxMs };
}

/** A command is encoded at the end of the turn. By then its caller may have changed an object for the next call. */
export function copied<T>(value: T): T {
  checkPlain('argument', value);
  return isObject(value) ? { ...value } : value;
}

/** @throws QuorateError if the amounts or their units are not valid. */
export function checkUsage(usage: Usage): void {
  checkPlain('usage', usage);
  const read = usageField.read([JSON.stringify(usage)], 0);
  if (read instanceof Flaw) throw new QuorateError(failure('invalid_argument', `usage: ${read.detail}`));
}

/** @throws QuorateError for an unknown field. */
export function checkAgent(agent: NewAgent): void {
  checkFields('agent', agent, agentFields);
  for (const [name, given] of Object.entries(agent)) checkPlain(name, given);
}

/** @throws QuorateError for a name or a value that an agent can't publish. */
export function checkValues(values: ValueChanges): void {
  checkPlain('argument', values);
  const flaw = flawOfValues(values);
  if (flaw !== undefined) throw new QuorateError(failure('invalid_argument', flaw));
}

/** @throws QuorateError for options, and for a handler that is no function, which would use up the tasks' attempts. */
export function checkHandler(handler: unknown, options: unknown): void {
  if (typeof handler !== 'function' || options !== undefined)
    throw new QuorateError(
      failure('invalid_argument', "onTask takes a type and a handler, and no options: onTask('resize', async (task) => …)"),
    );
}

/** @throws QuorateError for a filter that would be ignored, so that all dead tasks would go. */
export function checkPurge(options: Pick<TaskQuery, 'queue' | 'type' | 'state'>): void {
  // The query that has listed the dead tasks may also purge them.
  checkFields('purge', options, options?.state === 'dead' ? [...purgeFields, 'state'] : purgeFields);
}

/** @throws QuorateError for text or null: the call would concern the agent of any process, as without a generation. */
export function checkGeneration(generation: number | undefined): void {
  if (generation === undefined || (Number.isSafeInteger(generation) && generation >= 0)) return;
  const detail = `the generation is ${JSON.stringify(generation)}, and not the number that register returned`;
  throw new QuorateError(failure('invalid_argument', detail));
}

/** @throws QuorateError for options of a write to a key that would drop its condition. */
export function checkWrite(options: { readonly ifVersion?: number | undefined }, ...more: readonly string[]): void {
  checkFields('write', options, [...writeFields, ...more]);
  if (options.ifVersion === null)
    throw new QuorateError(failure('invalid_argument', 'ifVersion is null; use 0 for a key that must not exist'));
}

/** @throws QuorateError if it is not a version: null would drop the condition. */
export function checkVersion(ifVersion: number): void {
  if (!Number.isSafeInteger(ifVersion) || ifVersion < 0)
    throw new QuorateError(failure('invalid_argument', `ifVersion is ${JSON.stringify(ifVersion)}; it must be a whole number from 0`));
}

/** @throws QuorateError */
export function checkLockName(name: string): void {
  if (typeof name !== 'string' || !isLockName(name))
    throw new QuorateError(failure('invalid_argument', `the name of a lock ${lockNameRule}`));
}

/** A copy of the grant that a write names. @throws QuorateError if it is none: null would drop the condition. */
export function checkedGrant({ ifHeld }: { readonly ifHeld?: LockGrant | undefined }): LockGrant | undefined {
  if (ifHeld === undefined) return undefined;
  if (!Number.isSafeInteger(ifHeld?.fence))
    throw new QuorateError(failure('invalid_argument', 'ifHeld must have the name of a lock, and its fence as a number'));
  checkLockName(ifHeld.name);
  return { name: ifHeld.name, fence: ifHeld.fence };
}

/** An idempotency key for a header. @throws QuorateError if `fetch` would change it, or fail like a lost node. */
export function headerKey(key: string): string {
  if (typeof key === 'string' && /^[!-~]([ -~]*[!-~])?$/.test(key)) return key;
  throw new QuorateError(failure('invalid_argument', 'the idempotencyKey of this call must be printable ASCII, with no space at its ends'));
}

/** A token without the line end of its file. @throws QuorateError if no header can carry it: `fetch` would quote it. */
export function headerToken(token: string | undefined): string | undefined {
  const bearer = token?.trim();
  if (/^[ -~]*$/.test(bearer ?? '')) return bearer;
  throw new QuorateError(failure('invalid_argument', 'the token must be one line of printable ASCII; check where it was copied from'));
}

/** The query of a read. @throws QuorateError if its options contradict each other. */
export function freshnessOf({ consistency, maxAgeMs }: ReadOptions): {
  readonly consistency: Consistency | undefined;
  readonly maxAge?: number;
} {
  if (maxAgeMs === undefined) return { consistency };
  if ((consistency ?? 'local') === 'local' && Number.isSafeInteger(maxAgeMs) && maxAgeMs >= 0)
    return { consistency: 'local', maxAge: maxAgeMs };
  throw new QuorateError(failure('invalid_argument', 'maxAgeMs must be a whole number from 0, and is only for the consistency local'));
}

/** @throws QuorateError for options of a transaction that would be ignored, such as a condition. */
export const checkTransaction = (options: object): void => checkFields('transaction', options, ['ifHeld', ...callFields]);

/** @throws QuorateError for a change of a transaction that would do something else than it says. */
export function checkChange(change: KeyChange): void {
  const { key, value, ifVersion } = change;
  checkFields('change', change, changeFields);
  checkKeyName(key);
  checkWrite({ ifVersion });
  if (value !== undefined) checkKeyValue(key, value);
}

/** @throws QuorateError if the value is too large or not valid text. */
export function checkKeyValue(key: string, value: string): void {
  checkLength(`value of ${key}`, value, Infinity);
  checkValueSize(key, value);
}

/** @throws QuorateError for an unknown field: untyped programs may misspell one, and would get its default. */
export function checkFields(what: string, given: object, known: readonly string[]): void {
  if (typeof given !== 'object' || given === null)
    throw new QuorateError(failure('invalid_argument', `the ${what} needs an object with fields; known are ${known.join(', ')}`));
  // An AbortController is fine as options, because its `signal` is read.
  if (Symbol.iterator in given) checkPlain(what, given);
  const unknown = Object.keys(given).find((field) => !known.includes(field) && Reflect.get(given, field) !== undefined);
  if (unknown === undefined) return;
  throw new QuorateError(failure('invalid_argument', `unknown field ${unknown} of the ${what}; known are ${known.join(', ')}`));
}

/** @throws QuorateError for an object such as a `Map`, whose content would be ignored. */
function checkPlain(what: string, given: unknown): void {
  const hidden = isObject(given) ? hiddenContentOf(given) : undefined;
  if (hidden !== undefined) throw new QuorateError(failure('invalid_argument', `the ${what} ${hidden}`));
}

/** JSON text within the cluster's limit. @throws QuorateError */
export function jsonOf(what: string, value: unknown, maxLength: number): string {
  try {
    const text = exactJsonOf(value);
    checkLength(what, text, maxLength);
    return text;
  } catch (error) {
    if (error instanceof QuorateError) throw error;
    throw new QuorateError(failure('invalid_argument', `the ${what} is not JSON: ${messageOf(error)}`), { cause: error });
  }
}

export const checkKeyName = (key: string): void => checkShortText('key', key, maxKeyLength);

/** For names and notes, which a node refuses as invalid if they are too long. @throws QuorateError */
export const checkShortText = (what: string, text: unknown, max: number): void => checkLength(what, text, max, 'invalid_argument');

/** Half of a surrogate pair, as `slice` may leave of an emoji. It would be stored as three other characters. */
const halfPair = /\p{Cs}/u;

/** @throws QuorateError if the value is too long or not valid text: untyped programs may pass anything. */
export function checkLength(what: string, text: unknown, max: number, code: FailureCode = 'too_large'): void {
  if (typeof text !== 'string')
    throw new QuorateError(failure('invalid_argument', `the ${what.slice(0, 200)} must be text, not ${typeof text}`));
  const kib = (length: number): string => (length < 4096 ? `${length} characters` : `${Math.ceil(length / 1024)} KiB`);
  if (text.length > max)
    throw new QuorateError(failure(code, `the ${what.slice(0, 200)} is ${kib(text.length)}; the limit is ${kib(max)}`));
  if (halfPair.test(text)) throw new QuorateError(failure('invalid_argument', `the ${what.slice(0, 200)} has half of a surrogate pair`));
}

/** A name as a part of a URL's path. @throws QuorateError if it is missing, or has half of a surrogate pair. */
export function inPath(name: string): string {
  if (name === undefined || name === null) throw new QuorateError(failure('invalid_argument', 'the name or id is missing'));
  return named(() => encodeURIComponent(name));
}

/** @throws QuorateError if the text is not a valid name. */
export const taskNamed = (id: string): TaskId => named(() => taskId(id));
export const agentNamed = (id: string): AgentId => named(() => agentId(id));

function named<T>(make: () => T): T {
  try {
    return make();
  } catch (error) {
    throw new QuorateError(failure('invalid_argument', messageOf(error)), { cause: error });
  }
}

/** True for an agent that decides votes for its node. */
export const isJudge = ({ capabilities }: { readonly capabilities?: readonly string[] | undefined }): boolean =>
  // A program without types may pass anything, which is refused when it is sent.
  Array.isArray(capabilities) && capabilities.some((name) => typeof name === 'string' && name.startsWith('opinion:'));
