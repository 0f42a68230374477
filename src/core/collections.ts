/**
 * The sizes of a part's queues and tables, by name. Without clients, agents and tasks each returns to 0, which the
 * simulator checks.
 */
export type Sizes = Readonly<Record<string, number>>;

/** Changes the count of a key, and returns it. A key with a count of 0 is absent. */
export function addToCount<K>(
  counts: { get(key: K): number | undefined; set(key: K, count: number): unknown; delete(key: K): unknown },
  key: K,
  change: number,
): number {
  const count = (counts.get(key) ?? 0) + change;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
  return count;
}

/**
 * Clears a map or set that is mostly empty. `clear` makes a new table each time, in the generation of the last one. So
 * a call in each turn fills the old generation with garbage, which only a full collection frees.
 */
export function empty(collection: { readonly size: number; clear(): void }): void {
  if (collection.size > 0) collection.clear();
}

/**
 * The first index in [0, length) for which `holds` is true, or `length` if there is none. A binary search: once true,
 * `holds` must stay true.
 */
export function firstIndex(length: number, holds: (index: number) => boolean): number {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** A list with at least one item. */
export type Streak<T> = readonly [T, ...T[]];

/** Cuts a list before each item that doesn't continue the one before it. */
export function streaksOf<T>(items: Iterable<T>, continues: (before: T, item: T) => boolean): Streak<T>[] {
  const streaks: Streak<T>[] = [];
  let open: { readonly items: [T, ...T[]]; last: T } | undefined;
  for (const item of items) {
    if (open !== undefined && continues(open.last, item)) {
      open.items.push(item);
      open.last = item;
    } else {
      open = { items: [item], last: item };
      streaks.push(open.items);
    }
  }
  return streaks;
}
