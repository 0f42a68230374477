import { expect } from 'chai';
import { BareLeader } from '../../sim/balance/bare-leader.ts';
import { agentId, type TaskId } from '../../src/core/ids.ts';
import { waitingIn } from '../../src/node/work/waiting.ts';

const hourMs = 3_600_000;

const fill = (leader: BareLeader, count: number) => Array.from({ length: count }, () => leader.submit());

function withAgents(...names: string[]) {
  const leader = new BareLeader();
  for (const name of names) leader.register(name);
  return leader;
}

/** Lets time pass in steps. `work` gets each assignment. */
function pass(leader: BareLeader, forMs: number, stepMs: number, work: (task: TaskId, agent: string) => void) {
  for (const endTs = leader.ts + forMs; leader.ts < endTs; leader.ts += stepMs) {
    leader.apply({ op: 'Tick' });
    for (const { task, agent } of leader.assign()) work(task, agent);
  }
}

const rest = (leader: BareLeader, task: TaskId, forMs?: number) =>
  void leader.apply({ op: 'ReleaseTask', task, fence: leader.state.tasks.get(task)?.fence ?? 0, rest: { reason: 'usage limit', forMs } });

describe('tasks: a broken agent', () => {
  it('kills none of four tasks that come one after the other', () => {
    const leader = withAgents('broken', 'healthy');

    for (let i = 0; i < 4; i++) {
      leader.submit();
      pass(leader, 10_000, 500, (task, agent) => (agent === 'broken' ? leader.fail(task) : leader.complete(task)));
    }

    expect(leader.state.tasks.counts()).to.include({ succeeded: 4 });
  });

  it("doesn't get a task's last attempt while another agent is busy, however long", () => {
    const leader = withAgents('broken', 'healthy');
    const task = leader.submit();
    const long = leader.submit();

    pass(leader, hourMs, 5000, (each, agent) => (agent === 'broken' ? leader.fail(each) : undefined));
    leader.complete(long);

    expect(leader.assign()).to.have.length(1);
    expect(leader.state.tasks.get(task)).to.include({ agent: 'healthy', attempt: 3 });
  });

  it('costs each of 200 tasks one attempt at most while the others rest for five hours @slow', () => {
    const leader = withAgents('broken', 'h1', 'h2');
    fill(leader, 200);

    pass(leader, 5 * hourMs, 30_000, (task, agent) => (agent === 'broken' ? leader.fail(task) : rest(leader, task, 5 * hourMs)));
    pass(leader, hourMs, 10_000, (task, agent) => (agent === 'broken' ? leader.fail(task) : leader.complete(task)));

    expect(leader.state.tasks.counts()).to.include({ succeeded: 200 });
    expect(Math.max(...Array.from(leader.state.tasks, ({ attempt }) => attempt))).to.equal(2);
  });

  it("doesn't get the last attempt of a task that has failed once at the healthy one, too", () => {
    const leader = withAgents('broken', 'healthy');
    fill(leader, 2);
    pass(leader, 10_000, 500, (task, agent) => (agent === 'broken' ? leader.fail(task) : leader.complete(task)));
    const flaky = leader.submit();

    pass(leader, 20_000, 500, (task, agent) =>
      agent === 'broken' || leader.state.tasks.get(task)?.attempt !== 3 ? leader.fail(task) : leader.complete(task),
    );

    expect(leader.state.tasks.get(flaky)).to.include({ state: 'succeeded', attempt: 3 });
  });

  it('gets all attempts if the only other agent has stopped asking', () => {
    const leader = withAgents('broken', 'idle');
    leader.demand.set(agentId('idle'), { slots: 0, types: undefined });
    leader.submit();

    pass(leader, 20_000, 500, (task) => leader.fail(task));

    expect(leader.state.tasks.counts()).to.include({ dead: 1 });
  });

  it('has no precedence over an equal one', () => {
    const leader = withAgents('a', 'b');
    const agents: string[] = [];

    for (let i = 0; i < 4; i++) {
      leader.submit();
      pass(leader, 1, 1, (task, agent) => agents.push(agent) > 0 && leader.complete(task));
    }

    expect(agents).to.deep.equal(['a', 'b', 'a', 'b']);
  });
});

describe('tasks: an outage @slow', () => {
  it('of five hours kills none of 60 tasks, and tries them all in turn @slow', () => {
    const leader = withAgents('w');
    fill(leader, 60);

    pass(leader, 5 * hourMs, 10_000, (task) => leader.fail(task));
    const trials = Array.from(leader.state.tasks, ({ extras }) => extras?.trials ?? 0);
    pass(leader, hourMs, 10_000, (task) => leader.complete(task));

    expect(Math.min(...trials)).to.be.above(20);
    expect(leader.state.tasks.counts()).to.include({ succeeded: 60 });
  });

  it('lets tasks that never succeed die after a day', () => {
    const leader = withAgents('w');
    fill(leader, 60);

    pass(leader, 24 * hourMs, 120_000, (task) => leader.fail(task));
    const { dead } = leader.state.tasks.counts();
    pass(leader, 12 * hourMs, 120_000, (task) => leader.fail(task));

    expect([dead, leader.state.tasks.counts().dead]).to.deep.equal([0, 60]);
  });
});

describe('tasks: a fleet that loses its tasks', () => {
  const fleetOf = (size: number) => withAgents(...Array.from({ length: size }, (_, n) => `w${n}`));

  function assignAndLose(leader: BareLeader, when: 'on their way' | 'running') {
    const leases = leader.assign().map(({ task }) => ({ task, fence: leader.state.tasks.get(task)?.fence ?? 0 }));
    if (when === 'running') for (const lease of leases) leader.apply({ op: 'StartTask', ...lease });
    leader.apply({ op: 'ExpireLeases', leases });
    leader.ts += 60_000;
    leader.apply({ op: 'Tick' });
  }

  for (const when of ['on their way', 'running'] as const)
    it(`gets them all back at once, if they were ${when}`, () => {
      const leader = fleetOf(150);
      fill(leader, 150);

      assignAndLose(leader, when);

      expect(leader.assign()).to.have.length(150);
    });

  for (const [maxAttempts, losses] of [
    [3, 2],
    [1, 1],
  ] as const)
    it(`has an outage after loss ${losses} of tasks with ${maxAttempts} attempts`, () => {
      const leader = fleetOf(150);
      for (let i = 0; i < 400; i++) leader.submit({ maxAttempts });

      for (let i = 0; i < losses; i++) assignAndLose(leader, 'running');

      expect(leader.assign()).to.have.length(1);
    });
});

describe('tasks: a rest', () => {
  it('of unknown length doubles up to ten minutes, and costs no attempt', () => {
    const leader = withAgents('w');
    const task = leader.submit({ maxAttempts: 1 });
    const times = [] as number[];

    pass(leader, 8 * hourMs, 5000, (each) => times.push(leader.ts) > 0 && rest(leader, each));

    expect(times.slice(1, 10).map((ts, at) => (ts - (times[at] ?? 0)) / 1000)).to.deep.equal([5, 10, 20, 40, 80, 160, 320, 600, 600]);
    expect(leader.state.tasks.get(task)).to.include({ state: 'pending', attempt: 0, releases: 0 });
  });

  it('that one task causes each time holds up no other', () => {
    const leader = withAgents('w');
    const [bad] = fill(leader, 5);

    pass(leader, 60_000, 1000, (task) => (task === bad ? rest(leader, task) : leader.complete(task)));

    expect(leader.state.tasks.counts()).to.include({ succeeded: 4, pending: 1 });
  });

  it('is listed with its reason and its end, and ends with a new process, but not with a lost connection', () => {
    const leader = withAgents('w');
    leader.submit();
    pass(leader, 1, 1, (task) => rest(leader, task, 5 * hourMs));

    leader.register('w', { resumes: leader.state.registry.get(agentId('w'))?.generation });
    const resumed = leader.choose();
    const { items } = waitingIn(leader.state, leader.ts);
    leader.register('w');

    expect(items).to.deep.equal([
      { gate: 'rest', queue: 'default', agent: 'w', detail: 'agent w rests until 2023-11-15T03:15:57Z (5 h more): "usage limit"' },
    ]);
    expect([resumed.length, leader.choose().length]).to.deep.equal([0, 1]);
  });
});

describe('tasks: urgent work', () => {
  for (const priority of [1, 5, 9])
    it(`of priority ${priority} starts before 60 tasks that have waited for five minutes`, () => {
      const leader = withAgents('w');
      fill(leader, 60);
      leader.ts += 300_000;

      const urgent = leader.submit({ priority });

      expect(leader.choose()[0]?.task).to.equal(urgent);
    });

  for (const [agingMs, place] of [
    [null, 60],
    [1000, 2],
    [0, 100],
  ] as const)
    it(`lets an overtaken task start in place ${place} if agingMs is ${agingMs}`, () => {
      const leader = withAgents('w');
      leader.setQueue('default', { agingMs });
      const low = leader.submit();
      const order = [] as TaskId[];
      for (let i = 0; i < 100; i++) leader.submit({ priority: 2 });

      pass(leader, 101_000, 1000, (task) => order.push(task) > 0 && leader.complete(task));

      expect(order.indexOf(low)).to.equal(place);
    });
});

describe('tasks: an agent that names queues', () => {
  it('gets the tasks of no other', () => {
    const leader = new BareLeader();
    leader.setQueue('own', {});
    leader.register('w', { queues: ['own'], concurrency: 5 });
    leader.submit();
    const own = leader.submit({ queue: 'own' });

    expect(leader.assign().map(({ task }) => task)).to.deep.equal([own]);
  });
});
