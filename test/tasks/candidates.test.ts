import { expect } from 'chai';
import { BareLeader } from '../../sim/balance/bare-leader.ts';
import { rowsLike } from '../../sim/drill/rows.ts';
import { taskId } from '../../src/core/ids.ts';
import { hasWork } from '../../src/tasks/candidates.ts';
import { submission } from '../support/state/log.ts';

const count = 200;
const names = Array.from({ length: count }, (_, at) => `n${at}`);

function submitBatch(leader: BareLeader, id: string, fields: object = {}, type = 'work'): void {
  leader.apply({ ...rowsLike(submission({ task: taskId(id), type, requires: [] }), 0, 2), ...fields });
  leader.apply({ op: 'Tick' });
}

/** A queue with two tasks, of which one has started if its settings allow that. */
function submitInQueue(leader: BareLeader, queue: string, settings: object, paused?: boolean): void {
  leader.setQueue(queue, settings, paused);
  leader.submit({ queue });
  leader.submit({ queue });
  leader.assign();
}

const steer = (leader: BareLeader, id: string, change: 'pause' | 'resume') => leader.apply({ op: 'SteerBatch', batch: taskId(id), change });

function workingLeader(): BareLeader {
  const leader = new BareLeader();
  leader.register('w', { concurrency: 500 });
  return leader;
}

/** Starts a new task of the default queue, and returns how often that round has looked at a queue. */
function looksForLoneTask(leader: BareLeader): number {
  leader.choose();
  const task = leader.submit();
  const { queues } = leader.state;
  const of = queues.of.bind(queues);
  let looks = 0;
  queues.of = (each) => {
    looks++;
    return of(each);
  };
  expect(leader.choose().map((each) => each.task)).to.deep.equal([task]);
  return looks;
}

/** Each closes the way of one task, and returns what opens it again. */
const obstacles: Record<string, (leader: BareLeader, name: string) => () => unknown> = {
  'a paused queue'(leader, queue) {
    submitInQueue(leader, queue, {}, true);
    return () => leader.setQueue(queue, {}, false);
  },
  'the limit of running tasks'(leader, queue) {
    submitInQueue(leader, queue, { maxRunning: 1 });
    return () => {
      for (const task of leader.state.tasks.held().toArray()) if (task.queue === queue) leader.complete(task.id);
    };
  },
  'a rate'(leader, queue) {
    submitInQueue(leader, queue, { rate: { count: 1, perMs: 20_000 } });
    return () => (leader.ts += 20_000);
  },
  'the budget of a period'(leader, queue) {
    submitInQueue(leader, queue, { budget: { perMs: 86_400_000, units: { usd: { limit: 1, reserve: 1 } } } });
    for (const { id, fence } of leader.state.tasks.held().toArray())
      leader.apply({ op: 'CompleteTask', task: id, fence, result: '1', usage: { usd: 1 } });
    return () => (leader.ts += 86_400_000);
  },
  'a paused batch'(leader, id) {
    submitBatch(leader, id);
    steer(leader, id, 'pause');
    return () => steer(leader, id, 'resume');
  },
  'the budget of a batch'(leader, id) {
    submitBatch(leader, id, { budget: { usd: 1 } });
    for (const { task } of leader.assign())
      leader.apply({ op: 'CompleteTask', task, fence: leader.state.tasks.get(task)?.fence ?? 0, result: '1', usage: { usd: 1 } });
    return () => leader.apply({ op: 'PutBatchBudget', batch: taskId(id), budget: { usd: 5 } });
  },
  'a capability that no agent has'(leader, capability) {
    leader.submit({ requires: [capability] });
    return () => leader.register('new', { capabilities: [capability] });
  },
};

describe('tasks: the groups that a round examines', () => {
  for (const [obstacle, close] of Object.entries(obstacles)) {
    it(`leave out those behind ${obstacle}`, () => {
      const leader = workingLeader();
      for (const name of names) close(leader, name);

      expect(looksForLoneTask(leader)).to.be.below(5);
    });

    it(`include one as soon as ${obstacle} no longer holds it up`, () => {
      const leader = workingLeader();
      const open = close(leader, 'n');
      expect(leader.choose()).to.deep.equal([]);

      open();

      expect(hasWork(leader.state)).to.equal(true);
      expect(leader.assign()).not.to.be.empty;
    });
  }

  for (const [what, fields, types, submit] of [
    ['types', {}, ['work'], (leader: BareLeader, name: string) => submitBatch(leader, name, {}, 'other')],
    ['queues', { queues: ['default'] }, undefined, (leader: BareLeader, queue: string) => leader.submit({ queue })],
    ['capabilities', {}, undefined, (leader: BareLeader, queue: string) => leader.submit({ queue, requires: ['gpu'] })],
  ] as const)
    it(`are only those of the ${what} of the agents that ask`, () => {
      const leader = new BareLeader();
      leader.register('w', { ...fields, concurrency: 2 }, types);
      const other = leader.register('other', { capabilities: ['gpu'], concurrency: 500 });
      leader.demand.delete(other);
      for (const name of names) {
        leader.setQueue(name, {});
        submit(leader, name);
      }

      expect(looksForLoneTask(leader)).to.be.below(5);
      leader.demand.set(other, { slots: Infinity, types: undefined });
      expect(leader.assign().length).to.be.above(count);
    });

  it('include a queue whose rate allows a start within a second, so that the leader sets its timer', () => {
    const leader = workingLeader();
    submitInQueue(leader, 'slow', { rate: { count: 1, perMs: 20_000 } });
    leader.choose();
    const dueTs = leader.ts + 20_000;
    leader.ts = dueTs - 900;

    expect(leader.choose()).to.deep.equal([]);
    expect(leader.memory.takeRefillTs()).to.equal(dueTs);
  });
});
