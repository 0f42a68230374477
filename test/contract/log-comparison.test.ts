import { expect } from 'chai';
import { drawLogs } from '../../sim/picture/logs.ts';
import { firstDifference, type LogOutline, rangesToShow } from '../../src/contract/log-comparison.ts';

const run = (term: number, from: number, to: number) => ({ term, from, to });
const logOf = (commitIndex: number, ...terms: LogOutline['terms']): LogOutline => ({
  commitIndex,
  lastIndex: terms.at(-1)?.to ?? commitIndex,
  terms,
  replaced: [],
});

const oldLeader = logOf(10, run(1, 1, 12));
const newLeader = logOf(500, run(1, 1, 10), run(2, 11, 500));

describe('contract: the comparison of logs', () => {
  it('finds the first index with two terms, also where a log is compacted', () => {
    expect(firstDifference([oldLeader, newLeader])).to.equal(11);
    expect(firstDifference([oldLeader, logOf(500, run(2, 12, 500))])).to.equal(12);
  });

  it('sees no difference in a log that is only shorter or compacted', () => {
    expect(firstDifference([newLeader, logOf(9, run(1, 1, 9)), logOf(400)])).to.equal(undefined);
  });

  it("shows the old leader's uncommitted entries, however far the others have come", () => {
    expect(rangesToShow([oldLeader, newLeader], 5)).to.deep.equal([
      { from: 10, to: 13 },
      { from: 496, to: 500 },
    ]);
  });

  it('shows the replaced entries after the heal', () => {
    const healed = { ...newLeader, replaced: [run(1, 11, 12)] };

    expect(rangesToShow([healed, newLeader], 5)[0]).to.deep.equal({ from: 10, to: 13 });
  });

  it('shows nothing of empty logs', () => {
    expect(rangesToShow([logOf(0)], 5)).to.deep.equal([]);
    expect(rangesToShow([], 5)).to.deep.equal([]);
  });

  it('draws the uncommitted entries dashed, also in the width of a phone', () => {
    const rows = [oldLeader, newLeader, undefined].map((log, i) => ({ node: `<n${i}>`, log, remark: '' }));

    const svg = drawLogs(rows, 320);

    expect(svg.match(/class="l-open"/g)).to.have.length(2);
    expect(svg).to.contain('index 11: term 1, uncommitted').and.contain('index 500: term 2, committed').and.not.contain('<n');
  });
});
