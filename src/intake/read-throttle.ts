import type { Timers } from '../core/time.ts';
import { TurnMeter } from './turn-meter.ts';

/** Time that all connections together may take for what they read in one turn of the event loop. */
const turnMs = 50;
/** A paused connection still gets the rest of the 64 KiB that Node has read. So at this time, all are paused. */
const lastMs = 3 * turnMs;
/** A connection that takes less in a turn never has to wait, so that a flood doesn't delay workers. */
const quickMs = 0.5;
/**
 * So few bytes in a turn are no flood, however long they take. On an overloaded machine each renewal is slow, and
 * hundreds of paused workers would wait for longer than their leases.
 */
const lightBytes = 1024;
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
export class ReadThrottle {
  readonly #turn: TurnMeter;
  readonly #all: () => Iterable<Pausable>;
  readonly #paused = new Set<Pausable>();
  /** Those that are paused only for the rest of this turn. */
  readonly #resting: Pausable[] = [];
  /** The time and the bytes of each connection in this turn. */
  readonly #own = new Map<Pausable, { ms: number; bytes: number }>();

  constructor(timers: Pick<Timers, 'defer'>, all: () => Iterable<Pausable>) {
    this.#turn = new TurnMeter(timers, () => this.#next());
    this.#all = all;
  }

  /** Counts a read, and pauses the connection if it has to wait. A time that was measured needs its `bytes`. */
  charge(connection: Pausable, ms: number, bytes = Infinity): void {
    const own = this.#own.get(connection) ?? { ms: 0, bytes: 0 };
    own.ms += ms;
    own.bytes += bytes;
    this.#own.set(connection, own);
    const beforeMs = this.#turn.used;
    this.#turn.charge(ms);
    const usedMs = this.#turn.used;
    if (beforeMs < lastMs && usedMs >= lastMs) this.#endTurn();
    if (usedMs < turnMs || own.ms < quickMs || own.bytes <= lightBytes) return;
    connection.pause();
    this.#paused.add(connection);
  }

  /** Pauses all connections. Those that have had some time in this turn go on later, so that the last get theirs. */
  #endTurn(): void {
    for (const connection of this.#all()) {
      connection.pause();
      const own = this.#own.get(connection);
      if (own !== undefined && own.ms >= quickMs / 8 && own.bytes > lightBytes) this.#paused.add(connection);
      else if (!this.#paused.has(connection)) this.#resting.push(connection);
    }
  }

  #next(): void {
    const unreadFirst = this.#resting.splice(0).toSorted((a, b) => Number(this.#own.has(a)) - Number(this.#own.has(b)));
    this.#own.clear();
    for (const connection of unreadFirst) connection.resume();
    let count = 0;
    for (const connection of this.#paused) {
      if (count++ === resumedPerTurn) break;
      this.#paused.delete(connection);
      connection.resume();
    }
    if (this.#paused.size > 0) this.#turn.charge(0);
  }
}
