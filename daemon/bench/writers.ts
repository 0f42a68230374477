import { pageWith } from '../../src/contract/lenient.ts';
import { keySchema } from '../cli/answers/keys.ts';
import { everyItem, type CliHttp } from '../cli/http.ts';
import type { Loops } from './loops.ts';

const prefix = 'load/';
const keyPages = pageWith(keySchema);

export const keyOf = (lane: number, i: number): string => `${prefix}${lane}/${i}`;
/** Value of a write. It differs for every write, so that lost and mixed-up values are noticed. */
export const valueOf = (lane: number, i: number): string => `${lane * 7919 + i}`.padEnd(32, '.');

export interface Write {
  readonly lane: number;
  /** Number of the write in its lane. */
  readonly i: number;
  readonly key: string;
  readonly value: string;
}

/**
 * Writers that retry each write until it is acknowledged before they start the next one. So a count for each writer
 * says which writes were acknowledged.
 */
export class Writers {
  /** Number of acknowledged writes of each writer. */
  readonly written: number[];
  /** Start of each writer's write in flight. */
  readonly #sinceMs: (number | undefined)[] = [];
  #lastMs = performance.now();
  #longestWaitMs = 0;
  #longestGapMs = 0;

  constructor(lanes: number) {
    this.written = Array.from({ length: lanes }, () => 0);
  }

  /**
   * Starts all writers, with at most one write every `everyMs` each. `put` throws if a write isn't acknowledged.
   * `onWritten` is called after each acknowledged write.
   */
  start(loops: Loops, everyMs: number, put: (write: Write) => Promise<unknown>, onWritten: (write: Write) => void = () => {}): void {
    this.#lastMs = performance.now();
    for (const lane of this.written.keys()) {
      loops.add(
        loops.repeat(everyMs, async () => {
          const i = this.written[lane] ?? 0;
          this.#sinceMs[lane] ??= performance.now();
          const write = { lane, i, key: keyOf(lane, i), value: valueOf(lane, i) };
          await put(write);
          this.#acknowledged(lane, i);
          onWritten(write);
        }),
      );
    }
  }

  #acknowledged(lane: number, i: number): void {
    const nowMs = performance.now();
    this.written[lane] = i + 1;
    this.#longestWaitMs = Math.max(this.#longestWaitMs, nowMs - (this.#sinceMs[lane] ?? nowMs));
    this.#longestGapMs = Math.max(this.#longestGapMs, nowMs - this.#lastMs);
    this.#sinceMs[lane] = undefined;
    this.#lastMs = nowMs;
  }

  get acknowledged(): number {
    return this.written.reduce((sum, count) => sum + count, 0);
  }

  /**
   * Returns the longest wait of a writer and the longest time without any acknowledgement since the last call. Includes
   * writes in flight.
   */
  takeLongest(): { readonly waitMs: number; readonly gapMs: number } {
    const nowMs = performance.now();
    const waitMs = Math.max(this.#longestWaitMs, ...this.#sinceMs.map((sinceMs = nowMs) => nowMs - sinceMs));
    const gapMs = Math.max(this.#longestGapMs, nowMs - this.#lastMs);
    this.#longestWaitMs = 0;
    this.#longestGapMs = 0;
    return { waitMs: Math.round(waitMs), gapMs: Math.round(gapMs) };
  }
}

/** Counts acknowledged writes that are missing or have another value. `http` creates the client of each page. */
export async function lostWrites(http: () => CliHttp, written: readonly number[]): Promise<number> {
  const found = written.map(() => 0);
  for await (const { key, value } of everyItem(http, '/v1/kv', keyPages, { prefix })) {
    const [, lane = 0, i = 0] = key.split('/').map(Number);
    if (i < (written[lane] ?? 0) && value === valueOf(lane, i)) found[lane] = (found[lane] ?? 0) + 1;
  }
  return written.reduce((lost, count, lane) => lost + count - (found[lane] ?? 0), 0);
}
