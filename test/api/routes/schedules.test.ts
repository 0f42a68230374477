import { expect } from 'chai';
import { localNode } from '../../support/api/local-node.ts';

describe('api: a schedule with a step from one value', () => {
  it('is kept as it was given', async () => {
    const node = await localNode();
    const body = JSON.stringify({ cron: '2/5 * * * *', task: { type: 't' } });

    const answer = await fetch(`${node.base}/v1/schedules/s`, { method: 'PUT', body });
    const schedule = Object(await answer.json());
    await node.stop();

    expect(schedule.cron).to.equal('2/5 * * * *');
    expect(schedule.nextAt).to.match(/:\d[27]:00\.000Z$/);
  });
});
