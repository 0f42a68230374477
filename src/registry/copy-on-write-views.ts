/** The items of a table as they were at one moment. */
export interface Frozen<T> extends Iterable<T> {
  /** Frees the copies kept for this view, which can't be read afterwards. */
  release(): void;
}

/**
 * Views of a table's records at one moment, while the table continues to change. A record is copied when it changes for
 * the first time after that moment (copy-on-write). So a view costs nothing to create, and one copy for each record
 * that changes before it is released.
 */
export class CopyOnWriteViews<K, V> {
  /** For each view, the old versions of records that have changed since. */
  readonly #views = new Set<Map<K, V>>();

  /** Creates a view of the records with these keys. `present` returns a record that has not changed. */
  freeze(keys: Iterable<K> & { release?(): void }, present: (key: K) => V): Frozen<V> {
    const versions = new Map<K, V>();
    this.#views.add(versions);
    return {
      *[Symbol.iterator]() {
        for (const key of keys) yield versions.get(key) ?? present(key);
      },
      release: () => {
        this.#views.delete(versions);
        keys.release?.();
      },
    };
  }

  /** True while a view is open. Otherwise callers may skip `keep`. */
  get isViewed(): boolean {
    return this.#views.size > 0;
  }

  /** Must be called before a record changes. `copy` makes the version that open views show. */
  keep(key: K, copy: () => V): void {
    for (const versions of this.#views) if (!versions.has(key)) versions.set(key, copy());
  }
}

/**
 * A map's entries at this moment, in order. Later changes of the map don't affect them, but the values must be
 * immutable. Keys and values are copied into two plain arrays. That takes a millisecond for a hundred thousand entries;
 * an array of pairs would take ten.
 */
export function frozenEntries<K, V>(map: ReadonlyMap<K, V>): Iterable<[K, V]> {
  return pairs([...map.keys()], [...map.values()]);
}

function* pairs<K, V>(keys: readonly K[], values: readonly V[]): Generator<[K, V], void, undefined> {
  let i = 0;
  for (const value of values) {
    const key = keys[i++];
    if (key !== undefined) yield [key, value];
  }
}
