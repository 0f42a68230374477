import type { LogIndex } from '../../core/ids.ts';
import type { Context } from '../context.ts';
import type { SnapshotKeeper } from './snapshots.ts';

type Phase = { readonly is: 'idle' | 'cutting' } | { readonly is: 'waiting'; readonly index: LogIndex; readonly untilMs: number };

/**
 * Followers get five seconds for the entries. A large state waits a second more for each megabyte, so that a row of
 * erasures doesn't make one snapshot after the other.
 */
const delayMs = (stateBytes: number): number => Math.min(5000 + stateBytes / 1000, 30 * 60_000);

/**
 * Takes a snapshot after an erasure, and drops all of the log up to that. In a quiet cluster, the log and the old
 * snapshot would otherwise hold the erased payloads for months.
 */
export class LogScrub {
  readonly #context: Context;
  readonly #snapshots: SnapshotKeeper;
  #phase: Phase = { is: 'idle' };

  constructor(context: Context, snapshots: SnapshotKeeper) {
    this.#context = context;
    this.#snapshots = snapshots;
  }

  get isDue(): boolean {
    const { erasedIndex } = this.#context.applier.state.history;
    return erasedIndex > 0 && (this.#phase.is !== 'idle' || erasedIndex >= this.#context.raft.status().firstIndex);
  }

  /** Called once per heartbeat interval. */
  maintain(nowMs: number): void {
    if (this.#phase.is === 'idle' && this.isDue)
      this.#phase = { is: 'waiting', index: this.#context.applier.index, untilMs: nowMs + delayMs(this.#snapshots.stateBytes) };
    else if (this.#phase.is === 'waiting' && nowMs >= this.#phase.untilMs) this.#cut(this.#phase.index);
  }

  #cut(index: LogIndex): void {
    const { raft, store, turns } = this.#context;
    const end = (error?: Error): void => {
      this.#phase = { is: 'idle' };
      if (error !== undefined) turns.fail(error);
    };
    this.#phase = { is: 'cutting' };
    this.#snapshots.fresh(index, (meta) => {
      if (meta === undefined || index < raft.status().firstIndex) return end();
      const gone = raft.compact(index, 0);
      return store.compact(gone.index, gone.term, end);
    });
  }
}
