import type { Timers } from '../core/time.ts';
import { limit } from './timers.ts';

/** Limits concurrent requests to `max`, because each takes a connection. The other requests wait in order. */
export class Semaphore {
  readonly #timers: Timers;
  readonly #max: number;
  #running = 0;
  readonly #queue = new Set<() => void>();

  constructor(timers: Timers, max: number) {
    this.#timers = timers;
    this.#max = max;
  }

  /** True once half of its places are taken. */
  get isCrowded(): boolean {
    return 2 * this.#running >= this.#max;
  }

  /** Waits for a turn, which `leave` ends. False if the signal aborted before. */
  async enter(signal: AbortSignal | undefined): Promise<boolean> {
    if (signal?.aborted === true) return false;
    if (this.#running < this.#max) {
      this.#running++;
      return true;
    }
    return await new Promise((resolve) => {
      const turn = (): void => {
        stop();
        resolve(true);
      };
      const stop = limit(this.#timers, { signal, timeoutMs: Infinity }, () => {
        this.#queue.delete(turn);
        resolve(false);
      });
      this.#queue.add(turn);
    });
  }

  /** The next one begins a little later, when the connection is free again. */
  leave(): void {
    this.#timers.defer(() => this.#passOn());
  }

  #passOn(): void {
    const [next] = this.#queue;
    if (next === undefined) {
      this.#running--;
      return;
    }
    this.#queue.delete(next);
    next();
  }
}
