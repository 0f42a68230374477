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
