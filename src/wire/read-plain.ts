import { objectOf } from '../core/object-of.ts';

/**
 * Reads one value of plain msgpack from `start` on. The caller has checked that it is whole and has no extensions.
 *
 * For machines on which msgpackr has no native part. Its JavaScript drops the byte order mark at the beginning of a
 * long text, as in files from Windows. So two nodes that read the same log would have different states.
 * Also for maps whose keys are numbers.
 *
 * @throws TypeError if a map has a list, a map or bytes as key.
 */
export function readPlain(bytes: Uint8Array, start: number): unknown {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let at = start;
  /** Moves on, and returns where it was. */
  const pass = (size: number): number => (at += size) - size;
  const uint = (size: number): number => (size === 8 ? uint(4) * 2 ** 32 + uint(4) : buffer.readUIntBE(pass(size), size));
  const int = (size: number): number => (size === 8 ? int(4) * 2 ** 32 + uint(4) : buffer.readIntBE(pass(size), size));
  const text = (length: number): string => buffer.toString('utf8', pass(length), at);
  const list = (length: number): unknown[] => Array.from({ length }, () => read());
  const map = (length: number): object => objectOf(Array.from({ length }, () => [keyOf(read()), read()]));
  const read = (): unknown => {
    const first = uint(1);
    if (first < 0x80) return first;
    if (first < 0x90) return map(first - 0x80);
    if (first < 0xa0) return list(first - 0x90);
    if (first < 0xc0) return text(first - 0xa0);
    if (first === 0xc0) return null;
    if (first < 0xc4) return first === 0xc3;
    if (first < 0xca) {
      const length = uint(2 ** (first - 0xc4));
      return bytes.subarray(pass(length), at);
    }
    if (first === 0xca) return buffer.readFloatBE(pass(4));
    if (first === 0xcb) return buffer.readDoubleBE(pass(8));
    if (first < 0xd0) return uint(2 ** (first - 0xcc));
    if (first < 0xd4) return int(2 ** (first - 0xd0));
    // `undefined`, with its type and a byte without meaning.
    if (first === 0xd4) return void pass(2);
    if (first < 0xdc) return text(uint(2 ** (first - 0xd9)));
    if (first < 0xde) return list(uint(2 ** (first - 0xdb)));
    return first < 0xe0 ? map(uint(2 ** (first - 0xdd))) : first - 0x100;
  };
  return read();
}

/** The key as msgpackr gives it. */
function keyOf(key: unknown): string {
  if (typeof key === 'object' && key !== null) throw new TypeError('a key of a map is text');
  return key === '__proto__' ? '__proto_' : String(key);
}
