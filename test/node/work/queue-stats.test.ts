import { expect } from 'chai';
import { taskId } from '../../../src/core/ids.ts';
import { QueueStats } from '../../../src/node/work/queue-stats.ts';
import { workMetrics } from '../../../src/node/telemetry/work-metrics.ts';
import type { Command } from '../../../src/state/commands.ts';
import { Durations, Figures } from '../../../src/tasks/figures.ts';
import { a1, Log, registration, startTs, submission } from '../../support/state/log.ts';

const minuteMs = 60_000;

/** A log whose events are counted. It begins with a whole minute. */
class Counted {
  readonly log = new Log();
  readonly stats: QueueStats;

  constructor(processTs = 0) {
    this.log.ts = Math.ceil(startTs / minuteMs) * minuteMs;
    this.stats = new QueueStats(() => this.log.state, processTs);
    this.apply(registration({ concurrency: 100 }));
  }

  apply(command: Command, afterMs = 0): void {
    this.log.ts += afterMs;
    this.log.events = [];
    expect(this.log.apply(command)).to.include({ ok: true });
    this.stats.onEvents(this.log.events);
  }

  setQueue(queue: string, settings: object = {}): void {
    this.apply({ op: 'PutQueue', queue, patch: JSON.stringify(settings), paused: undefined, who: undefined, reason: undefined });
  }

  submit(id: string, queue = 'default'): void {
    this.apply(submission({ task: taskId(id), queue }));
  }

  run(id: string, { queue = 'default', waitMs = 0, runMs = 0, fails = false } = {}): void {
    const task = taskId(id);
    this.submit(id, queue);
    const generation = this.log.state.registry.get(a1)?.generation ?? 0;
    this.apply({ op: 'AssignTasks', assignments: [{ task, agent: a1, generation }] }, waitMs);
    const fence = this.log.state.tasks.get(task)?.fence ?? 0;
    this.apply(
      fails ? { op: 'FailTask', task, fence, error: 'no', retryable: true } : { op: 'CompleteTask', task, fence, result: '1' },
      runMs,
    );
  }

  hour(queue = 'default'): Figures {
    return this.stats.lastHour(queue, this.log.ts).minutes.reduce((sum, { figures }) => sum.add(figures), new Figures());
  }

  metrics(): readonly string[] {
    return workMetrics(this.log.state, this.stats, this.log.ts).split('\n');
  }
}

describe('node: numbers of work', () => {
  it('count submissions, times and ends for each queue', () => {
    const counted = new Counted();
    counted.setQueue('other');

    counted.run('a', { waitMs: 20, runMs: 300 });
    counted.run('b', { waitMs: 4, runMs: 7, fails: true });
    counted.submit('c');
    counted.apply({ op: 'CancelTask', task: taskId('c') });
    counted.apply({ op: 'RetryTask', task: taskId('c') });
    counted.run('d', { queue: 'other' });

    const hour = counted.hour();
    expect(hour).to.include({ submitted: 3, mostWaiting: 2 });
    expect(hour.waited).to.include({ count: 2, sumMs: 24, maxMs: 20 });
    expect(hour.ran).to.include({ count: 2, sumMs: 307, maxMs: 300 });
    expect(hour.ends).to.deep.equal([
      { state: 'succeeded', reason: undefined, count: 1 },
      { state: 'retry_wait', reason: 'failed', count: 1 },
      { state: 'cancelled', reason: 'client', count: 1 },
    ]);
    expect(counted.hour('other').submitted).to.equal(1);
  });

  it('give a breaker to the queue whose task has opened it', () => {
    const counted = new Counted();
    counted.setQueue('touchy', { breaker: { failures: 2 } });

    counted.run('a', { fails: true });
    counted.run('b', { queue: 'touchy', fails: true });

    expect([counted.hour().breakersOpened, counted.hour('touchy').breakersOpened]).to.deep.equal([0, 1]);
    expect(counted.metrics()).to.include('quorate_breakers_open 1');
  });

  it('keep 60 minutes, and the totals beyond them', () => {
    const counted = new Counted();

    for (let i = 0; i < 70; i++) counted.apply(submission({ task: taskId(`t${i}`) }), minuteMs);

    expect(counted.hour().submitted).to.equal(60);
    expect(counted.stats.lastHour('default', counted.log.ts + 59 * minuteMs).minutes).to.have.length(1);
    expect(counted.metrics()).to.include('quorate_queue_submitted_total{queue="default"} 70');
  });

  it('leave out of the totals what a node applies again after its start, and say since when they are complete', () => {
    const counted = new Counted(startTs + 10 * minuteMs);

    counted.submit('old');
    counted.apply(submission({ task: taskId('new') }), 20 * minuteMs);
    counted.stats.onEvents([{ kind: 'gap', index: counted.log.index }]);

    expect(counted.hour().submitted).to.equal(2);
    expect(counted.metrics()).to.include('quorate_queue_submitted_total{queue="default"} 1');
    expect(counted.stats.lastHour('default', counted.log.ts + minuteMs).sinceTs).to.equal(counted.log.ts);
  });

  it('keep the 1000 queues that were used last, and give 100 a label @slow', () => {
    const counted = new Counted();

    for (let i = 0; i <= 1000; i++) {
      if (i === 1000) counted.apply(submission({ task: taskId('again'), queue: 'q0' }), minuteMs);
      counted.setQueue(`q${i}`);
      counted.submit(`t${i}`, `q${i}`);
    }

    expect(['q0', 'q1', 'q2', 'q1000'].map((queue) => counted.hour(queue).submitted)).to.deep.equal([2, 0, 1, 1]);
    const depths = counted.metrics().filter((line) => line.startsWith('quorate_queue_tasks') && line.includes('"pending"'));
    expect(depths).to.have.length(101).and.include('quorate_queue_tasks{queue="(other)",state="pending"} 902');
  });

  it('are metrics with cumulative buckets, and with the amounts of budgets', () => {
    const counted = new Counted();
    counted.setQueue('default', { budget: { units: { usd: { limit: 1, reserve: 0.5 } } } });

    counted.run('a', { runMs: 10 });
    counted.run('b', { runMs: 11 });

    expect(counted.metrics()).to.include.members([
      'quorate_queue_run_duration_seconds_bucket{queue="default",le="0.01"} 1',
      'quorate_queue_run_duration_seconds_bucket{queue="default",le="0.025"} 2',
      'quorate_queue_run_duration_seconds_sum{queue="default"} 0.021',
      'quorate_queue_ends_total{queue="default",state="succeeded",reason=""} 2',
      'quorate_queue_budget_spent{queue="default",unit="usd"} 1',
      'quorate_queue_budget_exhausted{queue="default"} 1',
    ]);
  });

  it('say when tasks will have started at the recent speed, in 30 s at most', () => {
    const counted = new Counted();
    const msToStart = (tasks: number, laterMs = 0): number => counted.stats.msToStart('default', tasks, counted.log.ts + laterMs);

    for (let i = 0; i < 5; i++) counted.run(`t${i}`, { runMs: 2000 });

    expect([msToStart(1), msToStart(3), msToStart(100), msToStart(1, 2 * minuteMs)]).to.deep.equal([2000, 6000, 30_000, 30_000]);
  });

  it('bound a quantile by its bucket, and by the longest time', () => {
    const durations = new Durations();

    for (const ms of [3, 3, 3, 70, 4_000_000]) durations.observe(ms);

    expect([0.5, 0.8, 0.99].map((share) => durations.quantileMs(share))).to.deep.equal([5, 100, 4_000_000]);
  });
});
