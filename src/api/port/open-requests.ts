import type { IncomingMessage } from 'node:http';
import type { Readable } from 'node:stream';
import type { FastifyReply } from 'fastify';
import { failure, QuorateError } from '../../core/errors.ts';
import { LinkedList } from '../../core/linked-list.ts';
import { systemClock } from '../../core/system-time.ts';
import type { Clock } from '../../core/time.ts';
import { SharedCapacity, CapacityShare } from '../../intake/shared-capacity.ts';
import type { Interruption } from '../../node/service.ts';
import { maxCommandBytes } from '../../wire/limits.ts';
import { problemOf, type Problem } from '../problem.ts';

/** A body without its escapes. It has room for the largest command, and for the names of that command's fields. */
export const maxBodyBytes = maxCommandBytes + 8 * 1024;
/** A body as it is sent. The escape of one byte may take six, and programs choose for themselves what they escape. */
export const maxEscapedBodyBytes = 6 * maxBodyBytes;
/** Limit on the total size of request bodies not yet answered and responses not yet read. */
const maxOpenBytes = 256 * 1024 * 1024;
/**
 * Bodies up to this size, such as heartbeats and claims, are always accepted: the limit on connections bounds their
 * total.
 */
export const smallBodyBytes = 8 * 1024;
/** Responses up to this size, including `/metrics`, are always sent: the system's socket buffer takes them at once. */
export const smallAnswerBytes = 64 * 1024;
/** Memory per chunk of a body or message in addition to its bytes: it may arrive in a million chunks. */
export const pieceBytes = 200;
/** The memory of a small body that comes in packets of a usual size. */
const uncountedBytes = smallBodyBytes + 16 * pieceBytes;
/** Time that requests may take in one turn of the event loop, plus the rest of the last one. */
const turnMs = 20;

const full = (): QuorateError => new QuorateError(failure('overloaded', 'this node has too many unanswered requests; retry later'));

/** The client may continue at another node. */
const stopping = new QuorateError(failure('unavailable', 'this node is stopping; ask another'));

/** An interruption without the cost of an `AbortController`, which is a tenth of that of a small request. */
class LightAbort implements Interruption {
  readonly #listeners = new Set<() => void>();
  aborted = false;
  reason: unknown;

  addEventListener(_type: 'abort', listener: () => void): void {
    this.#listeners.add(listener);
  }

  removeEventListener(_type: 'abort', listener: () => void): void {
    this.#listeners.delete(listener);
  }

  abort(reason?: unknown): void {
    if (this.aborted) return;
    this.aborted = true;
    this.reason = reason;
    for (const listener of this.#listeners) listener();
  }
}

interface OpenResponse {
  readonly destroyed: boolean;
  readonly writableFinished: boolean;
  once(event: 'close', listener: () => void): unknown;
}

/** The open requests. Limits the memory of their bodies and responses, and aborts them when the node stops. */
export class OpenRequests {
  readonly #waits = new LinkedList<LightAbort>();
  readonly #writes = new LinkedList<LightAbort>();
  /** Keyed by the client's token, or by its address if it has none. */
  readonly #room: SharedCapacity<string>;
  /** Responses that have their room. */
  readonly #reserved = new WeakSet<object>();
  /** The room that each request keeps, by its response. */
  readonly #kept = new WeakMap<object, CapacityShare<string>>();
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** When the requests of this turn have had their time; undefined before the first. */
  #turnEndsMs: number | undefined;
  /** Requests that wait for a turn, in queues that are served in rotation. */
  readonly #queues = new Map<string, Set<{ readonly socket: IncomingMessage['socket']; readonly go: () => void }>>();
  #hasAccepted = false;
  #isStopping = false;

  constructor(maxBytes = maxOpenBytes, clock: Pick<Clock, 'monotonicMs'> = systemClock) {
    this.#room = new SharedCapacity(Infinity, maxBytes);
    this.#clock = clock;
  }

  /** Why the request is rejected, if it is. */
  admit(): Problem | undefined {
    return this.#isStopping ? problemOf(stopping.failure) : undefined;
  }

  /** Counts the body as it arrives, beyond what a small one takes. Ends it with an error if there is no room. */
  receive(client: string, { raw }: Pick<FastifyReply, 'raw'>, body: Readable): void {
    // If the request is rejected before its body is read, there is no other error listener.
    body.on('error', () => {});
    let arrived = 0;
    const onData = ({ length }: Buffer): void => {
      arrived += length + pieceBytes;
      // The rest of a refused body arrives after its response has closed.
      if (arrived <= uncountedBytes || raw.destroyed || this.#shareOf(client, raw).take(length + pieceBytes)) return;
      body.off('data', onData);
      body.emit('error', full());
    };
    body.on('data', onData);
  }

  /** Counts what a request may keep for long, such as its parsed body. @throws QuorateError */
  keep(client: string, { raw }: Pick<FastifyReply, 'raw'>, bytes: number): void {
    if (bytes <= smallBodyBytes || raw.destroyed) return;
    if (!this.#shareOf(client, raw).take(bytes)) throw full();
  }

  /** The room of a request, until its response closes. Most requests never need one. */
  #shareOf(client: string, raw: FastifyReply['raw']): CapacityShare<string> {
    const known = this.#kept.get(raw);
    if (known !== undefined) return known;
    const share = new CapacityShare(this.#room, client);
    raw.once('close', () => share.leave());
    this.#kept.set(raw, share);
    return share;
  }

  /** Reserves room for a response until the client has read it, once. Returns false if there is none. */
  answer(client: string, { raw }: Pick<FastifyReply, 'raw'>, bytes: number): boolean {
    // The response to a client that has left takes no room: it closed before, and would never free it.
    if (bytes <= smallAnswerBytes || raw.destroyed || this.#reserved.has(raw)) return true;
    if (!this.#room.take(client, bytes)) return false;
    this.#reserved.add(raw);
    raw.once('close', () => this.#room.free(client, bytes));
    return true;
  }

  /**
   * Await this before work that may take 100 ms, such as reading a large body or building a large answer. Hundreds of
   * such requests may arrive together, and a leader must send its heartbeats in between. Only requests of the same
   * queue have to wait for all earlier ones. Rejects if the client leaves.
   */
  async turn(queue: string, { socket }: Pick<IncomingMessage, 'socket'>): Promise<void> {
    await new Promise<void>((go) => {
      this.#queues.set(queue, (this.#queues.get(queue) ?? new Set()).add({ socket, go }));
      this.hasTime();
    });
    if (socket.destroyed) throw new QuorateError(failure('aborted', 'the client has left'));
  }

  /** Whether the requests of this turn have time left. */
  hasTime(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (this.#turnEndsMs === undefined) {
      this.#turnEndsMs = nowMs + turnMs;
      setImmediate(() => this.#endTurn(this.#clock.monotonicMs() + turnMs));
    }
    return nowMs < this.#turnEndsMs;
  }

  /** Notes a new connection, behind which others may wait. */
  onConnection(): void {
    this.#hasAccepted = true;
  }

  /**
   * Begins the next turn once no connection waits, or at `latestMs`. Node accepts only one in each round of the event
   * loop. If each round had a turn, a probe behind 1,000 connections would wait for 1,000 turns.
   */
  #endTurn(latestMs: number): void {
    const isAccepting = this.#hasAccepted && this.#clock.monotonicMs() < latestMs;
    this.#hasAccepted = false;
    if (isAccepting) {
      setImmediate(() => this.#endTurn(latestMs));
      return;
    }
    this.#turnEndsMs = undefined;
    this.#forgetLost();
    this.#goOn();
  }

  /** The body of a client that has left takes no room, so it must not stay in memory. */
  #forgetLost(): void {
    for (const requests of this.#queues.values())
      for (const request of requests)
        if (request.socket.destroyed) {
          requests.delete(request);
          request.go();
        }
  }

  /** Lets a request run. The next one sees how long it took, because a tick comes after all its promises. */
  readonly #goOn = (): void => {
    for (const [queue, requests] of this.#queues) {
      if (!this.hasTime()) return;
      this.#queues.delete(queue);
      const [oldest] = requests;
      if (oldest === undefined) continue;
      requests.delete(oldest);
      this.#queues.set(queue, requests);
      oldest.go();
      queueMicrotask(() => process.nextTick(this.#goOn));
      return;
    }
  };

  /**
   * An interruption that comes when the client disconnects before it has the response. For waiting requests it also
   * comes when the node begins to stop; for writes, when the grace period ends.
   */
  signalOf(response: OpenResponse, isWait: boolean): Interruption {
    const lightAbort = new LightAbort();
    if (response.destroyed || (isWait && this.#isStopping)) lightAbort.abort(stopping);
    if (response.destroyed) return lightAbort;
    const open = isWait ? this.#waits : this.#writes;
    const link = open.add(lightAbort);
    response.once('close', () => {
      open.delete(link);
      if (!response.writableFinished) lightAbort.abort();
    });
    return lightAbort;
  }

  /** Rejects new requests and aborts waiting ones. Call `end` to abort the writes as well. */
  stop(): void {
    this.#isStopping = true;
    for (const each of this.#waits) each.abort(stopping);
  }

  end(): void {
    for (const each of this.#writes) each.abort(stopping);
  }
}
