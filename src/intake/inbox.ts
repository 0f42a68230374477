import type { Clock } from '../core/time.ts';
import { type Budgets, priceOf } from './budgets.ts';
import { FairQueue } from './fair-queue.ts';

/**
 * Limits of frames that wait. One sender alone may use half, which is 40 MiB: more than a leader has in flight to a
 * follower.
 */
const maxFrames = 16_384;
const maxBytes = 80 * 1024 * 1024;
/**
 * Limits of the frames that one turn handles, in bytes and in time, plus the rest of the last frame. So heartbeats
 * don't wait for frames that are cheap to send and expensive to handle.
 */
const bytesPerTurn = 1024 * 1024;
const readingMs = 10;

/**
 * Frames that have arrived and wait for a turn. A flood from one sender delays and displaces only its own frames. A
 * frame without room, or whose sender has spent its budget, is dropped, as if the network had lost it.
 */
export class Inbox<Sender> {
  readonly #budgets: Budgets<Sender>;
  readonly #queue = new FairQueue<Sender, { readonly from: Sender; readonly bytes: Uint8Array }>(maxFrames, maxBytes);
  readonly #counters: { framesDropped: number };
  #isOver = false;

  constructor(budgets: Budgets<Sender>, counters: { framesDropped: number }) {
    this.#budgets = budgets;
    this.#counters = counters;
  }

  /**
   * The sender pays for the frame now, even for one that is dropped. Otherwise a flood would be read from its socket
   * until the next turn. The caller may reuse the bytes afterwards.
   */
  put(from: Sender, frame: Uint8Array): void {
    const isTaken = this.#budgets.receive(from, priceOf(frame)) && this.#queue.fits(from, frame.length);
    // Copies the frame, because its buffer is reused before the write is done.
    if (isTaken) this.#queue.add({ from, bytes: new Uint8Array(frame) });
    else this.#counters.framesDropped++;
  }

  get isEmpty(): boolean {
    return this.#queue.isEmpty;
  }

  /** Leaves all further frames to the next turn. A chunk of a snapshot is saved before Raft takes another one. */
  endTurn(): void {
    this.#isOver = true;
  }

  /** Passes on waiting frames, as many as one turn has time for. Their senders pay for what they cause. */
  read(clock: Pick<Clock, 'monotonicMs'>, take: (from: Sender, frame: Uint8Array) => void): void {
    if (this.#queue.isEmpty) return;
    const endMs = clock.monotonicMs() + readingMs;
    let read = 0;
    this.#isOver = false;
    do {
      const next = this.#queue.take();
      if (next === undefined) return;
      const { from, bytes } = next;
      if (!this.#budgets.serve(from, 0, () => take(from, bytes))) this.#counters.framesDropped++;
      read += bytes.length;
    } while (!this.#queue.isEmpty && !this.#isOver && read < bytesPerTurn && clock.monotonicMs() < endMs);
  }
}
