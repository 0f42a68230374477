import type { Timers } from '../core/time.ts';

/** Sums up the work in one turn of the event loop, and says when that turn is over. An idle meter sets no timer. */
export class TurnMeter {
  readonly #timers: Pick<Timers, 'defer'>;
  readonly #onNextTurn: () => void;
  /** Undefined before the first charge of a turn. */
  #used: number | undefined;

  /** @param onNextTurn called after each turn that had a charge, even one of 0. */
  constructor(timers: Pick<Timers, 'defer'>, onNextTurn: () => void) {
    this.#timers = timers;
    this.#onNextTurn = onNextTurn;
  }

  get used(): number {
    return this.#used ?? 0;
  }

  charge(price: number): void {
    if (this.#used === undefined) this.#timers.defer(() => this.#reset());
    this.#used = this.used + price;
  }

  #reset(): void {
    this.#used = undefined;
    this.#onNextTurn();
  }
}
