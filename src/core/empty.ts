/**
 * Clears a map or set that is mostly empty. `clear` makes a new table each time, in the generation of the last one. So
 * a call in each turn fills the old generation with garbage, which only a full collection frees.
 */
export function empty(collection: { readonly size: number; clear(): void }): void {
  if (collection.size > 0) collection.clear();
}
