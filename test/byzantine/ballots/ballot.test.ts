import { expect } from 'chai';
import { abstain, bitmapOf, hasBit, isBallotFor, isBitmap, isExpiryFor, withBit } from '../../../src/byzantine/ballots/ballot.ts';
import { expired, split } from '../../../src/byzantine/ballots/witness.ts';
import { proposalFacts, x } from '../../support/votes/byzantine.ts';

describe('byzantine: bitmaps', () => {
  it('have the lowest bit of the first byte first', () => {
    const bitmap = bitmapOf(12, (place) => place === 1 || place > 9);

    expect([bitmap, withBit(bitmap, 8)].map(String)).to.deep.equal(['2,12', '2,13']);
    expect([1, 2, 10, 16].map((place) => hasBit(bitmap, place))).to.deep.equal([true, false, true, false]);
  });

  for (const [length, bytes, isRight] of [
    [8, [255], true],
    [9, [255, 1], true],
    [9, [0, 2], false],
    [9, [1], false],
    [8, [1, 0], false],
  ] as const)
    it(`of ${length} bits ${isRight ? 'may' : 'may not'} be ${bytes.join(', ')}`, () => {
      expect(isBitmap(Uint8Array.from(bytes), length)).to.equal(isRight);
    });
});

describe('byzantine: what belongs to a vote', () => {
  it('is a ballot for its proposal, with a valid choice for every item', () => {
    const ballot = { proposal: proposalFacts.proposal, voter: 3, choices: Uint8Array.of(1, abstain) };
    const changes = [{}, { proposal: x }, { choices: Uint8Array.of(0, 2) }];

    expect(changes.map((fields) => isBallotFor({ ...proposalFacts, items: 2 }, { ...ballot, ...fields }))).to.deep.equal([
      true,
      false,
      false,
    ]);
  });

  it('is an expiry for its proposal and its items, by a member', () => {
    const expiry = { proposal: proposalFacts.proposal, voter: 3, items: Uint8Array.of(1) };
    const changes = [{}, { proposal: x }, { voter: 4 }, { items: Uint8Array.of(2) }];

    expect(changes.map((fields) => isExpiryFor(proposalFacts, { ...expiry, ...fields }))).to.deep.equal([true, false, false, false]);
  });

  it('has the bytes that certificates of all releases have for an abstention, a split and an expiry', () => {
    expect([abstain, split, expired]).to.deep.equal([254, 254, 255]);
  });
});
