import { hash } from 'node:crypto';
import { type Failure, failure } from '../../core/errors.ts';
import { parseJson } from '../../core/parse-json.ts';
import {
  type Command,
  type CommandOf,
  commandsIn,
  firstIn,
  inputRefusal,
  jsonOfCommand,
  type SingleCommand,
  streamScopeOf,
  subjectOf,
} from '../../state/commands.ts';
import { protoRule } from '../../state/input-rules.ts';
import { submissionOf } from '../../state/submission.ts';
import type { Caller } from '../callers.ts';

const refuse = (detail: string): Failure => failure('invalid_argument', detail);

/**
 * Why a node doesn't propose a command that has arrived over a stream. For a batch, the token's limits are left to
 * `apply`, which rejects only the commands beyond them.
 */
export function streamRefusal(command: Command, caller: Caller): Failure | undefined {
  const scope = streamScopeOf(firstIn(command));
  if (scope === 'never') return refuse(`${command.op} is not possible over a stream; use HTTP`);
  let refused = caller.refusalOf(scope, command.op === 'Batch' ? undefined : () => subjectOf(command)) ?? inputRefusal(command);
  for (const each of commandsIn(command)) refused ??= encodingRefusal(each, caller);
  return refused;
}

/** Checks the parts that a node makes itself for a request over HTTP: the msgpack, JSON texts and a task's digest. */
function encodingRefusal(command: SingleCommand, caller: Caller): Failure | undefined {
  // msgpackr decodes `__proto__` as `__proto_`.
  if (command.op === 'RegisterAgent' && Object.hasOwn(command.labels, '__proto_')) return refuse(protoRule);
  if (command.op === 'SpawnTasks' || command.op === 'SaveCleanUp' || command.op === 'OpenWaits')
    return command.tasks.map((child) => encodingRefusal({ ...child, op: 'SubmitTask' }, caller)).find(Boolean);
  const json = jsonOfCommand(command);
  if (json === undefined) return undefined;
  try {
    const value = parseJson(json.text);
    const isForged = command.op === 'SubmitTask' && needsTrueDigest(command, caller) && command.digest !== digestOf(command, value);
    return isForged ? refuse("the digest is not the SHA-256 of the task's fields and payload") : undefined;
  } catch (error) {
    return refuse(`the ${json.field} is not JSON: ${String(error)}`);
  }
}

/**
 * With the id and digest of another client's next task, a client would have its own task taken for that one. And a vote
 * approves a task by its digest. Administrators may do anything, so the node saves the time to check their other tasks.
 */
const needsTrueDigest = ({ options }: CommandOf<'SubmitTask'>, caller: Caller): boolean =>
  options?.approval !== undefined || caller.refusalOf('admin') !== undefined;

const sha256 = (text: string): string => hash('sha256', text);

const digestOf = ({ op: _op, task, digest: _digest, options, ...body }: CommandOf<'SubmitTask'>, payload: unknown): string =>
  submissionOf(task, { ...body, ...options, payload }, sha256).digest;
