import type { Timers } from '../core/clock.ts';

/** Time that all connections together may take for what they read in one turn of the event loop. */
const turnMs = 50;
/** A connection that takes less in a turn never has to wait, so that a flood doesn't delay workers. */
const quickMs = 0.5;
/** Paused connections that go on in each turn. */
const resumedPerTurn = 4;

export interface Pausable {
  pause(): void;
  resume(): void;
}

/**
 * Spreads costly reads over turns of the event loop. Node reads 2 MiB of each socket in one turn. That may be 350,000
 * pongs or 90,000 records of TLS, which no limit on messages counts.
 */
export class CostlyReads {
  readonly #timers: Pick<Timers, 'defer'>;
  readonly #paused = new Set<Pausable>();
  /** The time that each connection has taken in this turn. */
  readonly #ownMs = new Map<Pausable, number>();
  /** Undefined before the first read of a turn. */
  #usedMs: number | undefined;

  constructor(timers: Pick<Timers, 'defer'>) {
    this.#timers = timers;
  }

  /** Counts a read, and pauses the connection if it has to wait. */
  charge(connection: Pausable, ms: number): void {
    const ownMs = (this.#ownMs.get(connection) ?? 0) + ms;
    this.#ownMs.set(connection, ownMs);
    if (this.#use(ms) < turnMs || ownMs < quickMs) return;
    connection.pause();
    this.#paused.add(connection);
  }

  /**
   * Whether pauses don't suffice, and this connection is among the reasons. A paused one still gets the rest of the
   * 64 KiB that Node has read.
   */
  isFlooding(connection: Pausable): boolean {
    return (this.#usedMs ?? 0) > 5 * turnMs && (this.#ownMs.get(connection) ?? 0) > 2 * quickMs;
  }

  /** Pauses all of them until the next turn. Those that wait for a later one keep their place. */
  endTurn(connections: Iterable<Pausable>): void {
    const resting = [...connections].filter((connection) => !this.#paused.has(connection));
    for (const connection of resting) connection.pause();
    this.#timers.defer(() => {
      for (const connection of resting) connection.resume();
    });
  }

  #use(ms: number): number {
    if (this.#usedMs === undefined) this.#timers.defer(() => this.#next());
    return (this.#usedMs = (this.#usedMs ?? 0) + ms);
  }

  #next(): void {
    this.#usedMs = undefined;
    this.#ownMs.clear();
    let count = 0;
    for (const connection of this.#paused) {
      if (count++ === resumedPerTurn) break;
      this.#paused.delete(connection);
      connection.resume();
    }
    if (this.#paused.size > 0) this.#use(0);
  }
}
