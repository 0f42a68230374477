import type { Timers } from '../../core/time.ts';
import { limit } from '../timers.ts';

/** A condition variable: loops wait on it, and look at their state again whenever that may have changed. */
export class Condition {
  readonly #timers: Pick<Timers, 'after'>;
  readonly #waits = new Set<() => void>();

  constructor(timers: Pick<Timers, 'after'>) {
    this.#timers = timers;
  }

  /** Resolves at the next `notify`, after `timeoutMs`, or when the signal aborts. */
  wait(timeoutMs = Infinity, signal?: AbortSignal): Promise<void> {
    if (signal?.aborted === true) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        cancel();
        this.#waits.delete(end);
        resolve();
      };
      const cancel = limit(this.#timers, { timeoutMs, signal }, end);
      this.#waits.add(end);
    });
  }

  notify(): void {
    for (const end of this.#waits) end();
  }
}
