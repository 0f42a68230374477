import { firstIndex } from '../core/collections.ts';

/**
 * The keys that hold the current values of one stream, by the counters of those values. Nearly all values arrive in the
 * order of their counters. They are kept in lists, because a map takes several times as long to add and remove one.
 */
export class KeysByCounter {
  /** Ascending. A removed value keeps its place, without a key, until more than half of the places are such gaps. */
  #counters: number[] = [];
  #keys: (string | undefined)[] = [];
  #gaps = 0;
  /** Values that have no place yet, because they arrived after one with a higher counter. */
  readonly #late = new Map<number, string>();

  get size(): number {
    return this.#counters.length - this.#gaps + this.#late.size;
  }

  /** No value has a higher counter. */
  get bound(): number {
    return this.#counters.at(-1) ?? 0;
  }

  add(counter: number, key: string): void {
    if (counter > this.bound) {
      this.#counters.push(counter);
      this.#keys.push(key);
      return;
    }
    const place = this.#placeOf(counter);
    if (place === undefined) {
      this.#late.set(counter, key);
      return;
    }
    if (this.#keys[place] === undefined) this.#gaps--;
    this.#keys[place] = key;
  }

  remove(counter: number): void {
    const place = this.#placeOf(counter);
    if (place === undefined) this.#late.delete(counter);
    else if (this.#keys[place] !== undefined) {
      this.#keys[place] = undefined;
      if (++this.#gaps > this.size && this.#counters.length > 64) this.#tidy();
    }
  }

  /** The values after a counter, oldest first. */
  *after(counter: number): Iterable<readonly [counter: number, key: string]> {
    if (this.#late.size > 0) this.#tidy();
    for (let place = this.#placeAfter(counter); place < this.#counters.length; place++) {
      const key = this.#keys[place];
      if (key !== undefined) yield [this.#counters[place] ?? 0, key];
    }
  }

  #placeAfter(counter: number): number {
    return firstIndex(this.#counters.length, (place) => (this.#counters[place] ?? 0) > counter);
  }

  #placeOf(counter: number): number | undefined {
    const place = this.#placeAfter(counter) - 1;
    return place >= 0 && this.#counters[place] === counter ? place : undefined;
  }

  /** Closes the gaps, and gives the late values their places. */
  #tidy(): void {
    const counters = this.#counters;
    const keys = this.#keys;
    const late = [...this.#late].toSorted(([a], [b]) => b - a);
    this.#counters = [];
    this.#keys = [];
    this.#gaps = 0;
    this.#late.clear();
    counters.forEach((counter, place) => {
      for (let next = late.at(-1); next !== undefined && next[0] < counter; next = late.at(-1)) {
        this.add(...next);
        late.pop();
      }
      const key = keys[place];
      if (key !== undefined) this.add(counter, key);
    });
  }
}
