import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readWithRetries, readReadable } from './files.ts';
import {
  type BlockHandle,
  blockTrailerBytes,
  blockRecords,
  blocksOf,
  content,
  crc32c,
  isWhole,
  logBlockBytes,
  logHeaderBytes,
  masked,
  Varints,
} from './leveldb-files.ts';

// Reads a damaged database without LevelDB, which drops much that is intact: the rest of a log's 32 KiB block after a
// damaged record, and a whole table for its footer. Nothing here writes.

/** A put, or a deletion if it has no value. Of two with one key, the higher `sequence` is the later one. */
interface Change {
  readonly sequence: number;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/** The latest intact change of each key in the tables and logs in `path`. */
export async function intactChanges(path: string): Promise<Iterable<Change>> {
  const latest = new Map<string, Change>();
  for (const name of (await readdir(path)).filter((each) => /\.(ldb|log)$/.test(each))) {
    for (const change of await changesInFile(join(path, name))) {
      const key = Buffer.from(change.key).toString('latin1');
      if (change.sequence > (latest.get(key)?.sequence ?? -1)) latest.set(key, change);
    }
  }
  return latest.values();
}

/** The intact changes in one table or log. */
export async function changesInFile(path: string): Promise<Iterable<Change>> {
  const bytes = await readReadable(path);
  return path.endsWith('.ldb') ? tableChanges(bytes) : logChanges(bytes);
}

/** True if a log in `path` has intact data after damage. LevelDB would drop some of it, and then delete the log. */
export async function hasGapInLog(path: string): Promise<boolean> {
  for (const name of (await readdir(path)).filter((each) => each.endsWith('.log'))) {
    const bytes = await readWithRetries(`the file db/${name}`, () => readFile(join(path, name)));
    for (const { isAfterGap } of fragmentsOf(bytes)) if (isAfterGap) return true;
  }
  return false;
}

/**
 * True if `path` has several lists of files, as after older files were copied over it. LevelDB would follow the older
 * list, and delete the tables that only the later one names.
 */
export const hasTwoLists = async (path: string): Promise<boolean> =>
  (await readdir(path)).filter((name) => name.startsWith('MANIFEST-')).length > 1;

const fragmentTypes = { full: 1, first: 2, middle: 3, last: 4 } as const;

interface Fragment {
  readonly type: number;
  readonly data: Uint8Array;
  readonly isAfterGap: boolean;
}

/** The intact fragments of a log. */
function* fragmentsOf(bytes: Buffer): Generator<Fragment> {
  const endOf = (at: number): number => at + logHeaderBytes + bytes.readUInt16LE(at + 4);
  const left = (at: number): number => logBlockBytes - (at % logBlockBytes);
  const isIntact = (at: number): boolean => {
    const type = bytes[at + 6] ?? 0;
    if (type < fragmentTypes.full || type > fragmentTypes.last || endOf(at) > Math.min(bytes.length, at + left(at))) return false;
    return masked(crc32c(bytes.subarray(at + 6, endOf(at)))) === bytes.readUInt32LE(at);
  };
  let isAfterGap = false;
  for (let at = 0; at + logHeaderBytes <= bytes.length;) {
    if (left(at) < logHeaderBytes) at += left(at);
    else if (isIntact(at)) {
      yield { type: bytes.readUInt8(at + 6), data: bytes.subarray(at + logHeaderBytes, endOf(at)), isAfterGap };
      isAfterGap = false;
      at = endOf(at);
    } else {
      // Trusts the length if it leads to a fragment, because a client's data may look like one.
      at = !isAfterGap && endOf(at) <= at + left(at) && isIntact(endOf(at)) ? endOf(at) : at + 1;
      isAfterGap = true;
    }
  }
}

function* logChanges(bytes: Buffer): Generator<Change> {
  let parts: Uint8Array[] | undefined;
  for (const { type, data, isAfterGap } of fragmentsOf(bytes)) {
    if (type === fragmentTypes.full || type === fragmentTypes.first) parts = [];
    else if (isAfterGap) parts = undefined;
    parts?.push(data);
    if (parts === undefined || type === fragmentTypes.first || type === fragmentTypes.middle) continue;
    yield* batchChanges(Buffer.concat(parts));
    parts = undefined;
  }
}

/** A batch has the sequence of its first change, their number, and then each with its type, key and value. */
function* batchChanges(batch: Uint8Array): Generator<Change> {
  const reader = new Varints(batch);
  let sequence = reader.little(8);
  for (let left = reader.little(4); left > 0; left--) {
    const isPut = reader.little(1) === 1;
    yield { sequence: sequence++, key: reader.take(reader.next()), value: isPut ? reader.take(reader.next()) : undefined };
  }
}

/** A key in a table ends with its type and seven bytes of sequence. */
function* tableChanges(bytes: Buffer): Generator<Change> {
  for (const block of blocksOf(bytes).blocks ?? blocksByChecksum(bytes)) {
    if (!isWhole(bytes, block)) continue;
    for (const { key, value } of blockRecords(content(bytes, block))) {
      const tail = new Varints(key.subarray(-8));
      const isPut = tail.little(1) === 1;
      yield { sequence: tail.little(7), key: key.subarray(0, -8), value: isPut ? value : undefined };
    }
  }
}

/**
 * The blocks of a table that has lost its index, up to the first damaged one. A block ends with the number of its
 * restart points, type 0 and its checksum. The blocks after the data, a filter or an empty one, are left out.
 */
function* blocksByChecksum(bytes: Buffer): Generator<BlockHandle> {
  let offset = 0;
  let summed = 0;
  let crc = 0;
  for (let end = emptyBlockBytes; end + blockTrailerBytes <= bytes.length; end++) {
    if (bytes[end] !== 0 || bytes.readUInt16LE(end - 2) !== 0 || bytes.readUInt16LE(end - 4) === 0) continue;
    crc = crc32c(bytes.subarray(summed, end + 1), crc);
    summed = end + 1;
    if (masked(crc) !== bytes.readUInt32LE(end + 1)) continue;
    if (end - offset === emptyBlockBytes) return;
    yield { offset, size: end - offset };
    offset = end + blockTrailerBytes;
    summed = offset;
    crc = 0;
    end = offset;
  }
}

/** One restart point, and their number. */
const emptyBlockBytes = 8;
