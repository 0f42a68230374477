import { expect } from 'chai';
import { compared } from '../tools/compare.ts';

describe('bench:compare', () => {
  const row = (load: string, opsPerSecond: number, failed = 0) => ({ load, outstanding: 256, opsPerSecond, p99Ms: 1, failed });

  it('pairs rows by what they measure, and names it', () => {
    const before = [row('reads', 100), row('writes', 10)];
    const now = [row('http', 1), row('writes', 20), row('reads', 50)];

    const figures = compared([[before, now]]);

    expect(figures.map(({ what, ratio }) => [what, ratio])).to.deep.equal([
      ['reads, 256 in flight', 0.5],
      ['256 in flight', 2],
    ]);
  });

  it('fails if there is nothing to compare, or calls have failed', () => {
    expect(() => compared([[[], []]])).to.throw('prints no rate');
    expect(() => compared([[[row('reads', 1)], [row('reads', 9, 3)]]])).to.throw('3 calls have failed');
  });
});
