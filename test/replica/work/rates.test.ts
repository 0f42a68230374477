import { expect } from 'chai';
import { simulate } from '../../../sim/testing/index.ts';

describe('leader: a queue with a rate and a backlog @slow', () => {
  for (const rate of [{ count: 9 }, { count: 100 }, { count: 20, burst: 1 }, { count: 100, burst: 1 }, { count: 100, burst: 4 }])
    it(`starts ${rate.count} tasks a second with ${rate.burst ?? 'the default'} as its burst`, () =>
      simulate({ seed: 1, faults: 'none', pictures: false }, async ({ client, worker, run }) => {
        let starts = 0;
        worker({ concurrency: 20 }).onTask('call', () => Promise.resolve(starts++));
        await client.queues.set('default', { rate: { ...rate, perMs: 1000 } });
        await client.tasks.submitAll(Array.from({ length: 3 * rate.count }, () => ({ type: 'call' })));
        await run(500);
        const before = starts;

        await run(2000);

        expect((starts - before) / 2).to.be.closeTo(rate.count, rate.count / 10);
      }));
});
