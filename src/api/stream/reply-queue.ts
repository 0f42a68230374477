import { failure, QuorateError } from '../../core/errors.ts';
import type { Timers } from '../../core/time.ts';
import { TransientMap } from '../../core/transient-map.ts';
import type { LargeValue, StreamShares } from '../../intake/stream-limits.ts';
import { streamMessages, type StreamReply, type StreamSocket } from '../../wire/stream.ts';

/** Unsent bytes beyond which a client is disconnected; it may reconnect. */
const maxUnsentBytes = 16 * 1024 * 1024;
/** The same when all streams together have used up their room. */
const maxUnsentWhenFull = 256 * 1024;
/**
 * Unsent bytes beyond which large replies are built only as the client reads them: thousands of replies with one large
 * value must not be in memory at once.
 */
const maxAheadBytes = 4 * 1024 * 1024;
const aheadPauseMs = 50;
/** Approximate size of the largest reply. There must be room for one before it is built. */
const maxReplyBytes = 1024 * 1024;
/** One for all: a stream may close on thousands of requests, and a stack for each would delay heartbeats. */
const aborted = new QuorateError(failure('aborted', 'the request was aborted'));

/** The replies of one stream. Those of a turn share a message, and large ones wait until the client reads. */
export class ReplyQueue {
  readonly #socket: StreamSocket;
  readonly #room: StreamShares['replies'];
  readonly #excess: StreamShares['excess'];
  readonly #timers: Timers;
  readonly #onSent: () => void;
  #replies: (StreamReply | Uint8Array)[] = [];
  /** Large replies that were built but not sent yet. */
  #ahead = { items: 0, bytes: 0 };
  /** Requests, by id, whose large reply is built once the client has read earlier ones. `bytes`: limit of its size. */
  readonly #waiting = new TransientMap<number, { readonly build: (isWanted: boolean) => void; readonly bytes: number }>();
  #isPausing = false;
  /** Number of waiting replies that have messages to agents. Those are in memory already. */
  #withMessages = 0;
  /** Messages that the client has not read. */
  #unsent = 0;
  #isStuck = false;

  /** @param onSent called after the replies of a turn were sent. */
  constructor(socket: StreamSocket, { replies, excess }: StreamShares, timers: Timers, onSent: () => void) {
    this.#socket = socket;
    this.#room = replies;
    this.#excess = excess;
    this.#timers = timers;
    this.#onSent = onSent;
  }

  get isOpen(): boolean {
    return this.#socket.readyState === this.#socket.OPEN;
  }

  /** True if it can take messages to agents. Other replies that wait don't matter: a busy client always has some. */
  readonly hasRoom = (): boolean => this.isOpen && this.#withMessages === 0 && this.#room.fits(maxAheadBytes);

  /** True if messages were unread at the last call, and the client has read none since. */
  checkStuck(): boolean {
    const isStuck = this.#isStuck;
    this.#isStuck = this.#unsent > 0;
    return isStuck;
  }

  send(reply: StreamReply | Uint8Array): void {
    if (this.isOpen && this.#replies.push(reply) === 1) this.#timers.defer(() => this.#flush());
  }

  /**
   * Builds the value of a large reply once the client has read most of the earlier ones and all streams together have
   * room for it. Returns the value, or a promise of it.
   */
  inTurn(id: number, make: () => LargeValue, maxBytes = maxReplyBytes): unknown {
    if (this.isOpen && !this.#isPausing && this.#fits(maxBytes)) return this.#build(make);
    return new Promise((resolve, reject) => {
      const build = (isWanted: boolean): void => {
        if (!isWanted) return reject(aborted);
        try {
          return resolve(this.#build(make));
        } catch (error) {
          return reject(error);
        }
      };
      if (!this.isOpen) return build(false);
      this.#waiting.set(id, { build, bytes: maxBytes });
      return this.#isPausing ? undefined : this.#pause();
    });
  }

  /** The same for a large answer to heartbeats. While it waits, there is no room for more messages. */
  messagesInTurn(id: number, answer: unknown, bytes: number): unknown {
    const value = this.inTurn(id, () => [answer, bytes], bytes);
    if (!(value instanceof Promise)) return value;
    this.#withMessages++;
    return value.finally(() => this.#withMessages--);
  }

  /** The client no longer wants the reply to a request. */
  giveUp(id: number): void {
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    waiting?.build(false);
  }

  close(): void {
    this.#replies = [];
    for (const id of this.#waiting.keys()) this.giveUp(id);
    this.#room.leave();
    this.#excess.leave();
  }

  #fits(bytes: number): boolean {
    return this.#ahead.bytes + this.#socket.bufferedAmount <= maxAheadBytes && this.#room.fits(bytes);
  }

  #build(make: () => LargeValue): unknown {
    const [value, bytes] = make();
    this.#ahead.items++;
    this.#ahead.bytes += bytes;
    this.#room.add(bytes);
    return value;
  }

  #pause(): void {
    this.#isPausing = true;
    this.#timers.after(aheadPauseMs, () => {
      for (const [id, { build, bytes }] of this.#waiting) {
        if (!this.#fits(bytes)) return this.#pause();
        this.#waiting.delete(id);
        build(true);
      }
      this.#isPausing = false;
      return undefined;
    });
  }

  #flush(): void {
    const replies = this.#replies;
    this.#replies = [];
    this.#room.free(this.#ahead.bytes, this.#ahead.items);
    this.#ahead = { items: 0, bytes: 0 };
    if (!this.isOpen) return;
    for (const message of streamMessages(replies)) {
      const [room, maxBytes] = this.#room.fits(message.length) ? [this.#room, maxUnsentBytes] : [this.#excess, maxUnsentWhenFull];
      // Terminate instead of closing: a close frame would be queued behind everything that the client doesn't read.
      if (this.#socket.bufferedAmount > maxBytes || !room.take(message.length)) {
        this.#socket.terminate();
        return;
      }
      this.#unsent++;
      this.#socket.send(message, () => {
        this.#unsent--;
        this.#isStuck = false;
        room.free(message.length);
      });
    }
    this.#onSent();
  }
}
