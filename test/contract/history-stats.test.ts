import { expect } from 'chai';
import { EndCounts } from '../../src/api/past/end-counts.ts';
import { causeOf } from '../../src/contract/cause.ts';
import { sumOfStats } from '../../src/contract/stats-sums.ts';
import type { Task } from '../../src/tasks/task.ts';
import { WorkLog } from '../support/state/work-log.ts';

describe('contract: the cause of a failure', () => {
  for (const [error, cause] of [
    ['no customer 00037 in "spring list"', 'no customer … in …'],
    ['HTTP 429 from https://shop.example/a?b=1 after 1.5s', 'HTTP 429 from … after …'],
    ["exit 2: can't open /tmp/a/b.csv\n  for ann@shop.example", "exit 2: can't open … for …"],
    ["ValueError('request 7f3c-9a is late')", "ValueError('request … is late')"],
    ['\u001b[31mrefused\u001b[0m', 'refused'],
    [' ', 'failed'],
  ])
    it(`is ${cause}`, () => expect(causeOf(error, 'failed')).to.equal(cause));

  it('is not the error of an earlier attempt', () => expect(causeOf('broken', 'lease_expired')).to.equal('lease expired'));
});

describe('contract: the figures of ended tasks', () => {
  it('are the same in one answer as in the sum of its pages', () => {
    const log = new WorkLog();
    for (const id of ['a', 'b', 'c']) {
      log.submit(id);
      log.later(100);
      log.starts(id);
      log.later(400);
      log.complete(id, { usd: 0.1 });
      log.failNew(`not-${id}`);
    }
    const statsOf = (tasks: readonly Task[]) => {
      const counts = new EndCounts({ by: 'state', stepMs: 1000 });
      for (const task of tasks) counts.add(task, task.endedTs ?? 0);
      return counts.view();
    };
    const all = [...log.state.tasks].toReversed();

    const whole = statsOf(all);

    expect(whole.total).to.deep.include({ succeeded: 3, dead: 3, ran: 6, waitedMs: 300, durationMs: 1200, usage: { usd: 0.3 } });
    expect(whole.groups.map(({ key, dead }) => `${key} ${dead}`)).to.deep.equal(['dead 3', 'succeeded 0']);
    expect(whole.buckets.map(({ succeeded }) => succeeded)).to.deep.equal([1, 2]);
    expect(whole.causes[0]).to.include({ cause: 'broken', count: 3, task: 'not-c' });
    expect(sumOfStats(all.map((task) => statsOf([task])))).to.deep.equal(whole);
  });
});
