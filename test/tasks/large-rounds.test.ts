import { expect } from 'chai';
import { defined } from '../../src/core/assert.ts';
import { type AgentId, agentId, taskId } from '../../src/core/ids.ts';
import { SchedulerMemory } from '../../src/tasks/scheduler-memory.ts';
import { schedule } from '../../src/tasks/scheduler.ts';
import { wantedOf } from '../../src/tasks/soft-leases.ts';
import type { DemandEntry } from '../../src/tasks/workers.ts';
import { a1, a2, Log, registration, submission } from '../support/state/log.ts';

const names = Array.from({ length: 40 }, (_, i) => `n${i}`);

/** The assignments of a round in which 40 agents ask, and how often it looks up an agent or its tasks. */
function roundOf(log: Log): { readonly assigned: number; readonly looks: number } {
  let looks = 0;
  const byType = new Map([[undefined, 1]]);
  const demand = new Map(names.map((name) => [agentId(name), { slots: 1, types: undefined, byType }]));
  const { registry, tasks } = log.state;
  const get = registry.get.bind(registry);
  const assignedTo = tasks.assignedTo.bind(tasks);
  registry.get = (id) => {
    looks++;
    return get(id);
  };
  tasks.assignedTo = (id) => {
    looks++;
    return assignedTo(id);
  };
  return { assigned: schedule(log.state, demand, log.ts, new Map(), 512).length, looks };
}

describe('tasks: many lanes that none of many free agents may take', () => {
  it('are not offered to them one by one if they were passed to another agent', () => {
    const log = new Log();
    for (const agent of [a1, a2, ...names.map(agentId)]) log.must(registration({ agent }));
    for (const task of names.map(taskId)) {
      log.must(submission({ task, type: task }));
      log.must({ op: 'ReleaseTask', task, fence: log.assign(task), to: 'agent:a2' });
    }

    const { assigned, looks } = roundOf(log);

    expect(assigned).to.equal(0);
    expect(looks).to.be.below(200);
  });

  it('nor if they have suspects, and each agent holds one', () => {
    const log = new Log();
    for (const agent of [a1, ...names.map(agentId)]) log.must(registration({ agent }));
    for (const task of names.flatMap((name) => [taskId(name), taskId(`${name}-waits`)])) {
      log.must(submission({ task, type: task, maxAttempts: 9 }));
      for (let losses = 0; losses < 2; losses++) {
        log.must(registration());
        log.must({ op: 'StartTask', task, fence: log.assign(task) });
        log.must({ op: 'DeregisterAgent', agent: a1 });
      }
      log.later(60_000);
      log.must(registration());
      log.must(submission({ task: taskId(`${task}-good`) }));
      log.must({ op: 'CompleteTask', task: taskId(`${task}-good`), fence: log.assign(taskId(`${task}-good`)), result: '1' });
    }
    for (const name of names) log.assign(taskId(name), agentId(name));

    const { assigned, looks } = roundOf(log);

    expect(assigned).to.equal(0);
    expect(looks).to.be.below(200);
  });
});

describe('tasks: a round over many kinds of tasks and many agents @slow', () => {
  const numbered = (prefix: string, length: number): string[] => Array.from({ length }, (_, i) => `${prefix}${i}`);

  it('looks at a limited number of agents for tasks that avoid the only one that asks', () => {
    const log = new Log();
    for (const agent of numbered('idle', 1000).map(agentId)) log.must(registration({ agent }));
    log.must(registration({ concurrency: 300 }));
    for (const task of numbered('t', 300).map(taskId)) {
      log.must(submission({ task, type: task }));
      log.must({ op: 'StartTask', task, fence: log.assign(task) });
    }
    log.must(registration({ concurrency: 300 }));
    const demand = new Map([[a1, { slots: 300, types: undefined }]]);
    let looks = 0;
    const get = demand.get.bind(demand);
    demand.get = (id) => {
      looks++;
      return get(id);
    };

    expect(schedule(log.state, demand, log.ts, new Map(), 512)).to.have.length(300);
    expect(looks).to.be.below(150_000);
  });

  it('looks for the agents of each requirement once, in whatever order the tasks come', () => {
    const log = new Log();
    const capabilities = numbered('c', 40);
    for (const agent of names.map(agentId)) log.must(registration({ agent, capabilities }));
    log.must(registration({ capabilities: [] }));
    for (const type of numbered('y', 10))
      for (const need of capabilities) log.must(submission({ task: taskId(`${type}-${need}`), type, requires: [need] }));
    const demand = new Map<AgentId, DemandEntry>(names.map((name) => [agentId(name), { slots: 1, types: new Set(['other']) }]));
    demand.set(a1, { slots: 1, types: undefined });
    const { registry } = log.state;
    let looks = 0;
    const satisfies = registry.satisfies.bind(registry);
    registry.satisfies = (...wanted) => {
      looks++;
      return satisfies(...wanted);
    };

    expect(schedule(log.state, demand, log.ts, new Map(), 512)).to.have.length(0);
    expect(looks).to.be.below(2 * capabilities.length * names.length);
  });

  it('ends early, with the oldest tasks, if each of them needs a pool of all agents', () => {
    const log = new Log();
    const capabilities = numbered('c', 8);
    const types = numbered('y', 64);
    const agents = numbered('w', 600).map(agentId);
    for (const agent of agents) log.must(registration({ agent, capabilities }));
    for (const type of types)
      for (const need of capabilities) log.must(submission({ task: taskId(`${type}-${need}`), type, requires: [need] }));
    const demand = new Map(agents.map((agent) => [agent, { slots: 1, types: new Set(types) }]));

    const assigned = schedule(log.state, demand, log.ts, new Map(), 512);

    expect(assigned.length).to.be.within(400, 450);
    expect(assigned[0]?.task).to.equal('y0-c0');
  });
});

describe('tasks: a soft lease that has run out', () => {
  it('is wanted while a task with its key is pending, which is known without a walk along the line', () => {
    const log = new Log();
    const held = taskId('held');
    const next = taskId('next');
    log.must(registration({ soft: true }));
    log.must(submission({ task: held, options: { key: 'k' } }));
    log.assign(held);
    log.must(submission({ task: taskId('blocked'), options: { key: 'k', after: [held] } }));
    const wanted = (): number => {
      const { keys } = log.state.tasks;
      const lineOf = keys.lineOf.bind(keys);
      keys.lineOf = () => expect.fail('the line may have a million tasks');
      const { length } = wantedOf(
        log.state,
        [defined(log.state.tasks.record(held), 'it exists')],
        new Map(),
        log.ts,
        new SchedulerMemory(),
      );
      keys.lineOf = lineOf;
      return length;
    };

    expect(wanted()).to.equal(0);
    log.must(submission({ task: next, delayMs: 60_000, options: { key: 'k' } }));
    expect(wanted()).to.equal(1);
    log.must({ op: 'CancelTask', task: next });
    expect(wanted()).to.equal(0);
  });
});
