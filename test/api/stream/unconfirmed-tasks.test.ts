import { expect } from 'chai';
import { UnconfirmedTasks } from '../../../src/api/stream/unconfirmed-tasks.ts';
import { agentId } from '../../../src/core/ids.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';

/** A stream whose agent claims ahead, and has been handed a task that the log has as on its way. */
function stream(bytes = 0) {
  const time = new MemoryCluster();
  const task: { fence: number; via?: string } = { fence: 7, via: 'n1' };
  const taken: unknown[] = [];
  const state = () => Object({ registry: { get: () => ({ ahead: 1 }) }, tasks: { record: () => task } });
  const unconfirmedTasks = new UnconfirmedTasks(
    { state, takeBack: (_, fences, wasSent) => void taken.push([time.now(), fences, wasSent]) },
    time,
  );
  const hand = (): void => unconfirmedTasks.add(agentId('a'), [Object(task)], bytes);
  hand();
  return { time, task, taken, unconfirmedTasks, hand };
}

describe('api: tasks in a silent stream', () => {
  it('return at no cost, and later each time: the client may only be blocked', async () => {
    const { time, taken, hand } = stream();

    await time.run(10_000);
    hand();
    await time.run(10_000);

    expect(taken).to.deep.equal([3000, 15_000].map((ms) => [ms, [7], false]));
  });

  it('return also if bytes of the client were on their way', async () => {
    const { time, taken, unconfirmedTasks } = stream();

    await time.run(1500);
    unconfirmedTasks.hear();
    await time.run(10_000);

    expect(taken).to.deep.equal([[4000, [7], false]]);
  });

  it('have time for a slow link', async () => {
    const { time, taken } = stream(50_000);

    await time.run(10_000);

    expect(taken).to.deep.equal([[8000, [7], false]]);
  });

  it('need no timer once they have arrived', async () => {
    const { time, task, taken } = stream();

    delete task.via;

    expect([await time.timersIn(10_000), taken]).to.deep.equal([0, []]);
  });
});
