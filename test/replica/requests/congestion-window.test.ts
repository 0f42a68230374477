import { expect } from 'chai';
import { CongestionWindow } from '../../../src/replica/requests/congestion-window.ts';

describe('replica: commands on their way', () => {
  /**
   * How many may be on their way after ten rounds that take `latencyMs`, if each command has 500 ms. `leastMs`: the
   * shortest time of an answer, if there was any.
   */
  const allowed = (latencyMs: number, leastMs: number | undefined): number => {
    let nowMs = 0;
    const window = new CongestionWindow({ monotonicMs: () => nowMs }, 1000);
    const bytes = new Uint8Array(100);
    if (leastMs !== undefined) {
      nowMs = leastMs;
      window.hear(0);
    }
    let count = 0;
    for (let round = 0; round < 10; round++) {
      const sinceMs = nowMs;
      for (count = 0; !window.isFull; count++) window.add(bytes);
      nowMs += latencyMs;
      for (let i = 0; i < count; i++) window.free(bytes, sinceMs, sinceMs + 500);
    }
    return count;
  };

  it('are few while answers leave clients little time, but not over a link that is always so long', () => {
    expect(allowed(300, 10)).to.be.below(200);
    expect(allowed(300, 300)).to.be.above(2000);
  });

  it('are few while a new leader answers none', () => {
    expect(allowed(500, undefined)).to.be.below(200);
  });
});
