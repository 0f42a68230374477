import { expect } from 'chai';
import { calmPlan } from '../../../sim/plan/plan.ts';
import { World } from '../../../sim/world/world.ts';
import { defined } from '../../../src/core/assert.ts';
import { a1, registration, submission, t1 } from '../../state/support.ts';

describe('replica: renewals of leases', () => {
  it('are not acknowledged by a leader that no majority confirms, because it may have a successor', () => {
    const world = new World({ seed: 3, plan: { ...calmPlan, nodes: 3, founders: 3 } });
    const pass = (ms: number): void => world.runUntil(world.queue.nowUs + ms * 1000);
    world.start();
    pass(3000);
    const replicas = [0, 1, 2].flatMap((i) => world.replica(i) ?? []);
    const leader = defined(
      replicas.find(({ isServing }) => isServing),
      'one node leads',
    );
    for (const command of [registration(), submission()]) leader.requests.submit(command, undefined, 5000, () => {});
    pass(200);
    const generation = leader.state.registry.get(a1)?.generation ?? 0;
    leader.requests.claim({ agent: a1, generation, max: 1, waitMs: 1000, types: undefined }, () => {});
    pass(200);
    const fence = leader.state.tasks.get(t1)?.fence ?? 0;
    const answers: boolean[] = [];
    const renew = (): void =>
      leader.requests.ask({ kind: 'taskBeat', task: t1, fence, progress: undefined }, 1000, ({ ok }) => void answers.push(ok));

    renew();
    pass(200);
    world.network.send = () => {};
    renew();
    pass(1500);

    expect(answers).to.deep.equal([true, false]);
  });
});
