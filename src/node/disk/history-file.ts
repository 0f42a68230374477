import { createHash } from 'node:crypto';
import { emptyBytes } from '../../core/bytes.ts';
import type { LogIndex } from '../../core/ids.ts';
import type { Gap } from '../../history/queries.ts';
import type { RecordPosition } from '../../tasks/history-records.ts';
import { type Block, decodeBlock, encodeBlock } from '../../wire/history-block.ts';
import { unpackFields } from '../../wire/history-runs.ts';
import { floorCauses, type HistoryFloor } from '../../wire/history.ts';
import { maxFrameBytes } from '../../wire/limits.ts';
import { pack } from '../../wire/pack.ts';
import { HashedPieces, number32, SnapshotFileError } from './hashed-pieces.ts';

/** The snapshot to which a file of the history belongs. */
export interface HistoryOwner {
  readonly clusterId: string;
  readonly index: LogIndex;
  /** The file has the records before this position. */
  readonly to: RecordPosition;
}

/** The records that a file lacks. */
export interface HistoryFileEnd {
  readonly floor: HistoryFloor;
  readonly gaps: readonly Gap[];
}

export interface HistoryContents extends HistoryFileEnd {
  readonly records: number;
}

/** The unread bytes of a history's file. */
export interface SavedHistory {
  readonly owner: HistoryOwner;
  readonly source: AsyncIterable<Uint8Array>;
}

/** Its number rises with every change of the layout. */
const magic = Buffer.from('QUORHIST1');

/**
 * Writes the history of a snapshot. After the magic word, each part follows its length: the owner, the blocks,
 * an empty part and the end. The SHA-256 of all that comes last.
 */
export async function* writeHistoryFile(
  { clusterId, index, to }: HistoryOwner,
  blocks: AsyncIterator<Block, HistoryFileEnd>,
): AsyncGenerator<Uint8Array, void, undefined> {
  const hash = createHash('sha256').update(magic);
  const part = (bytes: Uint8Array): Uint8Array => {
    const whole = Buffer.concat([number32(bytes.length), bytes]);
    hash.update(whole);
    return whole;
  };
  yield magic;
  yield part(pack([clusterId, index, to]));
  let next = await blocks.next();
  for (; next.done !== true; next = await blocks.next()) yield part(encodeBlock(next.value));
  const { floor, gaps } = next.value;
  yield part(emptyBytes);
  yield part(pack([floor.position, floor.ts, floor.cause, gaps.map((gap) => [gap.from, gap.to, gap.firstTs, gap.lastTs])]));
  yield hash.digest();
}

/**
 * Reads such a file. Its blocks are valid only if that ends without an error, because the checksum is at the end.
 *
 * @throws SnapshotFileError if it is damaged, or has another owner.
 */
export async function readHistoryFile(
  source: AsyncIterable<Uint8Array>,
  owner: HistoryOwner,
  take?: (block: Block) => Promise<void>,
): Promise<HistoryContents> {
  const bytes = new HashedPieces(source);
  const part = async (): Promise<Uint8Array> => {
    const length = (await bytes.take(4, 'it is cut off')).readUInt32LE(0);
    if (length > maxFrameBytes) throw new RangeError('a part is too long');
    return await bytes.take(length, 'it is cut off');
  };
  const foreign = 'it is not a history that this release can read';
  if (!(await bytes.take(magic.length, foreign)).equals(magic)) throw new SnapshotFileError(foreign);
  try {
    checkOwner(await part(), owner);
    let records = 0;
    for (let next = await part(); next.length > 0; next = await part()) {
      const block = decodeBlock(next);
      records += block.records.length;
      await take?.(block);
    }
    const end = unpackFields(await part());
    await bytes.checkDigest();
    await bytes.checkEnd();
    const floor = { position: end.number(), ts: end.number(), cause: end.word(floorCauses) };
    return {
      records,
      floor,
      gaps: end.each((gap) => ({ from: gap.number(), to: gap.number(), firstTs: gap.number(), lastTs: gap.number() })),
    };
  } catch (error) {
    if (error instanceof RangeError || error instanceof TypeError) throw new SnapshotFileError(`its content is damaged (${error.message})`);
    throw error;
  }
}

function checkOwner(part: Uint8Array, owner: HistoryOwner): void {
  const fields = unpackFields(part);
  const clusterId = fields.text();
  const index = fields.number();
  const to = fields.number();
  if (clusterId !== owner.clusterId || index !== owner.index || to !== owner.to)
    throw new SnapshotFileError(`it belongs to another snapshot, that of index ${index} of the cluster ${clusterId}`);
}
