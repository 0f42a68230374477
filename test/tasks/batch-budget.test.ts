import { expect } from 'chai';
import { BareLeader } from '../../sim/balance/bare-leader.ts';
import { rowsLike } from '../../sim/drill/rows.ts';
import { defined } from '../../src/core/assert.ts';
import { type TaskId, taskId } from '../../src/core/ids.ts';
import { ClusterState } from '../../src/state/state.ts';
import { exhaustionOf } from '../../src/tasks/gates/batch-budget.ts';
import type { TaskOptions } from '../../src/tasks/task-options.ts';
import { submission } from '../support/state/log.ts';

const batch = taskId('b');

/** 20 rows with a budget of 5 usd, and slots for all. */
function budgeted(options?: TaskOptions): BareLeader {
  const leader = new BareLeader();
  leader.register('a', { concurrency: 50, capabilities: ['x', 'y', 'quorate.steps'] });
  leader.apply({ ...rowsLike(submission({ task: batch, requires: [], options }), 0, 20), budget: { usd: 5 } });
  leader.apply({ op: 'Tick' });
  return leader;
}

/** Completes all that starts, round by round. Returns the number of starts in each round. */
function roundsOf(leader: BareLeader, usage: Readonly<Record<string, number>> | undefined): readonly number[] {
  const started = leader.assign();
  for (const { task } of started)
    leader.apply({ op: 'CompleteTask', task, fence: leader.state.tasks.get(task)?.fence ?? 0, result: '1', usage });
  return started.length === 0 ? [] : [started.length, ...roundsOf(leader, usage)];
}

describe('tasks: the budget of a batch', () => {
  for (const [rows, usage, options, rounds] of [
    ['of 1 usd', { usd: 1 }, undefined, [1, 4]],
    ['of 1 USD', { USD: 1 }, undefined, [1, 4]],
    ['of 2 usd', { usd: 2 }, undefined, [1, 1, 1]],
    ['without a report', undefined, undefined, [1]],
    ['that report only tokens', { tokens: 7 }, undefined, [1]],
    ['of 0 usd', { usd: 0 }, undefined, [1, 19]],
    ['that are races without a report', undefined, { race: ['x', 'y'] }, [2]],
    ['with a budget of their own', { usd: 1 }, { budget: { usd: 2 } }, [2, 3]],
    ['that are races', { usd: 1 }, { race: ['x', 'y'] }, [2, 3]],
  ] as const)
    it(`starts rows ${rows} in rounds of ${rounds.join(', ')}`, () => {
      expect(roundsOf(budgeted(options), usage)).to.deep.equal(rounds);
    });

  it('says that a row had no cost, and lets one more run each time it is set', () => {
    const leader = budgeted();
    const setAgain = () => leader.apply({ op: 'PutBatchBudget', batch, budget: { usd: 5 } });
    roundsOf(leader, { tokens: 7 });

    const reason = exhaustionOf(ClusterState.restore(leader.state.snapshot()).batches.get(batch));
    expect(reason?.detail).to.contain('succeeded without reporting usd').and.contain('--price');
    expect(reason?.next).to.equal('quorate batch budget b usd=5');
    setAgain();
    expect(roundsOf(leader, { tokens: 7 })).to.deep.equal([1]);
    setAgain();
    expect(roundsOf(leader, { usd: 1 })).to.deep.equal([1, 4]);
  });

  it('learns nothing about costly children from their cheap parents', () => {
    const leader = budgeted();
    const rowsIn = () => leader.assign().filter(({ task }) => task.startsWith('b-'));

    for (let rows = rowsIn(); rows.length > 0; rows = rowsIn())
      for (const { task } of rows) {
        const held = { task, fence: leader.state.tasks.get(task)?.fence ?? 0, usage: { usd: 0.01 } };
        leader.apply({
          op: 'SpawnTasks',
          ...held,
          name: 'kids',
          detached: false,
          tasks: [submission({ task: taskId(`of-${task}`), requires: [] })],
        });
        leader.apply({ op: 'WaitTask', ...held, name: 'joined', kind: 'join', names: ['kids'], ms: undefined });
      }

    expect(leader.state.tasks.counts()).to.include({ blocked: 20, assigned: 1, pending: 19 });
  });

  it('reserves for held children as for held rows', () => {
    const leader = budgeted();
    const holding = (task: TaskId) => ({ task, fence: leader.state.tasks.get(task)?.fence ?? 0 });
    const spawn = (task: TaskId, child: string): void => {
      const tasks = [submission({ task: taskId(child), requires: [], priority: 9 })];
      leader.apply({ op: 'SpawnTasks', ...holding(task), usage: undefined, name: child, detached: false, tasks });
    };
    const row = defined(leader.assign()[0], 'the first row starts').task;
    spawn(row, 'first');
    leader.apply({ op: 'WaitTask', ...holding(row), usage: undefined, name: 'joined', kind: 'join', names: ['first'], ms: undefined });
    for (const { task } of leader.assign()) leader.apply({ op: 'CompleteTask', ...holding(task), result: '1', usage: { usd: 1 } });
    const [parent, ...others] = leader.assign().map(({ task }) => task);
    for (const task of others) leader.apply({ op: 'ReleaseTask', ...holding(task) });
    for (const child of ['second', 'third']) spawn(defined(parent, 'a row is held'), child);

    const started = [...leader.assign(), ...leader.assign()].map(({ task }) => task);

    // 4 usd are left. The parent and its two children reserve three of them.
    expect(started).to.have.lengthOf(3).and.include.members(['second', 'third']);
  });

  it('counts assignments in flight, and learns no cost from a free failure', () => {
    const leader = budgeted();
    for (const { task } of leader.assign()) leader.fail(task);

    const inFlight = new Map(leader.choose().map(({ task, agent }) => [task, agent]));

    expect([inFlight.size, leader.choose(10, inFlight).length]).to.deep.equal([1, 0]);
  });

  it('holds up no other task, and goes on when it is raised', () => {
    const leader = budgeted();
    roundsOf(leader, { usd: 1 });

    leader.submit();
    expect(roundsOf(leader, { usd: 1 })).to.deep.equal([1]);
    leader.apply({ op: 'PutBatchBudget', batch, budget: { usd: 8 } });
    expect(roundsOf(leader, { usd: 1 })).to.deep.equal([3]);
  });
});
