import { expect } from 'chai';
import { BusyWriters } from '../../src/gossip/busy-writers.ts';
import { dot, n1, n2 } from './support.ts';

/** n1 sends a batch at each of these times. The batches cover its writes from 101 to 200, 201 to 300, and so on. */
function after(timesMs: readonly number[], count = 64): BusyWriters {
  const writers = new BusyWriters();
  for (const [i, nowMs] of timesMs.entries()) {
    const low = dot(n1, 100 * (i + 1) + 1).counter;
    writers.onBatch({ origin: n1, epoch: 1, low, high: low + 99, stamp: 1, count }, nowMs);
  }
  return writers;
}

const waits = (writers: BusyWriters, has: number, nowMs: number, boot = 1): boolean =>
  writers.isKeepingUp(n1, dot(n1, has, boot).counter, nowMs);

describe('gossip: a busy writer', () => {
  it('has sent two batches of 64 updates or more within a second', () => {
    expect([waits(after([0, 999]), 100, 999), waits(after([0, 1000]), 200, 1000)]).to.deep.equal([true, false]);
    expect([waits(after([0]), 100, 1), waits(after([0, 1], 63), 100, 1)]).to.deep.equal([false, false]);
  });

  it('stays busy for a second after its last batch', () => {
    expect([waits(after([0, 500]), 100, 1499), waits(after([0, 500]), 100, 1500)]).to.deep.equal([true, false]);
  });

  it('is not waited for by a peer that lacks earlier writes, or is in another start', () => {
    expect([waits(after([0, 1]), 99, 1), waits(after([0, 1]), 100, 1, 2)]).to.deep.equal([false, false]);
  });

  it('is waited for until two periods of two seconds have ended', () => {
    const upTo = (lastMs: number): BusyWriters => after([0, 900, 1800, 2000, 2900, 3800, lastMs]);

    expect(waits(upTo(3999), 100, 4000)).to.equal(true);
    expect([waits(upTo(4000), 399, 4000), waits(upTo(4000), 400, 4000)]).to.deep.equal([false, true]);
  });

  it('is forgotten when it leaves', () => {
    const isKeptWith = (member: string): boolean => {
      const writers = after([0, 1]);
      writers.keepOnly((node) => node === member);
      return waits(writers, 100, 1);
    };

    expect([isKeptWith(n1), isKeptWith(n2)]).to.deep.equal([true, false]);
  });
});
