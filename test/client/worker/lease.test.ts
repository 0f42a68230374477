import { expect } from 'chai';
import { WorkerLease } from '../../../src/client/worker/lease.ts';

function renewed(leaseMs: number, ttlMs: number, answeredMs = 0): WorkerLease {
  const lease = new WorkerLease(leaseMs, ttlMs, 0);
  lease.onRenewed(leaseMs, 0, answeredMs);
  return lease;
}

function lapseMs(lease: WorkerLease): number {
  let ms = 0;
  while (lease.lapseAt(ms) === undefined) ms++;
  return ms;
}

describe('client: a renewed task', () => {
  it('is held for 90 % of its lease, and for no more than 80 % of the time to live', () => {
    expect([500, 900, 1000, 2000].map((leaseMs) => lapseMs(renewed(leaseMs, 1000)))).to.deep.equal([450, 800, 800, 800]);
  });

  it('outlasts an outage of half of its lease, if that is as long as the time to live', () => {
    const lease = renewed(1000, 1000);

    expect(lapseMs(lease) - lease.intervalMs).to.be.at.least(500);
  });

  it('gains no time from a late answer, and begins no handler after one', () => {
    const lease = renewed(1000, 1000, 700);

    expect([lapseMs(lease), lease.allowsStart(false, 700)]).to.deep.equal([800, false]);
  });

  it('gains no time from a short pause of the process', () => {
    const lease = renewed(1000, 1000);

    lease.onPause(200, 750);

    expect(lapseMs(lease)).to.equal(800);
  });

  it('has 3 s to be confirmed after a long pause, however many follow', () => {
    const lease = renewed(1000, 1000);

    lease.onPause(5000, 5000);
    lease.onPause(2000, 7000);

    expect(lapseMs(lease)).to.equal(8000);
  });

  it('is confirmed only by a renewal from after the pause', () => {
    const lease = renewed(1000, 1000);
    lease.onPause(5000, 5000);

    lease.onRenewed(1000, 0, 5001);
    const afterOld = [lapseMs(lease), lease.isDue({ is: 'running', sinceMs: 0 }, false, 5001)];
    lease.onRenewed(1000, 5050, 5051);

    expect([...afterOld, lapseMs(lease)]).to.deep.equal([8000, true, 5850]);
  });
});
