import type { TimeSource } from '../../core/awake-timer.ts';
import { staleAfterMs } from '../../core/proofs.ts';

/** A stale watch needs proofs that hold for longer than this. Otherwise it could be stale again a moment later. */
const minLeftMs = staleAfterMs / 2;

/** Says that all changes of a cell, up to `ageMs` ago, have come before it. */
export class Proof {
  readonly cell: number;
  readonly ageMs: number;

  constructor(cell = 0, ageMs = 0) {
    this.cell = cell;
    this.ageMs = ageMs;
  }
}

/** The changes that a watch gets from the cluster, among proofs from each of these cells. */
export interface Feed<Change> {
  readonly cells: readonly number[];
  readonly items: AsyncIterable<Change | Proof>;
}

export interface StaleListener {
  readonly onStale: () => void;
  readonly onCurrent: () => void;
}

/**
 * The changes of a feed, without its proofs. The listener learns when a cell has given no proof for `staleAfterMs`, and
 * when all cells have given a recent one. Only the time in which the consumer waits counts, so a watch whose consumer
 * is busy or gone has no timer.
 */
export async function* changesIn<Change>(
  open: () => Feed<Change> | Promise<Feed<Change>>,
  time: TimeSource,
  listener: StaleListener,
): AsyncGenerator<Change> {
  const staleness = new Staleness(time, listener);
  try {
    staleness.run();
    const { cells, items } = await open();
    staleness.expect(cells);
    for await (const item of items) {
      staleness.pause();
      if (item instanceof Proof) staleness.onProof(item);
      else yield item;
      staleness.run();
    }
  } finally {
    staleness.pause();
  }
}

/** The age of each cell's last proof, by a clock that can be paused. */
class Staleness {
  readonly #time: TimeSource;
  readonly #listener: StaleListener;
  #state: 'current' | 'stale' = 'current';
  #running: { readonly sinceMs: number; readonly cancel: (() => void) | undefined } | undefined;
  /** The clock's time at its last pause. */
  #clockMs = 0;
  /** By cell. */
  #provenMs = new Map([[0, 0]]);

  constructor(time: TimeSource, listener: StaleListener) {
    this.#time = time;
    this.#listener = listener;
  }

  expect(cells: readonly number[]): void {
    this.#provenMs = new Map(cells.map((cell) => [cell, 0]));
  }

  run(): void {
    // No timer fires between the changes of a backlog that come without a wait.
    if (this.#state === 'current' && this.#leftMs <= 0) this.#becomeStale();
    const cancel = this.#state === 'current' ? this.#time.after(this.#leftMs, () => this.#becomeStale()) : undefined;
    this.#running = { sinceMs: this.#time.now(), cancel };
  }

  pause(): void {
    if (this.#running === undefined) return;
    this.#running.cancel?.();
    this.#clockMs += this.#time.now() - this.#running.sinceMs;
    this.#running = undefined;
  }

  onProof({ cell, ageMs }: Proof): void {
    this.#provenMs.set(cell, Math.max(this.#provenMs.get(cell) ?? 0, this.#clockMs - ageMs));
    if (this.#state === 'current' || this.#leftMs <= minLeftMs) return;
    this.#state = 'current';
    this.#listener.onCurrent();
  }

  get #leftMs(): number {
    return Math.min(...this.#provenMs.values()) + staleAfterMs - this.#clockMs;
  }

  #becomeStale(): void {
    this.#state = 'stale';
    this.#listener.onStale();
  }
}
