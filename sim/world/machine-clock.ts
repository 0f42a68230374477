import type { Clock } from '../../src/core/time.ts';

/** The time that correct clocks show when a run begins. */
export const startUnixMs = 1_700_000_000_000;

/**
 * The clocks of a machine. The monotonic one runs at the rate of the node's timers, and goes on while the node is
 * paused or down.
 */
export class MachineClock implements Clock {
  /** How far the wall clock is ahead of true time. */
  aheadMs = 0;
  readonly #trueUs: () => number;
  #shownUs = 0;
  #setUs = 0;
  #rate = 1;

  constructor(trueUs: () => number) {
    this.#trueUs = trueUs;
  }

  /** The monotonic time in microseconds. */
  get nowUs(): number {
    return this.#shownUs + (this.#trueUs() - this.#setUs) * this.#rate;
  }

  monotonicMs(): number {
    return this.nowUs / 1000;
  }

  unixMs(): number {
    return Math.floor(startUnixMs + this.#trueUs() / 1000 + this.aheadMs);
  }

  /** Makes the monotonic clock run faster than true time by this percentage from now on. */
  drift(percent: number): void {
    this.#shownUs = this.nowUs;
    this.#setUs = this.#trueUs();
    this.#rate = 1 + percent / 100;
  }
}
