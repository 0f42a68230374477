import { expect } from 'chai';
import { HybridClock, stampMs } from '../../src/gossip/hybrid-clock.ts';
import { n1, n2 } from './support.ts';

describe('gossip: the hybrid clock', () => {
  it('counts 1,024 steps in a millisecond, and rises although the wall clock stands or goes back', () => {
    const clock = new HybridClock();

    expect([0, 5.9, 5, 2, 7].map((unixMs) => clock.stamp(unixMs))).to.deep.equal([1, 5120, 5121, 5122, 7168]);
    expect([stampMs(6143), stampMs(6144)]).to.deep.equal([5, 6]);
  });

  it('follows a timestamp that is up to half a second ahead, but none beyond, and never goes back for one', () => {
    const clock = new HybridClock();

    const accepted = [600 * 1024, 600 * 1024 + 1, 7].map((stamp) => clock.observe(stamp, 100));

    expect([accepted, clock.stamp(100)]).to.deep.equal([[true, false, true], 600 * 1024 + 1]);
  });

  it("translates a node's timestamps to its own time, once it has heard that node", () => {
    const clock = new HybridClock();

    clock.hear(n1, 9000 * 1024, 50);

    expect([clock.localMs(n1, 8990 * 1024), clock.localMs(n2, 8990 * 1024)]).to.deep.equal([40, undefined]);
  });
});
