import { expect } from 'chai';
import { digest } from '../../src/byzantine/digest.ts';
import { split } from '../../src/byzantine/ballots/witness.ts';
import { taskId } from '../../src/core/ids.ts';
import { EventLog, type NodeEvent, placeAfter, toldOf } from '../../src/replica/event-log.ts';
import type { StateEvent } from '../../src/tasks/events.ts';
import { Log, registration, submission } from '../support/state/log.ts';

const event = (index: number): StateEvent => ({ kind: 'key', index, ts: 0, key: 'k', version: index });

describe('node: event log', () => {
  it('takes as many events at once as a node that catches up has', () => {
    const log = new EventLog(0);

    log.append(Array.from({ length: 300_000 }, (_, i) => event(i + 1)));

    expect(log.after(299_998).map(({ index }) => index)).to.deep.equal([299_999, 300_000]);
    expect(log.after(5)[0]?.kind).to.equal('gap');
  });

  it('forgets the correlation of an erased task, and keeps that of a task which has only left the state', () => {
    const applied = new Log();
    const log = new EventLog(0);
    applied.must(registration());
    for (const task of ['erased', 'purged'].map(taskId)) {
      applied.must(submission({ task, maxAttempts: 1, options: { correlation: `of-${task}` } }));
      applied.must({ op: 'FailTask', task, fence: applied.assign(task), error: 'broken', retryable: true });
    }
    applied.must({ op: 'PurgeTask', task: taskId('purged') });
    applied.must({ op: 'EraseTasks', ids: [{ task: taskId('erased') }] });
    log.append(applied.events);

    log.forgetErased(applied.state);

    const correlations = log.after(0).map((each) => (each.kind === 'task' ? each.correlation : undefined));
    expect(correlations).to.include('of-purged').and.not.include('of-erased');
  });

  it('keeps few long reports of heals, which any member can cause', () => {
    const log = new EventLog(0);

    for (let index = 1; index <= 30; index++)
      log.append([Object({ kind: 'partition', index, ts: 0, report: { notes: ['x'.repeat(800_000)] } })]);

    expect(log.after(0).length).to.be.below(15);
  });

  it('keeps the place of a reader that is ahead of the node', () => {
    const noticed = { kind: 'divergence', index: 866, ts: 9, odd: 'self', differing: [], detail: '' } as const;

    expect(placeAfter({ index: 908, ts: 0 }, noticed)).to.deep.equal({ index: 908, ts: 0 });
    expect(placeAfter({ index: 866, ts: 0 }, noticed)).to.deep.equal({ index: 866, ts: 9 });
  });

  it('tells each item of a proposal, and counts each', () => {
    const news = {
      kind: 'vote' as const,
      proposal: digest('a'.repeat(64)),
      type: 'deploy',
      options: ['approve', 'reject'],
      index: 7,
      ts: 9,
    };
    const log = new EventLog(0);

    log.append([{ ...news, subjects: ['web', 'db'], ended: Uint8Array.of(1, split) }]);
    const told = toldOf(log.after(0));
    for (let i = 0; i < 50; i++) log.append([{ ...news, subjects: Array.from({ length: 1000 }, () => 'web'), ended: undefined }]);

    const common = { kind: 'vote', type: 'deploy', index: 7, ts: 9 };
    expect(told).to.deep.equal([
      { ...common, vote: `${news.proposal}.0`, subject: 'web', state: 'decided', outcome: 'reject' },
      { ...common, vote: `${news.proposal}.1`, subject: 'db', state: 'no_consensus', outcome: 'split' },
    ]);
    expect(log.after(0).length).to.be.within(20, 40);
  });

  it('keeps fewer events if they have long notes', () => {
    const about = { kind: 'task', ts: 0, task: taskId('t'), type: 't', state: 'running', attempt: 1, fence: 1, queue: 'q' } as const;
    const log = new EventLog(0);

    for (let index = 1; index <= 5000; index++)
      log.append([{ ...about, index, agent: undefined, reason: undefined, progress: 0, note: 'x'.repeat(4096) }]);

    expect(log.after(0)[0]).to.include({ kind: 'gap' }).and.have.property('index').within(2500, 4000);
  });

  it('returns only the newest of the past progress, and all other events', () => {
    const log = new EventLog(0);
    const progress = (task: number) => ({ kind: 'task', index: 1, task: `t${task}`, progress: 0, note: 'n'.repeat(4000) }) as NodeEvent;

    log.append([{ kind: 'task', index: 1, task: 'logged' } as NodeEvent, ...Array.from({ length: 100 }, (_, k) => progress(k))]);

    const tasks = log.after(0).map((each) => (each.kind === 'task' ? each.task : ''));
    expect([tasks.length, tasks[0], tasks[1], tasks.at(-1)]).to.deep.equal([65, 'logged', 't36', 't99']);
  });

  it('returns the events after an index, and says when older ones are gone', () => {
    const log = new EventLog(10);
    log.append([event(11), event(12)]);

    expect(log.after(11)).to.deep.equal([event(12)]);
    expect(log.after(3)).to.deep.equal([{ kind: 'gap', index: 10 }, event(11), event(12)]);
  });

  it('tells those who listen that a snapshot took the place of the log', () => {
    const log = new EventLog(10);
    const heard: unknown[] = [];
    log.subscribe((events) => heard.push(...events));

    log.skipTo(50);

    expect(heard).to.deep.equal([{ kind: 'gap', index: 50 }]);
    expect(log.after(12)).to.deep.equal([{ kind: 'gap', index: 50 }]);
    expect(log.after(50)).to.deep.equal([]);
  });

  it('goes on after exactly one of the events that this node noticed while the log stood still', () => {
    const noticed = { kind: 'divergence', index: 12, odd: 'self', differing: [], detail: '' } as const;
    const log = new EventLog(0);
    log.append([event(12)]);

    for (const ts of [100, 100, 90]) log.note({ ...noticed, ts });

    const times = (from: ReturnType<typeof log.after>): unknown[] => from.map((each) => ('ts' in each ? each.ts : undefined));
    expect(times(log.after(12))).to.deep.equal([100, 101, 102]);
    expect(times(log.after(12, 101))).to.deep.equal([102]);
    expect(times(log.after(11))).to.deep.equal([0, 100, 101, 102]);
    expect(log.after(13)).to.deep.equal([]);
  });
});
