import { EventEmitter } from 'node:events';
import { maxStreamMessageBytes, type StreamSocket } from '../../src/wire/stream.ts';

/** Runs `job` at the other end of the network after a random delay. Jobs from one socket arrive in order. */
export type Travel = (from: VirtualSocket, job: () => void) => void;

/** Runs `job` in the process that owns one end: at once, when the process resumes, or never if it has ended. */
export type Enter = (job: () => void) => void;

const enterNow: Enter = (job) => job();

/**
 * One end of a connection, with the interface of the `ws` package. Messages arrive in order, each after a random delay.
 */
export class VirtualSocket extends EventEmitter implements StreamSocket {
  readonly OPEN = 1;
  readyState = 0;
  /** Bytes that wait here because the other end has stalled. */
  bufferedAmount = 0;
  /** The network between the ends is down, and neither end is notified. */
  isCut = false;
  /** Messages of the other end are not read. */
  readsNothing = false;
  /** Arrival time of the last message sent, in virtual microseconds. The next one can't overtake it. */
  arrivesUs = 0;
  /** True once this end has sent a message. */
  hasSent = false;
  readonly #travel: Travel;
  readonly #enter: Enter;
  #peer: VirtualSocket | undefined;
  /** The messages that wait here; undefined while the other end reads. */
  #backlog: Parameters<VirtualSocket['send']>[] | undefined;

  private constructor(travel: Travel, enter: Enter) {
    super();
    this.#travel = travel;
    this.#enter = enter;
  }

  /**
   * Connects to the socket that `answer` returns when the request arrives. If it returns none, the connection is
   * refused.
   */
  static connect(
    travel: Travel,
    answer: () => { readonly enter: Enter; readonly accept: (far: VirtualSocket) => void } | undefined,
  ): VirtualSocket {
    const near = new VirtualSocket(travel, enterNow);
    travel(near, () => {
      const found = answer();
      if (near.readyState !== 0) return;
      if (found === undefined) {
        near.emit('error', Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' }));
        near.breakOff();
        return;
      }
      const far = new VirtualSocket(travel, found.enter);
      near.#peer = far;
      far.#peer = near;
      near.readyState = 1;
      far.readyState = 1;
      found.enter(() => found.accept(far));
      near.emit('open');
    });
    return near;
  }

  send(message: Uint8Array, taken?: () => void): void {
    const data = Buffer.from(message);
    this.hasSent = true;
    if (this.#backlog !== undefined) {
      this.#backlog.push([data, taken]);
      this.bufferedAmount += data.length;
      return;
    }
    if (this.#peer?.readsNothing !== true) taken?.();
    this.#toPeer((peer) => {
      if (peer.readyState !== 1 || peer.readsNothing) return;
      if (data.length > maxStreamMessageBytes) peer.close(1009);
      else peer.emit('message', data);
    });
  }

  /**
   * Stops reading until the returned function is called. That tells how many bytes were waiting at the other end when
   * it sent its last message. Undefined if this end isn't reading anyway.
   */
  stall(): (() => number) | undefined {
    const peer = this.#peer;
    if (this.readyState !== 1 || peer === undefined || peer.#backlog !== undefined) return undefined;
    peer.#backlog = [];
    const backlog = peer.#backlog;
    return () => {
      peer.#enter(() => {
        peer.#backlog = undefined;
        peer.bufferedAmount = 0;
        if (peer.readyState === 1) for (const sent of backlog) peer.send(...sent);
      });
      return backlog.slice(0, -1).reduce((sum, [{ length }]) => sum + length, 0);
    };
  }

  ping(): void {
    this.#toPeer((peer) => {
      peer.emit('ping');
      peer.#toPeer((self) => self.emit('pong'));
    });
  }

  close(code = 1005): void {
    if (this.readyState >= 2) return;
    if (this.#peer === undefined) return this.breakOff();
    this.readyState = 2;
    this.#toPeer((peer) => {
      peer.#end(code);
      peer.#toPeer((self) => self.#end(code));
    });
    return undefined;
  }

  terminate(): void {
    if (this.readyState === 3) return;
    this.emit('terminate');
    this.readyState = 2;
    this.#toPeer((peer) => peer.breakOff());
    this.#travel(this, () => this.breakOff());
  }

  /** Breaks the connection, with everything that is on its way. */
  snap(): void {
    this.isCut = true;
    this.breakOff();
    const peer = this.#peer;
    if (peer !== undefined) this.#travel(this, () => peer.#enter(() => peer.breakOff()));
  }

  /** Closes this end because the connection broke. */
  breakOff(): void {
    this.#end(1006);
  }

  #toPeer(job: (peer: VirtualSocket) => void): void {
    const peer = this.#peer;
    if (peer === undefined) return;
    this.#travel(this, () => {
      if (!this.isCut && !peer.isCut) peer.#enter(() => job(peer));
    });
  }

  #end(code: number): void {
    if (this.readyState === 3) return;
    this.readyState = 3;
    this.emit('close', code);
  }
}
