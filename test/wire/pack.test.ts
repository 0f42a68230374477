import { expect } from 'chai';
import * as fc from 'fast-check';
import { decodeSessionCommand } from '../../src/wire/commands.ts';
import { pack, unpack, unpackFrame } from '../../src/wire/pack.ts';
import { readPlain } from '../../src/wire/read-plain.ts';

const nested = (depth: number): unknown => (depth === 0 ? 'text' : depth % 2 === 0 ? [nested(depth - 1)] : { inner: nested(depth - 1) });

describe('wire: plain msgpack', () => {
  it('takes the names of built-in methods for keys like any other', () => {
    const names = ['toJSON', ...Object.getOwnPropertyNames(Object.prototype).filter((name) => name !== '__proto__')];
    const value = Object.fromEntries(names.map((name) => [name, 1]));

    expect(JSON.stringify(unpack(pack(value)))).to.equal(JSON.stringify(value));
  });

  it('decodes all plain data, of every size @slow', () => {
    const sizes = [0, 1, 15, 16, 31, 32, 255, 256, 65_535, 65_536];
    const data = [
      [null, undefined, true, false, 0.5, Math.PI, Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER, -Infinity],
      [7, 8, 15, 16, 31, 32].flatMap((bits) => [2 ** bits - 1, 2 ** bits, -(2 ** bits), -(2 ** bits) - 1]),
      sizes.map((size) => 'é'.repeat(size)),
      sizes.map((size) => Buffer.alloc(size, 1)),
      sizes.map((size) => Array.from({ length: size }, (_, i) => i)),
      sizes.slice(0, -1).map((size) => Object.fromEntries(Array.from({ length: size }, (_, i) => [`key ${i}`, i]))),
      nested(127),
    ];

    for (const value of data) expect(unpack(pack(value))).to.deep.equal(value);
  });

  it('decodes no frame and no command whose many small values would block a node', () => {
    const seen: number[] = [];
    const list = pack(Array.from({ length: 2 ** 19 }, () => 0));

    expect(unpackFrame(list, (values) => seen.push(values))).to.equal(undefined);
    expect(seen).to.deep.equal([2 ** 19 + 1]);
    expect(decodeSessionCommand(list)).to.have.property('detail', 'the command is not a msgpack array');
  });

  it('weighs the texts of a frame by their length, because they are decoded, and not its bytes', () => {
    const seen: number[] = [];

    for (const value of ['é'.repeat(16_000), new Uint8Array(32_000)]) unpackFrame(pack(value), (values) => seen.push(values));

    expect(seen).to.deep.equal([1001, 1]);
  });

  it('decodes no frame whose many keys would block a node', () => {
    const map = pack(Object.fromEntries(Array.from({ length: 60_000 }, (_, i) => [`k${i}`, 0])));

    expect(typeof unpackFrame(map)).to.equal('undefined');
    expect(typeof unpack(map)).to.equal('object');
  });

  it('decodes the same without the native part of msgpackr, also a byte order mark @slow', async () => {
    const text = fc.oneof(fc.string({ unit: 'binary', maxLength: 80 }), fc.constantFrom('\ufeff', `\ufeff${'a'.repeat(100)}`, '__proto__'));
    const plain = fc.letrec((tie) => ({
      value: fc.oneof(
        { maxDepth: 3 },
        fc.constantFrom(null, undefined, true, false),
        fc.double(),
        fc.maxSafeInteger(),
        fc.integer({ min: -300, max: 70_000 }),
        text,
        fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes)),
        fc.array(tie('value'), { maxLength: 20 }),
        fc.dictionary(text, tie('value'), { maxKeys: 20 }),
      ),
    })).value;

    await fc.assert(
      fc.property(plain, (value) => {
        // Without the bytes before it, `unpack` would give a small value to `readPlain` too.
        const bytes = Buffer.concat([Buffer.alloc(64), pack(value)]);
        expect(readPlain(new Uint8Array(bytes), 64)).to.deep.equal(unpack(bytes, 64));
      }),
    );
    expect(readPlain(pack(`\ufeff${'a'.repeat(100)}`), 0)).to.have.length(101);
  });

  it('decodes nothing that is cut off, longer, or nested deeper than 128 levels', () => {
    const bytes = Buffer.from(pack(['text', 1000, { key: Buffer.from('value') }]));

    for (let length = 0; length < bytes.length; length++) expect(unpack(bytes, 0, length)).to.equal(undefined);
    expect(unpack(Buffer.concat([bytes, Buffer.of(0)]))).to.equal(undefined);
    expect(unpack(pack(nested(129)))).to.equal(undefined);
  });

  it('decodes no extensions, with which a few bytes end a node', () => {
    const extensions = {
      'an array that contains itself': 'd66900000007 91 d67000000007',
      'a text from another place in the message': '92 d66200000007 c1ff a178 a0',
      'a record': 'd47240 91a161 01',
      'an error': 'd46500 92a161a162',
      'a regular expression': 'd47800 92a161a0',
      'a large integer': 'c70942 010000000000000000',
      'a date': 'd6ff00000000',
    };

    for (const [name, hex] of Object.entries(extensions))
      expect(unpack(Buffer.from(hex.replaceAll(' ', ''), 'hex')), name).to.equal(undefined);
  });
});
