import { asBuffer } from '../core/bytes.ts';
import type { SnapshotRecord } from '../state/snapshot/snapshot-fields.ts';
import { pack, unpackToKeep } from './pack.ts';

/**
 * Packs a snapshot's records, in order, into chunks of about `chunkBytes`. A chunk holds whole records. Records are
 * read only when the next chunk is requested.
 */
export function* encodeSnapshot(records: Iterable<unknown>, chunkBytes: number): Generator<Uint8Array> {
  let parts: Uint8Array[] = [];
  let bytes = 0;
  const close = (): Uint8Array => {
    const chunk = new Uint8Array(4 + bytes);
    const view = new DataView(chunk.buffer);
    view.setUint32(0, parts.length, true);
    let offset = 4;
    for (const part of parts) {
      view.setUint32(offset, part.length, true);
      chunk.set(part, offset + 4);
      offset += 4 + part.length;
    }
    return chunk;
  };
  for (const record of records) {
    const packed = pack(record);
    parts.push(packed);
    bytes += packed.length + 4;
    if (bytes >= chunkBytes) {
      yield close();
      parts = [];
      bytes = 0;
    }
  }
  if (parts.length > 0) yield close();
}

/**
 * The records in chunks made by `encodeSnapshot`. The store has verified the checksums, and the reader of a record
 * checks its fields.
 *
 * @throws RangeError if a chunk is malformed.
 */
export function* decodeSnapshot(chunks: Iterable<Uint8Array>): Generator<SnapshotRecord, void, undefined> {
  for (const chunk of chunks) {
    const view = new DataView(chunk.buffer, chunk.byteOffset, chunk.byteLength);
    const bytes = asBuffer(chunk);
    const count = view.getUint32(0, true);
    let offset = 4;
    for (let i = 0; i < count; i++) {
      const length = view.getUint32(offset, true);
      offset += 4;
      if (offset + length > chunk.length) throw new RangeError('a snapshot record reaches beyond its chunk');
      const record = unpackToKeep(bytes, offset, offset + length);
      if (!isRecord(record)) throw new RangeError('a snapshot record is not a list');
      yield record;
      offset += length;
    }
    if (offset !== chunk.length) throw new RangeError('a snapshot chunk has bytes left over');
  }
}

/**
 * The length of the chunk that `bytes` begin with.
 *
 * @throws RangeError if they end before its last record begins.
 */
export function chunkLength(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let length = 4;
  for (let left = view.getUint32(0, true); left > 0; left--) length += 4 + view.getUint32(length, true);
  return length;
}

const isRecord = (value: unknown): value is SnapshotRecord => Array.isArray(value);
