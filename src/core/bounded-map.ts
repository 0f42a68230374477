import { AgingMap } from './aging-map.ts';

/**
 * A map that drops its oldest entry to make room for a new one: `size <= maxSize`. Not `lru-cache`, which takes memory
 * for all entries at once: 220 KB for an empty map of 10,000.
 */
export class BoundedMap<K, V> extends AgingMap<K, V> {
  /** These two would pass by `set`, and so by the limit. */
  declare getOrInsert: never;
  declare getOrInsertComputed: never;
  readonly #maxSize: number;

  constructor(maxSize: number) {
    super();
    this.#maxSize = maxSize;
  }

  /** A key that is there already keeps its age. */
  override set(key: K, value: V): this {
    this.push(key, value);
    return this;
  }

  /** Like `set`, and returns the value that was dropped, if any. */
  push(key: K, value: V): V | undefined {
    super.set(key, value);
    const oldest = this.size > this.#maxSize ? this.oldest : undefined;
    if (oldest === undefined) return undefined;
    const dropped = this.get(oldest);
    this.delete(oldest);
    return dropped;
  }

  /** Like `set`, and makes the entry the newest. If every use does that, the least recently used entry is dropped. */
  touch(key: K, value: V): void {
    this.delete(key);
    this.push(key, value);
  }
}
