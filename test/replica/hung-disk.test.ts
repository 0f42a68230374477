import { expect } from 'chai';
import { calmPlan } from '../../sim/plan/plan.ts';
import { World } from '../../sim/world/world.ts';

const second = 1_000_000;

describe('replica: a disk that hangs', () => {
  it('leaves no client of its node without an answer, and no old state served as the leader’s', () => {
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

    world.trouble(60_000);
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
});
