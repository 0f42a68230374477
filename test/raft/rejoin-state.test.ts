import { expect } from 'chai';
import { confirmedLoss, rejoinCodeOf, rejoinStateOf, uncertainLoss } from '../../src/raft/rejoin-state.ts';

describe('raft: the code of a rejoin state', () => {
  // Stores and peers of every release have these numbers.
  for (const [code, state] of [
    [-(2 ** 47), { kind: 'lost-log', nonce: 2 ** 47 }],
    [-1, { kind: 'lost-log', nonce: 1 }],
    [0, { kind: 'whole' }],
    [1, { kind: 'lost-disk', nonce: 1 }],
    [2 ** 47 - 1, { kind: 'lost-disk', nonce: 2 ** 47 - 1 }],
    [2 ** 47, { kind: 'maybe-new', nonce: 0 }],
    [2 ** 47 + 2 ** 46 - 1, { kind: 'maybe-new', nonce: 2 ** 46 - 1 }],
    [2 ** 47 + 2 ** 46, { kind: 'empty-volume', nonce: 0 }],
    [Number.MAX_SAFE_INTEGER, { kind: 'empty-volume', nonce: Number.MAX_SAFE_INTEGER - 2 ** 47 - 2 ** 46 }],
  ] as const)
    it(`is ${code} for ${Object.values(state).join(' ')}`, () => {
      expect(rejoinStateOf(code)).to.deep.equal(state);
      expect(rejoinCodeOf(state)).to.equal(code);
    });

  it('keeps the kind of an uncertain loss, however large the nonce is', () => {
    expect(rejoinStateOf(uncertainLoss('maybe-new', 2 ** 46 + 5))).to.deep.equal({ kind: 'maybe-new', nonce: 5 });
  });

  it('says lost-disk once an uncertain loss is confirmed', () => {
    expect(confirmedLoss({ kind: 'maybe-new', nonce: 5 })).to.deep.equal({ kind: 'lost-disk', nonce: 5 });
    expect(confirmedLoss({ kind: 'empty-volume', nonce: 5 })).to.deep.equal({ kind: 'lost-disk', nonce: 2 ** 46 + 5 });
  });

  it('names no loss if a dishonest leader has written no number', () => {
    expect(rejoinStateOf(Number.NaN)).to.deep.equal({ kind: 'whole' });
  });
});
