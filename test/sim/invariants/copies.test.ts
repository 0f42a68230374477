import { expect } from 'chai';
import { OneCopy } from '../../../sim/invariants/copies.ts';
import { calmPlan } from '../../../sim/plan/plan.ts';
import { appliedCommand, node } from './support.ts';

/** A node answers a write after this time, and the log gets so many copies of it. */
const logging =
  (copies: number, waitedMs: number, { isLeader = false, lastTerm = 1 } = {}) =>
  (): void => {
    let nowUs = 0;
    let term = 1;
    const invariant = new OneCopy({ ...calmPlan, watch: 'off' }, { nowUs: () => nowUs, hadLiars: () => false });
    const answered = invariant.submitting('put a', isLeader, () => [term]);
    nowUs = 1000 * waitedMs;
    term = lastTerm;
    answered();
    nowUs += 60_000_000;
    for (let index = 1; index <= copies; index++)
      invariant.onCommand(node({}), appliedCommand(index, { op: 'PutKey', key: 'k', value: 'a', ifVersion: undefined }, [], { seq: 1 }));
  };

describe('invariants: one-copy', () => {
  it('allows a follower one more copy after each pause, which doubles', () => {
    expect(logging(2, 900)).to.throw('one-copy');
    expect(logging(2, 1000)).not.to.throw();
    expect(logging(3, 2900)).to.throw('one-copy');
    expect(logging(3, 3000)).not.to.throw();
  });

  it('allows a leader none, unless its term has ended', () => {
    expect(logging(2, 3000, { isLeader: true })).to.throw('one-copy');
    expect(logging(2, 10, { isLeader: true, lastTerm: 2 })).not.to.throw();
  });
});
