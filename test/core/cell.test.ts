import { crc32 } from 'node:zlib';
import { expect } from 'chai';
import { cellOf, cellOfKey, cellOfSubmission, cellsFrom, drawnId, hashedPart } from '../../src/core/cell.ts';
import { permitKey } from '../../src/core/permit.ts';

describe('core: cells', () => {
  it("is the CRC-32 of an id's UTF-8, modulo the cells", () => {
    for (const id of ['', 'a', '123456789', 'sessions/alice', 'grüße', 'a😀b']) expect(cellOf(id, 2 ** 32), id).to.equal(crc32(id));
  });

  it('hashes only the first part in braces, unless that is empty', () => {
    const parts = ['{a}b', 'x{a}{b}', '{}a{b}', 'a{b', 'a}b{', '{{a}}'].map(hashedPart);

    expect(parts).to.deep.equal(['a', 'a', '{}a{b}', 'a{b', 'a}b{', '{a']);
  });

  it('draws an id for each cell, and one that shares the part of its predecessors', () => {
    const cells = cellsFrom(0, 64);

    expect(cells.map((number) => cellOf(drawnId('f00', { number, of: 64 }), 64))).to.deep.equal(cells);
    expect(drawnId('f00', { number: 0, of: 2 }, ['x{job}1'])).to.equal('{job}f00');
  });

  it('places a submission by its id, else its predecessors, else its idempotency key, else where it arrives', () => {
    const own = { number: 7, of: 64 };

    expect(cellOfSubmission({ id: 'a' }, 'k', own)).to.equal(cellOf('a', 64));
    expect(cellOfSubmission({ after: ['b'] }, 'k', own)).to.equal(cellOf('b', 64));
    expect(cellOfSubmission({}, 'k', own)).to.equal(cellOf('k', 64));
    expect(cellOfSubmission({}, undefined, own)).to.equal(7);
  });

  it('leaves each cell its own permit to restart', () => {
    expect([0, 1].map((number) => cellOfKey(permitKey, { number, of: 2 }))).to.deep.equal([0, 1]);
  });
});
