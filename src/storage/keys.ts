import { transientBytes } from '../core/bytes.ts';
import type { LogIndex } from '../core/ids.ts';
import { setUint32 } from './bytes-cursor.ts';

/**
 * The keys in LevelDB: a letter for the kind, then big-endian numbers of fixed width, so that keys sort like the log.
 *
 * - `c` id chunk: a chunk of a snapshot, only in a store of format 3
 * - `e` index: an entry, under the index of its last command
 * - `h`: the head, with the hard state, the ends of the log and the current snapshot's id
 * - `i`: the identity, with format, cluster and node
 * - `s` id: the current snapshot's metadata and number of chunks
 * - `v` …: a record of the Byzantine votes, under a key that their driver chooses
 */
export const kinds = { chunk: 0x63, entry: 0x65, head: 0x68, identity: 0x69, snapshot: 0x73, vote: 0x76 } as const;

/**
 * Names the file of one snapshot. It is never reused: `boot` rises durably with every start, `number` with every
 * snapshot of a boot.
 */
export interface SnapshotId {
  readonly boot: number;
  readonly number: number;
}

export const headKey = Uint8Array.of(kinds.head);
export const identityKey = Uint8Array.of(kinds.identity);

export function entryKey(index: LogIndex): Uint8Array {
  return key(kinds.entry, [Math.floor(index / 2 ** 32), index]);
}

export function snapshotKey(id: SnapshotId): Uint8Array {
  return key(kinds.snapshot, [id.boot, id.number]);
}

export const snapshotFile = ({ boot, number }: SnapshotId): string => `${boot}-${number}`;

export function chunkKey(id: SnapshotId, chunk: number): Uint8Array {
  return key(kinds.chunk, [id.boot, id.number, chunk]);
}

export function voteKey(name: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(1 + name.length);
  bytes[0] = kinds.vote;
  bytes.set(name, 1);
  return bytes;
}

/** The 32-bit numbers in a key, or undefined if it has another shape. */
function keyNumbers(bytes: Uint8Array): readonly number[] | undefined {
  if (bytes.length % 4 !== 1) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const numbers: number[] = [];
  for (let at = 1; at < bytes.length; at += 4) numbers.push(view.getUint32(at));
  return numbers;
}

/** The index in an entry's key. */
export function entryIndex(bytes: Uint8Array): LogIndex | undefined {
  const [high, low, ...rest] = keyNumbers(bytes) ?? [];
  return high === undefined || low === undefined || rest.length > 0 ? undefined : high * 2 ** 32 + low;
}

function key(kind: number, numbers: readonly number[]): Uint8Array {
  const bytes = transientBytes(1 + 4 * numbers.length);
  bytes[0] = kind;
  numbers.forEach((number, i) => setUint32(bytes, 1 + 4 * i, number));
  return bytes;
}
