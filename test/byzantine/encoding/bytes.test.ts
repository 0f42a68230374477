import { expect } from 'chai';
import { InvariantError } from '../../../src/core/assert.ts';
import { digest, digestOf } from '../../../src/byzantine/digest.ts';
import { ByteReader, ByteWriter, decodeStrictly, digestBytes, encode } from '../../../src/byzantine/encoding/bytes.ts';

const hexOf = (write: (writer: ByteWriter) => unknown): string => encode(undefined, write).toHex();
const readerOf = (hex: string): ByteReader => new ByteReader(Uint8Array.from(Buffer.from(hex, 'hex')));

describe('byzantine: fields of bytes', () => {
  for (const [field, most, hex] of [
    ['u8', 0xff, 'ff'],
    ['u16', 0xffff, 'ffff'],
    ['u32', 0xffff_ffff, 'ffffffff'],
    ['u64', 2 ** 53 - 1, 'ffffffffffff1f00'],
  ] as const)
    it(`hold whole numbers from 0 to ${most} in a ${field}, and the writer takes no others`, () => {
      expect(hexOf((writer) => writer[field](most))).to.equal(hex);
      expect([readerOf(hex)[field](), readerOf('00'.repeat(8))[field]()]).to.deep.equal([most, 0]);
      for (const value of [-1, 0.5, most + 1]) expect(() => new ByteWriter()[field](value)).to.throw(InvariantError);
    });

  it('read as 0 if they are missing or out of range, and so does all that follows', () => {
    const reads: [string, (reader: ByteReader) => number][] = [
      ['', (reader) => reader.u8()],
      ['01', (reader) => reader.u16()],
      ['010101', (reader) => reader.u32()],
      ['0000000000002000', (reader) => reader.u64()],
      ['0901', (reader) => reader.u8(0, 8) + reader.u8()],
      ['0201', (reader) => Number(reader.flag()) + reader.fixed(1).length],
      ['ff', (reader) => reader.list(3, () => reader.u8(0, 1)).length - 1],
    ];

    for (const [hex, read] of reads) {
      const reader = readerOf(hex);
      expect([read(reader), reader.ok, reader.done], hex).to.deep.equal([0, false, false]);
    }
  });

  it('hold any text, also one that begins with a byte order mark', () => {
    for (const text of ['plain', 'aé', 'éa', '\ufeffa']) {
      const reader = new ByteReader(new ByteWriter().text(text).finish());

      expect([reader.text(1, 9), reader.done]).to.deep.equal([text, true]);
    }
  });

  it('hold no bytes as text that are no UTF-8', () => {
    const reader = readerOf('0100ff');

    reader.text(1, 9);

    expect(reader.ok).to.equal(false);
  });

  it('hold from 0 to 255 bytes after a length of one byte', () => {
    expect(
      [0, 255].map((length) => new ByteReader(new ByteWriter().bytes8(new Uint8Array(length)).finish()).bytes8().length),
    ).to.deep.equal([0, 255]);
  });

  it('are decoded only if none is missing or left over', () => {
    const decode = (length: number): number | undefined => decodeStrictly(new Uint8Array(length), (reader) => reader.u16());

    expect([1, 2, 3].map(decode)).to.deep.equal([undefined, 0, undefined]);
  });
});

describe('byzantine: the memory of encodings', () => {
  const encoded = (length: number, byte = 0): Uint8Array => new ByteWriter().fixed(new Uint8Array(length).fill(byte)).finish();

  it('is a shared buffer of 8 KiB up to 1 KiB, and one of its own beyond', () => {
    expect([1024, 1025].map((length) => encoded(length).buffer.byteLength)).to.deep.equal([8192, 1025]);
  });

  it('fills each shared buffer from its first byte to its last, and overwrites nothing', () => {
    const pieces = Array.from({ length: 24 }, (_, i) => encoded(1024, i));
    const fresh = pieces.findIndex(({ byteOffset }) => byteOffset === 0);

    expect(pieces.slice(fresh, fresh + 9).map(({ byteOffset }) => byteOffset / 1024)).to.deep.equal([0, 1, 2, 3, 4, 5, 6, 7, 0]);
    expect(pieces.every((piece, i) => piece.length === 1024 && piece.every((byte) => byte === i))).to.equal(true);
  });

  it('comes from one writer again and again', () => {
    const writers = new Set<ByteWriter>();

    for (let i = 0; i < 2; i++) encode(undefined, (writer) => void writers.add(writer));

    expect(writers.size).to.equal(1);
  });
});

describe('byzantine: a digest', () => {
  const text = '0123456789abcdef'.repeat(4);

  it('is the same as text and as bytes', () => {
    expect([digestOf(digestBytes(digest(text))), Buffer.from(digestBytes(digest(text))).toString('hex')]).to.deep.equal([text, text]);
  });

  it('has 64 lower-case hexadecimal digits, and its refusal quotes 70 characters at most', () => {
    for (const wrong of [text.slice(1), `${text}0`, `x${text}`, text.toUpperCase()]) expect(() => digest(wrong)).to.throw(RangeError);
    expect(() => digest('x'.repeat(500))).to.throw(`not a digest: "${'x'.repeat(70)}"`);
  });
});
