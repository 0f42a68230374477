import { Heap } from '../src/tasks/heap.ts';

interface Item {
  readonly atUs: number;
  readonly order: number;
  readonly run: () => void;
}

const isBefore = (a: Item, b: Item): boolean => a.atUs < b.atUs || (a.atUs === b.atUs && a.order < b.order);

/**
 * Jobs ordered by virtual time. Jobs of the same time run in the order in which they were added, so that a seed replays
 * a run.
 */
export class EventQueue {
  readonly #heap = new Heap<Item>(isBefore);
  /** Jobs that are due a microsecond after they were added, as most are. They come in order, and so need no heap. */
  readonly #soon: Item[] = [];
  #order = 0;
  #nowUs = 0;

  /** Virtual microseconds since the start. */
  get nowUs(): number {
    return this.#nowUs;
  }

  after(delayUs: number, run: () => void): void {
    const item = { atUs: this.#nowUs + delayUs, order: this.#order++, run };
    if (delayUs === 1) this.#soon.push(item);
    else this.#heap.push(item);
  }

  /** Ends the run with this error. Thrown within a promise, it would be lost. */
  fail(error: unknown): void {
    this.after(0, () => {
      throw error;
    });
  }

  /** Advances the time to the next job and runs it. Returns false if no job is due up to `untilUs`. */
  step(untilUs: number): boolean {
    const later = this.#heap.first;
    const soon = this.#soon.at(0);
    const next = soon !== undefined && (later === undefined || isBefore(soon, later)) ? soon : later;
    if (next === undefined || next.atUs > untilUs) return false;
    if (next === soon) this.#soon.shift();
    else this.#heap.pop();
    this.#nowUs = next.atUs;
    next.run();
    return true;
  }
}
