import { expect } from 'chai';
import { encodeFrame } from '../../../src/wire/frames.ts';
import { learner, Pair, voter } from '../snapshots/pair.ts';

describe('replica: questions that cost a leader much', () => {
  it('takes no snapshots for an index that its log has not reached', () => {
    const pair = new Pair({ snapshotBytes: 1e9 });
    const leader = pair.start(voter, pair.disk);
    pair.pass(3000);

    leader.onFrame(learner, encodeFrame(7, { kind: 'ask', questions: [{ id: 1, question: { kind: 'state', index: 2 ** 50, chunk: 0 } }] }));
    for (let i = 0; i < 10; i++) {
      leader.requests.submit({ op: 'PutKey', key: 'k', value: '', ifVersion: undefined }, undefined, 5000, () => {});
      pair.pass(20);
    }

    expect(leader.counters.snapshotsTaken).to.equal(0);
  });
});
