import type { TaskState } from './task.ts';

/** Upper bounds of the buckets of a histogram. One more bucket has all that is longer. */
export const boundsMs: readonly number[] = [1, 2, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 10_000, 30_000, 120_000, 600_000, 3_600_000];

/** A histogram of durations. */
export class Durations {
  readonly counts: number[] = Array.from({ length: boundsMs.length + 1 }, () => 0);
  count = 0;
  sumMs = 0;
  maxMs = 0;

  observe(ms: number, count = 1): void {
    let at = 0;
    while (ms > (boundsMs[at] ?? Infinity)) at++;
    this.counts[at] = (this.counts[at] ?? 0) + count;
    this.count += count;
    this.sumMs += count * ms;
    this.maxMs = Math.max(this.maxMs, ms);
  }

  add(other: Durations): void {
    for (const [at, count] of other.counts.entries()) this.counts[at] = (this.counts[at] ?? 0) + count;
    this.count += other.count;
    this.sumMs += other.sumMs;
    this.maxMs = Math.max(this.maxMs, other.maxMs);
  }

  /** A time within which at least this share of the durations lies: the bound of a bucket, or the longest one. */
  quantileMs(share: number): number {
    let below = 0;
    const at = this.counts.findIndex((count) => (below += count) >= share * this.count);
    return Math.min(boundsMs[at] ?? Infinity, this.maxMs);
  }
}

/** Attempts or tasks that ended alike: the state that followed, and why. */
interface Ends {
  readonly state: TaskState;
  readonly reason: string | undefined;
  count: number;
}

/** The work of a queue in some span of time. */
export class Figures {
  submitted = 0;
  /** From when a task was due to its assignment. Its count is the number of starts. */
  readonly waited = new Durations();
  /** From an assignment to its success or failure. */
  readonly ran = new Durations();
  /** Few, because the reasons are words of this program. */
  readonly ends: Ends[] = [];
  breakersOpened = 0;
  outages = 0;
  mostWaiting = 0;

  countEnd(state: TaskState, reason: string | undefined, count = 1): void {
    const known = this.ends.find((each) => each.state === state && each.reason === reason);
    if (known === undefined) this.ends.push({ state, reason, count });
    else known.count += count;
  }

  add(other: Figures): this {
    this.submitted += other.submitted;
    this.waited.add(other.waited);
    this.ran.add(other.ran);
    for (const { state, reason, count } of other.ends) this.countEnd(state, reason, count);
    this.breakersOpened += other.breakersOpened;
    this.outages += other.outages;
    this.mostWaiting = Math.max(this.mostWaiting, other.mostWaiting);
    return this;
  }
}
