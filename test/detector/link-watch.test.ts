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

describe('detector: the watch of one link', () => {
  const judge = { self: nodeId('n1'), score: 0, patience: 1 };
  const newWatch = (): LinkWatch => new LinkWatch(nodeId('n2'), 100, 0);

  /** A watch whose peer has sent a frame every 100 ms until 10 s. */
  function steady(): LinkWatch {
    const watch = newWatch();
    for (let nowMs = 100; nowMs <= 10_000; nowMs += 100) watch.heard(nowMs);
    return watch;
  }

  it('reports each change once: suspect at a closed connection, and down after the probes', () => {
    const watch = steady();

    expect([watch.giveUp(10_010, judge), watch.lost(10_020, judge), watch.lost(10_030, judge)]).to.deep.equal([false, true, false]);
    expect(watch.evidence).to.include({ measure: 'connection', value: 30, bound: 0 });
    expect([watch.giveUp(10_040, judge), watch.lost(10_050, judge), watch.state]).to.deep.equal([true, false, 'down']);
  });

  it('is not lost by probes while only its silence is suspicious', () => {
    const watch = steady();
    watch.judge(10_200, judge);

    expect([watch.giveUp(10_200, judge), watch.state]).to.deep.equal([false, 'suspect']);
  });

  it('does not learn the silence of a failure as an ordinary one', () => {
    const watch = steady();
    watch.judge(15_000, judge);

    watch.heard(15_000);

    expect(watch.isSilent(15_300, 1)).to.equal(true);
  });

  it('learns the longer intervals of a link that stays up', () => {
    const watch = newWatch();

    for (let nowMs = 400; nowMs <= 10_000; nowMs += 400) watch.heard(nowMs);

    expect(watch.isSilent(10_450, 1)).to.equal(false);
  });

  it('does not count the loss of a peer that it had never heard towards flapping, but all later ones', () => {
    const watch = newWatch();

    const states = [1000, 2000, 3000, 4000].map((atMs) => {
      watch.judge(atMs, judge);
      watch.heard(atMs);
      return watch.state;
    });

    expect(states).to.deep.equal(['up', 'up', 'up', 'down']);
    expect([watch.heard(13_999), watch.heard(14_000)]).to.deep.equal([false, true]);
  });
});
