import { asBuffer } from '../core/bytes.ts';
import { objectOf } from '../core/object-of.ts';

/** Longer texts are faster by a call of Node.js, and V8 would keep them in pieces. */
const maxJoinedLength = 12;
const doubleBits = new DataView(new ArrayBuffer(8));

/**
 * Reads one value of plain msgpack from `start` on. The caller has checked that it is whole and has no extensions.
 *
 * msgpackr can't read all values. Its texts are slices, each of which keeps 6 KB in memory. Without its native part it
 * drops the byte order mark of a long text, so nodes would differ. And it spends up to 40 KB on a map with numbers as
 * keys.
 *
 * @throws TypeError if a map has a list, a map or bytes as key.
 */
export const readPlain = (bytes: Uint8Array, start: number): unknown => new PlainReader(bytes, start).read();

class PlainReader {
  #bytes: Uint8Array;
  #at: number;

  constructor(bytes: Uint8Array, start: number) {
    this.#bytes = bytes;
    this.#at = start;
  }

  /** Made only when it is needed, because V8 moves a few bytes out of its heap for it. */
  get #buffer(): Buffer {
    const buffer = asBuffer(this.#bytes);
    this.#bytes = buffer;
    return buffer;
  }

  read(): unknown {
    const first = this.#bytes[this.#at++] ?? 0;
    if (first < 0x80) return first;
    if (first < 0x90) return this.#map(first - 0x80);
    if (first < 0xa0) return this.#list(first - 0x90);
    if (first < 0xc0) return this.#text(first - 0xa0);
    if (first === 0xc0) return null;
    if (first < 0xc4) return first === 0xc3;
    if (first < 0xca) return this.#buffer.subarray(this.#pass(this.#uint(1 << (first - 0xc4))), this.#at);
    if (first === 0xca) return this.#buffer.readFloatBE(this.#pass(4));
    if (first === 0xcb) return this.#double();
    if (first < 0xd0) return this.#uint(1 << (first - 0xcc));
    if (first < 0xd4) return this.#int(1 << (first - 0xd0));
    // `undefined`, with its type and a byte without meaning.
    if (first === 0xd4) return void this.#pass(2);
    if (first < 0xdc) return this.#text(this.#uint(1 << (first - 0xd9)));
    if (first < 0xde) return this.#list(this.#uint(1 << (first - 0xdb)));
    return first < 0xe0 ? this.#map(this.#uint(1 << (first - 0xdd))) : first - 0x100;
  }

  /** Moves on, and returns where it was. */
  #pass(size: number): number {
    return (this.#at += size) - size;
  }

  #uint(size: number): number {
    if (size === 8) return this.#uint(4) * 2 ** 32 + this.#uint(4);
    let value = 0;
    for (let at = this.#pass(size); at < this.#at; at++) value = (value << 8) | (this.#bytes[at] ?? 0);
    return value >>> 0;
  }

  /** Without `#buffer`, because each frame of Raft has one: the sender's time. */
  #double(): number {
    doubleBits.setUint32(0, this.#uint(4));
    doubleBits.setUint32(4, this.#uint(4));
    return doubleBits.getFloat64(0);
  }

  #int(size: number): number {
    return size === 8 ? this.#int(4) * 2 ** 32 + this.#uint(4) : this.#buffer.readIntBE(this.#pass(size), size);
  }

  #text(length: number): string {
    const start = this.#pass(length);
    let text = '';
    for (let at = start; at < this.#at; at++) {
      const code = this.#bytes[at] ?? 0;
      if (length > maxJoinedLength || code >= 0x80) return this.#buffer.toString(undefined, start, this.#at);
      text += String.fromCharCode(code);
    }
    return text;
  }

  #list(length: number): unknown[] {
    // oxlint-disable-next-line unicorn/no-new-array -- A list that grows takes room for 17 items.
    const items = new Array<unknown>(length);
    for (let at = 0; at < length; at++) items[at] = this.read();
    return items;
  }

  #map(length: number): object {
    return objectOf(Array.from({ length }, () => [keyOf(this.read()), this.read()]));
  }
}

/** The key as msgpackr gives it. */
function keyOf(key: unknown): string {
  if (typeof key === 'object' && key !== null) throw new TypeError('a key of a map is text');
  return key === '__proto__' ? '__proto_' : String(key);
}
