import { failedWith } from '../answers.ts';
import type { Held } from './held-task.ts';
import type { SendWindow } from './send-window.ts';
import type { Surroundings } from '../surroundings.ts';
import { afterSending, limit } from '../timers.ts';

/** The results of a worker that have yet to leave. A handler that may block beyond their leases waits for them. */
export class LeavingResults {
  /** The newest call that a result waits for. */
  lastOutput: Promise<unknown> | undefined;
  /** The lease of the task that began last; Infinity if the results have left since. */
  lastLeaseMs = Infinity;
  /** Those for which the cluster had no room. They hold up only their own worker, because another may make room. */
  readonly refused = new Set<Held>();
  readonly #surroundings: Surroundings;
  readonly #window: SendWindow;
  /** Number of results that wait for their turn. */
  #waiting = 0;
  #onNoneWaiting = (): void => {};
  /** The tasks that wait until the results have left. */
  readonly #behind: { readonly leaseMs: number; readonly resume: () => void }[] = [];

  constructor(surroundings: Surroundings, window: SendWindow) {
    this.#surroundings = surroundings;
    this.#window = window;
  }

  /** Sends a result once. If it is refused, it leaves the window, and needs a new turn for the next try. */
  async send(held: Held, call: () => Promise<unknown>): Promise<void> {
    if (this.refused.has(held) && !this.#window.has(held)) await this.#window.enter(held);
    try {
      await call();
    } catch (error) {
      if (failedWith(error, 'overloaded')) {
        this.refused.add(held);
        this.#window.leave(held);
      }
      throw error;
    }
  }

  /** While one task waits, all do. Otherwise new results would starve that task, or be held up by its handler. */
  mustLeaveBefore({ task }: Held): boolean {
    return task.leaseMs > this.lastLeaseMs || this.#behind.length > 0;
  }

  async waitFor(turn: Promise<void>): Promise<void> {
    this.#waiting++;
    await turn;
    if (--this.#waiting === 0) this.#onNoneWaiting();
  }

  /** Resolves when all have left, or the task is stopped. */
  letOut({ task: { leaseMs }, abort: { signal } }: Held): Promise<void> {
    if (this.#behind.length === 0) void this.#resumeAll();
    return new Promise((resolve) => {
      const cancel = limit(this.#surroundings, { signal, timeoutMs: Infinity }, () => resolve());
      const resume = (): void => {
        cancel();
        resolve();
      };
      this.#behind.push({ leaseMs, resume });
    });
  }

  async #resumeAll(): Promise<void> {
    await afterSending(this.#surroundings);
    while (this.#waiting > 0) {
      await new Promise<void>((resolve) => (this.#onNoneWaiting = resolve));
      await afterSending(this.#surroundings);
    }
    await this.lastOutput?.then(() => afterSending(this.#surroundings));
    this.lastLeaseMs = Infinity;
    // The longest lease first, so that none has to wait again.
    for (const { resume } of this.#behind.splice(0).toSorted((a, b) => b.leaseMs - a.leaseMs)) resume();
  }
}
