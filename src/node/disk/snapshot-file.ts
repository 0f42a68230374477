import { createHash, type Hash } from 'node:crypto';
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

/** The file is not a snapshot, incomplete or corrupt. `message` is a short phrase about the file. */
export class SnapshotFileError extends Error {
  override readonly name = 'SnapshotFileError';
}

const magic = Buffer.from('QUORSNAP');
/** Rises with every change of the layout. */
const formatVersion = 1;
const digestBytes = 32;
/** Limit of the header's bytes. A header names some hundred nodes at most. */
const maxHeaderBytes = 1024 * 1024;
/** Limit of a chunk's bytes: a chunk and one more record. */
const maxChunkBytes = 8 * 1024 * 1024;

/**
 * Writes a snapshot file, piece by piece. It has the magic word, the format and the header's length (32 bits each,
 * little-endian), the header as JSON, each chunk after its length, and the SHA-256 of all that.
 */
export async function* writeSnapshotFile(
  header: SnapshotHeader,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, undefined> {
  const hash = createHash('sha256');
  const text = new TextEncoder().encode(JSON.stringify(header));
  const start = Buffer.concat([magic, number32(formatVersion), number32(text.length), text]);
  hash.update(start);
  yield start;
  for await (const chunk of chunks) {
    const piece = Buffer.concat([number32(chunk.length), chunk]);
    hash.update(piece);
    yield piece;
  }
  yield hash.digest();
}

/**
 * Reads a snapshot file. The chunks are valid only if all were read without an error, because the checksum is at the
 * end.
 *
 * @throws SnapshotFileError also from `chunks`.
 */
async function readSnapshotFile(
  source: AsyncIterable<Uint8Array>,
): Promise<{ readonly header: SnapshotHeader; readonly chunks: AsyncGenerator<Uint8Array, void, undefined> }> {
  const bytes = new HashedPieces(source);
  const foreign = 'it is not a Quorate snapshot';
  const start = await bytes.take(magic.length + 8, foreign);
  if (!start.subarray(0, magic.length).equals(magic)) throw new SnapshotFileError(foreign);
  const format = start.readUInt32LE(magic.length);
  if (format !== formatVersion) throw new SnapshotFileError(`it has format ${format}, but this release reads format ${formatVersion}`);
  const length = start.readUInt32LE(magic.length + 4);
  if (length > maxHeaderBytes) throw new SnapshotFileError('its header is damaged');
  const header = parseHeader((await bytes.take(length, 'its header is cut off')).toString('utf8'));
  return { header, chunks: readChunks(bytes, header.chunks) };
}

/** Reads only the header, without the checksum. @throws SnapshotFileError */
export const readSnapshotHeader = async (source: AsyncIterable<Uint8Array>): Promise<SnapshotHeader> =>
  (await readSnapshotFile(source)).header;

async function* readChunks(bytes: HashedPieces, chunks: number): AsyncGenerator<Uint8Array, void, undefined> {
  for (let chunk = 0; chunk < chunks; chunk++) {
    const missing = `it ends after ${chunk} of ${chunks} chunks`;
    const length = (await bytes.take(4, missing)).readUInt32LE(0);
    if (length > maxChunkBytes) throw new SnapshotFileError(`chunk ${chunk} is damaged`);
    yield await bytes.take(length, missing);
  }
  await bytes.checkEnd();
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

export function number32(value: number): Uint8Array {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(value);
  return bytes;
}

/** Reads pieces of given lengths from a stream and hashes them. */
export class HashedPieces {
  readonly #hash: Hash = createHash('sha256');
  readonly #source: AsyncIterator<Uint8Array>;
  #rest: Uint8Array = new Uint8Array();
  #hasEnded = false;

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#source = source[Symbol.asyncIterator]();
  }

  async take(length: number, missing: string): Promise<Buffer> {
    const taken = Buffer.alloc(length);
    for (let at = 0; at < length;) {
      if (this.#rest.length === 0) await this.#pull();
      if (this.#hasEnded) throw new SnapshotFileError(missing);
      const some = this.#rest.subarray(0, length - at);
      taken.set(some, at);
      this.#rest = this.#rest.subarray(some.length);
      at += some.length;
    }
    this.#hash.update(taken);
    return taken;
  }

  /** @throws SnapshotFileError unless the rest is the SHA-256 of everything read so far. */
  async checkEnd(): Promise<void> {
    const digest = this.#hash.copy().digest();
    if (!(await this.take(digestBytes, 'its checksum is cut off')).equals(digest))
      throw new SnapshotFileError('its checksum does not match its content');
    while (this.#rest.length === 0 && !this.#hasEnded) await this.#pull();
    if (!this.#hasEnded) throw new SnapshotFileError('it has data after its end');
  }

  async #pull(): Promise<void> {
    const next = await this.#source.next();
    if (next.done === true) this.#hasEnded = true;
    else this.#rest = next.value;
  }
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
  /** The number of records that the log had made for the history. */
  readonly historyTo: number;
}

/** Records that are not part of the state: a snapshot's first and last, the rest of a session, and counters. */
const framing: ReadonlySet<string> = new Set(['state', 'end', 'results', 'history']);

/** Reads a whole snapshot file and reports its content. @throws SnapshotFileError */
export async function inspectSnapshot(source: AsyncIterable<Uint8Array>): Promise<SnapshotContents> {
  const counts: Record<string, number> = { key: 0, task: 0, agent: 0, session: 0 };
  const hash = createHash('sha256');
  const history = new HistoryTable();
  const header = await eachRecord(source, (record) => {
    if (record[0] === 'history') readHistoryTable(history, 'history', new RecordFields(record.slice(1)));
    hash.update(lineOf(record));
    const kind = record[0] === 'sibling' ? 'task' : String(record[0]);
    if (!framing.has(kind)) counts[kind] = (counts[kind] ?? 0) + 1;
  });
  return { header, counts, stateHash: hash.digest('hex'), historyTo: history.to };
}

/** Loads the state from a snapshot file, to found a new cluster with it. @throws SnapshotFileError */
export async function loadSnapshot(source: AsyncIterable<Uint8Array>): Promise<SavedState & { readonly header: SnapshotHeader }> {
  const restoring = ClusterState.restoring();
  const header = await eachRecord(source, (record) => restoring.take(record));
  return { header, state: restoring.finish(), index: header.index };
}

async function eachRecord(source: AsyncIterable<Uint8Array>, take: (record: SnapshotRecord) => void): Promise<SnapshotHeader> {
  const { header, chunks } = await readSnapshotFile(source);
  try {
    for await (const chunk of chunks) for (const record of decodeSnapshot([chunk])) take(record);
  } catch (error) {
    // Corrupt records are read before the checksum at the end.
    if (error instanceof RangeError || error instanceof TypeError) throw new SnapshotFileError(`its content is damaged (${error.message})`);
    throw error;
  }
  return header;
}
