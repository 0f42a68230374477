import { createHash } from 'node:crypto';
import { type LogIndex, nodeId, type NodeId, type Term } from '../../core/ids.ts';
import { isObject } from '../../core/object-of.ts';
import type { Configuration } from '../../raft/messages.ts';
import { readHistoryTable } from '../../state/snapshot/history-table-records.ts';
import { lineOf } from '../../state/snapshot/snapshot.ts';
import { RecordFields, type SnapshotRecord } from '../../state/snapshot/snapshot-fields.ts';
import { ClusterState } from '../../state/state.ts';
import { HistoryTable } from '../../tasks/history-table.ts';
import { decodeSnapshot } from '../../wire/snapshot.ts';
import type { SavedState } from './founding-writes.ts';
import { HashedPieces, number32, SnapshotFileError } from './hashed-pieces.ts';
import { type HistoryContents, readHistoryFile } from './history-file.ts';

/** The header of a snapshot file. */
interface SnapshotHeader {
  readonly clusterId: string;
  /** The node that wrote it, and its release. */
  readonly nodeId: NodeId;
  readonly version: string;
  /** The log index that the state belongs to. */
  readonly index: LogIndex;
  readonly term: Term;
  readonly configuration: Configuration;
  readonly chunks: number;
  /** Unix time by the node's clock. Absent in files of earlier releases. */
  readonly savedAtMs?: number;
  /** Data that the file leaves out. Absent in files of releases that wrote everything. */
  readonly leftOut?: readonly 'secrets'[];
  /** Whether that node asked its clients for tokens. Absent in files of earlier releases. */
  readonly askedTokens?: boolean | undefined;
}

const magic = Buffer.from('QUORSNAP');
/** The numbers of the layouts. In the second, the file of the history follows that of the state. */
const formats = { state: 1, withHistory: 2 };
/** Limit of the header's bytes. A header names some hundred nodes at most. */
const maxHeaderBytes = 1024 * 1024;
/** Limit of a chunk's bytes: a chunk and one more record. */
const maxChunkBytes = 8 * 1024 * 1024;

/**
 * Writes a snapshot file, piece by piece. It has the magic word, the format and the header's length (32 bits each,
 * little-endian), the header as JSON, each chunk after its length, and the SHA-256 of all that.
 * `history` is called after the last chunk.
 */
export async function* writeSnapshotFile(
  header: SnapshotHeader,
  chunks: AsyncIterable<Uint8Array>,
  history?: () => AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, undefined> {
  const hash = createHash('sha256');
  const text = new TextEncoder().encode(JSON.stringify(header));
  const start = Buffer.concat([magic, number32(history === undefined ? formats.state : formats.withHistory), number32(text.length), text]);
  hash.update(start);
  yield start;
  for await (const chunk of chunks) {
    const piece = Buffer.concat([number32(chunk.length), chunk]);
    hash.update(piece);
    yield piece;
  }
  yield hash.digest();
  if (history !== undefined) yield* history();
}

interface OpenedFile {
  readonly header: SnapshotHeader;
  readonly chunks: AsyncGenerator<Uint8Array, void, undefined>;
  /** The file of the history, if it follows. It can be read after the chunks. */
  readonly history: AsyncIterable<Uint8Array> | undefined;
}

/**
 * Reads a snapshot file. The chunks are valid only if all were read without an error, because the checksum is at the
 * end.
 *
 * @throws SnapshotFileError also from `chunks`.
 */
async function readSnapshotFile(source: AsyncIterable<Uint8Array>): Promise<OpenedFile> {
  const bytes = new HashedPieces(source);
  const foreign = 'it is not a Quorate snapshot';
  const start = await bytes.take(magic.length + 8, foreign);
  if (!start.subarray(0, magic.length).equals(magic)) throw new SnapshotFileError(foreign);
  const format = start.readUInt32LE(magic.length);
  if (format !== formats.state && format !== formats.withHistory)
    throw new SnapshotFileError(`it has format ${format}, but this release reads formats 1 and 2`);
  const length = start.readUInt32LE(magic.length + 4);
  if (length > maxHeaderBytes) throw new SnapshotFileError('its header is damaged');
  const header = parseHeader((await bytes.take(length, 'its header is cut off')).toString('utf8'));
  const history = format === formats.withHistory ? bytes.rest() : undefined;
  return { header, chunks: readChunks(bytes, header.chunks, history === undefined), history };
}

/** Reads only the header, without the checksum. @throws SnapshotFileError */
export const readSnapshotHeader = async (source: AsyncIterable<Uint8Array>): Promise<SnapshotHeader> =>
  (await readSnapshotFile(source)).header;

async function* readChunks(bytes: HashedPieces, chunks: number, areLast: boolean): AsyncGenerator<Uint8Array, void, undefined> {
  for (let chunk = 0; chunk < chunks; chunk++) {
    const missing = `it ends after ${chunk} of ${chunks} chunks`;
    const length = (await bytes.take(4, missing)).readUInt32LE(0);
    if (length > maxChunkBytes) throw new SnapshotFileError(`chunk ${chunk} is damaged`);
    yield await bytes.take(length, missing);
  }
  await bytes.checkDigest();
  if (areLast) await bytes.checkEnd();
}

function parseHeader(text: string): SnapshotHeader {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new SnapshotFileError('its header is damaged');
  }
  if (!isHeader(value)) throw new SnapshotFileError('its header is damaged');
  return { ...value, nodeId: nodeId(value.nodeId) };
}

function isHeader(value: unknown): value is SnapshotHeader {
  if (!isObject(value) || !isObject(value['configuration'])) return false;
  const { voters, outgoing, learners, learnersNext, autoLeave } = value['configuration'];
  const areTexts = ['clusterId', 'nodeId', 'version'].every((name) => typeof value[name] === 'string' && value[name] !== '');
  const areNumbers = ['index', 'term', 'chunks'].every((name) => Number.isSafeInteger(value[name]) && Number(value[name]) >= 0);
  const areLists = [voters, outgoing, learners, learnersNext].every(
    (ids) => Array.isArray(ids) && ids.every((id) => typeof id === 'string'),
  );
  const { leftOut = [], savedAtMs = 0, askedTokens = false } = value;
  const isLeftOut = Array.isArray(leftOut) && leftOut.every((what) => what === 'secrets');
  return (
    areTexts &&
    areNumbers &&
    areLists &&
    isLeftOut &&
    Number.isSafeInteger(savedAtMs) &&
    [autoLeave, askedTokens].every((flag) => typeof flag === 'boolean')
  );
}

export interface SnapshotContents {
  readonly header: SnapshotHeader;
  /** Number of records of each kind: keys, tasks, agents, … */
  readonly counts: Readonly<Record<string, number>>;
  /**
   * Hash of the file's records. It is the same on all nodes at one index. If nothing was left out, it equals
   * `ClusterState.hash`.
   */
  readonly stateHash: string;
  readonly stateVersion: number;
  /** The number of records that the log had made for the history. */
  readonly historyTo: number;
  /** Undefined if the file has only the state. */
  readonly history: HistoryContents | undefined;
}

/** Records that are not part of the state: a snapshot's first and last, the rest of a session, and counters. */
const framing: ReadonlySet<string> = new Set(['state', 'end', 'results', 'history']);

/** Reads a whole snapshot file and reports its content. @throws SnapshotFileError */
export async function inspectSnapshot(source: AsyncIterable<Uint8Array>): Promise<SnapshotContents> {
  const counts: Record<string, number> = { key: 0, task: 0, agent: 0, session: 0 };
  const hash = createHash('sha256');
  let historyTo = 0;
  let stateVersion = 1;
  const { header, history: rest } = await eachRecord(source, (record) => {
    historyTo = historyEndIn(record) ?? historyTo;
    if (record[0] === 'state') stateVersion = Number(record[4] ?? stateVersion);
    hash.update(lineOf(record));
    const kind = record[0] === 'sibling' ? 'task' : String(record[0]);
    if (!framing.has(kind)) counts[kind] = (counts[kind] ?? 0) + 1;
  });
  const history = rest && (await readHistoryFile(rest, { ...header, to: historyTo }));
  return { header, counts, stateHash: hash.digest('hex'), stateVersion, historyTo, history };
}

/** The position at which the history ends, if this record tells it. */
export function historyEndIn(record: SnapshotRecord): number | undefined {
  if (record[0] !== 'history') return undefined;
  const history = new HistoryTable();
  readHistoryTable(history, 'history', new RecordFields(record.slice(1)));
  return history.to;
}

/**
 * Loads the state from a snapshot file, to found a new cluster with it. The history stays in `source` until
 * `foundStore` reads it, because it may exceed the memory.
 *
 * @throws SnapshotFileError
 */
export async function loadSnapshot(source: AsyncIterable<Uint8Array>): Promise<SavedState & { readonly header: SnapshotHeader }> {
  const restoring = ClusterState.restoring();
  const { header, history } = await eachRecord(source, (record) => restoring.take(record));
  const state = restoring.finish();
  return { header, state, index: header.index, history: history && { owner: { ...header, to: state.history.to }, source: history } };
}

async function eachRecord(source: AsyncIterable<Uint8Array>, take: (record: SnapshotRecord) => void): Promise<Omit<OpenedFile, 'chunks'>> {
  const { chunks, ...file } = await readSnapshotFile(source);
  try {
    for await (const chunk of chunks) for (const record of decodeSnapshot([chunk])) take(record);
  } catch (error) {
    // Corrupt records are read before the checksum at the end.
    if (error instanceof RangeError || error instanceof TypeError) throw new SnapshotFileError(`its content is damaged (${error.message})`);
    throw error;
  }
  return file;
}
