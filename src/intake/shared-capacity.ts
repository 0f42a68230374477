/** The items of one sender. */
export interface Held {
  readonly items: number;
  readonly bytes: number;
}

/**
 * Shared limits of a queue, in items and in bytes. A sender may hold as much as is still free: half of the queue if it
 * is alone, a third beside another that sends as much. So one sender never shuts out the others (dynamic thresholds,
 * Choudhury and Hahne 1998).
 */
export class SharedCapacity<Sender> {
  readonly #maxItems: number;
  readonly #maxBytes: number;
  readonly #taken = new Map<Sender, { items: number; bytes: number }>();
  #items = 0;
  #bytes = 0;

  constructor(maxItems: number, maxBytes: number) {
    this.#maxItems = maxItems;
    this.#maxBytes = maxBytes;
  }

  /** Number of items of all senders. */
  get items(): number {
    return this.#items;
  }

  heldBy(sender: Sender): Held {
    return this.#taken.get(sender) ?? { items: 0, bytes: 0 };
  }

  /** Whether the sender's share has room for an item of this size. */
  fits(sender: Sender, bytes: number): boolean {
    const taken = this.heldBy(sender);
    return this.#items + taken.items < this.#maxItems && this.#bytes + taken.bytes + bytes <= this.#maxBytes;
  }

  /** Adds an item. Returns false if it doesn't fit. */
  take(sender: Sender, bytes: number): boolean {
    if (!this.fits(sender, bytes)) return false;
    this.add(sender, bytes);
    return true;
  }

  /** Counts an item that is already there, even if it doesn't fit. */
  add(sender: Sender, bytes: number, items = 1): void {
    const taken = this.#taken.getOrInsertComputed(sender, () => ({ items: 0, bytes: 0 }));
    this.#change(taken, items, bytes);
  }

  /** Frees the room of removed items. */
  free(sender: Sender, bytes: number, items = 1): void {
    const taken = this.#taken.get(sender);
    if (taken === undefined) return;
    this.#change(taken, -items, -bytes);
    if (taken.items === 0) this.#taken.delete(sender);
  }

  /** Frees everything that the sender holds. */
  leave(sender: Sender): void {
    const { items, bytes } = this.heldBy(sender);
    this.free(sender, bytes, items);
  }

  #change(taken: { items: number; bytes: number }, items: number, bytes: number): void {
    taken.items += items;
    taken.bytes += bytes;
    this.#items += items;
    this.#bytes += bytes;
  }
}

/**
 * The part of a room that one of a sender's connections holds. It may always hold less than `minBytes`. Those are not
 * taken from the room: thousands of connections of one sender would fill it, whatever its share.
 */
export class CapacityShare<Sender> {
  readonly #room: SharedCapacity<Sender>;
  readonly #sender: Sender;
  readonly #minBytes: number;
  #items = 0;
  #bytes = 0;
  #hasLeft = false;

  constructor(room: SharedCapacity<Sender>, sender: Sender, minBytes = 0) {
    this.#room = room;
    this.#sender = sender;
    this.#minBytes = minBytes;
  }

  fits(bytes: number): boolean {
    return this.#bytes + bytes < this.#minBytes || this.#room.fits(this.#sender, bytes);
  }

  /** Adds an item. Returns false if it doesn't fit. */
  take(bytes: number): boolean {
    if (!this.fits(bytes)) return false;
    this.add(bytes);
    return true;
  }

  /** Counts an item that is already there, even if it doesn't fit. */
  add(bytes: number): void {
    if (this.#hasLeft) return;
    this.#items++;
    this.#room.add(this.#sender, this.#grow(bytes));
  }

  /** Frees the room of removed items, unless the connection has left. */
  free(bytes: number, items = 1): void {
    if (this.#hasLeft) return;
    this.#items -= items;
    this.#room.free(this.#sender, -this.#grow(-bytes), items);
  }

  /** Frees everything that the connection holds. From then on, nothing is counted for it. */
  leave(): void {
    this.free(this.#bytes, this.#items);
    this.#hasLeft = true;
  }

  /** Changes what the connection holds. Returns the change of what it takes from the room. */
  #grow(bytes: number): number {
    const before = Math.max(this.#bytes, this.#minBytes);
    this.#bytes += bytes;
    return Math.max(this.#bytes, this.#minBytes) - before;
  }
}
