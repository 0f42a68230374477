import { expect } from 'chai';
import { CommitTimes } from '../../../src/replica/leader/replication.ts';

describe('replica: lag in time', () => {
  it('is the age of the first committed entry that a member lacks', () => {
    const times = new CommitTimes();
    times.note(10, 1000);
    times.note(10, 1500);
    times.note(12, 2000);

    expect([0, 9, 10, 11, 12].map((match) => times.ageAfter(match, 5000))).to.deep.equal([4000, 4000, 3000, 3000, 0]);
  });

  it('is overstated by a sixteenth at most, however many entries have followed', () => {
    const times = new CommitTimes();
    const last = 100_000;
    for (let index = 1; index <= last; index++) times.note(index, 10 * index);

    for (const lacks of [1, 700, 30_000, 90_000, 99_990]) {
      const ageMs = 10 * (last - lacks);
      expect(times.ageAfter(lacks - 1, 10 * last)).to.be.within(ageMs, ageMs * (17 / 16));
    }
  });
});
