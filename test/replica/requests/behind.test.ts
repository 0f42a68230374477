import { expect } from 'chai';
import { calmPlan } from '../../../sim/plan/plan.ts';
import { World } from '../../../sim/world/world.ts';
import { submission, t1 } from '../../support/state/log.ts';
import { withholdEntries } from '../support.ts';

describe('node: a node that has yet to catch up with the log @slow', () => {
  it('is not ready, and sends its clients elsewhere at once after the time of one request', () => {
    const world = new World({ seed: 3, plan: { ...calmPlan, nodes: 3, founders: 3 } });
    const pass = (ms: number): void => world.runUntil(world.queue.nowUs + ms * 1000);
    world.start();
    pass(3000);
    const leader = world.leader ?? 0;
    const node = (leader + 1) % 3;
    const answers: string[] = [];
    const ask = (): void => {
      const { requests } = world.replica(node) ?? expect.fail('the node runs');
      requests.submit(submission({ task: t1 }), undefined, 5000, (answer) => answers.push(answer.ok ? 'done' : answer.failure.code));
      requests.read('linearizable', 5000, (answer) => answers.push(answer.ok ? 'read' : answer.failure.code));
    };
    world.noteFault(Infinity);
    world.machine(node).crash();
    world.replica(leader)?.requests.submit(submission(), undefined, 5000, () => {});
    pass(500);
    const deliver = withholdEntries(world.network, node);

    world.machine(node).start();
    pass(6000);
    ask();
    expect(answers).to.deep.equal(['unavailable', 'unavailable']);
    expect(world.replica(node)?.requests.isBehind).to.equal(true);

    deliver();
    pass(3000);
    answers.length = 0;
    ask();
    pass(1000);
    expect(answers).to.have.members(['done', 'read']);
    expect(world.replica(node)?.requests.isBehind).to.equal(false);
  });
});
