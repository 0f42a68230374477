import { expect } from 'chai';
import { agentId, taskId } from '../../src/core/ids.ts';
import { schedule } from '../../src/tasks/scheduler.ts';
import { a1, a2, Log, registration, submission } from '../state/support.ts';

const names = Array.from({ length: 40 }, (_, i) => `n${i}`);

/** The assignments of a round in which 40 agents ask, and how often it looks up an agent or its tasks. */
function roundOf(log: Log): { readonly assigned: number; readonly looks: number } {
  let looks = 0;
  const byType = new Map([[undefined, 1]]);
  const demand = new Map(names.map((name) => [agentId(name), { slots: 1, types: undefined, byType }]));
  const { registry, tasks } = log.state;
  const [get, assignedTo] = [registry.get.bind(registry), tasks.assignedTo.bind(tasks)];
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
