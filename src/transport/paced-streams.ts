import { setTimeout } from 'node:timers/promises';
import { TokenBucket } from '../core/token-bucket.ts';
import { Backlog } from './backlog.ts';
import type { Stream } from './libp2p-settings.ts';

/** A peer gets an eighth of the time, and 10 ms of it at once. */
const peerMs = { perSecond: 125, burst: 10 };
/** A slice may seem slow because the process was paused. */
const maxPriceMs = 250;
/** Each byte can be an empty transmission. */
const sliceBytes = 4096;

/** The part of a stream that gossipsub reads from. */
export type PacedStream = AsyncIterable<Uint8Array> & Pick<Stream, 'close' | 'abort'>;

/** Limits the time that gossipsub spends on each peer. It would handle all that arrives at once, before any budget. */
export class PacedStreams {
  /** One for each member that ever had a stream. */
  readonly #budgets = new Map<string, TokenBucket>();

  of(peer: string, stream: Stream): PacedStream {
    return {
      [Symbol.asyncIterator]: () => this.#read(peer, stream),
      close: () => stream.close(),
      abort: (error) => stream.abort(error),
    };
  }

  async *#read(peer: string, stream: Stream): AsyncGenerator<Uint8Array> {
    const budget = this.#budgets.getOrInsertComputed(peer, () => new TokenBucket(peerMs, performance.now()));
    const reader = { wake: (): void => {} };
    const backlog = new Backlog(stream, () => reader.wake());
    for (const event of ['close', 'remoteCloseWrite'] as const) stream.addEventListener(event, () => reader.wake());
    try {
      while (stream.status === 'open' && stream.remoteWriteStatus !== 'closed') {
        const beganMs = performance.now();
        const restMs = budget.waitMs(beganMs);
        const slice = restMs > 0 ? undefined : backlog.take(sliceBytes);
        if (slice !== undefined) {
          yield slice;
          await this.#charge(budget, beganMs);
        } else if (restMs > 0) {
          backlog.pause();
          await setTimeout(restMs, undefined, { ref: false });
        } else {
          await new Promise<void>((resolve) => (reader.wake = resolve));
        }
      }
    } finally {
      stream.abort(new Error('the stream is no longer read'));
    }
  }

  async #charge(budget: TokenBucket, beganMs: number): Promise<void> {
    // gossipsub works in microtasks, which all run before this.
    await new Promise((resolve) => process.nextTick(resolve));
    budget.spend(Math.min(maxPriceMs, performance.now() - beganMs));
  }
}
