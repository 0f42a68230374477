import type { Clock, Timers } from '../core/clock.ts';

/** Time that all streams together may take for what they read in one turn of the event loop. */
const turnMs = 50;
/** A read that is quicker never has to wait, so that a flood doesn't delay the streams of workers. */
const quickMs = 0.5;
/** Paused streams that go on in each turn. */
const resumedPerTurn = 4;

interface Pausable {
  pause(): void;
  resume(): void;
}

/**
 * Spreads costly reads over turns of the event loop. Node reads 2 MiB of each socket in one turn. That may be 350,000
 * pongs or empty fragments, which no limit on messages counts.
 */
export class StreamReads {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #timers: Pick<Timers, 'defer'>;
  readonly #paused = new Set<Pausable>();
  #beganMs = 0;
  /** Undefined before the first read of a turn. */
  #usedMs: number | undefined;

  constructor(clock: Pick<Clock, 'monotonicMs'>, timers: Pick<Timers, 'defer'>) {
    this.#clock = clock;
    this.#timers = timers;
  }

  /** Call this before a stream handles what it has read. */
  begin(): void {
    this.#beganMs = this.#clock.monotonicMs();
  }

  /** Call this afterwards. */
  end(stream: Pausable): void {
    const tookMs = this.#clock.monotonicMs() - this.#beganMs;
    if (this.#use(tookMs) < turnMs || tookMs < quickMs) return;
    stream.pause();
    this.#paused.add(stream);
  }

  #use(ms: number): number {
    if (this.#usedMs === undefined) this.#timers.defer(() => this.#next());
    return (this.#usedMs = (this.#usedMs ?? 0) + ms);
  }

  #next(): void {
    this.#usedMs = undefined;
    let count = 0;
    for (const stream of this.#paused) {
      if (count++ === resumedPerTurn) break;
      this.#paused.delete(stream);
      stream.resume();
    }
    if (this.#paused.size > 0) this.#use(0);
  }
}
