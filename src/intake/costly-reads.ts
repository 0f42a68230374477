import type { Timers } from '../core/clock.ts';
import { TurnMeter } from './turn-meter.ts';

/** Time that all connections together may take for what they read in one turn of the event loop. */
const turnMs = 50;
/** A paused connection still gets the rest of the 64 KiB that Node has read. So at this time, all are paused. */
const lastMs = 3 * turnMs;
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
  readonly #turn: TurnMeter;
  readonly #all: () => Iterable<Pausable>;
  readonly #paused = new Set<Pausable>();
  /** Those that are paused only for the rest of this turn. */
  readonly #resting: Pausable[] = [];
  /** The time that each connection has taken in this turn. */
  readonly #ownMs = new Map<Pausable, number>();

  constructor(timers: Pick<Timers, 'defer'>, all: () => Iterable<Pausable>) {
    this.#turn = new TurnMeter(timers, () => this.#next());
    this.#all = all;
  }

  /** Counts a read, and pauses the connection if it has to wait. */
  charge(connection: Pausable, ms: number): void {
    const ownMs = (this.#ownMs.get(connection) ?? 0) + ms;
    this.#ownMs.set(connection, ownMs);
    const beforeMs = this.#turn.used;
    this.#turn.charge(ms);
    const usedMs = this.#turn.used;
    if (beforeMs < lastMs && usedMs >= lastMs) this.#endTurn();
    if (usedMs < turnMs || ownMs < quickMs) return;
    connection.pause();
    this.#paused.add(connection);
  }

  /** Pauses all connections. Those that have had some time in this turn go on later, so that the last get theirs. */
  #endTurn(): void {
    for (const connection of this.#all()) {
      connection.pause();
      if ((this.#ownMs.get(connection) ?? 0) >= quickMs / 8) this.#paused.add(connection);
      else if (!this.#paused.has(connection)) this.#resting.push(connection);
    }
  }

  #next(): void {
    this.#ownMs.clear();
    for (const connection of this.#resting.splice(0)) connection.resume();
    let count = 0;
    for (const connection of this.#paused) {
      if (count++ === resumedPerTurn) break;
      this.#paused.delete(connection);
      connection.resume();
    }
    if (this.#paused.size > 0) this.#turn.charge(0);
  }
}
