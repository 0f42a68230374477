/** So many different keys are deleted before any leaves the table. */
const maxGone = 1024;

/**
 * A large map in which the same key may be deleted and set again and again, such as a lock. V8 leaves each deleted
 * entry in the chain of its key until the table is full, so in a large plain map each lookup of that key would take
 * a millisecond. Here a key that comes back soon gets its old entry, and so its old place in the order.
 */
export class SteadyMap<K, V extends object | number | true> {
  readonly #map = new Map<K, V | undefined>();
  /** Keys that were deleted since the last sweep. Some may be back. */
  readonly #gone = new Set<K>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(key: K): V | undefined {
    return this.#map.get(key);
  }

  has(key: K): boolean {
    return this.#map.get(key) !== undefined;
  }

  set(key: K, value: V): void {
    if (!this.has(key)) this.#size++;
    this.#map.set(key, value);
  }

  delete(key: K): void {
    if (!this.has(key)) return;
    this.#size--;
    this.#map.set(key, undefined);
    if (this.#gone.add(key).size < maxGone) return;
    for (const each of this.#gone) if (!this.has(each)) this.#map.delete(each);
    this.#gone.clear();
  }

  clear(): void {
    this.#map.clear();
    this.#gone.clear();
    this.#size = 0;
  }

  *keys(): Generator<K, void, undefined> {
    for (const [key, value] of this.#map) if (value !== undefined) yield key;
  }

  *values(): Generator<V, void, undefined> {
    for (const value of this.#map.values()) if (value !== undefined) yield value;
  }
}
