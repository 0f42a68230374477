import { crc32 } from 'node:zlib';
import { unreachable } from '../core/assert.ts';
import { asBuffer } from '../core/bytes.ts';
import { type Failure, failure, failureCode } from '../core/errors.ts';
import { agentId } from '../core/ids.ts';
import { isObject } from '../core/object-of.ts';
import { batchBounds, maxErrorLength, maxIdempotencyKeyLength, maxNameLength } from '../state/bounds.ts';
import { isOfThisRelease, readCommand, type SessionCommand, writeCommand } from '../state/commands.ts';
import { Flaw, name, optional, text, whole } from '../state/field.ts';
import { type CommandResult, maxNamedAgents, movesAfterSave, type ResultSpan, type ResultValue } from '../state/results.ts';
import { taskStates } from '../tasks/task.ts';
import { maxCommandBytes, maxCommandsPerEntry, maxCommandValues } from './limits.ts';
import { countValues, pack, unpackToKeep } from './pack.ts';
import { FieldReader, taskNameIn } from './reader.ts';

// A command is a msgpack array [session, seq, acked, idempotencyKey | null, number, ...fields]. If a token gave it,
// [idempotencyKey | null, token] takes the place of the key. The first node that
// receives it encodes it. The log, the wire and the disk carry the same bytes.
const ordinal = whole(0);
const key = optional(text(0, maxIdempotencyKeyLength));
const token = name();

export function encodeSessionCommand({ session, seq, acked, idempotencyKey, by, command }: SessionCommand): Uint8Array {
  const given = idempotencyKey ?? null;
  return pack(writeCommand(command, [session, seq, acked, by === undefined ? given : [given, by]]));
}

/** Decodes an untrusted command, from `start` to `end`. `hasChecksum` adds that, if it has a session. */
export function decodeSessionCommand(bytes: Uint8Array, start = 0, end = bytes.length, hasChecksum = false): SessionCommand | Flaw {
  if (end - start > maxCommandBytes) return new Flaw(`the command has ${end - start} bytes; the limit is ${maxCommandBytes}`);
  const values = unpackToKeep(bytes, start, end, maxCommandValues);
  if (!Array.isArray(values)) return new Flaw('the command is not a msgpack array');
  // Read one by one for speed: every node does this for every command.
  const session = ordinal.read(values, 0);
  const seq = ordinal.read(values, 1);
  const acked = ordinal.read(values, 2);
  const origin: unknown = values[3];
  const isByToken = Array.isArray(origin);
  const idempotencyKey = isByToken ? key.read(origin, 0) : key.read(values, 3);
  const by = isByToken ? token.read(origin, 1) : undefined;
  if (session instanceof Flaw || seq instanceof Flaw || acked instanceof Flaw || idempotencyKey instanceof Flaw || by instanceof Flaw)
    return new Flaw('the session, seq, acked or idempotency key of the command is malformed');
  const command = readCommand(values, 4);
  if (command instanceof Flaw) return command;
  // Literals, because a spread would take as long as all the rest.
  if (!hasChecksum || session === 0)
    return by === undefined ? { session, seq, acked, idempotencyKey, command } : { session, seq, acked, idempotencyKey, by, command };
  const checksum = commandChecksum(bytes, start, end);
  return by === undefined
    ? { session, seq, acked, idempotencyKey, command, checksum }
    : { session, seq, acked, idempotencyKey, by, command, checksum };
}

/** Why an encoded command is too large for any node to read, although each of its fields is within its bounds. */
export function refusalOfEncoded(bytes: Uint8Array): Failure | undefined {
  const tooLarge = (size: string, limit: number): Failure =>
    failure('too_large', `the request takes ${size} in the log; the limit is ${limit}; send it in parts`);
  if (bytes.length > maxCommandBytes) return tooLarge(`${bytes.length} bytes`, maxCommandBytes);
  const values = countValues(bytes, 0);
  return values > maxCommandValues ? tooLarge(`${values} values`, maxCommandValues) : undefined;
}

/** The number of fields of an encoded command that was decoded without a flaw. */
export function fieldCountOf(bytes: Uint8Array): number {
  const first = bytes[0] ?? 0;
  if (first < 0xdc) return first - 0x90 - 5;
  // The last byte of a length of 16 or 32 bits: no command has 256 fields.
  return (bytes[first === 0xdc ? 2 : 4] ?? 0) - 5;
}

// Data of a log entry: f64 timestamp | u32 count | count x (u32 length | command).
const batchHeaderBytes = 12;

/**
 * Checksum of an encoded command, without the numbers at its beginning: a client that repeats a command may have
 * acknowledged more since.
 */
export function commandChecksum(bytes: Uint8Array, start = 0, end = bytes.length): number {
  const body = afterNumbers(bytes, start);
  return crc32(bytes.subarray(body < end ? body : start, end));
}

/** Joins encoded commands into the data of one log entry, with the leader's timestamp. */
export function encodeEntry(ts: number, commands: readonly Uint8Array[]): Uint8Array {
  let length = batchHeaderBytes;
  for (const command of commands) length += 4 + command.length;
  const data = new Uint8Array(length);
  const view = new DataView(data.buffer);
  view.setFloat64(0, ts, true);
  view.setUint32(8, commands.length, true);
  let offset = batchHeaderBytes;
  for (const command of commands) {
    view.setUint32(offset, command.length, true);
    data.set(command, offset + 4);
    offset += 4 + command.length;
  }
  return data;
}

/** The leader's timestamp in an entry's data, unless it is malformed. */
export function timeOfEntry(data: Uint8Array): number | undefined {
  const ts = data.length < batchHeaderBytes ? -1 : asBuffer(data).readDoubleLE(0);
  return Number.isSafeInteger(ts) && ts >= 0 ? ts : undefined;
}

interface DecodedEntry {
  readonly ts: number;
  /** Contains a flaw in place of a malformed command, which has no effect on any node. */
  readonly commands: readonly (SessionCommand | Flaw)[];
}

/**
 * Decodes an entry's data. Returns `undefined` if it is malformed; such an entry has no effect on any node. `known`:
 * the commands that were joined into it. Those with a checksum were decoded from the same bytes, and serve again.
 */
export function decodeEntry(data: Uint8Array, known: readonly SessionCommand[] = []): DecodedEntry | undefined {
  const ts = timeOfEntry(data);
  if (ts === undefined) return undefined;
  const view = new DataView(data.buffer, data.byteOffset, data.byteLength);
  const count = view.getUint32(8, true);
  if (count > maxCommandsPerEntry) return undefined;
  const bytes = asBuffer(data);
  const commands: (SessionCommand | Flaw)[] = [];
  let offset = batchHeaderBytes;
  for (let i = 0; i < count; i++) {
    if (offset + 4 > data.length) return undefined;
    const length = view.getUint32(offset, true);
    offset += 4;
    if (offset + length > data.length) return undefined;
    const decoded = known[i];
    commands.push(decoded?.checksum === undefined ? decodeSessionCommand(bytes, offset, offset + length, true) : decoded);
    offset += length;
  }
  return offset === data.length ? { ts, commands } : undefined;
}

/**
 * The first command in an entry's data that only a later release knows. Followers look for it in every entry, so it
 * decodes only commands that don't begin as usual.
 */
export function laterCommandIn(data: Uint8Array): Flaw | undefined {
  const view = new DataView(data.buffer, data.byteOffset, data.byteLength);
  for (let at = batchHeaderBytes; at + 4 <= data.length;) {
    const start = at + 4;
    at = start + view.getUint32(at, true);
    if (at > data.length) return undefined;
    const command = isOrdinary(data, start) ? undefined : decodeSessionCommand(data, start, at);
    if (command instanceof Flaw && command.isNewer) return command;
  }
  return undefined;
}

/** Sizes of a number after its first byte, from 0xca on: floats and unsigned integers. */
const numberBytes = [4, 8, 1, 2, 4, 8];

/** Position after the session and two numbers of an encoded command. Infinity if it doesn't begin with them. */
function afterNumbers(bytes: Uint8Array, start: number): number {
  let at = start + (bytes[start] === 0xdc ? 3 : 1);
  for (let field = 0; field < 3; field++) {
    const number = bytes[at++] ?? 0;
    at += number < 0x80 ? 0 : (numberBytes[number - 0xca] ?? Infinity);
  }
  return at;
}

/** True for an array of a session, two numbers, a short key or none, and a command of this release. */
function isOrdinary(bytes: Uint8Array, start: number): boolean {
  const first = bytes[start] ?? 0;
  const isLong = first === 0xdc;
  const length = isLong ? (bytes[start + 1] ?? 0) * 256 + (bytes[start + 2] ?? 0) : first - 0x90;
  let at = afterNumbers(bytes, start);
  const idempotencyKey = bytes[at++] ?? 0;
  if (idempotencyKey !== 0xc0) at += idempotencyKey >= 0xa0 && idempotencyKey < 0xc0 ? idempotencyKey - 0xa0 : Infinity;
  const number = bytes[at] ?? 0xff;
  return number < 0x80 && length <= 1024 && isOfThisRelease(number, length - 5);
}

/** A command's result as plain fields, for the stream and for snapshots. */
export function resultFields(result: CommandResult): readonly unknown[] {
  return result.ok
    ? [result.index, 1, ...valueFields(result.value)]
    : [result.index, 0, result.failure.code, result.failure.detail, result.failure.data ?? null];
}

function valueFields(value: ResultValue): readonly unknown[] {
  switch (value.kind) {
    case 'session':
      return ['session', value.session];
    case 'key':
      return ['key', value.version];
    case 'agent':
      return ['agent', value.generation];
    case 'ticket':
      return ['ticket', value.number, value.fence ?? null];
    case 'saved':
      return ['saved', value.next];
    case 'task':
      return ['task', value.task, value.state, value.created];
    case 'sent':
      return ['sent', value.full];
    case 'decision':
      return ['decision', value.index];
    case 'batch':
      return ['batch', value.spans.map(({ count, result }) => [count, resultFields(result)])];
    case 'none':
      return ['none'];
    default:
      return unreachable(value);
  }
}

/** Reads the fields that `resultFields` wrote. Returns `undefined` if they are malformed. */
export function readResult(fields: unknown): CommandResult | undefined {
  const reader = new FieldReader(fields);
  const index = reader.int();
  const ok = reader.int(0, 1) === 1;
  if (!ok) {
    const code = failureCode(reader.text(maxNameLength));
    const detail = reader.text(maxErrorLength);
    const data: unknown = reader.peek();
    reader.optional(() => reader.any());
    return reader.ok ? { ok, index, failure: failure(code, detail, isObject(data) ? data : undefined) } : undefined;
  }
  const value = readValue(reader);
  return value !== undefined && reader.ok ? { ok, index, value } : undefined;
}

function readValue(reader: FieldReader): ResultValue | undefined {
  const kind = reader.oneOf(['session', 'key', 'agent', 'ticket', 'saved', 'task', 'sent', 'decision', 'batch', 'none']);
  switch (kind) {
    case 'session':
      return { kind, session: reader.int() };
    case 'key':
      return { kind, version: reader.int() };
    case 'agent':
      return { kind, generation: reader.int() };
    case 'ticket':
      return { kind, number: reader.int(), fence: reader.optional(() => reader.int()) };
    case 'saved':
      return { kind, next: reader.oneOf(movesAfterSave) ?? 'continue' };
    case 'task':
      return { kind, task: taskNameIn(reader), state: reader.oneOf(taskStates) ?? 'pending', created: reader.boolean() };
    case 'sent':
      return { kind, full: reader.names(maxNamedAgents, agentId) };
    case 'decision':
      return { kind, index: reader.int() };
    case 'batch': {
      const spans = reader.list(batchBounds.commands, readSpan);
      return spans.every((span) => span !== undefined) ? { kind, spans } : undefined;
    }
    case 'none':
      return { kind };
    case undefined:
      return undefined;
    default:
      return unreachable(kind);
  }
}

function readSpan(reader: FieldReader): ResultSpan | undefined {
  const count = reader.int(1, batchBounds.commands);
  const result = readResult(reader.any());
  return result && { count, result };
}
