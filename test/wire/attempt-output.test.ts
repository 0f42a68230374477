import { expect } from 'chai';
import * as fc from 'fast-check';
import { maxOutputBytes, maxOutputHeadBytes } from '../../src/state/bounds.ts';
import { AttemptOutput } from '../../src/wire/attempt-output.ts';
import { offsetAfter, pieceOf, textOfPiece } from '../../src/wire/output.ts';

const rangesOf = (output: AttemptOutput) => output.piecesFrom(0).map((piece) => [piece.offset, offsetAfter(piece)]);

describe('wire: the output of an attempt', () => {
  it('joins pieces that come in any order and overlap, and leaves gaps open', async () => {
    const characters = Array.from('aö€😀bc€öd😀efg');
    const place = fc.nat(characters.length);
    const between = (from: number, to: number): string => characters.slice(from, to).join('');

    await fc.assert(
      fc.property(fc.array(fc.tuple(place, place)), (ranges) => {
        const output = new AttemptOutput();
        for (const [from, to] of ranges) if (from < to) output.add(pieceOf(Buffer.byteLength(between(0, from)), between(from, to)));

        const known = characters.map((each, at) => (ranges.some(([from, to]) => from <= at && at < to) ? each : ' ')).join('');
        expect(output.piecesFrom(0).map(textOfPiece)).to.deep.equal(known.split(' ').filter(Boolean));
        expect(output.size).to.equal(Buffer.byteLength(known.replaceAll(' ', '')));
        expect(output.firstMissing(0)).to.equal(Buffer.byteLength(known.split(' ')[0] ?? ''));
      }),
    );
  });

  it('keeps the first 4 MiB and the last 64 KiB, in whole characters', () => {
    const output = new AttemptOutput();

    for (let write = 0; write < 50; write++) output.add(pieceOf(output.end, '€'.repeat(40_000)));

    expect(rangesOf(output)).to.deep.equal([
      [0, maxOutputHeadBytes - 1],
      [6_000_000 - maxOutputBytes + 1, 6_000_000],
    ]);
    expect(textOfPiece(output.pieceFrom(1))).to.equal('€'.repeat((maxOutputBytes - 1) / 3));
  });

  it('ends with an empty piece if its end is lost', () => {
    const output = new AttemptOutput();

    output.add(pieceOf(0, 'one'));
    output.add(pieceOf(50, ''));

    expect(rangesOf(output)).to.deep.equal([
      [0, 3],
      [50, 50],
    ]);
  });
});
