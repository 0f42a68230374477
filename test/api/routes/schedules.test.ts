import { expect } from 'chai';
import { versionWith } from '../../../src/core/state-rules.ts';
import { localNode } from '../../support/api/local-node.ts';

describe('api: a schedule with a step from one value', () => {
  for (const [version, kept] of [
    [versionWith.openCronSteps - 1, '2-59/5 * * * *'],
    [versionWith.openCronSteps, '2/5 * * * *'],
  ] as const)
    it(`is kept as ${kept} at state version ${version}`, async () => {
      const node = await localNode({}, undefined, version);
      const body = JSON.stringify({ cron: '2/5 * * * *', task: { type: 't' } });

      const answer = await fetch(`${node.base}/v1/schedules/s`, { method: 'PUT', body });
      const schedule = Object(await answer.json());
      await node.stop();

      expect(schedule.cron).to.equal(kept);
      expect(schedule.nextAt).to.match(/:\d[27]:00\.000Z$/);
    });
});
