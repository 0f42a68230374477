import { expect } from 'chai';
import { calmPlan } from '../../sim/plan/plan.ts';
import { World } from '../../sim/world/world.ts';

const second = 1_000_000;

describe('replica: a disk that hangs', () => {
  it('leaves no client of its node without an answer, and no old state served as the leader’s @slow', () => {
    const world = new World({ seed: 3, plan: { ...calmPlan, nodes: 3, founders: 3 } });
    const answers: string[] = [];
    const write = (node: number, key: string): void =>
      world
        .replica(node)
        ?.requests.submit({ op: 'PutKey', key, value: key, ifVersion: undefined }, undefined, undefined, (answer) =>
          answers.push(`${key}: ${answer.ok ? 'done' : answer.failure.code}`),
        );
    const warnings: string[] = [];
    world.observer.warned = (_node, message) => void warnings.push(message);
    world.start();
    world.runUntil(3 * second);
    const leader = world.leader ?? -1;
    write(leader, 'before');
    world.runUntil(4 * second);

    world.noteFault(60_000);
    world.machine(leader).slowDisk(60_000);
    write(leader, 'during');
    world.runUntil(7 * second);
    world.replica(leader)?.requests.read('leader', undefined, ({ ok }) => answers.push(`read: ${ok ? 'done' : 'refused'}`));
    world.runUntil(10 * second);
    write(leader, 'later');

    expect(world.replica(leader)?.requests.suspended).to.include('disk');
    expect(warnings.filter((message) => message.includes('check the disk'))).to.have.length(1);
    expect(answers).to.deep.equal(['before: done', 'during: outcome_unknown', 'read: refused', 'later: unavailable']);
  });

  it('lets requests time out during a long write, neither early nor late', () => {
    const world = new World({ seed: 3, plan: { ...calmPlan, nodes: 1, founders: 1 } });
    const put = { op: 'PutKey', key: 'k', ifVersion: undefined } as const;
    const ended: string[] = [];
    world.start();
    world.runUntil(3 * second);
    const requests = world.replica(0)?.requests;
    requests?.submit({ ...put, value: 'opens the session' }, undefined, undefined, () => {});
    world.runUntil(4 * second);
    world.noteFault(60_000);
    world.machine(0).slowDisk(60_000);
    requests?.submit({ ...put, value: 'hangs' }, undefined, undefined, () => {});
    world.runUntil(5 * second);

    requests?.submit({ ...put, value: 'waits' }, undefined, 2000, () => ended.push('write'));
    requests?.read('linearizable', 2000, () => ended.push('read'));

    world.runUntil(6.9 * second);
    expect(ended).to.deep.equal([]);
    world.runUntil(7.3 * second);
    expect(ended).to.deep.equal(['write', 'read']);
  });
});
