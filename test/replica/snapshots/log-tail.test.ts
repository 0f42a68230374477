import { expect } from 'chai';
import { Pair, voter } from './pair.ts';

describe("node: a follower that is behind the log's tail in memory @slow", () => {
  const keys = 50;
  let pair: Pair;
  beforeEach(() => {
    // Half of the log that makes a snapshot due, and four times the tail.
    pair = new Pair({ snapshotBytes: 2 * keys * 1000 });
    const leader = pair.start(voter, pair.disk);
    pair.pass(5000);
    for (let i = 0; i < keys; i++) {
      leader.requests.submit({ op: 'PutKey', key: `k${i}`, value: 'v'.repeat(1000), ifVersion: undefined }, undefined, 5000, () => {});
      pair.pass(10);
    }
    pair.pass(5000);
  });

  it('costs no read while it is down', () => {
    expect(pair.disk.entryReads).to.equal(0);
  });

  it('gets the entries from the store', () => {
    const joined = pair.startLearner();
    pair.pass(5000);

    expect(joined.state.keys.size).to.equal(keys);
    expect(joined.counters.snapshotsInstalled).to.equal(0);
    expect(pair.disk.entryReads).to.equal(1);
  });

  it('gets a snapshot of the state in memory if the disk has lost them', () => {
    pair.disk.isLogRotten = true;

    const joined = pair.startLearner();
    pair.pass(5000);

    expect(pair.fatal).to.deep.equal([]);
    expect(joined.state.keys.size).to.equal(keys);
    expect(joined.counters.snapshotsInstalled).to.equal(1);
  });

  it('brings the damage to light, so that the leader is repaired', () => {
    pair.disk.isLogRotten = true;

    pair.startLearner();
    pair.pass(5000);

    expect(String(pair.damage)).to.include('an entry is changed');
  });
});
