import { expect } from 'chai';
import * as fc from 'fast-check';
import { type AgentId, agentId, type TaskId, taskId } from '../../src/core/ids.ts';
import { ClusterState } from '../../src/state/state.ts';
import { hasWork } from '../../src/tasks/candidates.ts';
import { maxGroups } from '../../src/tasks/open-groups.ts';
import { schedule } from '../../src/tasks/scheduler.ts';
import type { DemandEntry } from '../../src/tasks/workers.ts';
import { a1, a2, a3, Log, registration, submission, t1, t2, t3 } from '../support/state/log.ts';

const nothing: ReadonlyMap<TaskId, AgentId> = new Map();

const demand = (...entries: readonly (readonly [AgentId, number, ...string[]])[]): ReadonlyMap<AgentId, DemandEntry> =>
  new Map(entries.map(([agent, slots, ...types]) => [agent, { slots, types: types.length === 0 ? undefined : new Set(types) }]));

const choose = (log: Log, wanted: ReadonlyMap<AgentId, DemandEntry>, inFlight = nothing, limit = 512): string[] =>
  schedule(log.state, wanted, log.ts, inFlight, limit).map(({ task, agent }) => `${task}→${agent}`);

describe('tasks: scheduler', () => {
  it('takes the higher priority first, and of one priority the older', () => {
    const log = new Log();
    log.must(registration());
    log.must(submission({ task: t1, priority: 3 }));
    log.must(submission({ task: t2, priority: 7, type: 'other' }));
    log.must(submission({ task: t3, priority: 3, type: 'other' }));

    expect(choose(log, demand([a1, 9]))).to.deep.equal(['t2→a1', 't1→a1', 't3→a1']);
    expect(choose(log, demand([a1, 9]), nothing, 1)).to.deep.equal(['t2→a1']);
  });

  it('passes over a backlog of types that no claim accepts, without a look at each lane', () => {
    const log = new Log();
    log.must(registration());
    for (let i = 0; i < 1000; i++) log.must(submission({ task: taskId(`b${i}`), type: `other${Math.floor(i / 10)}`, priority: i % 10 }));
    log.must(submission({ task: t1, type: 'mine' }));
    let examined = 0;
    const has = (): boolean => {
      examined++;
      return false;
    };

    const chosen = choose(log, demand([a1, 9, 'mine']), Object.assign(new Map<TaskId, AgentId>(), { has }));

    expect(chosen).to.deep.equal(['t1→a1']);
    expect(examined).to.be.within(1, 11);
  });

  it('counts the results of predecessors towards the text of a claim, and gives the rest to others', () => {
    const log = new Log();
    for (const agent of [a1, a2]) log.must(registration({ agent, concurrency: 9 }));
    log.must(submission({ task: t1 }));
    log.must({ op: 'AssignTasks', assignments: schedule(log.state, demand([a1, 1]), log.ts, nothing, 512) });
    log.must({ op: 'CompleteTask', task: t1, fence: log.task(t1).fence, result: `"${'x'.repeat(1000)}"` });
    for (const id of ['a', 'b', 'c', 'd']) log.must(submission({ task: taskId(id), options: { after: [t1] } }));

    const wanted = new Map([...demand([a2, 9]), [a1, { slots: 9, types: undefined, maxText: 1000 }]]);

    expect(choose(log, wanted)).to.deep.equal(['a→a1', 'b→a2', 'c→a2', 'd→a2']);
  });

  it('tells the longest requirements apart by short keys, because V8 hashes long ones by their length', () => {
    const log = new Log();
    const shared = Array.from({ length: 63 }, (_, k) => `${k}`.padEnd(128, '"'));
    const one = [...shared, '~1'];
    const other = [...shared, '~2'];
    log.must(registration({ capabilities: one }));
    log.must(registration({ agent: a2, capabilities: other }));
    log.must(submission({ task: t1, requires: other }));
    log.must(submission({ task: t2, requires: one }));

    expect(log.state.tasks.record(t1)?.signature.length).to.be.below(4096);
    expect(choose(log, demand([a1, 9], [a2, 9]))).to.deep.equal(['t1→a2', 't2→a1']);
  });

  it('gives a task that was often returned only to a free handler, and lets no later task come ahead of it', () => {
    const log = new Log();
    log.must(registration({ concurrency: 1, ahead: 8 }));
    log.must(submission({ task: t1, priority: 3 }));
    for (let i = 0; i < 16; i++) {
      log.must({ op: 'AssignTasks', assignments: schedule(log.state, demand([a1, 9]), log.ts, nothing, 512) });
      log.must({ op: 'ReleaseTask', task: t1, fence: log.task(t1).fence });
    }
    log.must(submission({ task: t2, priority: 0 }));
    expect(choose(log, demand([a1, 9]))).to.deep.equal(['t1→a1', 't2→a1']);

    log.must(submission({ task: t3, priority: 9 }));

    expect(choose(log, demand([a1, 9]))).to.deep.equal(['t3→a1']);
  });

  it('raises no task that has only waited', () => {
    const log = new Log();
    log.must(registration());
    log.must(submission({ task: t1, priority: 3 }));
    log.later(60_000);
    log.must(submission({ task: t2, priority: 5 }));
    log.must(submission({ task: t3, priority: 6 }));
    const atSixty = choose(log, demand([a1, 9]));
    log.later(10_000_000);

    const muchLater = choose(log, demand([a1, 9]));

    expect(atSixty).to.deep.equal(['t3→a1', 't2→a1', 't1→a1']);
    expect(muchLater).to.deep.equal(atSixty);
  });

  it('skips agents that can take none of the waiting tasks', () => {
    const log = new Log();
    log.must(registration({ agent: a1, capabilities: ['build'] }));
    log.must(registration({ agent: a2, capabilities: ['rest'] }));
    log.must(registration({ agent: a3, capabilities: ['rest'] }));
    log.must(submission({ task: t1, requires: ['build'] }));
    const asked = demand([a1, 1], [a2, 1], [a3, 1]);
    const looked: AgentId[] = [];
    const counting = {
      size: asked.size,
      has: (agent: AgentId) => asked.has(agent),
      keys: () => asked.keys(),
      get: (agent: AgentId) => {
        looked.push(agent);
        return asked.get(agent);
      },
    };

    const chosen = schedule(log.state, counting, log.ts, nothing, 512);

    expect(chosen.map(({ agent }) => agent)).to.deep.equal([a1]);
    expect(looked).to.deep.equal([a1]);
  });

  it('looks at so many types of tasks at a time, and at all of them in turn @slow', () => {
    const log = new Log();
    log.must(registration());
    const last = 2 * maxGroups - 1;
    for (let i = 0; i <= last; i++) log.must(submission({ task: taskId(`t${i}`), type: `type ${i}`, priority: i === last ? 9 : 0 }));

    const chosen = [1, 2, 3, 4].flatMap(() => choose(log, demand([a1, 1])));

    expect(chosen).to.deep.equal(['t0→a1', `t${last}→a1`, 't0→a1', `t${last}→a1`]);
    expect(choose(log, demand([a1, 1, `type ${last}`])), 'an agent that names its type').to.deep.equal([`t${last}→a1`]);
  });

  it('looks at the agents once for many types that none of them takes, and for many requirements a few times', () => {
    const agents = Array.from({ length: 50 }, (_, i) => agentId(`a${i}`));
    const capabilities = ['b', 'c', 'd', 'e', 'f', 'g', 'h', 'i'];
    const subsetOf = (bits: number): string[] => capabilities.filter((_, at) => (bits >> at) % 2 === 1);
    const asked = demand(...agents.map((agent) => [agent, 1, 'resize'] as const));
    const looksFor = (requires: (i: number) => string[]): number => {
      const log = new Log();
      for (const agent of agents) log.must(registration({ agent, capabilities }));
      for (let i = 0; i < 256; i++) log.must(submission({ task: taskId(`t${i}`), type: `mail ${i}`, requires: requires(i) }));
      let looks = 0;
      const keys = () => {
        looks++;
        return asked.keys();
      };
      const counting = { size: asked.size - 1, has: (id: AgentId) => asked.has(id), get: (id: AgentId) => asked.get(id), keys };
      expect(schedule(log.state, counting, log.ts, nothing, 512)).to.deep.equal([]);
      return looks;
    };

    expect(looksFor(() => [])).to.equal(1);
    expect(looksFor(subsetOf)).to.be.within(1, 40);
  });

  it('finds the one task that an agent can do behind many that none can do', () => {
    const log = new Log();
    log.must(registration());
    for (let i = 0; i < maxGroups + 9; i++) log.must(submission({ task: taskId(`gpu-${i}`), type: `type ${i}`, requires: ['gpu'] }));
    log.must(submission({ task: t1 }));

    const chosen = [1, 2, 3].flatMap(() => (hasWork(log.state) ? choose(log, demand([a1, 1])) : []));

    expect(chosen).to.include('t1→a1');
  });

  it('looks at so many agents at a time for tasks that none of them can do, and at all tasks in turn @slow', () => {
    const log = new Log();
    const skills = Array.from({ length: 12 }, (_, i) => `skill ${i}`);
    const agents = Array.from({ length: 400 }, (_, i) => agentId(`a${i}`));
    for (const [i, agent] of agents.entries())
      log.must(registration({ agent, capabilities: skills.filter((_, skill) => skill !== i % 4) }));
    for (let i = 0; i < 200; i++)
      log.must(submission({ task: taskId(`t${i}`), requires: skills.filter((_, skill) => skill < 4 || ((i >> (skill - 4)) & 1) === 1) }));
    log.must(submission({ task: taskId('last'), requires: [...skills.slice(1, 4), 'skill 11'] }));
    const { registry } = log.state;
    const satisfies = registry.satisfies.bind(registry);
    let looks = 0;
    registry.satisfies = (...asked) => {
      looks++;
      return satisfies(...asked);
    };
    const wanted = demand(...agents.map((agent) => [agent, 1] as const));

    const chosen = Array.from({ length: 12 }, () => {
      looks = 0;
      const some = choose(log, wanted);
      expect(looks).to.be.lessThan(30_000);
      return some;
    });

    expect(chosen.flat()).to.include('last→a0');

    log.must(submission({ task: taskId('next'), requires: [...skills.slice(1, 4), 'skill 11'] }));
    const generation = log.state.registry.get(agentId('a0'))?.generation ?? 0;
    log.must({ op: 'AssignTasks', assignments: [{ task: taskId('last'), agent: agentId('a0'), generation }] });
    for (let call = 0; call < 12; call++) expect(choose(log, wanted).join(), 'tasks like it need no turn').to.include('next→');
  });

  it('gives to the least loaded agent for its size, then the heavier, then by id', () => {
    const log = new Log();
    log.must(registration({ agent: a3, concurrency: 4, weight: 1 }));
    log.must(registration({ agent: a2, concurrency: 2, weight: 1 }));
    log.must(registration({ agent: a1, concurrency: 2, weight: 5 }));
    for (let i = 0; i < 8; i++) log.must(submission({ task: taskId(`t${i}`) }));

    const chosen = choose(log, demand([a1, 9], [a2, 9], [a3, 9]));

    expect(chosen).to.deep.equal(['t0→a1', 't1→a2', 't2→a3', 't3→a3', 't4→a1', 't5→a2', 't6→a3', 't7→a3']);
  });

  it('keeps the order of loads across groups of requirements', () => {
    const log = new Log();
    log.must(registration({ agent: a1, capabilities: ['x', 'y'] }));
    log.must(registration({ agent: a2, capabilities: ['x', 'y'] }));
    log.must(submission({ task: t1, requires: ['x'] }));
    log.must(submission({ task: t2, requires: ['y'] }));
    log.must(submission({ task: t3, requires: ['y', 'x', 'y'] }));

    expect(choose(log, demand([a1, 9], [a2, 9]))).to.deep.equal(['t1→a1', 't2→a2', 't3→a1']);
  });

  it('gives no more than was asked for, than fits, and than is on its way', () => {
    const log = new Log();
    log.must(registration({ agent: a1, concurrency: 3 }));
    log.must(registration({ agent: a2, concurrency: 9 }));
    for (let i = 0; i < 9; i++) log.must(submission({ task: taskId(`t${i}`) }));
    log.assign(taskId('t0'), a1);

    const chosen = choose(log, demand([a1, 9], [a2, 2]), new Map([[taskId('t1'), a1]]));

    expect(chosen.toSorted()).to.deep.equal(['t2→a2', 't3→a2', 't4→a1']);
  });

  it('leaves out agents that may not be given anything, and types that an agent does not take', () => {
    const log = new Log();
    for (const agent of [a1, a2, a3]) log.must(registration({ agent }));
    log.must({ op: 'DrainAgent', agent: a2 });
    log.must(submission({ task: t1, type: 'build' }));
    log.must(submission({ task: t2, type: 'test' }));

    const chosen = choose(log, demand([a1, 9, 'test', 'lint'], [a2, 9], [agentId('stranger'), 9]));

    expect(chosen).to.deep.equal(['t2→a1']);
  });

  it('looks behind a task that avoids every free agent', () => {
    const log = new Log();
    log.must(registration({ agent: a1 }));
    log.must(registration({ agent: a2 }));
    log.must(submission({ task: t1, maxAttempts: 9 }));
    log.must(submission({ task: t2 }));
    log.must({ op: 'ExpireLeases', leases: [{ task: t1, fence: log.assign(t1, a1) }] });

    const otherIsBusy = choose(log, demand([a1, 9], [a2, 0]));
    const otherNeverAsks = choose(log, demand([a1, 9]));
    const both = choose(log, demand([a1, 9], [a2, 9]));
    log.later(5000);
    const later = choose(log, demand([a1, 9], [a2, 0]));

    expect(otherIsBusy).to.deep.equal(['t2→a1']);
    expect(otherNeverAsks).to.deep.equal(['t1→a1', 't2→a1']);
    expect(both).to.deep.equal(['t1→a2', 't2→a1']);
    expect(later).to.deep.equal(['t1→a1', 't2→a1']);
  });

  it('gives a task at once to the agent to which it was passed, although that one has lost it before', () => {
    const log = new Log();
    for (const agent of [a1, a2]) log.must(registration({ agent }));
    log.must(submission({ task: t1, maxAttempts: 9 }));
    log.must({ op: 'ExpireLeases', leases: [{ task: t1, fence: log.assign(t1, a1) }] });
    log.must({ op: 'ReleaseTask', task: t1, fence: log.assign(t1, a2), to: 'agent:a1' });

    expect(choose(log, demand([a1, 9], [a2, 9]))).to.deep.equal(['t1→a1']);
  });

  it('keeps an agent busy that has lost many tasks at once, although another could take them later', () => {
    const chosenIn = (version: number): readonly string[] => {
      const log = new Log();
      log.state = new ClusterState({}, version);
      log.must(registration({ agent: a1, concurrency: 200 }));
      log.must(registration({ agent: a2 }));
      for (let i = 0; i < 200; i++) {
        log.must(submission({ task: taskId(`t${i}`) }));
        log.assign(taskId(`t${i}`));
      }
      log.must(registration({ agent: a1, concurrency: 200 }));
      log.must(submission({ task: taskId('new') }));
      const assignments = schedule(log.state, demand([a1, 200], [a2, 0]), log.ts, nothing, 512);
      log.must({ op: 'AssignTasks', assignments });
      return assignments.map(({ task }) => task).filter((task) => log.task(task).state === 'assigned');
    };

    expect(chosenIn(1)).to.deep.equal([]);
    expect(chosenIn(2)).to.include('new').and.to.have.length(137);
  });

  it('gives a task back to the agent that lost it if no other takes its type, from version 2 on', () => {
    const primary = agentId('primary');
    const chosenIn = (version: number): readonly string[] => {
      const log = new Log();
      log.state = new ClusterState({}, version);
      for (const agent of [a1, a2]) log.must(registration({ agent }));
      log.must(registration({ agent: primary, role: 'primary', group: 'g' }));
      log.must(registration({ agent: a3, role: 'backup', group: 'g' }));
      log.must(submission({ type: 'mail' }));
      log.must({ op: 'ExpireLeases', leases: [{ task: t1, fence: log.assign() }] });

      const wanted = demand([a1, 1, 'mail'], [a2, 0, 'resize'], [primary, 1, 'resize']);
      const assignments = schedule(log.state, wanted, log.ts, nothing, 512);
      log.must({ op: 'AssignTasks', assignments });

      return [...assignments.map(({ agent }) => agent), log.task().state];
    };

    expect([chosenIn(1), chosenIn(2)]).to.deep.equal([['pending'], [a1, 'assigned']]);
  });

  it('does not assign delayed or expired tasks', () => {
    const log = new Log();
    log.must(registration());
    log.must(submission({ task: t1, delayMs: 100 }));
    log.must(submission({ task: t2, deadlineMs: 100 }));

    const now = choose(log, demand([a1, 9]));
    log.later(100);
    const unheard = choose(log, demand([a1, 9]));
    log.tick();
    const ticked = choose(log, demand([a1, 9]));

    expect([now, unheard, ticked]).to.deep.equal([['t2→a1'], [], ['t1→a1']]);
  });

  it('a backup gets work only while its group has no primary that is up', () => {
    const log = new Log();
    log.must(registration({ agent: a1, role: 'primary', group: 'g' }));
    log.must(registration({ agent: a2, role: 'backup', group: 'g' }));
    log.must(submission());
    const generation = log.state.registry.get(a1)?.generation ?? 0;

    const before = choose(log, demand([a2, 1]));
    log.must({ op: 'AgentsDown', agents: [{ agent: a1, generation }] });
    const after = choose(log, demand([a2, 1]));

    expect([before, after]).to.deep.equal([[], ['t1→a2']]);
  });

  it('everything it chooses is accepted by apply at that moment, and nothing is left that could have been chosen', async () => {
    const capabilities = fc.subarray(['x', 'y', 'z']);
    const agents = fc.array(fc.record({ capabilities, concurrency: fc.integer({ min: 1, max: 3 }), ahead: fc.nat(2), slots: fc.nat(6) }), {
      maxLength: 6,
    });
    const tasks = fc.array(fc.record({ requires: capabilities, priority: fc.nat(9) }), { maxLength: 20 });
    await fc.assert(
      fc.property(agents, tasks, (workers, work) => {
        const log = new Log();
        for (const [i, worker] of workers.entries()) log.must(registration({ ...worker, agent: agentId(`a${i}`) }));
        for (const [i, task] of work.entries()) log.must(submission({ ...task, task: taskId(`t${i}`) }));
        const wanted = demand(...workers.map(({ slots }, i) => [agentId(`a${i}`), slots] as const));

        const assignments = schedule(log.state, wanted, log.ts, nothing, 512);
        log.must({ op: 'AssignTasks', assignments });

        for (const { task, agent } of assignments) expect(log.task(task)).to.include({ state: 'assigned', agent });
        for (const [i, { slots, concurrency, ahead, capabilities: able }] of workers.entries()) {
          const given = assignments.filter(({ agent }) => agent === `a${i}`).length;
          expect(given).to.be.at.most(Math.min(slots, concurrency + ahead));
          if (given === Math.min(slots, concurrency + ahead)) continue;
          for (const task of log.state.tasks)
            if (task.state === 'pending') expect(task.requires.every((each) => able.includes(each))).to.equal(false);
        }
      }),
    );
  });
});
