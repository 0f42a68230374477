import { AgingMap } from './aging-map.ts';

/** Deletions after which the entries move to a new map, or more if there are many entries. */
const minDeletions = 1024;

/**
 * A map for entries that come and go quickly, such as open requests. V8 rebuilds a plain map again and again, and each
 * table points to the next one. Once the first table is old, all later ones and their entries survive the cheap
 * collections: a third of a busy client's time went into that. So this map starts with a new table now and then.
 */
export class TransientMap<K, V> {
  #map: AgingMap<K, V>;
  #deletions = 0;
  /** Iterations in progress. They would not notice changes of a new map. */
  #readers = 0;

  constructor(entries: Iterable<readonly [K, V]> = []) {
    this.#map = new AgingMap(entries);
  }

  get size(): number {
    return this.#map.size;
  }

  /** The key that was added first. */
  get oldest(): K | undefined {
    return this.#map.oldest;
  }

  get(key: K): V | undefined {
    return this.#map.get(key);
  }

  has(key: K): boolean {
    return this.#map.has(key);
  }

  set(key: K, value: V): void {
    if (this.#deletions > minDeletions + 8 * this.#map.size && this.#readers === 0) {
      this.#deletions = 0;
      this.#map = new AgingMap(this.#map);
    }
    this.#map.set(key, value);
  }

  delete(key: K): boolean {
    if (!this.#map.delete(key)) return false;
    this.#deletions++;
    return true;
  }

  clear(): void {
    this.#map.clear();
  }

  keys(): Generator<K, void, undefined> {
    return this.#read((map) => map.keys());
  }

  values(): Generator<V, void, undefined> {
    return this.#read((map) => map.values());
  }

  [Symbol.iterator](): Generator<[K, V], void, undefined> {
    return this.#read((map) => map.entries());
  }

  *#read<T>(itemsOf: (map: Map<K, V>) => Iterable<T>): Generator<T, void, undefined> {
    this.#readers++;
    try {
      yield* itemsOf(this.#map);
    } finally {
      this.#readers--;
    }
  }
}
