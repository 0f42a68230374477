import { expect } from 'chai';
import { agentId, taskId } from '../../src/core/ids.ts';
import { CronDates } from '../../src/tasks/cron.ts';
import { reasonsOf } from '../../src/tasks/gates/explain.ts';
import { textsOf } from '../../src/tasks/handed-texts.ts';
import { budgetWarnings } from '../../src/tasks/usage.ts';
import { settings, work, WorkLog } from '../support/state/work-log.ts';

const hourMs = 3_600_000;
const dayMs = 86_400_000;

function succeed(log: WorkLog, id: string, fields?: Parameters<WorkLog['submit']>[1], usage?: Record<string, number>) {
  log.submit(id, fields);
  log.starts(id);
  log.complete(id, usage);
}

/** The node restarts meanwhile, and ticks only if it sees a need. */
function sleep(log: WorkLog, ms: number) {
  log.later(ms);
  log.restore();
  while ((log.state.nextDueTs() ?? Infinity) <= log.ts) log.tick();
}

const openAfter = (log: WorkLog, id: string) =>
  log.must({ op: 'OpenGate', task: taskId(id), gate: 'after', open: true, who: undefined, reason: undefined });

describe('state: ended tasks', () => {
  it('stay for seven days, or as long as their queue says', () => {
    const log = new WorkLog();
    log.must(settings('brief', { keepMs: 60_000 }));
    log.must(settings('long', { keepMs: 30 * dayMs }));
    for (const queue of ['long', 'default', 'brief']) succeed(log, queue, { queue });

    const kept = [9 * hourMs, 7 * dayMs, 23 * dayMs].map((ms) => {
      sleep(log, ms);
      return Array.from(log.state.tasks, ({ id }) => id);
    });

    expect(kept).to.deep.equal([['long', 'default'], ['long'], []]);
  });

  it('stay for an hour in state version 5, also before a dead task', () => {
    const log = new WorkLog({}, 5);
    succeed(log, 'fetch');
    log.failNew('build', 'a1', { after: ['fetch'] });

    sleep(log, 2 * hourMs);

    expect(log.refusal({ op: 'RetryTask', task: taskId('build') })).to.equal('unknown_task');
    expect(log.refusal(settings('default', { keepMs: dayMs }))).to.equal('upgrade_unfinished');
  });

  it('stay for the retry of a dead successor, beyond their time and beside many newer ones', () => {
    const log = new WorkLog({ maxTerminal: 4, retentionMs: 1000 });
    succeed(log, 'fetch');
    log.failNew('build', 'a1', { after: ['fetch'] });
    for (let i = 0; i < 10; i++) succeed(log, `other-${i}`);
    sleep(log, 6 * dayMs);

    log.must({ op: 'RetryTask', task: taskId('build') });

    expect(textsOf(log.task(taskId('build')), log.state).after).to.deep.equal([{ id: 'fetch', state: 'succeeded', result: '1' }]);
  });

  it('are not advised to be submitted again after their removal, which would do nothing', () => {
    const log = new WorkLog();
    succeed(log, 'fetch');
    sleep(log, 8 * dayMs);

    expect(log.apply(work('build', { after: ['fetch'] })))
      .to.have.nested.property('failure.detail')
      .that.contains('was removed; leave it out');
  });

  it('take no more than their bound for such retries', () => {
    const log = new WorkLog({ maxTerminal: 4 });

    for (let i = 0; i < 10; i++) {
      succeed(log, `fetch-${i}`);
      log.failNew(`build-${i}`, 'a1', { after: [`fetch-${i}`] });
    }

    expect(log.state.tasks.counts()).to.include({ succeeded: 4, dead: 10 });
  });

  it('can be retried after the removal of a dead predecessor that they had passed over', () => {
    const log = new WorkLog();
    log.failNew('lint');
    log.failNew('build', 'a1', { after: ['lint'], afterFailure: 'run' });
    log.must({ op: 'PurgeTask', task: taskId('lint') });

    log.must({ op: 'RetryTask', task: taskId('build') });
    log.restore();

    expect(log.stateOf('build')).to.equal('pending');
  });
});

describe('state: a failed predecessor', () => {
  it('is passed over, while one that runs is still waited for, also after a repeat', () => {
    const log = new WorkLog();
    log.failNew('unit');
    log.submit('e2e');
    log.starts('e2e');
    log.submit('package', { after: ['unit', 'e2e'] });

    openAfter(log, 'package');
    openAfter(log, 'package');
    const opened = log.stateOf('package');
    log.complete('e2e');

    expect([opened, log.stateOf('package')]).to.deep.equal(['blocked', 'pending']);
  });

  it('is followed back to the first failure for the advice', () => {
    const log = new WorkLog();
    log.failNew('fetch');
    log.submit('build', { after: ['fetch'], afterFailure: 'cancel' });
    log.submit('publish', { after: ['build'] });

    expect(reasonsOf(log.state, log.task(taskId('publish')), log.ts)[0]).to.include({
      next: 'quorate task retry fetch',
      or: 'quorate task open publish --gate after',
    });
  });
});

describe('state: the timeout of an attempt', () => {
  it('counts from each start, fails the attempt, and fences its agent off', () => {
    const log = new WorkLog();
    log.must(settings('default', { task: { attemptTimeoutMs: 5000 } }));
    log.submit('t', { maxAttempts: 2 });
    const hang = () => {
      sleep(log, hourMs);
      log.starts('t');
      log.begin('t');
      sleep(log, 4999);
      const before = log.stateOf('t');
      sleep(log, 1);
      return [before, log.stateOf('t')];
    };

    expect(hang()).to.deep.equal(['running', 'retry_wait']);
    expect(log.refusal({ op: 'CompleteTask', ...log.holding('t'), result: '1' })).to.equal('stale_fence');
    expect(hang()).to.deep.equal(['running', 'dead']);
    expect(log.task(taskId('t')).error).to.contain('timed out after 5 s');
  });

  it('rises with that of the queue when a person retries the task', () => {
    const log = new WorkLog();
    log.failNew('t', 'a1', { attemptTimeoutMs: 2000 });
    log.must(settings('default', { task: { attemptTimeoutMs: hourMs } }));

    log.must({ op: 'RetryTask', task: taskId('t') });

    expect(log.task(taskId('t')).extras?.attemptTimeoutMs).to.equal(hourMs);
  });

  it("is the task's own before its queue's", () => {
    const log = new WorkLog();
    log.must(settings('default', { task: { attemptTimeoutMs: 5000 } }));

    log.submit('t', { attemptTimeoutMs: 9000 });

    expect(log.task(taskId('t')).extras?.attemptTimeoutMs).to.equal(9000);
  });
});

describe('state: a delay beyond the deadline', () => {
  it('is refused for a task and for a schedule', () => {
    const log = new WorkLog();
    const { op, ...task } = work('t', { delayMs: 2000, deadlineMs: 1000 });
    const schedule = { name: 's', cron: '0 2 * * *', tz: 'UTC', overlap: 'skip', missed: 'last', tasks: [task], nextTs: log.ts } as const;

    expect([log.refusal({ op, ...task }), log.refusal({ op: 'PutSchedule', ...schedule })]).to.deep.equal([
      'invalid_argument',
      'invalid_argument',
    ]);
  });
});

describe("state: a budget's unit", () => {
  it('is the same in any case, for reports and for changes', () => {
    const log = new WorkLog();
    log.must(settings('default', { budget: { units: { USD: { limit: 20 } } } }));
    succeed(log, 'first', {}, { usd: 30 });
    log.submit('second');

    const spent = log.gatesOf('second');
    log.must(settings('default', { budget: { units: { usd: { limit: 60 } } } }));

    expect([spent, log.gatesOf('second')]).to.deep.equal([['budget'], []]);
  });

  it('that no worker reports gets a warning', () => {
    const log = new WorkLog();
    log.must(settings('default', { budget: { units: { dollars: { limit: 20 }, TOKENS: { limit: 20 } } } }));
    const warnings = () => budgetWarnings(log.state, log.state.queues.of({ queue: 'default' }));

    expect(warnings()).to.deep.equal([]);
    succeed(log, 't', {}, { usd: 30, tokens: 1 });
    expect(warnings()).to.deep.equal(['the workers of queue default never report dollars, so each task costs the reserve']);
  });
});

describe('state: a reserved file name', () => {
  const reserve = (log: WorkLog, name: string, path: string) => {
    const agent = agentId(name);
    log.join(name);
    log.must({ op: 'ReservePaths', agent, generation: log.index, paths: [path], ttlMs: hourMs, isShared: false, why: undefined });
    return log.state.reservations.of(agent).has(path);
  };

  for (const [one, other, isFree] of [
    ['docs/caf\u00e9.md', 'docs/cafe\u0301.md', false],
    ['app/[id]/page.tsx', 'app/about/page.tsx', true],
    ['app/[id]/page.tsx', 'app/[id]/layout.tsx', true],
    ['app/[...slug]/page.tsx', 'app/[...slug]/**', false],
    ['app/[id]/page.tsx', 'app/**', false],
    ['photo [1].jpg', 'photo [2].jpg', true],
    ['{{name}}/setup.py', 'README.md', true],
    ['lib/[ab].ts', 'lib/b.ts', false],
    ['lib/[a-f].ts', 'lib/[c-d].ts', false],
    ['lib/[!a].ts', 'lib/b.ts', false],
    ['lib/[b*].ts', 'lib/b.ts', false],
    ['lib/{a,b}.ts', 'lib/b.ts', false],
  ] as const)
    it(`${one} ${isFree ? 'leaves room for' : 'conflicts with'} ${other}`, () => {
      const log = new WorkLog();
      const reversed = new WorkLog();

      expect([reserve(log, 'a', one), reserve(log, 'b', other)]).to.deep.equal([true, isFree]);
      expect([reserve(reversed, 'a', other), reserve(reversed, 'b', one)]).to.deep.equal([true, isFree]);
    });

  it('from before the upgrade holds in both Unicode forms', () => {
    const log = new WorkLog({}, 5);
    reserve(log, 'a', 'cafe\u0301');

    log.must({ op: 'SetStateVersion', version: 6 });

    expect(reserve(log, 'b', 'caf\u00e9')).to.equal(false);
  });
});

describe('a schedule when clocks change', () => {
  for (const [cron, runs] of [
    ['0 2 * * *', 1],
    ['0 2,14 * * *', 2],
    ['30 1-2 * * *', 2],
  ] as const)
    for (const day of ['2027-03-28T00:00+01:00', '2027-10-31T00:00+02:00'])
      it(`${cron} runs ${runs} times on ${day.slice(0, 10)}`, () => {
        const dates = new CronDates({ cron, tz: 'Europe/Berlin' });
        const from = Date.parse(day);
        let count = 0;

        for (let ts = dates.after(from); ts !== undefined && ts < from + 22 * hourMs; ts = dates.after(ts)) count++;

        expect(count).to.equal(runs);
      });
});
