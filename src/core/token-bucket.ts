export interface BucketLimits {
  readonly perSecond: number;
  /** The tokens of a full bucket. */
  readonly burst: number;
  /** A debt beyond this is forgiven. By default none is. */
  readonly maxDebt?: number;
}

/**
 * Limits a rate. The bucket begins full, time refills it, and work empties it: `-maxDebt <= tokens <= burst`. Work
 * whose price is known asks first with `take`. Other work pays afterwards with `spend`, which may leave a debt.
 *
 * The replicated state has a bucket of its own (`src/tasks/bucket.ts`), because snapshots store that as one number.
 */
export class TokenBucket {
  readonly #limits: BucketLimits;
  #tokens: number;
  #refilledMs: number;

  constructor(limits: BucketLimits, nowMs: number) {
    this.#limits = limits;
    this.#tokens = limits.burst;
    this.#refilledMs = nowMs;
  }

  /** Negative if there is a debt. The time since the last refill is not counted. */
  get tokens(): number {
    return this.#tokens;
  }

  get refilledMs(): number {
    return this.#refilledMs;
  }

  /** Adds the tokens for the time since the last refill. */
  refill(nowMs: number): void {
    const { perSecond, burst } = this.#limits;
    const earned = (Math.max(0, nowMs - this.#refilledMs) * perSecond) / 1000;
    this.#tokens = Math.min(burst, this.#tokens + earned);
    this.#refilledMs = nowMs;
  }

  /** Pays the price if the bucket has that much. Otherwise it pays nothing, and returns false. */
  take(price: number, nowMs: number): boolean {
    this.refill(nowMs);
    if (price > this.#tokens) return false;
    this.spend(price);
    return true;
  }

  spend(price: number): void {
    const { maxDebt = Infinity } = this.#limits;
    this.#tokens = Math.max(-maxDebt, this.#tokens - price);
  }

  /** The time until the debt is paid, or 0 if there is none. */
  waitMs(nowMs: number): number {
    this.refill(nowMs);
    return (Math.max(0, -this.#tokens) * 1000) / this.#limits.perSecond;
  }
}
