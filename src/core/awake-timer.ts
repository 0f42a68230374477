import type { Timers } from './time.ts';

// No time limit counts a pause of the machine (docs/decisions/0076-pauses.md).

/** A timer that is this late shows a *pause*: the process was frozen, or its machine slept. Less is a busy machine. */
export const minPauseMs = 3000;

/** The most by which one pause can extend a time limit beyond the pause's own length. */
const lookMs = 250;

export interface TimeSource extends Pick<Timers, 'after'> {
  /** Monotonic milliseconds. */
  now(): number;
}

/** Runs a job once the process has been awake for `ms`. It looks at the clock often, and skips each long gap. */
export class AwakeTimer {
  readonly #time: TimeSource;
  readonly #job: () => void;
  #leftMs: number;
  #lookedMs: number;
  #hasSeenPause = false;
  #cancel: () => void;

  constructor(time: TimeSource, ms: number, job: () => void) {
    this.#time = time;
    this.#job = job;
    this.#leftMs = ms;
    this.#lookedMs = time.now();
    this.#cancel = this.#wait();
  }

  /** Whether there was a pause since the start. Ask before the timer is cancelled, or in its job. */
  get hasSeenPause(): boolean {
    return this.#hasSeenPause || this.#time.now() - this.#lookedMs >= minPauseMs;
  }

  cancel(): void {
    this.#cancel();
  }

  #wait(): () => void {
    const ms = Math.min(this.#leftMs, lookMs);
    return this.#time.after(ms, () => {
      const passedMs = this.#time.now() - this.#lookedMs;
      this.#lookedMs += passedMs;
      if (passedMs >= minPauseMs) this.#hasSeenPause = true;
      else this.#leftMs -= Math.max(ms, passedMs);
      if (this.#leftMs > 0) this.#cancel = this.#wait();
      else this.#job();
    });
  }
}

/** Like `Timers.after`, but a pause doesn't count. */
export function afterAwake(time: TimeSource, ms: number, job: () => void): () => void {
  const timer = new AwakeTimer(time, ms, job);
  return () => timer.cancel();
}
