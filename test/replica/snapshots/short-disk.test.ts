import { expect } from 'chai';
import { Pair, voter } from './pair.ts';

describe('node: a leader whose disk is almost full @slow', () => {
  it('lets a follower on a slow link have a whole snapshot before it takes the next one', () => {
    const pair = new Pair({ snapshotBytes: 1e6, chunkBytes: 20_000 });
    const leader = pair.start(voter, pair.disk);
    const write = (key: string, value: string): void =>
      leader.requests.submit({ op: 'PutKey', key, value, ifVersion: undefined }, undefined, 5000, () => {});
    pair.pass(3000);
    for (let i = 0; i < 60; i++) write(`large ${i}`, ''.padEnd(10_000));
    pair.pass(1000);
    pair.isDiskShort = true;
    pair.bytesPerMs = 40;

    const joined = pair.startLearner();
    for (let i = 0; i < 40; i++) {
      write('small', `${i}`);
      pair.pass(1000);
    }

    expect(pair.fatal).to.deep.equal([]);
    expect(joined.counters.snapshotsInstalled).to.equal(1);
    expect(joined.state.keys.get('small')?.value).to.equal('39');
  });
});
