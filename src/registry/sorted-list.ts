import { assert, defined } from '../core/assert.ts';
import { firstIndex } from '../core/collections.ts';
import type { Frozen } from './copy-on-write-views.ts';

/**
 * Size at which a chunk is split. An insertion moves at most this many references, which takes a few hundred
 * nanoseconds.
 */
const maxChunk = 512;

/**
 * A sorted list, stored in chunks of at most 512 items. Adding, deleting and seeking cost two binary searches and one
 * short move, even with a million items. Adding the last item and deleting the first need no search. Two items that
 * compare as 0 are the same item. The fields that the order uses must not change while an item is in the list. The list
 * must not change during iteration; frozen views may be iterated at any time.
 */
export class SortedList<T> {
  readonly #compare: (a: T, b: T) => number;
  /** No chunk is empty. */
  readonly #chunks: T[][] = [];
  #size = 0;
  /** Chunks shared with frozen views. They are copied before they change. */
  readonly #shared = new Set<T[]>();
  /** Number of frozen views in use. */
  #views = 0;

  constructor(compare: (a: T, b: T) => number) {
    this.#compare = compare;
  }

  get size(): number {
    return this.#size;
  }

  first(): T | undefined {
    return this.#chunks[0]?.[0];
  }

  last(): T | undefined {
    return this.#chunks.at(-1)?.at(-1);
  }

  /** The first `count` items, or all if there are fewer. */
  leading(count: number): T[] {
    const items: T[] = [];
    for (const chunk of this.#chunks) if (items.push(...chunk.slice(0, count - items.length)) >= count) break;
    return items;
  }

  add(item: T): void {
    this.#size += 1;
    if (this.#chunks.length === 0) {
      this.#chunks.push([item]);
      return;
    }
    const last = this.#chunks.length - 1;
    const isLast = this.#compare(this.#endOf(last), item) < 0;
    const at = isLast ? last : this.#chunkOf(item);
    const chunk = this.#owned(at);
    const position = isLast ? chunk.length : this.#positionIn(chunk, item);
    const there = isLast ? undefined : chunk[position];
    assert(there === undefined || this.#compare(there, item) !== 0, 'an item is in a sorted list once');
    if (position === chunk.length) chunk.push(item);
    else chunk.splice(position, 0, item);
    if (chunk.length > maxChunk) this.#split(at, chunk, position === chunk.length - 1);
  }

  /** Adds sorted items. Items that fall between the same two neighbours cost one search together. */
  addAll(items: readonly T[]): void {
    for (let from = 0; from < items.length;) {
      const item = defined(items[from], 'an item within bounds');
      if (this.#size === 0 || from === items.length - 1) {
        this.add(item);
        from++;
      } else from += this.#addNeighbours(item, items, from);
    }
  }

  /** Adds the item at `from`, and those after it that belong into the same gap. Returns their number. */
  #addNeighbours(item: T, items: readonly T[], from: number): number {
    const last = this.#chunks.length - 1;
    const isLast = this.#compare(this.#endOf(last), item) < 0;
    const at = isLast ? last : this.#chunkOf(item);
    const chunk = this.#owned(at);
    const position = isLast ? chunk.length : this.#positionIn(chunk, item);
    const most = Math.min(items.length - from, maxChunk + 1 - chunk.length);
    const isBeyondGap = (k: number): boolean =>
      this.#compare(defined(items[from + k], 'an item within bounds'), this.#item(at, position)) >= 0;
    const count = isLast ? most : firstIndex(most, isBeyondGap);
    assert(count > 0, 'an item is in a sorted list once');
    chunk.splice(position, 0, ...items.slice(from, from + count));
    this.#size += count;
    if (chunk.length > maxChunk) this.#split(at, chunk, isLast);
    return count;
  }

  /** Deletes these objects, which must be in the list. If they are sorted, each chunk costs only one search. */
  deleteAll(items: readonly T[]): void {
    for (let from = 0; from < items.length;) {
      const item = defined(items[from], 'an item within bounds');
      const isFirst = this.first() === item;
      const at = isFirst ? 0 : this.#chunkOf(item);
      const chunk = this.#owned(at);
      const position = isFirst ? 0 : this.#positionIn(chunk, item);
      let count = 0;
      let next = position;
      for (; next < chunk.length && from + count < items.length; next++) {
        const there = defined(chunk[next], 'an item within bounds');
        if (there === items[from + count]) count++;
        else chunk[next - count] = there;
      }
      assert(count > 0, 'only an item of a sorted list is deleted from it');
      if (count === chunk.length) this.#chunks.splice(at, 1);
      else chunk.splice(next - count, count);
      this.#size -= count;
      from += count;
    }
  }

  /** Returns true if the item was in the list. */
  delete(item: T): boolean {
    const isFirst = this.first() === item;
    const at = isFirst ? 0 : this.#chunkOf(item);
    const found = this.#chunks[at];
    if (found === undefined) return false;
    const position = isFirst ? 0 : this.#positionIn(found, item);
    const there = found[position];
    if (there === undefined || this.#compare(there, item) !== 0) return false;
    const chunk = this.#owned(at);
    if (position === 0) chunk.shift();
    else if (position === chunk.length - 1) chunk.pop();
    else chunk.splice(position, 1);
    if (chunk.length === 0) this.#chunks.splice(at, 1);
    this.#size -= 1;
    return true;
  }

  [Symbol.iterator](): Generator<T, void, undefined> {
    return this.from(() => false);
  }

  /** The items at this moment. The view doesn't change until it is released. Costs one reference per chunk. */
  freeze(): Frozen<T> {
    const chunks = [...this.#chunks];
    for (const chunk of chunks) this.#shared.add(chunk);
    this.#views++;
    return {
      *[Symbol.iterator]() {
        for (const chunk of chunks) yield* chunk;
      },
      release: () => {
        this.#views--;
        if (this.#views === 0) this.#shared.clear();
      },
    };
  }

  /** The items in order, without the leading ones for which `isBefore` holds. */
  *from(isBefore: (item: T) => boolean): Generator<T, void, undefined> {
    let at = firstIndex(this.#chunks.length, (i) => !isBefore(this.#endOf(i)));
    let position = firstIndex(this.#chunks[at]?.length ?? 0, (i) => !isBefore(this.#item(at, i)));
    for (; at < this.#chunks.length; at++) {
      const chunk = defined(this.#chunks[at], 'a chunk within bounds');
      for (; position < chunk.length; position++) yield this.#item(at, position);
      position = 0;
    }
  }

  /** The leading items for which `isBefore` holds, the last one first. */
  *backwards(isBefore: (item: T) => boolean): Generator<T, void, undefined> {
    const last = firstIndex(this.#chunks.length - 1, (i) => !isBefore(this.#endOf(i)));
    for (let at = last; at >= 0; at--) {
      const end = firstIndex(this.#chunks[at]?.length ?? 0, (i) => !isBefore(this.#item(at, i)));
      for (let position = end - 1; position >= 0; position--) yield this.#item(at, position);
    }
  }

  /** The chunk that would hold the item: the first one that doesn't end before it. */
  #chunkOf(item: T): number {
    return firstIndex(this.#chunks.length, (i) => this.#compare(this.#endOf(i), item) >= 0);
  }

  /** The chunk, copied first if a frozen view shares it. */
  #owned(at: number): T[] {
    const chunk = defined(this.#chunks[at], 'a chunk within bounds');
    if (this.#views === 0 || !this.#shared.delete(chunk)) return chunk;
    const copy = [...chunk];
    this.#chunks[at] = copy;
    return copy;
  }

  #endOf(chunk: number): T {
    return this.#item(chunk, (this.#chunks[chunk]?.length ?? 0) - 1);
  }

  #positionIn(chunk: T[], item: T): number {
    return firstIndex(chunk.length, (i) => this.#compare(defined(chunk[i], 'an item within bounds'), item) >= 0);
  }

  #item(chunk: number, position: number): T {
    return defined(this.#chunks[chunk]?.[position], 'an item within bounds');
  }

  /**
   * Splits a chunk. If items are added in order, only the last one moves, so that chunks fill up. Otherwise both halves
   * keep room.
   */
  #split(at: number, chunk: T[], atItsEnd: boolean): void {
    const rest = chunk.splice(atItsEnd ? chunk.length - 1 : chunk.length >> 1);
    this.#chunks.splice(at + 1, 0, rest);
  }
}
