import { expect } from 'chai';
import { taskId } from '../../src/core/ids.ts';
import type { TraceSpan } from '../../src/node/telemetry/spans.ts';
import { TaskMetrics } from '../../src/node/telemetry/task-metrics.ts';
import { isChosen, submitterOf, traceparentOf, type TraceShares } from '../../src/node/telemetry/trace-context.ts';
import { idSeedOf, spanIdOf, traceIdOf } from '../../src/node/telemetry/trace-ids.ts';
import { Traces } from '../../src/node/telemetry/traces.ts';
import { QueueStats } from '../../src/node/work/queue-stats.ts';
import { type Command, notYetKnown } from '../../src/state/commands.ts';
import { settings, work, WorkLog } from '../support/state/work-log.ts';

const everything = { failed: 1, retried: 1, slow: 1, decision: 1, task: 1, key: 0 };

/** A log whose events reach the traces after each command. */
class TracedLog extends WorkLog {
  readonly spans: TraceSpan[] = [];
  #traces: Traces | undefined;

  trace(shares: Partial<TraceShares> = {}): this {
    const send = (source: () => readonly TraceSpan[], count: number): void => {
      expect(source()).to.have.length(count);
      this.spans.push(...source());
    };
    const parts = { state: () => this.state, voteOf: () => undefined, isOld: () => false, send };
    this.#traces = new Traces({ shares: { ...everything, ...shares }, slowMs: 60_000 }, parts);
    return this;
  }

  /** Runs commands after a time, and then tells the traces. */
  after(ms: number, commands: () => unknown): void {
    const from = this.events.length;
    this.ts += ms;
    commands();
    this.#traces?.onEvents(this.events.slice(from));
  }

  succeed(id: string, waitMs = 0): void {
    this.after(waitMs, () => expect(this.starts(id)).to.equal(true));
    this.after(5, () => this.complete(id));
  }

  /** The spans of a task, each as its reason or outcome and its duration. */
  storyOf(id: string): readonly string[] {
    return this.spans.flatMap(({ attributes, startTs, endTs }) => {
      const all = Object.fromEntries(attributes.flatMap((group) => Object.entries(group)));
      return all['messaging.message.id'] === id
        ? `${all['quorate.wait.reason'] ?? all['quorate.outcome'] ?? 'send'} ${endTs - startTs}`
        : [];
    });
  }
}

describe('node: traces', () => {
  it('have a span for each step, also for those from before a restart', () => {
    const log = new TracedLog();
    const held = () => ({ ...log.holding('p'), usage: undefined });
    const save = (name: string) => log.must({ op: 'SaveStep', ...held(), name, value: '1', error: undefined, ms: 7 });
    log.join('a1', { capabilities: ['quorate.steps'] });
    log.submit('p');
    log.starts('p');
    log.after(10, () => [save('first'), log.must({ op: 'WaitTask', ...held(), name: 'nap', kind: 'sleep', names: [], ms: 50 })]);

    log.trace().after(50, () => [log.tick(), log.starts('p')]);
    log.after(10, () => [save('last'), log.complete('p')]);

    const parentOf = ({ parentSpanId }: TraceSpan) => log.spans.find(({ spanId }) => spanId === parentSpanId)?.kind;
    const steps = log.spans.filter(({ name }) => name.startsWith('step'));
    expect(steps.map((span) => `${span.name} ${span.endTs - span.startTs} ${parentOf(span)}`)).to.have.members([
      'step first 7 producer',
      'step nap 50 producer',
      'step last 7 consumer',
    ]);
  });

  it('says why a task has waited: for another task, a delay, a key, a pause or a budget', () => {
    const log = new TracedLog().trace();
    log.after(0, () => {
      log.must(settings('held', {}, true));
      log.must(settings('paid', { budget: { units: { usd: { limit: 0.000_001, reserve: 0.000_001 } } } }));
      for (const [id, fields] of Object.entries({ first: { key: 'k' }, spender: { queue: 'paid' } })) log.submit(id, fields);
      log.starts('first');
      log.starts('spender');
    });
    const tasks = {
      next: { after: ['first'] },
      late: { delayMs: 90 },
      keyed: { key: 'k' },
      held: { queue: 'held' },
      poor: { queue: 'paid' },
    };
    log.after(0, () => Object.entries(tasks).map(([id, fields]) => log.submit(id, fields)));

    log.after(100, () => log.complete('first'));
    log.after(0, () => log.must(settings('held', {}, false)));
    log.after(0, () => log.must(settings('paid', { budget: null })));
    log.after(10, () => Object.keys(tasks).map((id) => log.starts(id)));
    log.after(5, () => Object.keys(tasks).map((id) => log.complete(id)));

    expect(Object.keys(tasks).map((id) => log.storyOf(id).slice(1, -1))).to.deep.equal([
      ['dependency 100', 'no_agent 10'],
      ['delay 90', 'no_agent 20'],
      ['key 110'],
      ['paused 110'],
      ['budget 110'],
    ]);
  });

  it('has the last attempt under the same id at a node that has missed the earlier steps', () => {
    const whole = new TracedLog().trace();
    const late = new TracedLog();
    for (const log of [whole, late]) {
      log.after(0, () => [log.submit('t'), log.starts('t'), log.begin('t'), log.lose(['a1']), log.join('a1')]);
      log.after(10, () => log.starts('t'));
      if (log === late) log.trace();
      log.after(5, () => log.complete('t'));
    }

    expect(late.storyOf('t')).to.deep.equal(['send 0', 'unknown 10', 'succeeded 5']);
    expect(late.spans.at(-1)).to.deep.equal(whole.spans.at(-1));
  });

  it('goes on in the same trace when a dead task is retried', () => {
    const log = new TracedLog().trace({ task: 0 });
    log.after(0, () => log.failNew('t'));

    log.after(500, () => log.must({ op: 'RetryTask', task: taskId('t') }));
    log.succeed('t', 10);

    expect(log.storyOf('t').slice(3)).to.deep.equal(['send 0', 'no_agent 10', 'succeeded 5']);
    expect(log.spans[3]).to.deep.equal(log.spans[0]);
    expect(new Set(log.spans.map(({ spanId }) => spanId)).size).to.equal(5);
  });

  for (const kept of ['failed', 'retried', 'slow', 'task'])
    it(`keeps only the class ${kept} if the others have no share`, () => {
      const log = new TracedLog().trace({ failed: 0, retried: 0, slow: 0, task: 0, [kept]: 1 });
      log.after(0, () => log.failNew('failed'));
      log.after(0, () => ['task', 'slow'].map((id) => log.submit(id)));
      log.succeed('task');
      log.succeed('slow', 60_000);
      log.after(0, () => [log.submit('retried'), log.starts('retried'), log.begin('retried'), log.lose(['a1']), log.join('a1')]);
      log.succeed('retried');

      expect(['failed', 'retried', 'slow', 'task'].filter((id) => log.storyOf(id).length > 0)).to.deep.equal([kept]);
    });

  it('chooses about the share of tasks, and ignores a context that is not valid', () => {
    const chosen = Array.from({ length: 5000 }, (_, i) => isChosen({ id: taskId(`t${i}`), createdTs: 1.8e12, extras: undefined }, 0.1));

    expect(chosen.filter(Boolean).length).to.be.within(430, 570);
    expect(submitterOf({ extras: { traceparent: `00-${'0'.repeat(32)}-${'b'.repeat(16)}-01` } })).to.equal(undefined);
  });

  it('chooses a task that begins a trace together with those that its agent submits', () => {
    const parents = Array.from({ length: 100 }, (_, i) => ({ id: taskId(`t${i}`), createdTs: 1.8e12, extras: undefined }));

    const children = parents.map((parent) => {
      const traceparent = traceparentOf(parent, { fence: 1, attempt: 1 }, { ...everything, task: 0.5 });
      return { id: taskId('child'), createdTs: 1.9e12, extras: { traceparent } };
    });

    expect(children.map((task) => isChosen(task, 0.5))).to.deep.equal(parents.map((task) => isChosen(task, 0.5)));
  });

  it('gives similar tasks and fences different ids', () => {
    const seeds = Array.from({ length: 10_000 }, (_, i) => idSeedOf(`task-${i % 100}`, 1.8e12 + Math.floor(i / 100)));

    expect(new Set(seeds.map(traceIdOf)).size).to.equal(10_000);
    expect(new Set(seeds.flatMap((seed) => [0, 1, 2 ** 16, 2 ** 32].map((step) => spanIdOf(seed, step)))).size).to.equal(40_000);
  });

  it('takes baggage from state version 4 on, in every command with tasks, and keeps it in snapshots', () => {
    const task = { ...work('t'), options: { baggage: 'k=v' } };
    const commands: Command[] = [task, { op: 'SubmitTasks', tasks: [work('u'), task] }];
    const log = new WorkLog();

    log.must(task);
    log.restore();

    expect(commands.map((command) => notYetKnown(command, 3)?.code)).to.deep.equal(['upgrade_unfinished', 'upgrade_unfinished']);
    expect(log.task(taskId('t')).extras?.baggage).to.equal('k=v');
  });
});

describe('node: metrics of tasks', () => {
  it('gives 100 types a label, and sums up the rest', () => {
    const log = new WorkLog();
    const metrics = new TaskMetrics(new QueueStats(() => log.state, 0), 0);
    for (let i = 0; i < 103; i++) {
      log.submit(`t${i}`, { type: `type-${i}` });
      log.starts(`t${i}`);
      log.complete(`t${i}`);
    }

    metrics.onEvents(log.events);

    const counts = metrics.text(log.state, log.ts).match(/^quorate_task_run_seconds_count.*/gm);
    expect(counts).to.have.length(101).and.include('quorate_task_run_seconds_count{type="other"} 3');
  });
});

describe('node: the span of a vote', () => {
  it('links to the task that its subject names, and takes any other text', () => {
    const log = new WorkLog();
    log.submit('{a}b');
    const spans: TraceSpan[] = [];
    const voteOf = (id: string) => ({ id, kind: 'task-approve', subject: `task:${id}`, state: 'decided', ballots: [] }) as never;
    const send = (source: () => readonly TraceSpan[]): void => void spans.push(...source());
    const traces = new Traces({ shares: everything, slowMs: 1 }, { state: () => log.state, voteOf, isOld: () => false, send });

    traces.onEvents(['_x', '-', '{a}b'].map((proposal) => ({ kind: 'vote', proposal, subjects: [''], ended: true, ts: 1 }) as never));

    expect(spans.map(({ link }) => link !== undefined)).to.deep.equal([false, false, true]);
  });
});
