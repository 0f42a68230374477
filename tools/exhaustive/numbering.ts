import { defined } from '../../src/core/assert.ts';

/** Numbers values from 0 on, in the order in which their keys are first seen. */
export class Numbering<Value, Key = string> {
  readonly #numbers = new Map<Key, number>();
  readonly #values: Value[] = [];

  get size(): number {
    return this.#values.length;
  }

  /** Calls `make` only for a new key. */
  numberOf(key: Key, make: () => Value): number {
    const known = this.#numbers.get(key);
    if (known !== undefined) return known;
    const number = this.#values.push(make()) - 1;
    this.#numbers.set(key, number);
    return number;
  }

  at(number: number): Value {
    return defined(this.#values[number], 'a number comes from this numbering');
  }
}
