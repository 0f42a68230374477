import { expect } from 'chai';
import { taskOfDate } from '../../../src/state/schedules.ts';
import { type AgentId, agentId, type TaskId, taskId } from '../../../src/core/ids.ts';
import type { Command } from '../../../src/state/commands.ts';
import type { StateEvent } from '../../../src/tasks/events.ts';
import type { TaskOptions } from '../../../src/tasks/task-options.ts';
import type { TaskState } from '../../../src/tasks/task.ts';
import { workInvariants, WorkIsInOrder } from '../../../sim/invariants/work/all.ts';
import { Violation } from '../../../sim/violation.ts';
import { a1, a2, Log, registration, submission, t1, t2 } from '../../support/state/log.ts';

/** A real state machine with two agents, watched by one invariant. `forge` tells it what the machine never did. */
class Story {
  readonly log = new Log();
  readonly work: WorkIsInOrder;

  constructor(name: string) {
    this.work = new WorkIsInOrder(workInvariants().filter((each) => each.name === name));
    this.do(registration({ concurrency: 2, ahead: 2, group: 'db', role: 'primary' }));
    this.do(registration({ agent: a2, group: 'db', role: 'backup' }));
  }

  do(command: Command): this {
    const from = this.log.events.length;
    this.log.must(command);
    return this.forge(command, ...this.log.events.slice(from));
  }

  forge(command: Command, ...events: readonly StateEvent[]): this {
    this.work.take(command, events, this.log.state);
    return this;
  }

  set(settings: object, queue = 'default', paused?: boolean): this {
    return this.do({ op: 'PutQueue', queue, patch: JSON.stringify(settings), paused, who: undefined, reason: undefined });
  }

  submit(task: TaskId, options?: TaskOptions): this {
    return this.do(submission({ task, options }));
  }

  run(task: TaskId, options?: TaskOptions): this {
    return this.submit(task, options).do({ op: 'TakeTask', task, agent: a1, generation: 1 });
  }

  fail(task: TaskId, retryable: boolean): this {
    return this.do({ op: 'FailTask', task, fence: this.log.task(task).fence, error: 'broken', retryable });
  }

  event(task: TaskId, state: TaskState, agent: AgentId = a1): StateEvent {
    const { index, ts } = this.log;
    return { kind: 'task', index, ts, task, type: 'build', state, attempt: 1, fence: 1, agent, reason: undefined, queue: 'default' };
  }

  dropped(task: TaskId): StateEvent {
    return { kind: 'queue', index: this.log.index, ts: this.log.ts, queue: 'default', change: 'dropped', task };
  }
}

const tick = { op: 'Tick' } as const;
const start = (story: Story, agent = a1): Story => story.forge(tick, story.event(t2, 'assigned', agent));
const drop = (story: Story): Story => story.forge(tick, story.dropped(t1));
const fire = { op: 'FireSchedule', schedule: 'nightly', atTs: 1, dateTs: 1, nextTs: 2 } as const;
const { op: _op, ...dated } = submission();
const nightly = {
  op: 'PutSchedule',
  name: 'nightly',
  cron: '0 0 * * *',
  tz: 'UTC',
  overlap: 'skip',
  missed: 'last',
  tasks: [dated],
  nextTs: 1,
} as const;
const rules = [{ id: 'all', when: { type: 'b*' }, to: 'other', by: undefined }];

const reserve = { op: 'ReservePaths', agent: a1, generation: 1, paths: ['lib/*'], ttlMs: 1000, isShared: false, why: undefined } as const;
const send = { op: 'SendMessage', kind: 'agent', to: a1, from: a2, text: 'hello', task: undefined } as const;

const softAgent = agentId('soft');
const checkpoint = ({ log }: Story, seq: number): Command => ({
  op: 'CheckpointTask',
  task: t1,
  fence: log.task(t1).fence,
  seq,
  digest: '',
  ref: `${seq}`,
});

const rest = ({ log }: Story, task: TaskId): Command => ({
  op: 'ReleaseTask',
  task,
  fence: log.task(task).fence,
  rest: { reason: 'limit' },
});

function loseTwice(story: Story, task: TaskId): Story {
  story.submit(task);
  for (let i = 0; i < 2; i++) {
    story.do({ op: 'TakeTask', task, agent: a1, generation: 1 });
    const held = { task, fence: story.log.task(task).fence };
    story.do({ op: 'StartTask', ...held }).do({ op: 'ExpireLeases', leases: [held] });
  }
  return story;
}

function failOften(story: Story): Story {
  story.set({ breaker: { failures: 1000 } });
  for (let i = 0; i < 100; i++) story.run(taskId(`call-${i}`)).fail(taskId(`call-${i}`), true);
  return story;
}

/** For each invariant: what the real machine does, and then a step that breaks the invariant. */
const stories: Record<string, readonly [good: (story: Story) => unknown, bad: (story: Story) => unknown]> = {
  'predecessors-first': [(s) => s.run(t1).submit(t2, { after: [t1] }), start],
  'approved-first': [(s) => s.run(t1).submit(t2, { approval: 'person' }), start],
  'one-task-per-key': [(s) => s.run(t1, { key: 'k' }).submit(t2, { key: 'k' }), start],
  'within-running': [(s) => s.set({ maxRunning: 1 }).run(t1).submit(t2), start],
  'within-rate': [
    (s) =>
      s
        .set({ rate: { count: 1, perMs: 1000 } })
        .run(t1)
        .submit(t2),
    start,
  ],
  'within-budget': [
    (s) =>
      s
        .set({ budget: { units: { usd: { limit: 3, reserve: 2 } } } })
        .run(t1)
        .fail(t1, false)
        .submit(t2),
    start,
  ],
  'outages-are-waited-out': [(s) => failOften(s).submit(t2), start],
  'breakers-hold': [
    (s) =>
      s
        .do(registration({ agent: agentId('peer') }))
        .set({ breaker: { failures: 1 } })
        .run(t1)
        .fail(t1, true)
        .submit(t2),
    start,
  ],
  'backups-rest': [(s) => s.run(t1).submit(t2), (s) => start(s, a2)],
  'only-plain-work-ahead': [(s) => s.run(t1).run(taskId('second')).run(taskId('ahead')).submit(t2, { key: 'k' }), start],
  'only-the-addressee': [(s) => s.run(t1, { to: a1 }).submit(t2, { to: 'other' }), start],
  'only-able-agents': [(s) => s.run(t2).do({ op: 'ReleaseTask', task: t2, fence: s.log.task(t2).fence, to: 'gpu' }), start],
  'checkpoints-stay': [(s) => s.run(t1).do(checkpoint(s, 1)).do(checkpoint(s, 2)), (s) => s.forge(checkpoint(s, 1))],
  'thinkers-are-left-alone': [
    (s) =>
      s
        .do(registration({ agent: softAgent, capabilities: ['thought'], soft: true }))
        .do(submission({ task: t1, requires: ['thought'] }))
        .do({ op: 'TakeTask', task: t1, agent: softAgent, generation: 3 })
        .do({ op: 'StartTask', task: t1, fence: s.log.task(t1).fence })
        .do(checkpoint(s, 1)),
    (s) => s.do({ op: 'ExpireLeases', leases: [{ task: t1, fence: s.log.task(t1).fence }] }),
  ],
  'due-on-time': [(s) => s.run(t1).do(submission({ task: t2, delayMs: 1000 })), start],
  'attempts-end-rightly': [(s) => s.run(t1).fail(t1, false).run(t2), (s) => s.forge(tick, s.event(t2, 'dead'))],
  'suspects-run-apart': [(s) => loseTwice(loseTwice(s, t1), t2).do({ op: 'TakeTask', task: t1, agent: a1, generation: 1 }), start],
  'only-own-faults-count': [(s) => s.run(t1).run(t2).do(rest(s, t1)), (s) => s.forge(rest(s, t2), s.event(t2, 'pending'))],
  'rests-end': [(s) => s.run(t2).do(rest(s, t2)), (s) => s.forge({ op: 'WakeAgent', agent: a1 })],
  'rests-hold': [(s) => s.run(t2).do(rest(s, t2)), start],
  'timeouts-hold': [
    (s) =>
      s
        .run(t1, { attemptTimeoutMs: 1000 })
        .do({ op: 'StartTask', task: t1, fence: s.log.task(t1).fence })
        .do(tick),
    (s) => {
      s.log.later(1000);
      s.log.tick();
      s.forge(tick);
    },
  ],
  'failures-are-remembered': [(s) => s.run(t1).fail(t1, true), (s) => s.forge(tick, s.event(t1, 'retry_wait'))],
  'retries-have-their-results': [
    (s) =>
      s
        .run(t1)
        .do({ op: 'CompleteTask', task: t1, fence: s.log.task(t1).fence, result: '1' })
        .run(t2, { after: [t1] })
        .fail(t2, false),
    ({ log: { state } }) => state.tasks.needed.first && state.tasks.purge([state.tasks.needed.first], state.ts),
  ],
  'within-intake': [
    (s) => s.set({ intake: { count: 1, perMs: 1000 } }).submit(t1),
    (s) => s.forge(submission({ task: t2 }), s.event(t2, 'pending')),
  ],
  'no-date-is-skipped': [
    (s) => s.do(nightly).do({ ...fire, nextTs: 1001 }),
    (s) => s.forge({ ...fire, atTs: 2001, dateTs: 2001, nextTs: 3001 }),
  ],
  // The model says that t2 is more urgent than the state has it.
  'urgent-work-first': [
    (s) => s.submit(t1),
    (s) => {
      s.log.must(submission({ task: t2 }));
      s.forge(submission({ task: t2, priority: 9 }), s.event(t2, 'pending'));
    },
  ],
  'strategies-are-followed': [
    (s) =>
      s
        .set({ strategy: 'least-connections' })
        .do(registration({ agent: a1, concurrency: 8 }))
        .do(registration({ agent: a2, concurrency: 8 }))
        .submit(t1)
        .do({ op: 'TakeTask', task: t1, agent: a1, generation: 4 })
        .submit(t2),
    (s) =>
      s.log.must({
        op: 'PutQueue',
        queue: 'default',
        patch: '{"strategy":"round-robin"}',
        paused: undefined,
        who: undefined,
        reason: undefined,
      }),
  ],
  'within-waiting': [(s) => s.set({ maxWaiting: 1 }).submit(t1), (s) => s.forge(submission({ task: t2 }), s.event(t2, 'pending'))],
  'one-holder-per-seat': [
    (s) => s.do({ op: 'DrainAgent', agent: a1 }),
    (s) => s.forge(tick, { kind: 'seat', index: 9, ts: 0, group: 'db', holder: a1, fence: 2 ** 40, former: a2 }),
  ],
  'predecessors-stay': [
    (s) =>
      s
        .run(t1)
        .submit(t2, { after: [t1] })
        .fail(t1, false),
    drop,
  ],
  'blocked-while-closed': [(s) => s.run(t1).submit(t2, { after: [t1] }), (s) => s.forge(tick, s.event(t1, 'succeeded'))],
  'dates-fire-once': [(s) => s.forge(fire), (s) => s.forge(fire)],
  'dates-dont-overlap': [
    (s) =>
      s
        .do(nightly)
        .do(fire)
        .do({ ...fire, atTs: 2, dateTs: 2, nextTs: 3 }),
    (s) => s.forge(fire, s.event(t2, 'pending')),
  ],
  'paused-dates-pass': [
    (s) => s.do(nightly).do({ op: 'PauseSchedule', schedule: 'nightly', paused: true }).do(fire),
    (s) => s.forge(fire, s.event(t2, 'pending')),
  ],
  'deadlines-hold': [
    (s) => s.do(submission({ task: t1, deadlineMs: 5000 })),
    (s) => s.forge(tick, Object.assign(s.event(t1, 'expired'), { reason: 'deadline' })),
  ],
  'routed-by-the-rules': [
    (s) => s.set({}, 'other').do({ op: 'PutRoutes', rules, ifVersion: undefined }).submit(t1),
    (s) => s.forge(submission({ task: t2 }), s.event(t2, 'pending')),
  ],
  'one-queue-per-key': [
    (s) => s.set({}, 'other').do({ op: 'PutRoutes', rules, ifVersion: undefined }).submit(t1, { key: 'k' }),
    (s) => s.forge(submission({ task: t2, options: { key: 'k' } }), s.event(t2, 'pending')),
  ],
  'only-holders-give-back': [(s) => s.run(t1).fail(t1, true).run(t2), (s) => s.forge(tick, s.event(t2, 'pending'))],
  'only-begun-attempts-count': [(s) => s.run(t1).fail(t1, false).run(t2), (s) => s.forge(tick, s.event(t2, 'pending'))],
  'dead-letters-stay': [
    (s) =>
      s
        .set({ dead: { keep: 1 } })
        .run(taskId('a'))
        .fail(taskId('a'), false)
        .run(t1)
        .fail(t1, false),
    drop,
  ],
  'counts-match': [(s) => s.run(t1, { key: 'k' }), (s) => s.log.state.tasks.of('default').held++],
  'closed-for-a-reason': [
    (s) => s.set({ maxRunning: 2 }).run(t1).submit(t2),
    (s) => (s.log.state.queues.of({ queue: 'default' }).pause = { by: undefined, reason: undefined, ts: 0 }),
  ],
  'one-agent-per-file': [
    (s) => s.do(reserve).do({ ...reserve, agent: a2, generation: 2 }),
    (s) => s.forge(reserve, { kind: 'reservation', index: 9, ts: 0, id: 'r', agent: a2, path: 'lib/a', fence: 2 ** 40, change: 'granted' }),
  ],
  'reservations-end-in-time': [
    (s) =>
      s
        .do(reserve)
        .do(registration({ agent: a2 }))
        .do(tick),
    (s) => s.forge(tick, { kind: 'agent', index: 9, ts: 0, agent: a1, generation: 1, state: 'down', reason: 'lost' }),
  ],
  'messages-wait': [(s) => s.do(send).do(send).do({ op: 'ReadMessages', agent: a1, upTo: 3 }), (s) => s.log.state.messages.read(a1, 4)],
  'one-handle-key': [
    (s) => s.do({ op: 'PutHandleKey', hex: '1'.repeat(64) }).do({ op: 'PutHandleKey', hex: '2'.repeat(64) }),
    (s) => (s.log.state.handles.key = undefined),
  ],
};

describe('invariants of queues, gates and groups', () => {
  for (const [name, [good, bad]] of Object.entries(stories)) {
    it(`${name} accepts what the state machine does, and rejects a wrong step`, () => {
      const story = new Story(name);
      const tell = (part: (story: Story) => unknown) => (): void => {
        part(story);
        story.work.compare(story.log.state);
        story.work.compareCopy(story.log.state);
      };

      expect(tell(good)).not.to.throw();

      expect(tell(bad)).to.throw(Violation).with.property('invariant', name);
    });
  }

  it('dates-dont-overlap takes a date whose task is there already as the last one', () => {
    const fireAt = (second: number): Command => ({ ...fire, atTs: 1000 * second, dateTs: 1000 * second, nextTs: 1000 * (second + 1) });
    const story = new Story('dates-dont-overlap');
    const cancel = (second: number): Command => ({ op: 'CancelTask', task: taskOfDate('nightly', 1000 * second) });
    story
      .do({ ...nightly, nextTs: 2000 })
      .do(fireAt(2))
      .do(cancel(2))
      .do({ op: 'DeleteSchedule', schedule: 'nightly' });
    story
      .do({ ...nightly, overlap: 'queue', nextTs: 1000 })
      .do(fireAt(1))
      .do(fireAt(2))
      .do(nightly);

    expect(() => story.do(fireAt(3))).not.to.throw();
  });

  it('are all told here', () => {
    expect(Object.keys(stories)).to.have.members(workInvariants().map(({ name }) => name));
  });
});
