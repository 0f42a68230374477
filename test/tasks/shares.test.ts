import { expect } from 'chai';
import * as fc from 'fast-check';
import { BareLeader } from '../../sim/balance/bare-leader.ts';
import { type AgentId, agentId, type TaskId } from '../../src/core/ids.ts';
import { TaskMaker } from '../../src/state/task-maker.ts';
import { PendingTasks } from '../../src/tasks/pending-tasks.ts';
import { schedule } from '../../src/tasks/scheduler.ts';
import { submission } from '../support/state/log.ts';

type Fields = Parameters<BareLeader['submit']>[0];

const fill = (leader: BareLeader, count: number, fields?: Fields): TaskId[] => Array.from({ length: count }, () => leader.submit(fields));

/** Runs rounds whose tasks succeed at once, and returns the queue and the agent of each start. */
function run(leader: BareLeader, rounds: number, limit?: number): { readonly queue: string; readonly agent: string }[] {
  return Array.from({ length: rounds }).flatMap(() =>
    leader.assign(leader.choose(limit)).map(({ task, agent }) => {
      leader.complete(task);
      return { queue: leader.state.tasks.get(task)?.queue ?? '', agent };
    }),
  );
}

/** The most by which the count of a name ever differs from its share of the weights. Other names don't count. */
function mostOff(names: readonly string[], weights: Readonly<Record<string, number>>): number {
  const total = Object.values(weights).reduce((sum, weight) => sum + weight);
  const counted = names.filter((name) => name in weights);
  expect(counted.length).to.be.at.least(total);
  const offs = Object.entries(weights).flatMap(([name, weight]) => {
    let count = 0;
    return counted.map((each, i) => Math.abs((count += Number(each === name)) - ((i + 1) * weight) / total));
  });
  return Math.max(...offs) - 1e-9;
}

const queuesOf = (starts: ReturnType<typeof run>): string[] => starts.map(({ queue }) => queue);
const agentsOf = (starts: ReturnType<typeof run>): string[] => starts.map(({ agent }) => agent);

function withQueues(weights: Readonly<Record<string, number>>): BareLeader {
  const leader = new BareLeader();
  for (const [queue, weight] of Object.entries(weights)) leader.setQueue(queue, { weight });
  return leader;
}

describe('tasks: shares of queues', () => {
  for (const [rounds, limit] of [
    [2, 512],
    [60, 1],
    [20, 3],
  ] as const)
    it(`keeps two queues within one start of their weights, in rounds of up to ${limit}`, () => {
      const weights = { a: 7, b: 2 };
      const leader = withQueues(weights);
      for (let i = 0; i < 5; i++) leader.register(`w${i}`, { concurrency: 6 });
      fill(leader, 60, { queue: 'a' });
      fill(leader, 60, { queue: 'b', priority: 9 });

      expect(mostOff(queuesOf(run(leader, rounds, limit)), weights)).to.be.at.most(1);
    });

  it('lets queues that come back start level, also at many agents and at a new one', () => {
    const leader = withQueues({ a: 1, b: 1, c: 1 });
    for (let i = 0; i < 20; i++) leader.register(`w${i}`);
    fill(leader, 140, { queue: 'a' });
    run(leader, 4);
    leader.register('new', { concurrency: 20 });
    for (const queue of ['b', 'c']) fill(leader, 60, { queue });

    const starts = queuesOf(run(leader, 2));

    expect(mostOff(starts, { a: 1, b: 1 })).to.be.at.most(1);
    expect(mostOff(starts, { a: 1, c: 1 })).to.be.at.most(1);
  });

  it('keeps the ratio of two queues while a third has agents of its own too, and lets that one in when they are gone', () => {
    const leader = withQueues({ a: 1, b: 3, c: 1 });
    leader.register('own', { concurrency: 10 }, ['a']);
    leader.register('shared', { concurrency: 3 });
    for (const queue of ['a', 'b', 'c']) fill(leader, 200, { queue, type: queue });

    const before = queuesOf(run(leader, 12));
    leader.demand.delete(agentId('own'));
    const after = queuesOf(run(leader, 10));

    expect(mostOff([...before, ...after], { b: 3, c: 1 })).to.be.at.most(1);
    expect(after.filter((queue) => queue === 'a').length).to.be.within(5, 7);
  });

  it('lets only tasks that were due earlier go first, (9 - priority) × 30 s after a task was overtaken', () => {
    const leader = new BareLeader();
    leader.register('w');
    const old = leader.submit({ priority: 2 });
    leader.submit({ priority: 9 });
    run(leader, 1);
    leader.ts += 7 * 30_000 - 1;
    const urgent = leader.submit({ priority: 9 });

    const before = leader.choose();
    leader.ts++;

    expect([before[0]?.task, leader.choose()[0]?.task]).to.deep.equal([urgent, old]);
  });

  it('gives a worker nothing ahead, not even a new task, while limited or keyed work waits for its slot', () => {
    for (const fields of [{ queue: 'limited' }, { queue: 'paid' }, { options: { key: 'k' } }]) {
      const leader = new BareLeader();
      leader.setQueue('paid', { budget: { units: { usd: { limit: 5, reserve: 0 } } } });
      leader.setQueue('limited', { maxRunning: 5 });
      leader.register('w', { ahead: 8 });
      const ahead = fill(leader, 3);
      leader.assign();
      const waiting = leader.submit(fields);
      fill(leader, 20);
      const { state, demand, ts, memory } = leader;
      const pending = new PendingTasks();
      pending.add([new TaskMaker({ index: 99, ts }).make(submission(), state.queues.of({ queue: 'default' }))], ts);

      const meanwhile = ahead.flatMap((task) => {
        const given = [...leader.assign(), ...schedule(state, demand, ts, new Map(), 512, { memory, pending })];
        leader.complete(task);
        return given;
      });

      expect(meanwhile).to.deep.equal([]);
      expect(leader.assign()[0]?.task).to.equal(waiting);
    }
  });

  it('tries the types of a queue in turn during an outage, one task at a time', () => {
    const leader = new BareLeader();
    leader.setQueue('default', { breaker: { failures: 1000 } });
    leader.register('w', { concurrency: 100 });
    fill(leader, 110, { type: 'x' });
    for (const { task } of leader.assign()) leader.fail(task);
    for (const type of ['y', 'z']) fill(leader, 5, { type });

    const trials = Array.from({ length: 6 }, () => {
      leader.ts += 10_000;
      const chosen = [...leader.assign(), ...leader.assign()];
      for (const { task } of chosen) leader.fail(task);
      return chosen.map(({ task }) => leader.state.tasks.get(task)?.type).join();
    });

    expect(trials).to.deep.equal(['x', 'y', 'z', 'x', 'y', 'z']);
  });

  it('remembers only the last 1000 types that were tried during an outage', () => {
    const leader = new BareLeader();
    leader.setQueue('default', { breaker: { failures: 1000 } });
    leader.register('w', { concurrency: 100 });
    fill(leader, 100, { maxAttempts: 1 });
    for (const { task } of leader.assign()) leader.fail(task);

    for (let i = 0; i < 1010; i++) {
      leader.ts += 60_000;
      leader.submit({ type: `t${i}`, maxAttempts: 1 });
      for (const { task } of leader.assign()) leader.fail(task);
    }

    expect(leader.memory.ofQueue('default').trials.size).to.equal(1000);
  });

  it('tries the task with the fewest attempts during an outage, so that a good one does not wait behind the bad', () => {
    const leader = new BareLeader();
    leader.setQueue('default', { breaker: { failures: 1000 } });
    leader.register('w', { concurrency: 100 });
    fill(leader, 100, { priority: 1 });
    for (const { task } of leader.assign()) leader.fail(task);
    leader.ts += 10_000;
    leader.apply({ op: 'Tick' });

    const good = [leader.submit({ priority: 1 }), leader.submit({ priority: 0 })];
    const trials = good.map(() => {
      leader.ts += 10_000;
      const [trial] = leader.assign();
      if (trial !== undefined) leader.fail(trial.task);
      return trial?.task;
    });

    expect(trials).to.deep.equal(good);
  });

  it('chooses only what apply accepts, also while earlier assignments are in flight @slow', async () => {
    const budget = { units: { usd: { limit: 3, reserve: 1 } } };
    const settings = { plain: {}, few: { maxRunning: 2 }, slow: { rate: { count: 1, perMs: 1000, burst: 2 } }, poor: { budget } };
    const options = fc.option(fc.record({ key: fc.constantFrom('k', 'l'), inOrder: fc.boolean() }), { nil: undefined, freq: 2 });
    const task = fc.record({
      queue: fc.constantFrom(...Object.keys(settings)),
      type: fc.constantFrom('x', 'y'),
      priority: fc.nat(2),
      options,
    });
    const step = fc.record({ tasks: fc.array(task, { maxLength: 5 }), limit: fc.nat(4), isApplied: fc.boolean() });
    let accepted = 0;
    await fc.assert(
      fc.property(fc.array(step, { minLength: 8, maxLength: 12 }), (steps) => {
        const leader = new BareLeader();
        for (const [queue, each] of Object.entries(settings)) leader.setQueue(queue, each);
        for (let i = 0; i < 3; i++) leader.register(`w${i}`, { concurrency: i + 1, ahead: 2 - i });
        const inFlight = new Map<TaskId, AgentId>();
        const proposed: ReturnType<BareLeader['choose']>[] = [];
        for (const { tasks, limit, isApplied } of steps) {
          for (const fields of tasks) leader.submit(fields);
          proposed.push(leader.choose(limit, inFlight));
          for (const { task: id, agent } of proposed.flat()) inFlight.set(id, agent);
          if (!isApplied) continue;
          for (const { task: id } of leader.assign(proposed.shift())) {
            inFlight.delete(id);
            if (accepted++ % 2 === 0) leader.complete(id);
          }
          leader.ts += 400;
        }
        for (const assignments of proposed) leader.assign(assignments);
      }),
      { numRuns: 60 },
    );

    expect(accepted).to.be.above(60);
  });
});

function withStrategy(strategy: string, weights: Readonly<Record<string, number>> = {}): BareLeader {
  const leader = new BareLeader();
  leader.setQueue('default', { strategy });
  for (const [agent, weight] of Object.entries(weights)) leader.register(agent, { weight, concurrency: 20 });
  return leader;
}

describe('tasks: strategies', () => {
  it('round-robin gives a free agent a task before any other gets two, whatever their loads and weights', () => {
    const leader = withStrategy('round-robin', { a: 3, b: 2, c: 1 });
    fill(leader, 12);

    expect(agentsOf([...run(leader, 4, 1), ...run(leader, 4, 2)]).join('')).to.equal('abc'.repeat(4));
  });

  it('weighted keeps 3/2/1 at most one task off, also beside busier agents for another type', () => {
    const weights = { a: 3, b: 2, c: 1 };
    const leader = withStrategy('weighted');
    for (const [agent, weight] of Object.entries(weights)) leader.register(agent, { weight, concurrency: 9 }, ['work']);
    leader.register('other', { concurrency: 9 }, ['other']);

    const starts = Array.from({ length: 36 }).flatMap(() => {
      leader.submit();
      fill(leader, 3, { type: 'other' });
      return run(leader, 1);
    });

    expect(mostOff(agentsOf(starts), weights)).to.be.at.most(1);
  });

  it('weighted lets a new agent start level', () => {
    const leader = withStrategy('weighted', { a: 1 });
    fill(leader, 40);
    run(leader, 1);
    leader.register('b', { concurrency: 20 });

    expect(mostOff(agentsOf(run(leader, 1)), { a: 1, b: 1 })).to.be.at.most(1);
  });

  it('follows each score, from the round after the strategy or its weights have changed', () => {
    const leader = new BareLeader();
    const agents = [
      ['few', 2, 1, { load: 9, latencyMs: 900, successRate: 1 }],
      ['large', 40, 2, { load: 9, latencyMs: 5000, successRate: 1 }],
      ['quick', 4, 2, { load: 9, latencyMs: 10, successRate: 0.5 }],
      ['sound', 4, 3, { load: 1, latencyMs: 800, successRate: 1 }],
    ] as const;
    for (const [name, concurrency, held, report] of agents) {
      leader.reports.set(leader.register(name, { concurrency }, [name, 'work']), report);
      fill(leader, held, { type: name });
    }
    leader.assign();
    leader.submit();
    const strategies = ['least-connections', 'least-used', 'adaptive', 'load-aware', 'learned'].map((strategy) => ({ strategy }));

    const chosen = [...strategies, { strategy: 'load-aware', weights: { failures: 0, load: 0 } }].map((settings) => {
      leader.setQueue('default', settings);
      return leader.choose()[0]?.agent;
    });

    expect(chosen).to.deep.equal(['few', 'large', 'quick', 'sound', 'large', 'quick']);
  });

  it('compares the 16 least used agents by their scores, also after others were chosen', () => {
    const leader = withStrategy('load-aware');
    for (let i = 10; i < 30; i++) leader.reports.set(leader.register(`w${i}`), { latencyMs: 100 - i });
    fill(leader, 7);

    expect(agentsOf(run(leader, 1))).to.deep.equal(['w25', 'w26', 'w27', 'w28', 'w29', 'w24', 'w23']);
  });
});
