import type { HistoryRecord } from '../tasks/history-records.ts';
import { otherTextOf } from '../tasks/task.ts';
import type { Block } from '../wire/history-block.ts';
import { continuesRun } from '../wire/history-runs.ts';
import type { HistoryLimits } from './limits.ts';

/** A block in memory, with its approximate size. */
interface Draft extends Block {
  to: number;
  lastTs: number;
  bytes: number;
  readonly records: HistoryRecord[];
}

/** Approximate bytes of the small fields of a record that begins a run. */
const firstBytes = 250;
/** The same for a record that continues a run. */
const furtherBytes = 20;

export function weightOfRecord(record: HistoryRecord, before?: HistoryRecord): number {
  const fixed = record.id.length + (before !== undefined && continuesRun(before, record) ? furtherBytes : firstBytes);
  switch (record.kind) {
    case 'end': {
      const { task } = record;
      const isAlike = before?.kind === 'end' && before.task.shared === task.shared && before.task.extras === task.extras;
      return fixed + task.payload.length + (task.result?.length ?? 0) + (isAlike ? 0 : otherTextOf(task));
    }
    case 'attempt':
      return fixed + (record.error?.length ?? 0) + (record.stack?.length ?? 0);
    case 'output':
    case 'file':
      return fixed + record.length;
    case 'review':
      return fixed + (record.reason?.length ?? 0);
    case 'landing':
      return fixed + record.note.length;
    case 'retried':
    case 'dropped':
      return fixed;
  }
}

/** The records that wait to be written, cut into blocks. They share their texts with the state. */
export class Drafts {
  readonly #limits: HistoryLimits;
  /** In order of arrival. */
  #all: Draft[] = [];
  /** The draft that takes the next record of the log. */
  #open: Draft | undefined;
  #bytes = 0;

  constructor(limits: HistoryLimits) {
    this.#limits = limits;
  }

  get all(): readonly Block[] {
    return this.#all;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Takes records of the log. If too many wait, it drops them. */
  add(records: readonly HistoryRecord[]): void {
    const { blockBytes, blockRecords, maxWaitingBytes } = this.#limits;
    for (const record of records) {
      if (this.#bytes >= maxWaitingBytes) return;
      const { position, ts } = record;
      if (this.#open?.to !== position) {
        this.#open = { from: position, to: position, firstTs: ts, lastTs: ts, records: [], bytes: 0 };
        this.#all.push(this.#open);
      }
      const draft = this.#open;
      const bytes = weightOfRecord(record, draft.records.at(-1));
      draft.records.push(record);
      draft.to++;
      draft.lastTs = ts;
      draft.bytes += bytes;
      this.#bytes += bytes;
      if (draft.bytes >= blockBytes || draft.records.length >= blockRecords) this.#open = undefined;
    }
  }

  /** Takes a block of another node. */
  addCopy(block: Block): void {
    const bytes = block.records.reduce((sum, record, at) => sum + weightOfRecord(record, block.records[at - 1]), firstBytes);
    this.#all.push({ ...block, records: [...block.records], bytes });
    this.#bytes += bytes;
  }

  /** The drafts for the next write. They take no further records, and stay here until `remove`. */
  close(): readonly Block[] {
    let bytes = 0;
    const last = this.#all.findIndex((draft) => (bytes += draft.bytes) >= 2 * this.#limits.flushBytes);
    this.#open = undefined;
    return this.#all.slice(0, last < 0 ? undefined : last + 1);
  }

  remove(drafts: readonly Block[]): void {
    const gone = new Set(drafts);
    if (this.#open !== undefined && gone.has(this.#open)) this.#open = undefined;
    this.#all = this.#all.filter((draft) => !gone.has(draft));
    this.#bytes = this.#all.reduce((sum, { bytes }) => sum + bytes, 0);
  }
}
