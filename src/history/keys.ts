import { setUint32 } from '../storage/bytes-cursor.ts';
import type { Operation } from '../storage/engine.ts';
import type { KeyRange } from '../storage/history-engine.ts';
import { checksumOf } from '../storage/records.ts';
import { withChecksum } from '../wire/history-block.ts';

/**
 * The first byte of each key in the history's database. A bucket and a number follow it.
 *
 * | kind | number | value |
 * |---|---|---|
 * | `control` | | the cluster's id, the floor, and how far erasures are carried out |
 * | `index` | shelf | the hashes of one bucket, each with its block |
 * | `head` | block | its positions, times and contents in short |
 * | `summaries` | block | the small fields of its records |
 * | `large` | block | their payloads, results, errors and bytes |
 *
 * The large values come last. New ones then overlap no older table, so LevelDB moves theirs without rewriting them.
 */
const kinds = { control: 'c', index: 'd', head: 'h', summaries: 's', large: 'v' } as const;
type Kind = keyof typeof kinds;

export function historyKey(kind: Kind, number = 0, bucket = 0): Uint8Array {
  const key = Uint8Array.of(kinds[kind].charCodeAt(0), bucket, 0, 0, 0, 0);
  setUint32(key, 2, number);
  return key;
}

export const numberInKey = (key: Uint8Array): number => checksumOf(key.subarray(2));

export const allKeysOf = (kind: Kind, bucket = 0): KeyRange => [historyKey(kind, 0, bucket), historyKey(kind, 2 ** 32 - 1, bucket)];

export const putting = (key: Uint8Array, ...parts: readonly Uint8Array[]): Operation => ({
  type: 'put',
  key,
  value: withChecksum(key, parts),
});

export const deleting = (key: Uint8Array): Operation => ({ type: 'del', key });
