import { crc32 } from 'node:zlib';
import { copyBytes } from '../core/bytes.ts';
import { type LogIndex, nodeId, type NodeId, type Term } from '../core/ids.ts';
import type { Configuration, Entry, EntryKind, HardState, SnapshotMeta } from '../raft/messages.ts';
import { ByteFieldReader, ByteFieldWriter, setUint32 } from './bytes-cursor.ts';
import type { Operation } from './engine.ts';
import { kinds, type SnapshotId } from './keys.ts';

// Every record begins with a CRC-32 of the rest. It detects every single flipped byte, and missing or misplaced data
// with a probability of 1 - 2^-32. It doesn't protect against deliberate changes. It takes 9 us for 64 KiB, SHA-256
// takes 33 us.

/** Rises with every change of the layout. */
export const formatVersion = 4;
/**
 * The format of release 0.1.0, whose heads don't cover the votes and whose snapshots are in the database. Opening a
 * store upgrades it.
 */
export const oldestFormat = 3;

export interface StoreIdentity {
  readonly clusterId: string;
  readonly nodeId: NodeId;
}

/** A point of the log and the checksum of everything up to it. */
export interface ChainPoint {
  readonly index: LogIndex;
  readonly term: Term;
  readonly chain: number;
}

/**
 * The head record, rewritten with every write, in the same batch. LevelDB applies a batch as a whole or not at all. So
 * everything that the head covers must exist, and nothing beyond it.
 */
export interface Head {
  /** Number of this write, from 1 and without gaps. */
  readonly sequence: number;
  /** Checksum of the head before this one, 0 for the first. */
  readonly previous: number;
  readonly boot: number;
  /** Higher than that of the stores that the node has used before, from 1; 0 in format 3. */
  readonly life: number;
  readonly hardState: HardState;
  /** The end of the last compacted entry. */
  readonly base: ChainPoint;
  readonly last: ChainPoint;
  /** The current snapshot and the checksum of its record. */
  readonly snapshot: { readonly id: SnapshotId; readonly checksum: number } | undefined;
  /** Undefined in format 3, where lost votes go unnoticed. */
  readonly votes: VoteTotal | undefined;
}

/** Number of the vote records, and the sum of their checksums modulo 2^32. */
interface VoteTotal {
  readonly count: number;
  readonly sum: number;
}

export interface SnapshotHead {
  readonly meta: SnapshotMeta;
  readonly chunks: number;
  /**
   * Bytes of each chunk's record, in the order of the snapshot's file. Undefined in format 3, where the chunks are in
   * the database.
   */
  readonly lengths: readonly number[] | undefined;
  /** `chunkDigest` over the checksums of all chunks. */
  readonly digest: number;
}

const entryHeaderBytes = 25;
const entryKinds: readonly EntryKind[] = ['noop', 'command', 'configuration', 'rejoin', 'guarded'];

/**
 * The checksums' start values. They differ, so that a record in the place of another kind is detected. An entry's
 * checksum continues its predecessor's.
 */
const seeds = { identity: 1, head: 2, snapshot: 3, chunk: 4, vote: 5 } as const;
type Sealed = Exclude<keyof typeof seeds, 'vote'>;

/** The checksum that a record begins with. */
export const checksumOf = (record: Uint8Array): number =>
  (((record[0] ?? 0) << 24) | ((record[1] ?? 0) << 16) | ((record[2] ?? 0) << 8) | (record[3] ?? 0)) >>> 0;

/**
 * Encodes an entry. Its checksum continues its predecessor's, so that a missing entry, or one of another log, is
 * detected.
 */
export function encodeEntryRecord(entry: Entry, previousChain: number): Uint8Array {
  const w = new ByteFieldWriter(entryHeaderBytes + entry.data.length).u32(0);
  return seal(w.u8(entryKinds.indexOf(entry.kind)).u32(entry.count).int(entry.term).int(entry.index).raw(entry.data), previousChain);
}

/** Undefined if the record doesn't follow `previousChain`. The data is a view of the record. */
export function decodeEntryRecord(record: Uint8Array, previousChain: number): Entry | undefined {
  if (record.length < entryHeaderBytes || checksumOf(record) !== crc32(record.subarray(4), previousChain)) return undefined;
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength);
  const kind = entryKinds[view.getUint8(4)];
  if (kind === undefined) return undefined;
  return { kind, count: view.getUint32(5), term: view.getFloat64(9), index: view.getFloat64(17), data: record.subarray(entryHeaderBytes) };
}

/** The term in an entry's record, unchecked. */
export const termOf = (record: Uint8Array): Term => new DataView(record.buffer, record.byteOffset, record.byteLength).getFloat64(9);

/** A chunk's checksum and number. */
export const chunkHeaderBytes = 8;

/** Encodes a chunk with its number, so that swapped chunks are detected. */
export function encodeChunk(chunk: number, data: Uint8Array): Uint8Array {
  const record = new Uint8Array(chunkHeaderBytes + data.length);
  const view = new DataView(record.buffer);
  view.setUint32(4, chunk);
  record.set(data, chunkHeaderBytes);
  view.setUint32(0, crc32(record.subarray(4), seeds.chunk));
  return record;
}

/** The bytes of the chunk, as a view of the record; undefined if it is corrupt. */
export function decodeChunk(chunk: number, record: Uint8Array): Uint8Array | undefined {
  const body = checkedBody(record, 'chunk');
  return body !== undefined && body.length >= 4 && checksumOf(body) === chunk ? body.subarray(4) : undefined;
}

/** The digest over all chunks so far, from the digest before and the next chunk's record. Begins at 0. */
export const chunkDigest = (digest: number, record: Uint8Array): number => crc32(record.subarray(0, 4), digest);

/** Encodes a record of the votes. Its checksum covers the key, so that swapped records are detected. */
export function encodeVote(key: Uint8Array, value: Uint8Array): Uint8Array {
  const record = new Uint8Array(4 + value.length);
  record.set(value, 4);
  // Not over `value`: for an empty array without memory, zlib returns 0 in place of the checksum so far.
  new DataView(record.buffer).setUint32(0, crc32(record.subarray(4), crc32(key, seeds.vote)));
  return record;
}

/** The value, as a copy; undefined if it is corrupt. */
export function decodeVote(key: Uint8Array, record: Uint8Array): Uint8Array | undefined {
  if (record.length < 4 || checksumOf(record) !== crc32(record.subarray(4), crc32(key, seeds.vote))) return undefined;
  return copyBytes(record.subarray(4));
}

export function encodeHead(head: Head): Uint8Array {
  const { hardState, base, last, snapshot } = head;
  const w = new ByteFieldWriter(192).u32(0).int(head.sequence).u32(head.previous).u32(head.boot);
  w.int(hardState.currentTerm)
    .int(hardState.commitIndex)
    .int(hardState.rejoining)
    .text(hardState.votedFor ?? '');
  for (const point of [base, last]) w.int(point.index).int(point.term).u32(point.chain);
  w.u8(snapshot === undefined ? 0 : 1);
  if (snapshot !== undefined) w.u32(snapshot.id.boot).u32(snapshot.id.number).u32(snapshot.checksum);
  if (head.votes !== undefined) w.int(head.life).u32(head.votes.count).u32(head.votes.sum);
  if (hardState.held !== undefined) w.int(hardState.held.index).int(hardState.held.term);
  return seal(w, seeds.head);
}

export function decodeHead(record: Uint8Array): Head | undefined {
  return decode(record, 'head', (r) => {
    const sequence = r.int();
    const previous = r.u32();
    const boot = r.u32();
    const currentTerm = r.int();
    const commitIndex = r.int();
    const rejoining = r.int();
    const vote = r.text();
    const base = point(r);
    const last = point(r);
    const snapshot = r.u8() === 0 ? undefined : { id: { boot: r.u32(), number: r.u32() }, checksum: r.u32() };
    const isOld = r.isAtEnd;
    const life = isOld ? 0 : r.int();
    const votes = isOld ? undefined : { count: r.u32(), sum: r.u32() };
    const held = r.isAtEnd ? undefined : { index: r.int(), term: r.int() };
    return {
      sequence,
      previous,
      boot,
      life,
      hardState: { currentTerm, commitIndex, votedFor: vote === '' ? undefined : nodeId(vote), rejoining, ...(held && { held }) },
      base,
      last,
      snapshot,
      votes,
    };
  });
}

export function encodeIdentity(identity: StoreIdentity): Uint8Array {
  return seal(new ByteFieldWriter().u32(0).u32(formatVersion).text(identity.clusterId).text(identity.nodeId), seeds.identity);
}

/** Returns only the format if this release doesn't know it, because the layout is then unknown. */
export function decodeIdentity(
  record: Uint8Array,
): { readonly format: number; readonly clusterId: string; readonly nodeId: string } | undefined {
  const body = checkedBody(record, 'identity');
  if (body === undefined || body.length < 4) return undefined;
  const format = checksumOf(body);
  if (format < oldestFormat || format > formatVersion) return { format, clusterId: '', nodeId: '' };
  return decode(record, 'identity', (r) => ({ format: r.u32(), clusterId: r.text(), nodeId: r.text() }));
}

export function encodeSnapshot({ meta, chunks, digest, lengths }: SnapshotHead): Uint8Array {
  const w = new ByteFieldWriter(1024).u32(0).int(meta.index).int(meta.term).u32(chunks).u32(digest);
  const { voters, outgoing, learners, learnersNext, autoLeave } = meta.configuration;
  for (const list of [voters, outgoing, learners, learnersNext]) {
    w.u32(list.length);
    for (const id of list) w.text(id);
  }
  w.u8(autoLeave ? 1 : 0)
    .u32(meta.chain.length)
    .raw(meta.chain);
  for (const length of lengths ?? []) w.u32(length);
  return seal(w, seeds.snapshot);
}

export function decodeSnapshot(record: Uint8Array): SnapshotHead | undefined {
  return decode(record, 'snapshot', (r) => {
    const index = r.int();
    const term = r.int();
    const chunks = r.u32();
    const digest = r.u32();
    const configuration: Configuration = {
      voters: nodeIds(r),
      outgoing: nodeIds(r),
      learners: nodeIds(r),
      learnersNext: nodeIds(r),
      autoLeave: r.u8() === 1,
    };
    const chain = copyBytes(r.raw(r.u32()));
    const lengths = r.isAtEnd && chunks > 0 ? undefined : Array.from({ length: chunks }, () => r.u32());
    return { meta: { index, term, configuration, chain }, chunks, digest, lengths };
  });
}

const point = (r: ByteFieldReader): ChainPoint => ({ index: r.int(), term: r.int(), chain: r.u32() });

function nodeIds(r: ByteFieldReader): readonly NodeId[] {
  const ids: NodeId[] = [];
  for (let left = r.u32(); left > 0; left--) ids.push(nodeId(r.text()));
  return ids;
}

/** Writes the checksum into the four bytes reserved for it. */
function seal(w: ByteFieldWriter, seed: number): Uint8Array {
  const record = w.finish();
  setUint32(record, 0, crc32(record.subarray(4), seed));
  return record;
}

/** The bytes after the checksum, if it is right. */
function checkedBody(record: Uint8Array, kind: Sealed): Uint8Array | undefined {
  if (record.length < 4) return undefined;
  const body = record.subarray(4);
  return checksumOf(record) === crc32(body, seeds[kind]) ? body : undefined;
}

/**
 * Undefined for a corrupt record. One with a valid checksum that can't be decoded was written by another program, and
 * counts as corrupt too.
 */
function decode<T>(record: Uint8Array, kind: Sealed, read: (r: ByteFieldReader) => T): T | undefined {
  const body = checkedBody(record, kind);
  if (body === undefined) return undefined;
  const reader = new ByteFieldReader(body);
  try {
    const value = read(reader);
    return reader.isAtEnd ? value : undefined;
  } catch {
    return undefined;
  }
}

/** Keeps the checksum of each vote record. The head names their number and sum, so that a lost record is noticed. */
export class VoteLedger {
  readonly #checksums = new Map<string, number>();
  #sum = 0;

  get total(): VoteTotal {
    return { count: this.#checksums.size, sum: this.#sum };
  }

  /** Takes one operation of a write into account; ignores other kinds of records. */
  note(step: Operation): void {
    if (step.key[0] !== kinds.vote) return;
    const name = Buffer.from(step.key.buffer, step.key.byteOffset, step.key.byteLength).toString('latin1');
    const before = this.#checksums.get(name) ?? 0;
    const after = step.type === 'put' ? checksumOf(step.value) : 0;
    if (step.type === 'put') this.#checksums.set(name, after);
    else this.#checksums.delete(name);
    this.#sum = (this.#sum - before + after) >>> 0;
  }
}
