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
