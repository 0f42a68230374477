import { transientBytes } from '../core/bytes.ts';

const decoder = new TextDecoder('utf-8', { fatal: true });
const doubleBits = new DataView(new ArrayBuffer(8));

/** Big-endian. A `DataView` for each record would cost more than all its fields. */
export function setUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

/** Appends fields to a record; grows as needed. Numbers up to 2^53 are stored as doubles, which hold them exactly. */
export class ByteFieldWriter {
  #bytes: Uint8Array;
  #length = 0;

  constructor(capacity = 256) {
    this.#bytes = transientBytes(capacity);
  }

  u8(value: number): this {
    // First, because growing replaces the bytes.
    const at = this.#grow(1);
    this.#bytes[at] = value;
    return this;
  }

  u32(value: number): this {
    const at = this.#grow(4);
    setUint32(this.#bytes, at, value);
    return this;
  }

  int(value: number): this {
    const at = this.#grow(8);
    doubleBits.setFloat64(0, value);
    for (let i = 0; i < 8; i++) this.#bytes[at + i] = doubleBits.getUint8(i);
    return this;
  }

  raw(bytes: Uint8Array): this {
    const at = this.#grow(bytes.length);
    this.#bytes.set(bytes, at);
    return this;
  }

  text(value: string): this {
    const bytes = Buffer.from(value);
    return this.u32(bytes.length).raw(bytes);
  }

  /** The written bytes, as a view that is valid until the next write. */
  finish(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  #grow(by: number): number {
    const at = this.#length;
    this.#length += by;
    if (this.#length > this.#bytes.length) {
      const larger = transientBytes(2 * this.#length);
      larger.set(this.#bytes.subarray(0, at));
      this.#bytes = larger;
    }
    return at;
  }
}

/** Reads fields in the order they were written. Throws RangeError or TypeError beyond the end or on invalid text. */
export class ByteFieldReader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  u8(): number {
    return this.#view.getUint8(this.#skip(1));
  }

  u32(): number {
    return this.#view.getUint32(this.#skip(4));
  }

  int(): number {
    return this.#view.getFloat64(this.#skip(8));
  }

  /** A view, not a copy. */
  raw(length: number): Uint8Array {
    const at = this.#skip(length);
    if (this.#at > this.#bytes.length) throw new RangeError('a record ends early');
    return this.#bytes.subarray(at, this.#at);
  }

  text(): string {
    return decoder.decode(this.raw(this.u32()));
  }

  #skip(length: number): number {
    const at = this.#at;
    this.#at += length;
    return at;
  }
}
