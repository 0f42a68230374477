import { defined } from '../core/assert.ts';
import { LinkedList, type ChainLink } from '../core/linked-list.ts';
import { type Held, SharedCapacity } from './shared-capacity.ts';

/** An item of a fair queue. It waits in one queue at a time. */
export interface Waiting<Sender> {
  /** The sender whose share it takes. */
  readonly from: Sender;
  readonly bytes: { readonly length: number };
  /** Its place while it waits. Only the queue sets it. */
  link?: ChainLink<this> | undefined;
}

interface Line<Item> {
  readonly items: LinkedList<Item>;
  /** Bytes that may still be taken before the next line has its turn. */
  credit: number;
}

/** Added to the size of each item, because small ones take time too. */
const bytesPerItem = 1024;
/** Credit that a line gets for each turn. Larger items wait for several turns. */
const bytesPerTurn = 16 * 1024;

/**
 * Items that wait, in the order of arrival for each sender. All senders get as many bytes through, so a flood from one
 * delays and displaces only its own items (deficit round robin, Shreedhar and Varghese 1995).
 */
export class FairQueue<Sender, Item extends Waiting<Sender>> {
  readonly #room: SharedCapacity<Sender>;
  /** In the order of their turns. Each has at least one item. */
  readonly #lines = new Map<Sender, Line<Item>>();
  /** The debts of senders without a line. Otherwise heavy items would be free, if they come one by one. */
  readonly #debts = new Map<Sender, number>();

  constructor(maxItems: number, maxBytes: number) {
    this.#room = new SharedCapacity(maxItems, maxBytes);
  }

  get isEmpty(): boolean {
    return this.#lines.size === 0;
  }

  heldBy(from: Sender): Held {
    return this.#room.heldBy(from);
  }

  /** Whether the sender's share has room for an item of this size. */
  fits(from: Sender, bytes: number): boolean {
    return this.#room.fits(from, bytes);
  }

  /** Adds an item, even if it doesn't fit. */
  add(item: Item): void {
    const { from, bytes } = item;
    this.#room.add(from, bytes.length);
    item.link = (this.#lines.get(from) ?? this.#openLine(from)).items.add(item);
  }

  #openLine(from: Sender): Line<Item> {
    const line = { items: new LinkedList<Item>(), credit: bytesPerTurn - (this.#debts.get(from) ?? 0) };
    this.#debts.delete(from);
    this.#lines.set(from, line);
    return line;
  }

  /** Removes an item, if it waits here. */
  delete(item: Item): void {
    const { from, bytes, link } = item;
    if (link === undefined) return;
    const line = defined(this.#lines.get(from), 'an item that waits has a line');
    line.items.delete(link);
    item.link = undefined;
    this.#room.free(from, bytes.length);
    if (line.items.first !== undefined) return;
    this.#lines.delete(from);
    if (line.credit < 0) this.#debts.set(from, -line.credit);
  }

  /**
   * Removes the next item and returns it, or undefined if there is none or the caller doesn't want it. Its sender then
   * owes the bytes that `weigh` returns. Other senders pass an item that is wanted `later`.
   */
  take(isWanted: (item: Item) => boolean | 'later' = () => true, weigh?: (item: Item) => number): Item | undefined {
    for (const [from, line] of this.#lines) {
      const { item } = defined(line.items.first, 'each line has an item');
      const price = bytesPerItem + item.bytes.length;
      if (line.credit >= price) {
        const wanted = isWanted(item);
        if (wanted === 'later') continue;
        if (!wanted) return undefined;
        line.credit -= price + (weigh?.(item) ?? 0);
        this.delete(item);
        return item;
      }
      // Moves the line to the end, where this loop comes to it again.
      line.credit += bytesPerTurn;
      this.#lines.delete(from);
      this.#lines.set(from, line);
    }
    return undefined;
  }
}

/**
 * A `FairQueue` for each token. All tokens get as many bytes through, so one that has thousands of senders delays only
 * those.
 */
export class FairTokens<Sender, Item extends Waiting<Sender> & { readonly token: string }> {
  /** In the order of their turns. Each has at least one item. A large item leaves a debt for the next turns. */
  readonly #lines = new Map<string, { readonly items: FairQueue<Sender, Item>; credit: number }>();

  get isEmpty(): boolean {
    return this.#lines.size === 0;
  }

  add(item: Item): void {
    const line = this.#lines.getOrInsertComputed(item.token, () => ({
      items: new FairQueue<Sender, Item>(Infinity, Infinity),
      credit: bytesPerTurn,
    }));
    line.items.add(item);
  }

  /** Removes an item, if it waits here. */
  delete(item: Item): void {
    const items = this.#lines.get(item.token)?.items;
    items?.delete(item);
    if (items?.isEmpty === true) this.#lines.delete(item.token);
  }

  /** Removes the next item and returns it, or undefined if there is none or the caller doesn't want it. */
  take(isWanted?: (item: Item) => boolean): Item | undefined {
    for (const [token, line] of this.#lines) {
      if (line.credit > 0) {
        const item = line.items.take(isWanted);
        if (item !== undefined) line.credit -= bytesPerItem + item.bytes.length;
        if (line.items.isEmpty) this.#lines.delete(token);
        return item;
      }
      line.credit += bytesPerTurn;
      this.#lines.delete(token);
      this.#lines.set(token, line);
    }
    return undefined;
  }
}
