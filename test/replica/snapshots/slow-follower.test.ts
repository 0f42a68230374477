import { expect } from 'chai';
import { Pair, voter } from './pair.ts';

describe('replica: a follower that applies more slowly than the cluster writes @slow', () => {
  it('keeps a bounded backlog and a short log, and catches up when it is fast again', () => {
    const pair = new Pair({ snapshotBytes: 50_000 });
    const leader = pair.start(voter, pair.disk);
    const follower = pair.startLearner();
    pair.pass(3000);
    pair.learnerLagMs = 200;
    let mostWaiting = 0;

    for (let step = 0; step < 400; step++) {
      for (let key = 0; key < 150; key++)
        leader.requests.submit({ op: 'PutKey', key: `k${key}`, value: 'x'.repeat(60), ifVersion: undefined }, undefined, 5000, () => {});
      pair.pass(10);
      mostWaiting = Math.max(mostWaiting, follower.raft.commitIndex - follower.appliedIndex);
    }
    const { snapshotsTaken } = follower.counters;
    pair.learnerLagMs = 0;
    pair.pass(3000);

    expect(leader.appliedIndex).to.be.above(60_000);
    expect(mostWaiting).to.be.below(15_000);
    expect(snapshotsTaken).to.be.above(0);
    expect(follower.appliedIndex).to.equal(leader.appliedIndex);
    expect(pair.fatal).to.deep.equal([]);
  });

  it('shortens its log early if its disk is almost full', () => {
    const pair = new Pair({ snapshotBytes: 1e6 });
    const leader = pair.start(voter, pair.disk);
    const follower = pair.startLearner();
    pair.pass(3000);
    pair.learnerLagMs = 100;

    for (let step = 0; step < 60; step++) {
      pair.isLearnerShort = step >= 30;
      for (let key = 0; key < 250; key++)
        leader.requests.submit({ op: 'PutKey', key: `k${key}`, value: 'x'.repeat(60), ifVersion: undefined }, undefined, 5000, () => {});
      pair.pass(10);
    }

    expect(follower.appliedIndex).to.be.below(follower.raft.commitIndex);
    expect(follower.counters.snapshotsTaken).to.equal(1);
  });

  it('takes a snapshot that is asked for, or that replaces a wrong one, although its backlog never ends', () => {
    const pair = new Pair({ snapshotBytes: 1e9 });
    const leader = pair.start(voter, pair.disk);
    const follower = pair.startLearner();
    pair.pass(3000);
    pair.learnerLagMs = 100;
    const write = (): void => {
      for (let step = 0; step < 30; step++) {
        for (let key = 0; key < 250; key++)
          leader.requests.submit({ op: 'PutKey', key: `k${key}`, value: 'x', ifVersion: undefined }, undefined, 5000, () => {});
        pair.pass(10);
      }
    };
    write();
    const wanted = follower.appliedIndex + 2000;
    let given = 0;

    follower.freshSnapshot(wanted, (meta) => {
      given = meta?.index ?? 0;
    });
    write();
    expect(given).to.be.at.least(wanted);
    expect(follower.counters.snapshotsTaken).to.equal(1);

    follower.snapshots.renew();
    write();
    expect(follower.counters.snapshotsTaken).to.equal(2);
    expect(pair.fatal).to.deep.equal([]);
  });
});
