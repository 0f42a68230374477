import { hash } from 'node:crypto';
import { failure, type Failure } from '../core/errors.ts';
import { checkExact } from '../core/exact-json.ts';
import { checkJsonDepth, checkJsonText } from '../core/json-text.ts';
import type { Command, CommandOf } from '../state/commands.ts';
import { isReachableKey, maxNameLength } from '../state/bounds.ts';
import { changeRule, isOneChange } from '../state/commands/transact-keys.ts';
import { subjectOf } from '../state/rights.ts';
import { submissionOf } from '../state/submission.ts';
import type { Caller } from './callers.ts';
import { digestsOfReleases } from '../state/legacy.ts';
import { writeNeeds } from './needs.ts';

/** Parses JSON from a client. @throws SyntaxError that says what is wrong */
export function parseJson(text: string): unknown {
  const value = readJson(text);
  checkExact(text);
  return value;
}

function readJson(text: string): unknown {
  checkJsonText(text);
  return JSON.parse(text);
}

/** Release 0.1.0 stored JSON of any depth. At some 4,000 levels, `JSON.stringify` overflows the stack. */
const checkStored = (text: string): void => checkJsonDepth(text, 3000);

/** Parses JSON from the log. Text that is no JSON, or that `check` refuses, is returned as it is. */
export function shownJson(text: string, check = checkStored): unknown {
  try {
    check(text);
    return JSON.parse(text);
  } catch {
    return text;
  }
}

export const tagRule = `must be 1 to ${maxNameLength} characters, without commas, control characters, or white space at the start or end`;

/** Types, capabilities, swarms and groups: any text without commas, which separate them in queries. */
export const isTag = (text: string): boolean => text.length <= maxNameLength && /^(?!\s)[^,\p{Cc}\p{Cs}]+(?<!\s)$/u.test(text);

export const inOrderRule = 'inOrder needs a key';

export const protoRule = 'a label cannot be named __proto__, because JavaScript programs would lose it';

/**
 * Why an encoded command is rejected, if it is: by the rules that the schemas enforce for HTTP, or because the client's
 * token does not permit it.
 */
export function streamRefusal(command: Command, caller: Caller): Failure | undefined {
  const refuse = (what: string): Failure => failure('invalid_argument', what);
  const need = writeNeeds.get(command.op);
  if (need === undefined) return refuse(`${command.op} is not possible over a stream; use HTTP`);
  const forbidden = caller.refusalOf(need, () => subjectOf(command));
  if (forbidden !== undefined) return forbidden;
  const badTag = tagsOf(command).find((tag) => !isTag(tag));
  if (badTag !== undefined) return refuse(`${JSON.stringify(badTag.slice(0, maxNameLength))} ${tagRule}`);
  if (command.op === 'RegisterAgent' && ![...command.swarms, command.group ?? ''].every(isReachableKey))
    return refuse('no URL can name this swarm or group');
  const written = command.op === 'TransactKeys' ? command.changes : [];
  const badKey = written.find(({ key }) => !isReachableKey(key));
  if (badKey !== undefined) return refuse(`${badKey.key} can't be a key: no URL can name it`);
  const badChange = command.op === 'TransactKeys' ? command.changes.find((change) => !isOneChange(change)) : undefined;
  if (badChange !== undefined) return refuse(`the change of ${badChange.key} ${changeRule}`);
  // msgpackr decodes `__proto__` as `__proto_`.
  if (command.op === 'RegisterAgent' && Object.hasOwn(command.labels, '__proto_')) return refuse(protoRule);
  if (command.op === 'ReleaseTask' && command.unsent !== undefined) return refuse('only a node can say that a task was not sent');
  if (command.op === 'SubmitTask' && command.options?.inOrder === true && command.options.key === undefined) return refuse(inOrderRule);
  const json = jsonOfCommand(command);
  if (json === undefined) return undefined;
  try {
    const value = parseJson(json);
    const isForged =
      command.op === 'SubmitTask' &&
      needsTrueDigest(command, caller) &&
      command.digest !== digestOf(command, value) &&
      !digestsOfReleases(command, sha256).includes(command.digest);
    return isForged ? refuse("the digest is not the SHA-256 of the task's fields and payload") : undefined;
  } catch (error) {
    return refuse(`the ${command.op === 'SubmitTask' ? 'payload' : 'result'} is not JSON: ${String(error)}`);
  }
}

export const jsonOfCommand = (command: Command): string | undefined =>
  command.op === 'SubmitTask' ? command.payload : command.op === 'CompleteTask' ? command.result : undefined;

/**
 * With the id and digest of another client's next task, a client would have its own task taken for that one. And a vote
 * approves a task by its digest. Administrators may do anything, so the node saves the time to check their other tasks.
 */
const needsTrueDigest = ({ options }: CommandOf<'SubmitTask'>, caller: Caller): boolean =>
  options?.approval !== undefined || caller.refusalOf('admin') !== undefined;

const sha256 = (text: string): string => hash('sha256', text);

const digestOf = ({ op: _op, task, digest: _digest, options, ...body }: CommandOf<'SubmitTask'>, payload: unknown): string =>
  submissionOf(task, { ...body, ...options, payload }, sha256).digest;

function tagsOf(command: Command): readonly string[] {
  if (command.op === 'SubmitTask') return [command.type, ...command.requires, ...(command.swarm === undefined ? [] : [command.swarm])];
  if (command.op === 'ReleaseTask' && command.to !== undefined) return [command.to];
  if (command.op !== 'RegisterAgent') return [];
  return [...command.capabilities, ...command.swarms, ...(command.group === undefined ? [] : [command.group])];
}
