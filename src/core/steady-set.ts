/** The part of a set that readers need. */
export interface SetView<K> extends Iterable<K> {
  readonly size: number;
  has(key: K): boolean;
}

/** Below this size, deleted entries are too few to slow a lookup. */
const minLarge = 64;
/** At most so many deleted keys keep their entry, and at most one for every eight others. */
const maxGone = 1024;

/** Like `SteadyMap`, but as small as a plain set while it has few keys: there may be millions of such sets. */
export class SteadySet<K> implements SetView<K> {
  readonly #keys = new Set<K>();
  /** Keys that were deleted since the last sweep; false for those that are back. */
  #gone: Map<K, boolean> | undefined;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  has(key: K): boolean {
    return this.#keys.has(key) && this.#gone?.get(key) !== true;
  }

  /** Returns true if the key is new. */
  add(key: K): boolean {
    if (this.has(key)) return false;
    this.#size++;
    if (this.#gone?.has(key) === true) this.#gone.set(key, false);
    else this.#keys.add(key);
    return true;
  }

  /** Returns true if the key was in the set. */
  delete(key: K): boolean {
    if (!this.has(key)) return false;
    this.#size--;
    if (this.#gone === undefined && this.#size < minLarge) return this.#keys.delete(key);
    this.#gone ??= new Map();
    if (this.#gone.set(key, true).size < Math.min(maxGone, this.#size / 8)) return true;
    for (const [each, isGone] of this.#gone) if (isGone) this.#keys.delete(each);
    this.#gone = undefined;
    return true;
  }

  [Symbol.iterator](): Iterator<K> {
    return this.size === this.#keys.size ? this.#keys.values() : this.#present();
  }

  *#present(): Generator<K, void, undefined> {
    for (const key of this.#keys) if (this.#gone?.get(key) !== true) yield key;
  }
}
