import { expect } from 'chai';
import { SharedTimer } from '../../../src/client/link/shared-timer.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';

describe('client: the timer of a connection', () => {
  it('is one for all requests that are answered soon', () => {
    let timers = 0;
    const timer = new SharedTimer({ now: () => 0, after: () => (timers++, () => {}) });

    for (let i = 0; i < 1000; i++) timer.after(10_000, () => {})();

    expect(timers).to.equal(1);
  });

  it('runs each job at its time, unless it was cancelled', async () => {
    const time = new MemoryCluster();
    const timer = new SharedTimer(time);
    const ran: number[] = [];
    const after = (ms: number) => timer.after(ms, () => ran.push(time.now()));

    after(1000);
    after(900)();
    await time.run(100);
    after(10);
    after(300);
    time.after(600, after(700));
    await time.run(2000);

    expect(ran).to.deep.equal([110, 400, 1000]);
  });
});
