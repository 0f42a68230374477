import { assert, defined } from '../core/assert.ts';
import { emptyBytes } from '../core/bytes.ts';
import { firstIndex } from '../core/collections.ts';
import type { LogIndex, Term } from '../core/ids.ts';
import { type Entry, maxEntriesPerMessage, type Position } from './messages.ts';
import { type TermRun, termRunsOf } from './term-runs.ts';

/**
 * True if a log that ends at `last` is at least as up to date as one that ends at `other`. The later last term wins,
 * then the longer log (§5.4.1).
 */
export const isAsNew = (last: Position, other: Position): boolean =>
  last.term > other.term || (last.term === other.term && last.index >= other.index);

/** Limit of replaced entries that are kept for `takeTruncated`; beyond it the oldest are dropped. */
const maxTruncated = 256;

export const dataBytes = (entries: readonly Entry[]): number => entries.reduce((sum, entry) => sum + entry.data.length, 0);

/** Nearly every lookup is for one of this many last entries, so `placeOf` scans them before its binary search. */
const nearEnd = 16;

/** Place of the first entry that ends at or after `index`. */
function placeOf(entries: readonly Entry[], index: LogIndex): number {
  const searched = Math.max(0, entries.length - nearEnd);
  for (let at = entries.length; at > searched; at--) if ((entries[at - 1]?.index ?? 0) < index) return at;
  return firstIndex(searched, (at) => (entries[at]?.index ?? 0) >= index);
}

/**
 * The entries that begin right after `index`, as many as one message takes: up to `maxBytes` of data, at least one if
 * there is any.
 */
export function entriesAfter(entries: readonly Entry[], index: LogIndex, maxBytes: number): readonly Entry[] {
  const from = placeOf(entries, index + 1);
  const end = Math.min(entries.length, from + maxEntriesPerMessage);
  let to = from;
  for (let bytes = 0; to < end; to++) {
    bytes += entries[to]?.data.length ?? 0;
    if (bytes > maxBytes && to > from) break;
  }
  return entries.slice(from, to);
}

interface HeldEntry extends Entry {
  /** Size of the data, if only the store has it. */
  readonly releasedBytes?: number;
}

/** The part of a log that shows it to people. */
export type RaftLogView = Pick<
  RaftLog,
  'firstIndex' | 'lastIndex' | 'committed' | 'applied' | 'released' | 'terms' | 'replaced' | 'covering'
>;

/**
 * The log since the last compaction; the driver's store holds the same on disk. Only the tail has its data in memory.
 * Entries cover one or more indices and are compared, sent and cut only where they end. Never changes an entry, never
 * truncates a committed one.
 */
export class RaftLog {
  #entries: HeldEntry[];
  #released: LogIndex = 0;
  /** Data of applied entries that is still in memory. */
  #appliedBytes = 0;
  #compacted: Position;
  #committed: LogIndex;
  #applied: LogIndex;
  /** The last index that a `Ready` has handed out to be saved. */
  #handedToDisk: LogIndex;
  #truncated: Entry[] = [];
  #replaced: readonly TermRun[] = [];

  constructor(entries: readonly Entry[], compacted: Position, committed: LogIndex, applied: LogIndex) {
    this.#entries = [...entries];
    this.#compacted = compacted;
    this.#handedToDisk = this.lastIndex;
    this.#committed = Math.max(applied, Math.min(committed, this.lastIndex));
    this.#applied = applied;
    this.#countApplied();
  }

  get lastIndex(): LogIndex {
    return this.#entries.at(-1)?.index ?? this.#compacted.index;
  }

  get lastTerm(): Term {
    return this.#entries.at(-1)?.term ?? this.#compacted.term;
  }

  /** The first index that is still in the log. */
  get firstIndex(): LogIndex {
    return this.#compacted.index + 1;
  }

  get committed(): LogIndex {
    return this.#committed;
  }

  get applied(): LogIndex {
    return this.#applied;
  }

  /** The last index whose data was released from memory, so that only the store has it. */
  get released(): LogIndex {
    return this.#released;
  }

  get terms(): readonly TermRun[] {
    return termRunsOf(this.#entries);
  }

  /** The terms of the entries that `merge` has truncated most recently. */
  get replaced(): readonly TermRun[] {
    return this.#replaced;
  }

  /** The entries that cover an index from `from` to `to`. Those up to `released` have no data. */
  covering(from: LogIndex, to: LogIndex): readonly Entry[] {
    return from > to ? [] : this.#entries.slice(this.#at(from), this.#at(to) + 1);
  }

  /** The term of the entry that ends at `index`, or undefined if none does. */
  termAt(index: LogIndex): Term | undefined {
    if (index === this.#compacted.index) return this.#compacted.term;
    const entry = this.#entries[this.#at(index)];
    return entry?.index === index ? entry.term : undefined;
  }

  matches({ index, term }: Position): boolean {
    return this.termAt(index) === term;
  }

  get last(): Position {
    return { index: this.lastIndex, term: this.lastTerm };
  }

  append(entry: Entry): void {
    assert(entry.count >= 1 && entry.index - entry.count === this.lastIndex, 'an entry continues the log without a gap');
    assert(entry.term >= this.lastTerm, 'terms never fall along the log');
    this.#entries.push(entry);
  }

  /**
   * Adds a leader's entries that follow a matching position. Entries that are here already stay, so that a late
   * duplicate truncates nothing. From the first difference on, ours are replaced (§5.3). Returns the last index now
   * known to match.
   */
  merge(after: Position, entries: readonly Entry[]): LogIndex {
    let at = this.#at(after.index + 1);
    for (const entry of entries) {
      const own = this.#entries[at];
      if (own !== undefined && own.index === entry.index && own.term === entry.term) {
        at++;
        continue;
      }
      if (own !== undefined) this.#truncate(at);
      this.append(entry);
      at++;
    }
    return entries.at(-1)?.index ?? after.index;
  }

  /** Counts how many of `entries`, which follow `index`, this log has already. Compares only indices and terms. */
  countKnown(index: LogIndex, entries: readonly Entry[]): number {
    const from = this.#at(index + 1);
    const isNew = (entry: Entry, own: Entry | undefined): boolean => own?.index !== entry.index || own.term !== entry.term;
    const first = entries.findIndex((entry, at) => isNew(entry, this.#entries[from + at]));
    return first < 0 ? entries.length : first;
  }

  /** The entries that `merge` has truncated since the last call, at most `maxTruncated`. */
  takeTruncated(): readonly Entry[] {
    const truncated = this.#truncated;
    this.#truncated = [];
    return truncated;
  }

  /**
   * The last position at or before `index` whose term is at most `term`: where two logs may still agree (fast back-up,
   * §5.3).
   */
  lastWithTermAtMost(index: LogIndex, term: Term): Position {
    // Terms never fall along the log, so a binary search works. With a linear search, one frame full of rejections
    // could block the leader for seconds.
    const entry = this.#entries[firstIndex(this.#at(index + 1), (at) => (this.#entries[at]?.term ?? 0) > term) - 1];
    if (entry !== undefined) return { index: entry.index, term: entry.term };
    return this.#compacted.index <= index && this.#compacted.term <= term ? this.#compacted : { index: 0, term: 0 };
  }

  /** The end of the entry before the one that covers `index`. */
  endBefore(index: LogIndex): LogIndex {
    const entry = this.#entries[this.#at(index) - 1];
    return entry?.index ?? this.#compacted.index;
  }

  /** The entries of one message that begin right after `index`. */
  after(index: LogIndex, maxBytes: number): readonly Entry[] {
    assert(index >= this.#released, 'released entries are read from the store');
    return entriesAfter(this.#entries, index, maxBytes);
  }

  /** Releases the data of applied entries, except the last `keepBytes`. The store must have them by now. */
  release(keepBytes: number): void {
    while (this.#appliedBytes > keepBytes) {
      const at = this.#at(this.#released + 1);
      const { term, index, count, kind, data } = defined(this.#entries[at], 'applied bytes are those of entries');
      this.#entries[at] = { term, index, count, kind, data: emptyBytes, releasedBytes: data.length };
      this.#appliedBytes -= data.length;
      this.#released = index;
    }
  }

  commitTo(index: LogIndex): void {
    if (index <= this.#committed) return;
    assert(this.termAt(index) !== undefined, 'the commit index moves to the end of an entry that is here');
    this.#committed = index;
  }

  get hasUnsaved(): boolean {
    return this.lastIndex > this.#handedToDisk;
  }

  /** The entries that were not handed to the disk yet. From now on they count as handed over. */
  takeUnsaved(): readonly Entry[] {
    const unsaved = this.#entries.slice(this.#at(this.#handedToDisk + 1));
    this.#handedToDisk = this.lastIndex;
    return unsaved;
  }

  /** Entries that were not handed out yet, up to the one that ends at the index. */
  unapplied(index: LogIndex): readonly Entry[] {
    return index <= this.#applied ? [] : this.#entries.slice(this.#at(this.#applied + 1), this.#at(index) + 1);
  }

  /** True if a change of the members up to this index was not handed out yet. */
  hasChange(index: LogIndex): boolean {
    return this.unapplied(index).some(({ kind }) => kind === 'configuration');
  }

  /** True if a configuration is committed but not applied here yet. */
  get hasUnappliedChange(): boolean {
    return this.hasChange(this.#committed);
  }

  takeCommitted(): readonly Entry[] {
    const committed = this.unapplied(this.#committed);
    this.#applied = this.#committed;
    this.#appliedBytes += dataBytes(committed);
    return committed;
  }

  /** A snapshot replaces the whole log (§7). */
  restore(to: Position): void {
    assert(to.index > this.#committed, 'a snapshot that replaces the log is ahead of what is committed here');
    this.#entries = [];
    this.#compacted = to;
    this.#committed = to.index;
    this.#applied = to.index;
    this.#handedToDisk = to.index;
    this.#countApplied();
  }

  /**
   * Discards applied entries up to `index`, except the last `keepBytes`, which serve followers that are slightly
   * behind. Returns the last discarded position.
   */
  compact(index: LogIndex, keepBytes: number): Position {
    assert(index <= this.#applied, 'only applied entries are compacted');
    let keepFrom = this.#at(index + 1);
    for (let bytes = 0; keepFrom > 0; keepFrom--) {
      const entry = this.#entries[keepFrom - 1];
      bytes += entry?.releasedBytes ?? entry?.data.length ?? 0;
      if (bytes > keepBytes) break;
    }
    const last = this.#entries[keepFrom - 1];
    if (last === undefined || last.index <= this.#compacted.index) return this.#compacted;
    this.#entries = this.#entries.slice(keepFrom);
    this.#compacted = { index: last.index, term: last.term };
    this.#countApplied();
    return this.#compacted;
  }

  #countApplied(): void {
    this.#appliedBytes = dataBytes(this.#entries.slice(0, this.#at(this.#applied + 1)));
  }

  #truncate(at: number): void {
    const before = this.#entries[at - 1]?.index ?? this.#compacted.index;
    assert(before >= this.#committed, 'a committed entry is never truncated');
    this.#replaced = termRunsOf(this.#entries.slice(at));
    this.#truncated = [...this.#truncated, ...this.#entries.splice(at)].slice(-maxTruncated);
    this.#handedToDisk = Math.min(this.#handedToDisk, before);
  }

  #at(index: LogIndex): number {
    return placeOf(this.#entries, index);
  }
}
