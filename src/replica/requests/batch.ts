import { maxCommandsPerEntry } from '../../wire/limits.ts';

/** Takes as many commands as fit, and at least one. */
export function batchOf<Item extends { readonly bytes: Uint8Array }>(
  maxBytes: number,
  take: (isWanted: (item: Item) => boolean) => Item | undefined,
): readonly Item[] {
  const batch: Item[] = [];
  let bytes = 0;
  while (batch.length < maxCommandsPerEntry) {
    const item = take((next) => batch.length === 0 || bytes + next.bytes.length <= maxBytes);
    if (item === undefined) break;
    batch.push(item);
    bytes += item.bytes.length;
  }
  return batch;
}
