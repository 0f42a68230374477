import type { Timers } from '../../core/time.ts';

interface Outcome {
  readonly position: number;
  readonly resolve: () => void;
  /** Set while it is being checked. Later outcomes wait for it. */
  check: Promise<unknown> | undefined;
}

/**
 * Hands the outcomes of steps and waits to a handler in the order in which they were saved, one in each turn of the
 * event loop. The handler has reacted to one outcome before it gets the next, in the first run as in a replay. So
 * `Promise.race` has the same winner in all runs (docs/decisions/0072-steps-settle-in-saved-order.md).
 *
 * A saved step that the handler has not called holds up no other, because new code may have dropped it.
 */
export class StepOrder {
  readonly #timers: Pick<Timers, 'defer'>;
  readonly #onHanding: () => void;
  readonly #waiting: Outcome[] = [];
  #isHanding = false;
  #seen = 0;

  /** @param onHanding is called before the handler gets an outcome. */
  constructor(timers: Pick<Timers, 'defer'>, onHanding: () => void) {
    this.#timers = timers;
    this.#onHanding = onHanding;
  }

  /** One more than the highest position that the handler has got. */
  get seen(): number {
    return this.#seen;
  }

  /** True until the handler has reacted to all outcomes that are ready. */
  get isHanding(): boolean {
    return this.#isHanding;
  }

  /** Resolves when the handler may have the step at this position of the logbook, and `check` has settled. */
  turnOf(position: number, check?: Promise<unknown>): Promise<void> {
    return new Promise((resolve) => {
      const outcome: Outcome = { position, resolve, check };
      const onChecked = (): void => void (outcome.check = undefined);
      outcome.check = check?.then(onChecked, onChecked);
      this.#waiting.splice(this.#waiting.findLastIndex((other) => other.position < position) + 1, 0, outcome);
      if (!this.#isHanding) this.#timers.defer(this.#handOut);
      this.#isHanding = true;
    });
  }

  nextTurn(): Promise<void> {
    return new Promise((resolve) => this.#timers.defer(resolve));
  }

  /** Resolves in a later turn, when the handler has reacted to all outcomes that are ready. */
  async untilHanded(): Promise<void> {
    do {
      await this.#waiting[0]?.check;
      await this.nextTurn();
    } while (this.#isHanding);
  }

  readonly #handOut = (): void => {
    const [next] = this.#waiting;
    this.#isHanding = next !== undefined;
    if (next === undefined) return;
    if (next.check !== undefined) {
      void next.check.then(() => this.#timers.defer(this.#handOut));
      return;
    }
    this.#waiting.shift();
    this.#seen = Math.max(this.#seen, next.position + 1);
    this.#onHanding();
    next.resolve();
    this.#timers.defer(this.#handOut);
  };
}
