import { expect } from 'chai';
import { CronDates } from '../../src/tasks/cron.ts';

describe('tasks: the dates of a cron pattern', () => {
  // 1 January 2027 is a Friday.
  for (const [cron, expected] of [
    ['0/5 * * * *', ['01-01T00:05:00', '01-01T00:10:00']],
    ['10/30 * * * * *', ['01-01T00:00:10', '01-01T00:00:40']],
    ['0 3,20/2 * * *', ['01-01T03:00:00', '01-01T20:00:00', '01-01T22:00:00', '01-02T03:00:00']],
    ['0 0 1 FEB/5 *', ['02-01T00:00:00', '07-01T00:00:00', '12-01T00:00:00']],
    ['0 0 * * MON/2', ['01-04T00:00:00', '01-06T00:00:00', '01-08T00:00:00']],
    ['10-20/10 * * * *', ['01-01T00:10:00', '01-01T00:20:00', '01-01T01:10:00']],
  ] as const)
    it(`of ${cron} are those of Kubernetes`, () => {
      const dates = new CronDates({ cron, tz: 'UTC' });
      let ts = Date.UTC(2027, 0, 1);

      const found = expected.map(() => new Date((ts = dates.after(ts) ?? 0)).toISOString().slice(5, 19));

      expect(found).to.deep.equal(expected);
    });
});
