/** Deletions after which an iterator that wasn't used meanwhile is dropped, or more if there are many entries. */
const minDeletions = 1024;

/**
 * A map that knows its oldest entry. In a plain map, deleted entries leave gaps until the map is rebuilt, and each new
 * iterator passes them all. That takes up to 100 microseconds if there are 100,000 entries.
 */
export class AgingMap<K, V> extends Map<K, V> {
  /** Goes on after the oldest entry, whatever is added and deleted meanwhile. It keeps all earlier tables in memory. */
  #rest: Iterator<K, undefined> | undefined;
  /** Deletions since it was used. */
  #deletions = 0;
  #oldest: K | undefined;

  /** The key that was added first. */
  get oldest(): K | undefined {
    if (this.#oldest !== undefined) return this.#oldest;
    this.#deletions = 0;
    const next = (this.#rest ??= this.keys()).next();
    // The map is empty, and an iterator that has ended finds nothing more.
    if (next.done === true) this.#rest = undefined;
    else this.#oldest = next.value;
    return this.#oldest;
  }

  override delete(key: K): boolean {
    if (key === this.#oldest) this.#oldest = undefined;
    if (this.#rest !== undefined && ++this.#deletions > minDeletions + this.size) this.#rest = undefined;
    return super.delete(key);
  }

  override clear(): void {
    this.#oldest = undefined;
    super.clear();
  }
}
