import { failure, failureCode, type Failure } from '../core/errors.ts';
import { isObject } from '../core/object-of.ts';
import { isReadable, pack, unpack } from './pack.ts';

// Messages of the stream (docs/reference/stream.md). Each WebSocket message is one msgpack array: requests to the node,
// or replies to the client. So everything that one turn of an event loop produced is sent together.

/**
 * Limit of a message to the node. It has room for a batch of commands and one large value; clients have no reason to
 * send more at once.
 */
export const maxStreamMessageBytes = 4 * 1024 * 1024;

/** One end of a connection, with the interface of the `ws` package. The simulator and tests have their own. */
export interface StreamSocket {
  readonly readyState: number;
  /** The value of `readyState` in which messages can be sent. */
  readonly OPEN: number;
  /** Bytes that were sent and have not left this machine. */
  readonly bufferedAmount: number;
  /** Calls `taken` once the message has left this machine. */
  send(message: Uint8Array, taken?: () => void): void;
  close(code?: number, reason?: string): void;
  /** Closes the connection without a goodbye. */
  terminate(): void;
  /** Sends a ping. The other end gets the event `ping` and answers by itself; this end then gets the event `pong`. */
  ping(): void;
  on(event: 'open' | 'ping' | 'pong', listener: () => void): unknown;
  /** `data` is a Buffer for every binary message. */
  on(event: 'message', listener: (data: unknown) => void): unknown;
  /** A client's socket has read so many bytes of a message whose end is still to come. Not an event of `ws`. */
  on(event: 'part', listener: (bytes: number) => void): unknown;
  on(event: 'error', listener: (error: Error) => void): unknown;
  /** Emitted once, as the last event. The code is 1006 if the connection broke. */
  on(event: 'close', listener: (code: number) => void): unknown;
}

export type StreamRequest = readonly [id: number, kind: string, ...args: unknown[]];

/**
 * `[id, 0, value]` or `[id, 1, code, detail, data]`. Messages that the node sends without a request have id 0:
 * `[0, name, value]`.
 */
export type StreamReply = readonly unknown[];

export const encodeStreamMessage = (items: readonly (StreamRequest | StreamReply)[]): Uint8Array => pack(items);

/** @throws if an argument is not plain data, such as a date: the node would close the connection. */
export function encodeStreamRequest(request: StreamRequest): Uint8Array {
  const bytes = pack(request);
  if (!isReadable(bytes)) throw new TypeError('it has a date, or is nested too deeply');
  return bytes;
}

/** The size at which a message of replies is closed. A single large item may exceed it by a MiB or more. */
const fullReplyBytes = 1024 * 1024;
/**
 * The same for requests. A node answers a message when it has all of it, so on a slow link small messages show sooner
 * that the node is alive.
 */
const fullRequestBytes = 64 * 1024;
/** A node closes the connection if one message has four times as many items. */
const maxItems = 16_384;

/** Packs the replies of one turn into as few messages as possible. Some may be encoded already. */
export function* streamMessages(replies: readonly (StreamReply | Uint8Array)[]): Generator<Uint8Array> {
  for (const some of inMessages(replies, sizeOf, fullReplyBytes))
    yield some.some(isEncoded) ? joined(some.map((reply) => (isEncoded(reply) ? reply : pack(reply)))) : pack(some);
}

const isEncoded = (reply: StreamReply | Uint8Array): reply is Uint8Array => reply instanceof Uint8Array;

const noticedKinds = new Set(['vote', 'partition', 'divergence', 'autopilot']);

/**
 * Whether a node noticed the event by itself, so that its index only says when. All nodes derive the other events
 * from the log alike.
 */
export const isNoticed = ({ kind }: { readonly kind: string }): boolean => noticedKinds.has(kind);

/** Packs events, which any number of subscriptions may get. */
export const encodeEvents = (events: readonly unknown[]): Uint8Array => pack(events);

/** The beginning of the array `[0, 'events', events, id]`. */
const eventsHead = Buffer.from([0x94, ...pack(0), ...pack('events')]);

/** Encodes the reply with packed events for a subscription. */
export const eventsReply = (events: Uint8Array, id: number): Uint8Array => Buffer.concat([eventsHead, events, pack(id)]);

/** Like `streamMessages`, for requests that `encodeStreamRequest` has encoded. */
export function* requestMessages(requests: readonly Uint8Array[]): Generator<Uint8Array> {
  for (const some of inMessages(requests, ({ length }) => length, fullRequestBytes)) yield joined(some);
}

/** The msgpack array of encoded items. */
function joined(items: readonly Uint8Array[]): Uint8Array {
  // The header of an array with a 32-bit length.
  const head = Buffer.from([0xdd, 0, 0, 0, 0]);
  head.writeUInt32BE(items.length, 1);
  return Buffer.concat([head, ...items]);
}

function inMessages<T>(items: readonly T[], bytesOf: (item: T) => number, fullBytes: number): readonly (readonly T[])[] {
  const messages: T[][] = [];
  let message: T[] = [];
  let size = Infinity;
  for (const item of items) {
    if (size >= fullBytes || message.length === maxItems) {
      messages.push((message = []));
      size = 0;
    }
    message.push(item);
    size += bytesOf(item);
  }
  return messages;
}

/** Approximate size in bytes. No recursion: a client can nest values so deeply that it would overflow the stack. */
export function sizeOf(value: unknown): number {
  let size = 0;
  const rest: (readonly unknown[])[] = [];
  for (let parts: readonly unknown[] | undefined = [value]; parts !== undefined; parts = rest.pop())
    for (const part of parts) {
      const isFlat = typeof part === 'string' || part instanceof Uint8Array;
      size += isFlat ? part.length : 8;
      if (!isFlat && typeof part === 'object' && part !== null) rest.push(Array.isArray(part) ? part : Object.values(part));
    }
  return size;
}

/** The requests in a message. Returns undefined if it isn't an array of `[id, kind, …]`. */
export function decodeRequests(bytes: Uint8Array, admits?: (values: number) => boolean): StreamRequest[] | undefined {
  const items = unpack(bytes, 0, bytes.length, admits);
  if (!Array.isArray(items)) return undefined;
  const isRequest = (item: unknown): item is StreamRequest =>
    Array.isArray(item) && Number.isSafeInteger(item[0]) && Number(item[0]) >= 0 && typeof item[1] === 'string';
  return items.every(isRequest) ? items : undefined;
}

/** The replies in a message. Returns undefined if it isn't an array of arrays. */
export function decodeReplies(bytes: Uint8Array): StreamReply[] | undefined {
  const items = unpack(bytes);
  return Array.isArray(items) && items.every((item) => Array.isArray(item)) ? items : undefined;
}

export const failureReply = (id: number, why: Failure): StreamReply => [id, 1, why.code, why.detail, why.data ?? null];

/** The failure in a reply `[id, 1, code, detail, data]`. */
export function readFailure(reply: StreamReply): Failure {
  const [, , code, detail, data] = reply;
  return failure(failureCode(code), typeof detail === 'string' ? detail : 'no detail', isObject(data) ? { ...data } : undefined);
}
