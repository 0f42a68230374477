import { assert } from '../core/assert.ts';
import { firstIndex } from '../core/collections.ts';
import type { LogIndex, Term } from '../core/ids.ts';
import type { EntryRange } from './store.ts';

/** Entries that are read at a time: each is a call to the database. */
const maxRead = 1024;

/** An entry's place in the log: it covers the indices (index - count, index]. */
interface Extent {
  readonly term: Term;
  readonly index: LogIndex;
  readonly count: number;
}

/**
 * The entries that a store holds, or their metadata, in log order and without gaps. Determines which entries a write
 * replaces and which a compaction discards, for the stores on disk and in memory. Snapshots and compaction limit its
 * length.
 */
export class StoredLog<Item extends Extent> {
  #items: Item[] = [];
  #baseIndex: LogIndex;
  #baseTerm: Term;

  constructor(baseIndex: LogIndex, baseTerm: Term) {
    this.#baseIndex = baseIndex;
    this.#baseTerm = baseTerm;
  }

  get items(): readonly Item[] {
    return this.#items;
  }

  get baseIndex(): LogIndex {
    return this.#baseIndex;
  }

  get baseTerm(): Term {
    return this.#baseTerm;
  }

  get last(): Item | undefined {
    return this.#items.at(-1);
  }

  get lastIndex(): LogIndex {
    return this.last?.index ?? this.#baseIndex;
  }

  /** The entry that ends exactly at `index`. */
  endingAt(index: LogIndex): Item | undefined {
    const item = this.#items[this.#firstAfter(index) - 1];
    return item?.index === index ? item : undefined;
  }

  /** The first entries of a range; none if its beginning was compacted. */
  within({ after, upTo, maxBytes }: EntryRange, bytesOf: (item: Item) => number): readonly Item[] {
    if (after < this.#baseIndex) return [];
    const from = this.#firstAfter(after);
    let bytes = 0;
    const some = this.#items.slice(from, Math.min(from + maxRead, this.#firstAfter(upTo)));
    return some.filter((item, at) => (bytes += bytesOf(item)) <= maxBytes || at === 0);
  }

  /**
   * Removes and returns every entry that ends after `index`. The rest must end at `index`, because entries are never
   * split.
   */
  cutAfter(index: LogIndex): readonly Item[] {
    const removed = this.#items.splice(this.#firstAfter(index));
    assert(this.lastIndex === index, 'a write begins where a stored entry ends');
    return removed;
  }

  append(item: Item): void {
    assert(item.count >= 1 && item.index - item.count === this.lastIndex, 'entries follow each other without a gap');
    assert(item.term >= (this.last?.term ?? this.#baseTerm), 'terms never fall along the log');
    this.#items.push(item);
  }

  /** Removes and returns the entries up to the one that ends at `index`. */
  compact(index: LogIndex, term: Term): readonly Item[] {
    const end = this.endingAt(index);
    assert(end !== undefined && end.term === term, 'the log is compacted at the end of an entry');
    const removed = this.#items.splice(0, this.#firstAfter(index));
    this.#baseIndex = index;
    this.#baseTerm = term;
    return removed;
  }

  /** Removes and returns all entries: the log now begins after a snapshot that ends at `index`. */
  restart(index: LogIndex, term: Term): readonly Item[] {
    const removed = this.#items;
    this.#items = [];
    this.#baseIndex = index;
    this.#baseTerm = term;
    return removed;
  }

  /** Position of the first entry that ends after `index`. */
  #firstAfter(index: LogIndex): number {
    return firstIndex(this.#items.length, (at) => (this.#items[at]?.index ?? 0) > index);
  }
}
