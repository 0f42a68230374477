import type { Clock, Timers } from '../../src/core/clock.ts';

/** How often V8 must find a function hot before it optimises it. `usual` is its default. */
const ticks = { usual: 3, early: 1, paused: 1_000_000 };
/** In a cluster with so many agents, so many new connections within `withinMs` are a herd that has lost its node. */
const herd = { agents: 200, connections: 32, withinMs: 1000 };
/** Longer than the leases of a herd can wait. */
const pauseMs = 8000;
/** Clients that connect for each request must not keep the node's code slow. */
const pauseEveryMs = 2 * pauseMs;

/**
 * Decides how soon V8 optimises code. A follower that takes in a herd runs much code for the first time. The compiler's
 * four threads would then take two thirds of a small machine, in the seconds in which all leases need a renewal.
 */
export class CompilerPace {
  readonly #setFlags: (flags: string) => void;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #timers: Pick<Timers, 'after'>;
  #pace: 'usual' | 'early' = 'usual';
  #pausedMs = Number.NEGATIVE_INFINITY;
  #arrivals = { sinceMs: Number.NEGATIVE_INFINITY, count: 0 };
  #compiler: 'running' | 'paused' = 'running';

  constructor(setFlags: (flags: string) => void, clock: Pick<Clock, 'monotonicMs'>, timers: Pick<Timers, 'after'>) {
    this.#setFlags = setFlags;
    this.#clock = clock;
    this.#timers = timers;
  }

  /** From now on, V8 optimises early, except in pauses. */
  onBusy(): void {
    this.#pace = 'early';
    this.#setFlags('--interrupt-budget=8000');
    this.#become(this.#compiler);
  }

  onConnection(agents: number): void {
    if (agents < herd.agents) return;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#arrivals.sinceMs + herd.withinMs) this.#arrivals = { sinceMs: nowMs, count: 0 };
    if (++this.#arrivals.count < herd.connections || nowMs < this.#pausedMs + pauseEveryMs) return;
    this.#pausedMs = nowMs;
    this.#become('paused');
    this.#timers.after(pauseMs, () => this.#become('running'));
  }

  #become(compiler: 'running' | 'paused'): void {
    this.#compiler = compiler;
    this.#setFlags(`--ticks-before-optimization=${ticks[compiler === 'paused' ? compiler : this.#pace]}`);
  }
}
