import { crc32 } from 'node:zlib';
import { ByteFieldReader, ByteFieldWriter, setUint32 } from './bytes-cursor.ts';
import type { Operation, SlotNumber } from './engine.ts';

/**
 * A slot of the guard: the write `sequence`, which replaced the head with checksum `previous` by the one with checksum
 * `head`.
 *
 * The guard is a second copy of the last write, apart from LevelDB. LevelDB silently drops a damaged record of its log,
 * so a damaged last write looks like one that a power cut tore. Therefore every write goes to LevelDB and, at the same
 * time, to one of two slots in turn. It counts only when both are synced. Whatever single part breaks, one copy is
 * intact, and the other slot still holds the write before.
 */
export interface GuardSlot {
  readonly sequence: number;
  readonly previous: number;
  readonly head: number;
  /** The operations of the write, or undefined if the slot only states that LevelDB has them. */
  readonly operations: readonly Operation[] | undefined;
}

const magic = 0x5147_5244;
const frontBytes = 16;
const kinds = { mark: 0, copy: 1 } as const;

/** The slot for write `sequence`: never that of the write before. */
export const slotOf = (sequence: number): SlotNumber => (sequence % 2 === 0 ? 0 : 1);

/** The bytes of a slot, in parts to write one after the other. */
export function encodeSlot({ sequence, previous, head, operations }: GuardSlot): readonly Uint8Array[] {
  // The checksum and the two lengths are filled in below.
  const table = new ByteFieldWriter().u32(magic).u32(0).u32(0).u32(0).int(sequence).u32(previous).u32(head);
  const values: Uint8Array[] = [];
  table.u8(operations === undefined ? kinds.mark : kinds.copy).u32(operations?.length ?? 0);
  for (const operation of operations ?? []) {
    const isPut = operation.type === 'put';
    table
      .u8(isPut ? 1 : 0)
      .u8(operation.key.length)
      .u32(isPut ? operation.value.length : 0)
      .raw(operation.key);
    if (isPut) values.push(operation.value);
  }
  const first = table.finish();
  const tableLength = first.length - frontBytes;
  const length = values.reduce((sum, value) => sum + value.length, tableLength);
  setUint32(first, 8, length);
  setUint32(first, 12, tableLength);
  // Covers the lengths too: a flipped bit in one must not make the reader use the wrong bytes.
  const checksum = values.reduce((crc, value) => crc32(value, crc), crc32(first.subarray(8)));
  setUint32(first, 4, checksum);
  return [first, ...values];
}

/** The intact slots, newest first. Torn, damaged and missing ones are left out. */
export function decodeSlots(slots: readonly [Uint8Array | undefined, Uint8Array | undefined]): readonly GuardSlot[] {
  return slots
    .map((bytes, place) => {
      const slot = bytes === undefined ? undefined : decodeSlot(bytes);
      return slot !== undefined && slotOf(slot.sequence) === place ? slot : undefined;
    })
    .filter((slot) => slot !== undefined)
    .toSorted((a, b) => b.sequence - a.sequence);
}

function decodeSlot(bytes: Uint8Array): GuardSlot | undefined {
  if (bytes.length < frontBytes) return undefined;
  const front = new ByteFieldReader(bytes);
  if (front.u32() !== magic) return undefined;
  const checksum = front.u32();
  const length = front.u32();
  const tableLength = front.u32();
  // Bytes of an earlier, longer write may follow after `length`.
  const body = bytes.subarray(frontBytes, frontBytes + length);
  if (body.length !== length || tableLength > length) return undefined;
  if (crc32(body, crc32(bytes.subarray(8, frontBytes))) !== checksum) return undefined;
  const table = new ByteFieldReader(body.subarray(0, tableLength));
  const values = new ByteFieldReader(body.subarray(tableLength));
  const sequence = table.int();
  const previous = table.u32();
  const head = table.u32();
  if (table.u8() === kinds.mark) return { sequence, previous, head, operations: undefined };
  const operations: Operation[] = [];
  for (let left = table.u32(); left > 0; left--) {
    const isPut = table.u8() === 1;
    const keyLength = table.u8();
    const valueLength = table.u32();
    const key = table.raw(keyLength);
    operations.push(isPut ? { type: 'put', key, value: values.raw(valueLength) } : { type: 'del', key });
  }
  return { sequence, previous, head, operations };
}
