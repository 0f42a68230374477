import { type Cell, cellOfKey } from '../../core/cell.ts';
import { type Failure, failure, messageOf, QuorateError } from '../../core/errors.ts';
import { type AgentId, agentId } from '../../core/ids.ts';
import { parsedBytesOf } from '../../core/json-text.ts';
import { type Logger, silentLogger } from '../../core/logger.ts';
import { isObject } from '../../core/object-of.ts';
import type { ClientTurns } from '../../intake/fair-turns.ts';
import type { LargeValue } from '../../intake/stream-limits.ts';
import type { HeardReport, KeyLife, NodeService, NodeStatus, TaskReport } from '../../node/service.ts';
import type { ClaimRequest } from '../../replica/work/claims.ts';
import {
  lockBounds,
  maxKeyLength,
  maxNameLength,
  maxOutputBytes,
  maxProgress,
  maxProgressNoteLength,
  maxTags,
} from '../../state/bounds.ts';
import { wrongCell } from '../../state/cells.ts';
import { type Command, commandsIn, jsonOfCommand, type SessionCommand } from '../../state/commands.ts';
import { Flaw } from '../../state/field.ts';
import type { Subject } from '../../state/subject.ts';
import { answerLength } from '../../tasks/handed-texts.ts';
import { runsOf } from '../../wire/claimed-runs.ts';
import { decodeSessionCommand } from '../../wire/commands.ts';
import { maxClaimWaitMs } from '../../wire/limits.ts';
import { maxOutputOffset } from '../../wire/output.ts';
import { readReport, readUsage } from '../../wire/questions.ts';
import { FieldReader } from '../../wire/reader.ts';
import { decodeRequests, maxStreamMessageBytes, sizeOf, type StreamRequest } from '../../wire/stream.ts';
import type { Caller } from '../callers.ts';
import { streamNeeds } from '../needs.ts';
import type { UnconfirmedTasks } from './unconfirmed-tasks.ts';

/** Limit on the requests in one message. */
export const maxRequests = 65_536;
/** Limit on the msgpack values in a message. A map counts as 8. */
const maxMessageValues = 300_000;
/** Approximate memory of a value. It may take one byte in the message. */
const valueBytes = 32;
/** The price of decoding and checking a write, counted in values. */
const writePrice = 20;
/** The price of each byte of a write. */
const writtenBytePrice = 1 / 16;
/** The price of each command in a batch. */
const batchedPrice = 5;

/** Approximate memory of a request in flight besides its arguments. */
const requestBytes = 2048;
/** The size of arguments that take as long as another request. */
const requestSize = 64;
/** The same for heartbeats, which may go on to the leader and into the gossip. */
const beatsSize = 16;

/** The part of the room for messages that one of them takes. */
export interface Arrived {
  items: number;
  bytes: number;
}

/** A message that waits for a turn. Once it is decoded, it has requests, of which `next` is the first to handle. */
export interface Message {
  readonly data: unknown;
  readonly arrived: Arrived;
  requests?: readonly StreamRequest[];
  next: number;
  /** The message that arrived after it. */
  following?: Message;
}

/** Decodes a message, and charges the turn for it. Undefined if it isn't valid or `admits` refuses its memory. */
export function requestsIn(
  data: unknown,
  turn: Pick<ClientTurns, 'charge'>,
  admits: (bytes: number) => boolean,
): readonly StreamRequest[] | undefined {
  if (!(data instanceof Buffer)) return undefined;
  const requests = decodeRequests(data, (values) => {
    turn.charge(values);
    return values <= maxMessageValues && admits(valueBytes * values);
  });
  return requests === undefined || requests.length > maxRequests ? undefined : requests;
}

/** Memory of a request in flight. Charges the turn for its arguments: one request may have 64 heartbeats. */
export function memoryOf(kind: string, args: readonly unknown[], turn: Pick<ClientTurns, 'charge'>): number {
  const size = sizeOf(args);
  turn.charge(size / (kind === 'beats' ? beatsSize : requestSize));
  return requestBytes + size;
}

/** Decodes a write's command, and charges the turn for it. */
export function commandIn(bytes: unknown, turn: Pick<ClientTurns, 'charge'>): SessionCommand | Flaw {
  const length = bytes instanceof Uint8Array ? bytes.length : 0;
  turn.charge(writePrice + writtenBytePrice * length);
  const sent = bytes instanceof Uint8Array ? decodeSessionCommand(bytes, 0, length, true) : new Flaw('the command is not binary');
  if (!(sent instanceof Flaw)) turn.charge(priceOfChecks(sent.command));
  return sent;
}

/** JSON is parsed to check it. Eight bytes of the result take as long as a value of msgpack. */
function priceOfChecks(command: Command): number {
  let price = command.op === 'Batch' ? batchedPrice * command.commands.length + writtenBytePrice * (command.textLength ?? 0) : 0;
  for (const each of commandsIn(command)) price += parsedBytesOf(jsonOfCommand(each)?.text ?? '') >> 3;
  return price;
}

/** @throws QuorateError if a field is not valid, or if the client's token does not permit the request. */
export function checkRequest(kind: string, fields: FieldReader, caller: Caller, subject?: Subject): void {
  const need = streamNeeds.get(kind);
  if (need === undefined) throw invalid(`unknown kind of request ${JSON.stringify(kind.slice(0, 32))}`);
  if (!fields.ok) throw invalid(`a field of the ${kind} request is missing, has the wrong type or is out of range`);
  const refused = caller.refusalOf(need, subject === undefined ? undefined : () => subject);
  if (refused !== undefined) throw new QuorateError(refused);
}

/** @throws QuorateError if the key or task belongs to another cell. Streams are not forwarded. */
export function checkCell(name: string, own: Cell | undefined): void {
  const cell = own && cellOfKey(name, own);
  if (own !== undefined && cell !== undefined && cell !== own.number) throw new QuorateError(wrongCell(cell, own));
}

/**
 * Claims tasks, and hands them out in turn: the agents of one client may get more together than it may leave unread.
 * They return to the queue if the client's token was revoked while the claim waited.
 */
export async function claimFor(
  caller: Caller,
  node: Pick<NodeService, 'claim' | 'takeBack'>,
  { request, form }: StreamClaim,
  signal: AbortSignal | undefined,
  inTurn: (make: () => LargeValue, bytes: number) => unknown,
  unconfirmedTasks: UnconfirmedTasks,
): Promise<unknown> {
  const tasks = await node.claim(request, { signal });
  const bytes = answerLength(tasks);
  try {
    return await inTurn(() => {
      const refused = caller.refusalOf('work');
      if (refused !== undefined) throw new QuorateError(refused);
      unconfirmedTasks.add(request.agent, tasks, bytes);
      return [form === 'runs' ? runsOf(tasks) : tasks, bytes];
    }, bytes);
  } catch (error) {
    node.takeBack(
      request.agent,
      tasks.map(({ fence }) => fence),
      false,
    );
    throw error;
  }
}

/** Renews the key that a `touch` names. */
export async function touchFor(caller: Caller, node: Pick<NodeService, 'touch' | 'cells'>, r: FieldReader): Promise<KeyLife> {
  const key = r.text(maxKeyLength, 1);
  const ifVersion = r.optional(() => r.int());
  checkRequest('touch', r, caller, { keys: [key], isWrite: true });
  checkCell(key, node.cells);
  const { version, expiresInMs } = await node.touch(key, ifVersion, { by: caller.id });
  return { version, expiresInMs };
}

/** The longest wait of a `turn` or a `loss`. Its client asks again. */
const turnWaitMs = 60_000;

/** Renews the ticket of a lock, or waits for its turn or its loss. Returns its fence, or null while it waits. */
export async function ticketFor(
  kind: 'renew' | 'turn' | 'loss',
  caller: Caller,
  { locks, cells }: Pick<NodeService, 'locks' | 'cells'>,
  r: FieldReader,
  signal: AbortSignal | undefined,
): Promise<number | null> {
  const lock = r.text(lockBounds.nameLength, 1);
  const id = r.text(maxNameLength, 1);
  checkRequest(kind, r, caller, { keys: [lock] });
  checkCell(lock, cells);
  if (kind === 'loss') return (await locks.waitForEnd(lock, id, turnWaitMs, signal)).fence ?? null;
  const { fence } = await (kind === 'renew' ? locks.renew(lock, id, signal, caller.id) : locks.waitForTurn(lock, id, turnWaitMs, signal));
  return fence ?? null;
}

/** The part of a node's status that every client may know. Agents are registered with the name. */
export const greetingOf = ({ nodeId, name, version, leader }: NodeStatus) => ({ nodeId, name, version, leader: leader?.http ?? null });

/** Any other error than a `QuorateError` is a bug. Workers repeat such a request silently, so only the log shows it. */
export function logBug(error: unknown, logger: Logger): void {
  if (!(error instanceof QuorateError)) logger.error({ err: error }, 'request failed');
}

export function failureOf(error: unknown, logger = silentLogger): Failure {
  logBug(error, logger);
  return error instanceof QuorateError ? error.failure : failure('internal', messageOf(error));
}

const invalid = (detail: string): QuorateError => new QuorateError(failure('invalid_argument', detail));

/** An agent's heartbeat. */
export interface Beat {
  readonly agent: AgentId;
  readonly generation: number;
  readonly report: HeardReport;
}

/** The result is only valid if the reader is `ok`. */
export const beatIn = (r: FieldReader): Beat => ({ agent: r.name(agentId) ?? unnamed, generation: r.int(), report: reportIn(r) });

interface StreamClaim {
  readonly request: ClaimRequest;
  /** Says whether the answer has a record for each task, or for each run. */
  readonly form: 'tasks' | 'runs';
}

/** The result is only valid if the reader is `ok`. */
export const claimIn = (r: FieldReader): StreamClaim => ({
  request: {
    agent: r.name(agentId) ?? unnamed,
    generation: r.int(),
    max: r.int(1, 256),
    waitMs: r.int(0, maxClaimWaitMs),
    types: r.optional(() => r.texts(maxTags, maxNameLength)),
    ...r.optional(() => ({ maxText: r.int(1, maxStreamMessageBytes) })),
  },
  form: r.optional(() => r.oneOf(['tasks', 'runs'])) ?? 'tasks',
});

const unnamed = agentId('unnamed');

/**
 * Reads a report with the same limits as between nodes. A larger one would invalidate the frame that forwards it, along
 * with other agents' requests.
 */
function reportIn(r: FieldReader): HeardReport {
  const value = r.any();
  const { status, load, latencyMs, successRate, seq } = isObject(value) ? value : {};
  const reader = new FieldReader([status, load, latencyMs, successRate, seq]);
  const report = { ...readReport(reader), seq: reader.optional(() => reader.int()) };
  if (!reader.ok) r.reject();
  return report;
}

/** The fields of a `tbeat` after the fence. */
export function taskReportIn(r: FieldReader): TaskReport {
  const progress = r.optional(() => r.number(-maxProgress, maxProgress));
  const usage = readUsage(r);
  const note = r.optional(() => r.text(maxProgressNoteLength));
  const output = r.optional(() => ({ text: r.text(maxOutputBytes), offset: r.optional(() => r.int(0, maxOutputOffset)) }));
  return { progress, usage, note, output };
}
