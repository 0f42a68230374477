import { expect } from 'chai';
import { nodeId } from '../../src/core/ids.ts';
import { type LinkState, LinkWatch } from '../../src/detector/link-watch.ts';

/** The state of a link that was lost at these times, and heard again 100 ms after each. */
function stateAfter(...lossesMs: readonly number[]): LinkState {
  const judge = { self: nodeId('n1'), score: 0, patience: 1 };
  const watch = new LinkWatch(nodeId('n2'), 100, 0);
  watch.heard(0);
  for (const atMs of lossesMs) {
    watch.lost(atMs, judge);
    watch.giveUp(atMs, judge);
    watch.heard(atMs + 100);
  }
  return watch.state;
}

describe('detector: a link that is lost three times in ten seconds', () => {
  it('is back at once if those were two splits, and a relapse in the heal of one', () => {
    expect([stateAfter(1000, 2500, 9500), stateAfter(1000, 9000, 10_500)]).to.deep.equal(['up', 'up']);
  });

  it('is held if it had no rest between them', () => {
    expect(stateAfter(1000, 5000, 9000)).to.equal('down');
  });
});
