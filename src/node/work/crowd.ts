import type { Clock, Timers } from '../../core/clock.ts';

/** A node is crowded if so many running tasks have been renewed there within one window. */
export const crowdTasks = 128;
/** Longer than the interval of a worker's renewals. */
const windowMs = 6000;
/** The longest time for which a crowded node holds a heartbeat back. A lease must be long beside it. */
const gatherMs = 100;
export const minGatheredMs = 50 * gatherMs;

/**
 * Notices that a node serves a fleet, and then gathers its heartbeats (decision 81). Heartbeats that go on together
 * share one turn, one round with the majority, one batch of gossip, and one entry for their output.
 */
export class Crowd {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #timers: Pick<Timers, 'after'>;
  /** The fences of this window, fewer than `crowdTasks`. */
  readonly #fences = new Set<number>();
  #windowEndsMs = 0;
  #crowdedUntilMs = 0;
  #gathering: Promise<void> | undefined;

  constructor(clock: Pick<Clock, 'monotonicMs'>, timers: Pick<Timers, 'after'>) {
    this.#clock = clock;
    this.#timers = timers;
  }

  get isCrowded(): boolean {
    return this.#clock.monotonicMs() < this.#crowdedUntilMs;
  }

  /** Counts the renewal of a running task. */
  onRenewal(fence: number): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#windowEndsMs) this.#beginWindow(nowMs);
    if (this.#fences.add(fence).size < crowdTasks) return;
    this.#beginWindow(nowMs);
    this.#crowdedUntilMs = this.#windowEndsMs;
  }

  /** Resolves for all callers together. */
  gather(): Promise<void> {
    return (this.#gathering ??= new Promise((resolve) => {
      this.#timers.after(gatherMs, () => {
        this.#gathering = undefined;
        resolve();
      });
    }));
  }

  #beginWindow(nowMs: number): void {
    this.#fences.clear();
    this.#windowEndsMs = nowMs + windowMs;
  }
}
