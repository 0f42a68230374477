import type { Held } from './held-task.ts';
import type { Surroundings } from './surroundings.ts';
import { afterSending, pause } from './timers.ts';

/** The results of a worker that have yet to leave. A handler that may block beyond their leases waits for them. */
export class LeavingResults {
  /** The newest call that a result waits for. */
  lastOutput: Promise<unknown> | undefined;
  readonly #surroundings: Surroundings;
  /** Number of results that wait for their turn. */
  #waiting = 0;
  /** Aborts when they have left; undefined unless a task waits for that. */
  #left: AbortController | undefined;

  constructor(surroundings: Surroundings) {
    this.#surroundings = surroundings;
  }

  /** True while a task waits for them. No other may begin, because new results would starve that task. */
  get areAwaited(): boolean {
    return this.#left !== undefined;
  }

  async waitFor(turn: Promise<void>): Promise<void> {
    this.#waiting++;
    await turn;
    if (--this.#waiting === 0 && this.#left !== undefined) void this.#endWaits();
  }

  /** Resolves when all have left. A task that was stopped doesn't wait for their turns. */
  async letOut(held: Held): Promise<void> {
    await afterSending(this.#surroundings);
    if (this.#waiting > 0) this.#left ??= new AbortController();
    if (this.#left !== undefined) await pause(this.#surroundings, Infinity, this.#left.signal, held.abort.signal);
    await this.lastOutput?.then(() => afterSending(this.#surroundings));
  }

  async #endWaits(): Promise<void> {
    await afterSending(this.#surroundings);
    if (this.#waiting > 0) return;
    this.#left?.abort();
    this.#left = undefined;
  }
}
