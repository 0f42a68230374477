import type { Timers } from '../core/time.ts';
import { TurnMeter } from './turn-meter.ts';

/** The turns of one client. */
export interface ClientTurns {
  /** Counts a request. If this turn has no room for it, returns false and calls back in a later one. */
  take(retry: () => void): boolean;
  /** Counts what a request turned out to cost, also in a later turn than its own. */
  charge(price: number): void;
}

/**
 * Spreads the requests of all streams over turns of the event loop. Otherwise thousands that arrive together would
 * delay heartbeats by seconds. Clients take turns, and so do the streams of each. So more streams get a client no more
 * time.
 */
export class FairTurns {
  readonly #turn: TurnMeter;
  readonly #max: number;
  /** The streams that wait, by client. The first client is next. */
  readonly #waiting = new Map<string, (() => void)[]>();
  /** Less than `#max` while a stream runs that has waited: it gets only its part of the turn. */
  #limit: number;

  constructor(timers: Pick<Timers, 'defer'>, max: number) {
    this.#turn = new TurnMeter(timers, () => this.#next());
    this.#max = max;
    this.#limit = max;
  }

  /** `client`: the id of its token, or its address. */
  of(client: string): ClientTurns {
    return new TurnsOfClient(this, client);
  }

  take(client: string, retry: () => void): boolean {
    if (this.#turn.used < this.#limit) {
      this.charge(1);
      return true;
    }
    if (this.#waiting.get(client)?.push(retry) === undefined) this.#waiting.set(client, [retry]);
    return false;
  }

  charge(price: number): void {
    if (price > 0) this.#turn.charge(price);
  }

  #next(): void {
    // A client that goes on waiting comes again at the end.
    for (const [client, retries] of this.#waiting) {
      if (this.#turn.used >= this.#max) break;
      const part = Math.ceil(this.#max / this.#waiting.size / retries.length);
      const retry = retries.shift();
      this.#waiting.delete(client);
      if (retries.length > 0) this.#waiting.set(client, retries);
      this.#limit = Math.min(this.#max, this.#turn.used + part);
      retry?.();
    }
    this.#limit = this.#max;
  }
}

/**
 * One stream's access to the turns of its client. It is a class because each stream has four of them, and closures
 * would take much more memory.
 */
class TurnsOfClient implements ClientTurns {
  readonly #all: FairTurns;
  readonly #client: string;

  constructor(all: FairTurns, client: string) {
    this.#all = all;
    this.#client = client;
  }

  take(retry: () => void): boolean {
    return this.#all.take(this.#client, retry);
  }

  charge(price: number): void {
    this.#all.charge(price);
  }
}
