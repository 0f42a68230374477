import { expect } from 'chai';
import { StepsHold } from '../../../sim/invariants/steps/all.ts';
import { Violation } from '../../../sim/violation.ts';
import { type TaskId, taskId } from '../../../src/core/ids.ts';
import type { Command, CommandOf } from '../../../src/state/commands.ts';
import { a1, Log, registration, submission, t1, t2 } from '../../support/state/log.ts';
import { appliedCommand } from './support.ts';

/** A real state machine in which an agent holds t1. `do` may tell the invariants another command than it applies. */
class Story {
  readonly log = new Log();
  readonly steps = new StepsHold();

  constructor() {
    this.do(registration({ capabilities: ['quorate.steps'], concurrency: 3 }));
    this.do(submission({ options: { key: 'k', budget: { usd: 5 } } })).take(t1);
  }

  do(command: Command, told = command): this {
    const from = this.log.events.length;
    this.log.must(command);
    this.steps.take(appliedCommand(this.log.index, told, this.log.events.slice(from)), this.log.state);
    return this;
  }

  take(task: TaskId): this {
    return this.do({ op: 'TakeTask', task, agent: a1, generation: 1 });
  }

  held(task = t1) {
    return { task, fence: this.log.task(task).fence, usage: undefined };
  }

  save(name: string): CommandOf<'SaveStep'> {
    return { op: 'SaveStep', ...this.held(), name, value: '1', error: undefined, ms: 0 };
  }

  wait(kind: CommandOf<'WaitTask'>['kind'], name: string): Command {
    return { op: 'WaitTask', ...this.held(), name: 'wait', kind, names: [name], ms: undefined };
  }

  spawn(name: string, ids: readonly TaskId[], options = {}): Command {
    return { op: 'SpawnTasks', ...this.held(), name, detached: false, tasks: ids.map((task) => submission({ task, options })) };
  }

  fail(attempt: number): Command {
    return { op: 'FailStep', ...this.held(), name: 'a', attempt, error: 'busy' };
  }

  die(): this {
    return this.do({ op: 'FailTask', ...this.held(), error: 'broken', retryable: false });
  }

  complete(task: TaskId): this {
    return this.take(task).do({ op: 'CompleteTask', ...this.held(task), usage: { usd: 0 }, result: '1' });
  }

  run(step: string, key: string): void {
    this.steps.holders.onRun(this.held().fence, step, key);
  }
}

const t3 = taskId('third');
const signal = (name: string): Command => ({ op: 'SignalTask', task: t1, name, value: '1' });
const retry = (from?: string): Command => ({ op: 'RetryTask', task: t1, from });
const failure = { code: 'step_conflict', detail: '' } as const;

const stories: Readonly<Record<string, readonly [good: (story: Story) => unknown, bad: (story: Story) => unknown]>> = {
  'steps-are-fenced': [(s) => s.do(s.save('a')), (s) => s.do(s.save('b'), { ...s.save('b'), fence: 1 })],
  'saves-may-repeat': [
    (s) => s.do(s.save('a')).do(s.save('a')),
    (s) => s.steps.take({ ...appliedCommand(9, s.save('a'), []), result: { ok: false, index: 9, failure } }, s.log.state),
  ],
  'holders-read-all-steps': [
    (s) =>
      s
        .do(s.save('a'))
        .do({ op: 'ReleaseTask', ...s.held() })
        .take(t1)
        .run('b', 'b'),
    (s) => s.run('a', 'a'),
  ],
  'one-key-per-step': [(s) => s.run('a', 'first'), (s) => s.run('a', 'second')],
  'one-outcome-per-wait': [(s) => s.do(s.wait('signal', 'go')), (s) => s.do(signal('go'), signal('other'))],
  'waits-end-when-due': [(s) => s.do(signal('go')), (s) => s.do(s.wait('signal', 'other'), s.wait('signal', 'go'))],
  'children-match-steps': [(s) => s.do(s.spawn('a', [t2])), (s) => s.do(s.spawn('b', []), s.spawn('b', [t3]))],
  'begun-work-can-end': [
    (s) => s.do(s.spawn('a', [t2], { key: 'k' })),
    (s) => s.do(s.spawn('b', [t3]), s.spawn('b', [t3], { key: 'k', inOrder: true })),
  ],
  'one-winner-per-race': [
    (s) =>
      s
        .do(s.spawn('a', [t2, t3]))
        .complete(t3)
        .complete(t2),
    (s) => s.do(s.wait('join', 'a'), s.wait('race', 'a')),
  ],
  'races-end-rightly': [
    (s) => s.do(submission({ task: t2, options: { race: ['a', 'b'] } })).do({ op: 'Tick' }),
    (s) => s.do(submission({ task: t3 }), submission({ task: t3, options: { race: ['a', 'b'] } })).take(t3),
  ],
  'keys-follow-rewinds': [
    (s) => s.do(s.save('a')).die().do(retry('a')).take(t1),
    (s) =>
      s
        .do({ ...s.save('a'), error: 'declined' })
        .die()
        .do(retry(), retry('a'))
        .take(t1),
  ],
  'step-attempts-are-kept': [(s) => s.do(s.fail(2)).do(s.fail(1)), (s) => s.do(s.fail(2), s.fail(3))],
  'clean-ups-run-once': [
    (s) =>
      s
        .do({ op: 'SaveCleanUp', ...s.held(), name: 'undo', tasks: [submission({ task: t2 })] })
        .do({ op: 'CancelTask', task: t1 })
        .die(),
    (s) => s.do({ op: 'AuditState' }, { op: 'Tick' }),
  ],
  'within-task-budget': [
    (s) => s.do({ ...s.save('a'), usage: { usd: 1 } }),
    (s) => s.do(s.save('b'), { ...s.save('b'), usage: { usd: 2 } }),
  ],
};

describe('invariants of steps', () => {
  for (const [name, [good, bad]] of Object.entries(stories))
    it(`${name} accepts what the state machine does, and rejects a wrong step`, () => {
      const story = new Story();

      expect(() => good(story)).not.to.throw();

      expect(() => bad(story))
        .to.throw(Violation)
        .with.property('invariant', name);
    });
});
