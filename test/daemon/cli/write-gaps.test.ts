import { expect } from 'chai';
import { WriteGaps } from '../../../daemon/cli/write-gaps.ts';

function after(...writesMs: number[]): WriteGaps {
  const pauses = new WriteGaps(100, 0);
  for (const atMs of writesMs) pauses.onWritten(atMs);
  return pauses;
}

describe('pauses between acknowledged writes', () => {
  it('cost the longest one, however short it is', () => {
    expect(after(10, 90, 100).at(105)).to.deep.equal({ longestMs: 80, downMs: 80 });
  });

  it('cost nothing if they are all usual, and no fault had to cause one', () => {
    const pauses = new WriteGaps(100, 0, false);
    pauses.onWritten(80);

    expect(pauses.at(90)).to.deep.equal({ longestMs: 80, downMs: 0 });
  });

  it('add up if they are longer than usual', () => {
    expect(after(300, 400, 900).at(910)).to.deep.equal({ longestMs: 500, downMs: 800 });
  });

  it('count while they last, so that a budget is spent without another write', () => {
    expect(after(300).at(1300)).to.deep.equal({ longestMs: 1000, downMs: 1300 });
  });
});
