import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex, Readable } from 'node:stream';
import { backgroundTimers, systemClock } from '../../core/system-time.ts';
import { ReadThrottle, type Pausable } from '../../intake/read-throttle.ts';
import { SharedCapacity, CapacityShare } from '../../intake/shared-capacity.ts';
import { sourceOf } from './source.ts';

// Bytes arrive in pieces: packets, records of TLS, and chunks. Each costs time and memory, even if it is a single byte.

export interface PieceLimits {
  /** Tiny chunks in a second that all connections together may send beyond their own limits. */
  readonly sharedChunks: number;
  /** Tiny chunks in a second that all connections together may send within their own limits. */
  readonly ownChunks: number;
  /** Memory of all requests that wait for an earlier one of their connection, and of all pieces that lie unread. */
  readonly waitingBytes: number;
}

/** The parts of Node's HTTP parser that have no public counterpart. Its callbacks have numbers. */
interface Parser {
  readonly constructor: { readonly kOnBody: number; readonly kOnExecute: number };
  onIncoming: () => number;
  [callback: number]: unknown;
}

const cut = new WeakSet<Duplex>();

/**
 * Closes a connection without serving the rest of its last packet. Node has no public method for that: its parser stops
 * at a request that changes the protocol, which is number 2.
 */
export function cutOff(socket: Socket & { readonly parser?: Parser | null }): void {
  const { parser } = socket;
  if (parser && !cut.has(socket)) {
    cut.add(socket);
    // Each further chunk would cost a call, and a packet may hold 10,000.
    const { kOnBody } = parser.constructor;
    const onBody = parser[kOnBody];
    parser[kOnBody] = null;
    // Node gives the parser to another connection after this one has closed or changed its protocol.
    const restore = (): void => void (parser[kOnBody] = onBody);
    socket.prependOnceListener('close', restore);
    parser.onIncoming = () => {
      socket.off('close', restore);
      restore();
      return 2;
    };
  }
  socket.destroy();
}

/** Approximate memory of a waiting request, besides its text. */
const requestBytes = 2500;
/** The same for each name or value of a header. */
const textBytes = 32;
/** The same for a chunk. */
const chunkBytes = 200;
/** So much may wait on a connection whatever the others have. */
const minWaitingBytes = 8 * 1024;
const shares = new WeakMap<Duplex, CapacityShare<string>>();

function shareOf(socket: Socket, room: SharedCapacity<string>): CapacityShare<string> {
  const known = shares.get(socket);
  if (known !== undefined) return known;
  const share = new CapacityShare(room, sourceOf(socket.remoteAddress), minWaitingBytes);
  shares.set(socket, share);
  if (socket.destroyed) share.leave();
  else socket.once('close', () => share.leave());
  return share;
}

/**
 * Counts the memory of a waiting request until the returned function is called, and closes its connection if there is
 * no room. Node reads the headers and some of the body of each, which is a megabyte for a connection.
 */
function holdWaiting(request: IncomingMessage, room: SharedCapacity<string>): () => void {
  const { socket, rawHeaders, url = '' } = request;
  const share = shareOf(socket, room);
  let isWaiting = true;
  let heldBytes = 0;
  let heldItems = 0;
  const hold = (bytes: number): void => {
    if (!share.take(bytes)) return cutOff(socket);
    heldBytes += bytes;
    heldItems++;
    return undefined;
  };
  hold(rawHeaders.reduce((sum, text) => sum + text.length + textBytes, requestBytes + url.length));
  const push = request.push.bind(request);
  request.push = (chunk: Buffer | null): boolean => {
    if (isWaiting && chunk !== null) hold(chunk.length);
    return push(chunk);
  };
  return () => {
    isWaiting = false;
    share.free(heldBytes, heldItems);
  };
}

/**
 * Limit of the tiny chunks of a connection's bodies in one second. Node would read 350,000 of each connection in one
 * turn, also of bodies that no one wants.
 */
const maxTinyChunks = 4096;
const tinyChunkBytes = 64;
/** Tiny chunks that a body may have whatever other connections send: a small body is often a single one. */
const freeChunks = 8;
const tinyChunks = new WeakMap<object, { readonly second: number; count: number }>();

const currentSecond = (): number => Math.floor(systemClock.monotonicMs() / 1000);

/** Counts a tiny chunk. Returns their number in this second. */
function countChunk(owner: object): number {
  const second = currentSecond();
  let tiny = tinyChunks.get(owner);
  if (tiny?.second !== second) tinyChunks.set(owner, (tiny = { second, count: 0 }));
  return ++tiny.count;
}

/** Tiny chunks that all connections of a server draw on. */
interface ChunkPool {
  readonly perSecond: number;
}

const takeChunk = (pool: ChunkPool): boolean => countChunk(pool) <= pool.perSecond;

const chunkRooms = new WeakMap<ChunkPool, { readonly second: number; readonly room: SharedCapacity<string> }>();

/** Takes a chunk from the address's share of the pool, so that its flood leaves some for the others. */
function takeChunkFor(source: string, pool: ChunkPool): boolean {
  const second = currentSecond();
  let current = chunkRooms.get(pool);
  if (current?.second !== second) chunkRooms.set(pool, (current = { second, room: new SharedCapacity(pool.perSecond, Infinity) }));
  return current.room.take(source, 0);
}

/**
 * Closes the connection if it exceeds that limit, unless the server has some to spare: an encoder that streams JSON
 * may send a chunk for each token. Thousands of connections within their limits would take many seconds, so these
 * chunks have a pool too.
 */
function boundChunks(request: IncomingMessage, response: ServerResponse, pools: Readonly<Record<'own' | 'shared', ChunkPool>>): void {
  const { socket } = request;
  const source = sourceOf(socket.remoteAddress);
  let count = 0;
  const push = request.push.bind(request);
  // A listener for data would take the body from its handler.
  request.push = (chunk: Buffer | null): boolean => {
    // Node parses the rest of the packet. With its large chunks and its end, a body with holes would pass for complete.
    if (socket.destroyed) return false;
    if (chunk === null || chunk.length >= tinyChunkBytes) return push(chunk);
    const isOwn = countChunk(socket) <= maxTinyChunks && (++count <= freeChunks || takeChunkFor(source, pools.own));
    if (!isOwn && !takeChunk(pools.shared)) cutOff(socket);
    return push(chunk);
  };
  // Node would drop the chunks of an unread body where they can't be counted.
  request.read(0);
  response.once('finish', () => request.resume());
}

/** The part of a socket's handle that stops its reading. `pause` would first buffer up to 16,384 pieces. */
interface Handle {
  /** Whether Node wants to read. The two methods don't change it. */
  readonly reading: boolean;
  readStop(): void;
  readStart(): void;
}

function pausableOf(socket: Socket & { readonly _handle?: Handle | null }): Pausable {
  const reading = ({ destroyed, _handle: handle }: typeof socket) => (!destroyed && handle?.reading === true ? handle : undefined);
  return { pause: () => reading(socket)?.readStop(), resume: () => reading(socket)?.readStart() };
}

/** Approximate time that Node takes for a piece. */
const pieceMs = 0.004;

/** Limits the time and memory that tiny packets and chunks cost, over all connections of a server. */
export class ReadCostLimiter {
  readonly #pools: Readonly<Record<'own' | 'shared', ChunkPool>>;
  readonly #room: SharedCapacity<string>;
  readonly #reads = new ReadThrottle(backgroundTimers, () => this.#pausables.values());
  readonly #pausables = new Map<Socket, Pausable>();

  constructor({ ownChunks, sharedChunks, waitingBytes }: PieceLimits) {
    this.#pools = { own: { perSecond: ownChunks }, shared: { perSecond: sharedChunks } };
    this.#room = new SharedCapacity(Infinity, waitingBytes);
  }

  /** Call this after Node has given the connection its parser. */
  watchConnection(socket: Socket & { readonly parser?: Parser | null }): void {
    if (socket.destroyed) return;
    this.#pausables.set(socket, pausableOf(socket));
    socket.once('close', () => this.#pausables.delete(socket));
    // After a change of the protocol, it gets its pieces as a stream.
    this.#watch(socket, socket);
    const { parser } = socket;
    const onRead = parser?.[parser.constructor.kOnExecute];
    if (!parser || typeof onRead !== 'function') return;
    parser[parser.constructor.kOnExecute] = (result: unknown): void => {
      onRead(result);
      this.#charge(socket);
    };
  }

  watchBody(request: IncomingMessage, response: ServerResponse, mayBeChunked: boolean): void {
    if (mayBeChunked || request.headers['content-length'] !== undefined) this.#watch(request, request.socket);
    if (mayBeChunked) boundChunks(request, response, this.#pools);
  }

  /** Counts the memory of a request that waits for an earlier one, until the returned function is called. */
  holdWaiting(request: IncomingMessage): () => void {
    return holdWaiting(request, this.#room);
  }

  /** Also for a connection that was just closed: Node goes on with what it has read. */
  #charge(socket: Socket): void {
    const pausable = this.#pausables.get(socket);
    if (pausable !== undefined) this.#reads.charge(pausable, pieceMs);
  }

  /** Counts the time of each piece, and its memory while it lies unread. Node limits only the bytes. */
  #watch(stream: Readable, socket: Socket): void {
    let unread = 0;
    const free = (): void => {
      stream.off('close', free);
      shareOf(socket, this.#room).free(unread * chunkBytes, unread);
      unread = 0;
    };
    const push = stream.push.bind(stream);
    stream.push = (chunk: Buffer | null): boolean => {
      if (chunk === null) return push(chunk);
      this.#charge(socket);
      if (stream.readableLength === 0) {
        if (unread > 0) free();
      } else if (!shareOf(socket, this.#room).take(chunkBytes)) cutOff(socket);
      else if (++unread === 1) stream.once('close', free);
      return push(chunk);
    };
  }
}
