import { expect } from 'chai';
import { BareLeader } from '../../sim/balance/bare-leader.ts';

/** Lets tasks of a type fail at the agents that the scheduler chooses. */
function failTasks(leader: BareLeader, count: number, fields: Parameters<BareLeader['submit']>[0]): void {
  for (let i = 0; i < count; i++) {
    leader.submit({ maxAttempts: 1, ...fields });
    for (const { task } of leader.assign()) leader.fail(task);
  }
}

const agentsOf = (leader: BareLeader): string[] => leader.assign().map(({ agent }) => agent);

describe('tasks: agents for other work', () => {
  const strangers: Readonly<Record<string, (leader: BareLeader) => void>> = {
    'no other agent': () => {},
    'an agent for another type': (leader) => leader.register('mail', { capabilities: ['gpu'] }, ['mail']),
    'an agent without the capability': (leader) => leader.register('mail'),
    'an agent for another queue': (leader) => leader.register('mail', { capabilities: ['gpu'], queues: ['mail'] }),
    'an agent that never asks for tasks': (leader) => leader.demand.delete(leader.register('voter', { capabilities: ['gpu'] })),
  };
  for (const [stranger, add] of Object.entries(strangers))
    it(`gives a good task to the only agent for it at once after ten bad ones, beside ${stranger}`, () => {
      const leader = new BareLeader();
      const render = { type: 'render', requires: ['gpu'] };
      leader.register('render', { capabilities: ['gpu'] }, ['render']);
      add(leader);
      failTasks(leader, 10, render);

      const good = leader.submit(render);

      expect(leader.assign().map(({ task }) => task)).to.deep.equal([good]);
    });

  it('applies a breaker beside a sound agent, although most agents of the cluster have an open one', () => {
    const leader = new BareLeader();
    leader.register('broken', {}, ['render']);
    failTasks(leader, 5, { type: 'render' });
    for (const name of ['m1', 'm2', 'm3']) leader.register(name, {}, ['mail']);
    failTasks(leader, 15, { type: 'mail' });
    leader.register('sound', {}, ['render']);

    for (let i = 0; i < 2; i++) leader.submit({ type: 'render' });

    expect([leader.state.registry.broken, agentsOf(leader)]).to.deep.equal([4, ['sound']]);
  });

  it('ignores the breaker of the one agent that a task is for', () => {
    const leader = new BareLeader();
    leader.register('named');
    failTasks(leader, 5, {});
    for (const name of ['b', 'c']) leader.register(name);

    leader.submit({ options: { to: 'named' } });

    expect(agentsOf(leader)).to.deep.equal(['named']);
  });

  it('lets no task gain priority because an urgent one has gone to an agent for other work', () => {
    const leader = new BareLeader();
    leader.register('render', {}, ['render']);
    leader.register('mail', {}, ['mail']);
    const running = leader.submit({ type: 'render' });
    leader.assign();
    leader.submit({ type: 'render', priority: 0 });
    leader.submit({ type: 'mail', priority: 9 });
    leader.assign();

    leader.ts += 300_000;
    const urgent = leader.submit({ type: 'render', priority: 8 });
    leader.complete(running);

    expect(leader.assign().map(({ task }) => task)).to.deep.equal([urgent]);
  });
});
