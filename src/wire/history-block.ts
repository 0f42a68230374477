import { crc32 } from 'node:zlib';
import { concatBytes } from '../core/bytes.ts';
import { streaksOf } from '../core/collections.ts';
import { taskId } from '../core/ids.ts';
import { ByteFieldReader, ByteFieldWriter, setUint32 } from '../storage/bytes-cursor.ts';
import { checksumOf } from '../storage/records.ts';
import { groupsOfRecord, type HistoryRecord, type RecordPosition } from '../tasks/history-records.ts';
import { continuesRun, packRun, unpackEnds, unpackSingle } from './history-runs.ts';

/** The positions `from <= position < to`. */
export interface RecordStretch {
  readonly from: RecordPosition;
  readonly to: RecordPosition;
}

/** A stretch whose records have times of `firstTs <= ts <= lastTs`. */
export interface TimedStretch extends RecordStretch {
  readonly firstTs: number;
  readonly lastTs: number;
}

/** All records of a stretch that are not erased, in order. */
export interface Block extends TimedStretch {
  readonly records: readonly HistoryRecord[];
}

/**
 * Records as bytes. For each run, `summaries` has its sort and three lengths, then its keys and its summary. So a
 * reader skips runs without decoding them, and two blocks are joined by joining their bytes.
 */
export interface PackedRecords<Large = Uint8Array> {
  readonly summaries: Uint8Array;
  readonly large: Large;
}

const singleKinds = ['attempt', 'output', 'file', 'retried', 'dropped', 'review', 'landing'] as const;
/** The *sort* of a record is the state of an end, or else its kind. New ones go to the end. */
const sorts: readonly string[] = ['succeeded', 'dead', 'cancelled', 'expired', ...singleKinds];

/** A set of sorts, as bits. */
export const sortsOf = (names: readonly string[]): number => names.reduce((bits, name) => bits | (1 << sorts.indexOf(name)), 0);

export const sortOf = (record: HistoryRecord): string => (record.kind === 'end' ? record.task.state : record.kind);

/** The groups under which the index lists these records. */
export function groupsOf(records: readonly HistoryRecord[]): readonly string[] {
  const groups = new Set<string>();
  for (const record of records) for (const group of groupsOfRecord(record)) groups.add(group);
  return [...groups];
}

export function packHistory(records: readonly HistoryRecord[]): PackedRecords {
  const summaries = new ByteFieldWriter(64 * (records.length + 4));
  const parts: Uint8Array[] = [];
  for (const run of streaksOf(records, continuesRun)) {
    const { summary, large } = packRun(run);
    const keys = Buffer.from(`${run.map(({ id }) => id).join('\t')}\n${groupsOf(run).join('\t')}`);
    summaries
      .u8(sorts.indexOf(sortOf(run[0])))
      .u32(keys.length)
      .u32(summary.length)
      .u32(large.length)
      .raw(keys)
      .raw(summary);
    parts.push(large);
  }
  return { summaries: summaries.finish(), large: concatBytes(parts) };
}

/** Chooses runs before they are decoded. */
export interface RunChoice {
  readonly sorts?: number;
  readonly key?: string;
}

const runHeadBytes = 13;

/** Calls back with each run of these sorts. @throws RangeError */
function eachRun(
  { summaries, large }: PackedRecords<Uint8Array | undefined>,
  wanted: number,
  take: (sort: number, keys: string, summary: Uint8Array, large: Uint8Array | undefined) => void,
): void {
  const view = new DataView(summaries.buffer, summaries.byteOffset, summaries.length);
  const decoder = new TextDecoder();
  for (let at = 0, largeAt = 0; at < summaries.length;) {
    const sort = view.getUint8(at);
    const summaryAt = at + runHeadBytes + view.getUint32(at + 1);
    const end = summaryAt + view.getUint32(at + 5);
    const largeEnd = largeAt + view.getUint32(at + 9);
    if (((wanted >> sort) & 1) === 1)
      take(
        sort,
        decoder.decode(summaries.subarray(at + runHeadBytes, summaryAt)),
        summaries.subarray(summaryAt, end),
        large?.subarray(largeAt, largeEnd),
      );
    at = end;
    largeAt = largeEnd;
  }
}

const allSorts = sortsOf(sorts);

/** The chosen records and perhaps others. Without `large` they are summaries. @throws RangeError if malformed. */
export function unpackHistory(
  packed: PackedRecords<Uint8Array | undefined>,
  { sorts: wanted = allSorts, key }: RunChoice = {},
): HistoryRecord[] {
  const records: HistoryRecord[] = [];
  eachRun(packed, wanted, (sort, keys, summary, large) => {
    if (key !== undefined && !keys.includes(key)) return;
    const [ids = '', groups = ''] = keys.split('\n');
    const kind = singleKinds.find((each) => each === sorts[sort]);
    const only = groups.split('\t').includes(key ?? '') ? undefined : key;
    if (kind === undefined) records.push(...unpackEnds(ids.split('\t').map(taskId), { summary, large }, only));
    else records.push(unpackSingle(kind, taskId(ids), { summary, large }));
  });
  return records;
}

/** The ids and groups of the records. */
export function keysInSummaries(summaries: Uint8Array): readonly string[] {
  const all: string[] = [];
  eachRun({ summaries, large: undefined }, allSorts, (_sort, keys) => all.push(...keys.trim().split(/[\t\n]/)));
  return all;
}

/** A block for another node or a file. */
export function encodeBlock({ from, to, firstTs, lastTs, records }: Block): Uint8Array {
  const { summaries, large } = packHistory(records);
  return concatBytes([new ByteFieldWriter(36).int(from).int(to).int(firstTs).int(lastTs).u32(summaries.length).finish(), summaries, large]);
}

/** @throws RangeError if it is malformed. */
export function decodeBlock(bytes: Uint8Array): Block {
  const r = new ByteFieldReader(bytes);
  const from = r.int();
  const to = r.int();
  const firstTs = r.int();
  const lastTs = r.int();
  const end = 36 + r.u32();
  const records = unpackHistory({ summaries: bytes.subarray(36, end), large: bytes.subarray(end) });
  const isInOrder = records.every(({ position }, at) => position > (records[at - 1]?.position ?? from - 1) && position < to);
  if (!isInOrder || !(from < to)) throw new RangeError('the records of a block are out of order');
  return { from, to, firstTs, lastTs, records };
}

/** A value for the disk: a CRC-32 that also covers its key, and the parts. LevelDB doesn't check its own on reads. */
export function withChecksum(key: Uint8Array, parts: readonly Uint8Array[]): Uint8Array {
  const value = concatBytes([new Uint8Array(4), ...parts]);
  setUint32(value, 0, checksumFor(key, value));
  return value;
}

/** The content of such a value; undefined if it is missing or damaged. */
export const intactValue = (key: Uint8Array, value: Uint8Array | undefined): Uint8Array | undefined =>
  value !== undefined && value.length >= 4 && checksumOf(value) === checksumFor(key, value) ? value.subarray(4) : undefined;

const checksumFor = (key: Uint8Array, value: Uint8Array): number => (value.length > 4 ? crc32(value.subarray(4), crc32(key)) : crc32(key));
