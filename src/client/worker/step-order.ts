import type { Timers } from '../../core/clock.ts';

/**
 * Hands the outcomes of steps to a handler in the order in which they were saved, one in each turn of the event loop.
 * The handler has reacted to one outcome before it gets the next, in the first run as in a replay. So `Promise.race`
 * has the same winner in all runs (docs/decisions/0072-steps-settle-in-saved-order.md).
 *
 * A saved step that the handler has not called holds up no other, because new code may have dropped it.
 */
export class StepOrder {
  readonly #timers: Pick<Timers, 'defer'>;
  readonly #waiting: { readonly position: number; readonly resolve: () => void }[] = [];
  #isHanding = false;
  #seen = 0;

  constructor(timers: Pick<Timers, 'defer'>) {
    this.#timers = timers;
  }

  /** One more than the highest position that the handler has got. */
  get seen(): number {
    return this.#seen;
  }

  /** True until the handler has reacted to all outcomes that are ready. */
  get isHanding(): boolean {
    return this.#isHanding;
  }

  /** Resolves when the handler may have the step at this position of the logbook. */
  turnOf(position: number): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.splice(this.#waiting.findLastIndex((other) => other.position < position) + 1, 0, { position, resolve });
      if (!this.#isHanding) this.#timers.defer(this.#handOut);
      this.#isHanding = true;
    });
  }

  nextTurn(): Promise<void> {
    return new Promise((resolve) => this.#timers.defer(resolve));
  }

  readonly #handOut = (): void => {
    const next = this.#waiting.shift();
    this.#isHanding = next !== undefined;
    if (next === undefined) return;
    this.#seen = Math.max(this.#seen, next.position + 1);
    next.resolve();
    this.#timers.defer(this.#handOut);
  };
}
