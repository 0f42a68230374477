import { mock } from 'node:test';
import { expect } from 'chai';
import { Cron } from 'croner';
import { defined } from '../../../src/core/assert.ts';
import { ScheduleTrigger } from '../../../src/replica/leader/schedule-trigger.ts';
import type { Command, CommandOf } from '../../../src/state/commands.ts';
import { CronDates } from '../../../src/tasks/cron.ts';
import { settings, work, WorkLog } from '../../support/state/work-log.ts';

const hourMs = 3_600_000;

function scheduled(fields: Partial<CommandOf<'PutSchedule'>> = {}, from = '2026-12-18T00:30Z') {
  const log = new WorkLog();
  log.ts = Date.parse(from);
  const schedule = { op: 'PutSchedule', name: 's', cron: '0 * * * *', tz: 'UTC', overlap: 'queue', missed: 'last', ...fields } as const;
  const put = () => log.must({ ...schedule, tasks: [work('s')], nextTs: new CronDates(schedule).after(log.ts) });
  put();
  const scheduleTrigger = new ScheduleTrigger();
  /** Lets time pass at once, and then lets the leader work. Returns the ids of all tasks. */
  const pass = (ms: number): readonly string[] => {
    log.later(ms);
    for (let maintain = 0; maintain < 9; maintain++)
      scheduleTrigger.maintain(log.state.schedules.values(), log.ts, (command) => log.apply(command).index);
    return [...log.state.tasks].map(({ id }) => id);
  };
  return { log, pass, put };
}

describe('replica: schedules', () => {
  it('build no date format and parse no pattern for a further date', () => {
    const { pass } = scheduled({ tz: 'Europe/Berlin' });
    pass(hourMs);
    const formats = mock.method(Intl, 'DateTimeFormat');
    const searches = mock.method(Cron.prototype, 'nextRun');

    const ids = Array.from({ length: 20 }, () => pass(hourMs)).at(-1);
    const parsed = new Set(searches.mock.calls.map((call) => call.this));
    const built = formats.mock.callCount();
    mock.reset();

    expect([ids?.length, built]).to.deep.equal([21, 0]);
    expect(parsed.size).to.be.within(1, 2);
  });

  it('submit one task for each date, also if two leaders fire it', () => {
    const { log, pass } = scheduled();
    expect(pass(hourMs / 2 - 1)).to.deep.equal([]);
    log.later(1);
    const proposed: Command[] = [];

    for (const leader of [new ScheduleTrigger(), new ScheduleTrigger()])
      for (let maintain = 0; maintain < 2; maintain++)
        leader.maintain(log.state.schedules.values(), log.ts, (command) => proposed.push(command));

    expect(proposed.map((command) => log.apply(command).ok)).to.deep.equal([true, false]);
    log.restore();
    expect(pass(hourMs)).to.deep.equal(['s@2026-12-18T01:00Z', 's@2026-12-18T02:00Z']);
    expect(log.gatesOf('s@2026-12-18T02:00Z'), 'it runs after the first').to.deep.equal(['key']);
  });

  it('make no task during a pause, which outlasts a new setting and a snapshot, and make up for none', () => {
    const { log, pass, put } = scheduled({ missed: 'all' });

    log.must({ op: 'PauseSchedule', schedule: 's', paused: true });
    put();
    log.restore();
    expect(pass(2 * hourMs)).to.deep.equal([]);
    log.must({ op: 'PauseSchedule', schedule: 's', paused: false });

    expect(pass(hourMs)).to.deep.equal(['s@2026-12-18T03:00Z']);
    expect(log.refusal({ op: 'PauseSchedule', schedule: 'other', paused: true })).to.equal('not_found');
  });

  for (const queue of ['default', undefined])
    it(`say why they skip a date, and are rejected, if their ${queue === undefined ? 'routed' : 'named'} queue is for another swarm`, () => {
      const { log, pass } = scheduled();
      const put = {
        ...defined(log.state.schedules.get('s'), 'it was set'),
        op: 'PutSchedule',
        tasks: [work('s', { swarm: 'red', queue })],
      } as const;
      log.must(put);
      log.must(settings('default', { swarm: 'green' }));

      pass(hourMs);

      expect(log.refusal(put)).to.equal('invalid_argument');
      expect(log.events.at(-1)).to.include({ change: 'skipped', reason: 'queue default is for the swarm green, and the task is for red' });
    });

  for (const [missed, hours] of [
    ['last', ['03']],
    ['all', ['01', '02', '03']],
    ['none', []],
  ] as const)
    it(`submit ${missed} of the dates that were missed`, () => {
      const { log, pass } = scheduled({ missed });

      expect(pass(3 * hourMs)).to.deep.equal(hours.map((hour) => `s@2026-12-18T${hour}:00Z`));
      expect(log.state.schedules.get('s')?.nextTs).to.equal(Date.parse('2026-12-18T04:00Z'));
    });

  it('find the last date of a year of seconds', () => {
    const { pass } = scheduled({ cron: '* * * * * *' });

    expect(pass(365 * 24 * hourMs + 7500)).to.deep.equal(['s@2027-12-18T00:30:07Z']);
  });

  it('leave a date out, with an event, while the last task is unfinished or the queue is full', () => {
    const busy = scheduled({ overlap: 'skip' });
    const full = scheduled();
    full.log.must(settings('default', { maxWaiting: 1 }));

    for (const { log, pass } of [busy, full]) {
      pass(hourMs);
      expect([pass(hourMs).length, log.changesOf('default').at(-1)]).to.deep.equal([1, 'skipped']);
    }
  });

  it('lose no date that is due when they are set again', () => {
    const { log, pass, put } = scheduled();
    log.later(hourMs);

    put();

    expect(pass(0)).to.deep.equal(['s@2026-12-18T01:00Z']);
  });

  it('have a first date also if that is far, and are refused at once if they have none', () => {
    const first = (cron: string) => new CronDates({ cron, tz: 'UTC' }).after(Date.parse('2088-03-01'));
    const before = process.cpuUsage();

    expect(first('0 0 0 15W * +1#1 2027-9999')).to.equal(undefined);
    // Only its years keep this one from a date.
    expect(first(`0 0 0 ${Array.from({ length: 28 }, (_, i) => `${i + 1}W,`).join('')}29 2 +0 2027-9999/2`)).to.equal(undefined);

    expect(process.cpuUsage(before).user).to.be.below(1_000_000);
    expect(['0 0 29 2 +0', '0 0 0 1 1 * 2500', '@yearly'].map(first)).to.deep.equal(
      ['2128-02-29', '2500-01-01', '2089-01-01'].map((date) => Date.parse(date)),
    );
  });

  it('are fired a few at a time if their next dates are hard to find', () => {
    // A Sunday, and then only years in which that day is none.
    const fields = { cron: '0 0 1 27 12 +0 2026,2027-9999/400', tz: 'UTC' };
    const { log } = scheduled(fields);
    const schedule = defined(log.state.schedules.get('s'), 'it was put');
    const proposed: Command[] = [];

    const schedules = Array.from({ length: 64 }, () => ({ ...schedule }));
    new ScheduleTrigger().maintain(schedules, Date.parse('2026-12-27T01:00:05Z'), (command) => proposed.push(command));

    expect(proposed.length).to.be.within(1, 5);
    expect(proposed[0]).to.include({ dateTs: Date.parse('2026-12-27T01:00Z'), nextTs: undefined });
  });

  it('follow their time zone, once a night also when its clocks go back', () => {
    const { pass } = scheduled({ cron: '30 2 * * *', tz: 'Europe/Berlin' }, '2026-10-24T12:00Z');

    const tasks = Array.from({ length: 4 * 40 }, () => pass(hourMs / 4)).at(-1) ?? [];

    expect(tasks.map((id) => id.slice(2, 12))).to.deep.equal(['2026-10-25', '2026-10-26']);
    expect(tasks[1]).to.equal('s@2026-10-26T01:30Z');
  });
});
