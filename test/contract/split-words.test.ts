import { expect } from 'chai';
import { pauseScope } from '../../src/contract/split-words.ts';

const scopeOf = (states: Readonly<Record<number, string>>): string =>
  pauseScope(Object.entries(states).map(([atMs, state]) => ({ kind: 'state', state, atMs: Number(atMs) })));

describe('contract: for whom writes paused', () => {
  it('is the whole cluster in an even split, although the node has missed its neighbour for a moment', () => {
    const states = { 0: 'no_quorum', 3000: 'minority', 3500: 'no_quorum', 9000: 'healing' };

    expect(scopeOf(states)).to.equal('while no side had a majority');
  });

  it('is the node alone if it was on the small side, also while it still is', () => {
    expect(scopeOf({ 0: 'no_quorum', 400: 'minority', 9000: 'healing' })).to.equal('at this node, which reached no majority');
    expect(scopeOf({ 0: 'no_quorum', 400: 'minority' })).to.equal('at this node, which reached no majority');
    expect(scopeOf({ 0: 'majority', 9000: 'healing' })).to.equal('at this node');
  });
});
