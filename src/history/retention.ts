import type { Routine } from '../storage/routine.ts';
import type { HistoryFloor } from '../wire/history.ts';
import type { TimedStretch } from '../wire/history-block.ts';
import type { BlockHead } from './block-head.ts';
import { missingAt } from './coverage.ts';
import type { HistoryLimits } from './limits.ts';
import type { HistoryContext } from './ports.ts';
import { clipped } from './stretches.ts';

/**
 * The room that is made when the quota is exceeded: from a sixteenth of it to a quarter. Each deletion costs a
 * compaction, and one for every flush would double the writes.
 */
const roomOf = ({ maxBytes, flushBytes }: HistoryLimits): number => Math.max(maxBytes / 16, Math.min(maxBytes / 4, 4 * flushBytes));

const floorAbove = ({ to, lastTs }: TimedStretch, cause: HistoryFloor['cause']): HistoryFloor => ({ position: to, ts: lastTs, cause });

/** Raises a node's floor: by the age of the records, by its quota, and for a disk that the log needs. */
export class HistoryRetention {
  readonly #context: HistoryContext;
  #yieldedMs = -Infinity;
  #offered: HistoryFloor | undefined;

  constructor(context: HistoryContext) {
    this.#context = context;
  }

  /** Notes the floor of a peer. If this node has nothing below it, it takes it: those records are deleted, not lost. */
  offer(floor: HistoryFloor): void {
    this.#offered = floor;
  }

  /** The next deletion, if one is due. */
  nextJob(): Routine<void> | undefined {
    return this.#byRoom() ?? this.#byAge() ?? this.#byPeers();
  }

  #byRoom(): Routine<void> | undefined {
    const { store, limits } = this.#context;
    let excess = Math.max(store.bytes > limits.maxBytes ? store.bytes - limits.maxBytes + roomOf(limits) : 0, this.#neededByLog());
    const last = excess > 0 ? store.heads.find(({ bytes }) => (excess -= bytes) <= 0) : undefined;
    return last && store.raiseFloor(floorAbove(last, 'room'));
  }

  #neededByLog(): number {
    const { store, limits, space, clock } = this.#context;
    // The free space is measured only from time to time, so it doesn't show the last deletion at once.
    if (store.bytes <= limits.sparedBytes || clock.monotonicMs() < this.#yieldedMs + limits.retryMs) return 0;
    const { freeBytes, neededBytes } = space();
    if (freeBytes >= 2 * neededBytes) return 0;
    this.#yieldedMs = clock.monotonicMs();
    return Math.min(2 * neededBytes - freeBytes, store.bytes - limits.sparedBytes);
  }

  #byAge(): Routine<void> | undefined {
    const { store, state, limits } = this.#context;
    const { history, ts } = state();
    const horizonTs = history.horizonAt(ts);
    const isOld = ({ lastTs }: TimedStretch): boolean => lastTs <= horizonTs;
    const gap = missingAt(this.#context).findLast(isOld);
    if (gap !== undefined) return store.raiseFloor(floorAbove(gap, 'age'));
    const [first] = store.heads;
    if (first === undefined || first.firstTs > history.horizonAt(ts - limits.overdueMs)) return undefined;
    const last = store.heads.findLast(isOld);
    return last === undefined ? this.#shorten(first, horizonTs) : store.raiseFloor(floorAbove(last, 'age'));
  }

  /** Removes the old records of the first block. In a quiet cluster, one block spans weeks. */
  *#shorten(head: BlockHead, horizonTs: number): Routine<void> {
    const { store } = this.#context;
    const block = yield* store.read(head, true);
    if (block === undefined) return;
    const first = block.records.find(({ ts }) => ts > horizonTs);
    if (first === undefined) yield* store.raiseFloor(floorAbove(head, 'age'));
    else
      yield* store.replace(head, clipped(block, { from: first.position, to: head.to }), {
        position: first.position,
        ts: first.ts,
        cause: 'age',
      });
  }

  #byPeers(): Routine<void> | undefined {
    const { store, state } = this.#context;
    const offered = this.#offered;
    this.#offered = undefined;
    const [gap] = offered === undefined ? [] : missingAt(this.#context);
    if (offered === undefined || gap?.from !== Math.max(store.control.floor.position, state().history.from)) return undefined;
    if (offered.position <= gap.from) return undefined;
    return store.raiseFloor(offered.position <= gap.to ? offered : floorAbove(gap, offered.cause));
  }
}
