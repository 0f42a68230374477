/** The place of an item in a chain. */
export interface ChainLink<T> {
  readonly item: T;
  before: ChainLink<T> | undefined;
  after: ChainLink<T> | undefined;
}

/**
 * A doubly linked list, for items that come and go quickly and that no key has to find. A set would hash each one, and
 * keep it from the cheap collections (`TransientMap`).
 */
export class LinkedList<T> {
  #first: ChainLink<T> | undefined;
  #last: ChainLink<T> | undefined;

  get first(): ChainLink<T> | undefined {
    return this.#first;
  }

  add(item: T): ChainLink<T> {
    const link = { item, before: this.#last, after: undefined };
    if (this.#last === undefined) this.#first = link;
    else this.#last.after = link;
    return (this.#last = link);
  }

  /** Removes a link of this chain. Returns false if it was removed before. */
  delete(link: ChainLink<T>): boolean {
    const { before, after } = link;
    if (before === undefined && link !== this.#first) return false;
    if (before === undefined) this.#first = after;
    else before.after = after;
    if (after === undefined) this.#last = before;
    else after.before = before;
    link.before = link.after = undefined;
    return true;
  }

  /** The items at this moment, oldest first. */
  [Symbol.iterator](): Iterator<T> {
    const items: T[] = [];
    for (let link = this.#first; link !== undefined; link = link.after) items.push(link.item);
    return items.values();
  }
}
