import { expect } from 'chai';
import { nodeId } from '../../../src/core/ids.ts';
import { HigherTermFilter } from '../../../src/replica/liars/higher-term-filter.ts';

const n1 = nodeId('n1');
const n2 = nodeId('n2');

/** The seconds in which a leader stands again for a node that names later terms all the time. */
const dueIn = (isVoter: boolean, seconds: number): number[] => {
  const terms = new HigherTermFilter(1000);
  return Array.from({ length: seconds }, (_, second) => second).filter((second) => terms.isDue(n1, isVoter, second * 1000));
};

describe('replica: nodes that name later terms', () => {
  it('make the leader stand again only after pauses that double up to ten minutes', () => {
    expect(dueIn(true, 2300)).to.deep.equal([2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 1624, 2224]);
  });

  it('wait for ten minutes if they never had a vote, because they may be stuck in a later term', () => {
    expect(dueIn(false, 1300)).to.deep.equal([600, 1200]);
  });

  it('wait no longer than at first while an entry is not committed, because the leader may need them', () => {
    const dueWith = (commitIndex: (second: number) => number, isVoter = true): number[] => {
      const terms = new HigherTermFilter(1000);
      return Array.from({ length: 12 }, (_, second) => second).filter((second) => {
        terms.watch({ commitIndex: commitIndex(second), lastIndex: second + 1 }, second * 1000);
        return terms.isDue(n1, isVoter, second * 1000);
      });
    };

    expect(dueWith(() => 0)).to.deep.equal([1, 3, 5, 7, 9, 11]);
    expect(dueWith(() => 0, false)).to.deep.equal([]);
    expect(dueWith((second) => second)).to.deep.equal([2, 4, 8]);
  });

  it('end its term if enough voters do it within an election timeout', () => {
    const terms = new HigherTermFilter(1000);

    expect(terms.areNamedBy(n1, 2, 51_000)).to.equal(false);
    expect(terms.areNamedBy(n1, 2, 51_100)).to.equal(false);
    expect(terms.areNamedBy(n2, 2, 51_200)).to.equal(true);
    expect(terms.areNamedBy(n2, 2, 53_000)).to.equal(false);
  });

  it('need no others in a cluster that tolerates no liar', () => {
    expect(new HigherTermFilter(1000).areNamedBy(n1, 1, 0)).to.equal(true);
  });
});
