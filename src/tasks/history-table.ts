import { AgingMap } from '../core/aging-map.ts';
import type { LogIndex, TaskId } from '../core/ids.ts';
import { dayMs } from '../core/time.ts';
import type { RecordPosition, RecordStamp } from './history-records.ts';

const hourMs = 3_600_000;

/** How long the history keeps a record. */
export const historyKeepMs = { min: hourMs, usual: 30 * dayMs, max: 3653 * dayMs };

/** Limit of the ids in one `EraseTasks`. */
export const maxErasedAtOnce = 1000;

/** The order to remove the records of an id that lie before a position. */
export interface Erasure {
  readonly position: RecordPosition;
  readonly index: LogIndex;
  readonly ts: number;
}

/** The little that the replicated state knows of the history. The records themselves are outside of it. */
export class HistoryTable {
  keepMs = historyKeepMs.usual;
  /** No record up to this time is kept. */
  floorTs = 0;
  /** The history began at this index, with an upgrade or a restore. */
  fromIndex: LogIndex = 0;
  /** It has the positions `from <= position < to`. */
  from: RecordPosition = 0;
  to: RecordPosition = 0;
  /** The times of the first and the last of these records. */
  firstTs = 0;
  lastTs = 0;
  /** Index of the last command that has erased something, by ids or by the floor. */
  erasedIndex: LogIndex = 0;
  /** Oldest first. */
  readonly erasures = new AgingMap<TaskId, Erasure>();

  /** Counts a new record, and returns its position. */
  count(ts: number): RecordPosition {
    if (this.to === this.from) this.firstTs = ts;
    this.lastTs = ts;
    return this.to++;
  }

  /** Begins without the records so far. */
  beginAt(index: LogIndex): void {
    this.fromIndex = index;
    this.from = this.to;
  }

  /** At the time `ts`, the records up to the returned time are too old. */
  horizonAt(ts: number): number {
    return Math.max(this.floorTs, ts - this.keepMs);
  }

  isErased({ id, position }: Pick<RecordStamp, 'id' | 'position'>): boolean {
    return this.erasures.size > 0 && position < (this.erasures.get(id)?.position ?? 0);
  }

  erase(id: TaskId, index: LogIndex, ts: number): void {
    this.erasures.delete(id);
    this.erasures.set(id, { position: this.to, index, ts });
    this.erasedIndex = index;
  }

  get oldestErasure(): Erasure | undefined {
    const { oldest } = this.erasures;
    return oldest === undefined ? undefined : this.erasures.get(oldest);
  }

  /** Forgets the erasures up to this time. The floor takes their place, so that a longer `keepMs` reveals nothing. */
  forgetErasures(untilTs: number): void {
    for (let id = this.erasures.oldest; id !== undefined; id = this.erasures.oldest) {
      const ts = this.erasures.get(id)?.ts ?? 0;
      if (ts > untilTs) return;
      this.floorTs = Math.max(this.floorTs, ts);
      this.erasures.delete(id);
    }
  }
}
