import { expect } from 'chai';
import { startUnixMs } from '../../sim/world/machine-clock.ts';
import { calmPlan } from '../../sim/plan/plan.ts';
import { World } from '../../sim/world/world.ts';
import { submission, t1 } from '../support/state/log.ts';

const wrongMs = 1_800_000;

function cluster() {
  const world = new World({ seed: 3, plan: { ...calmPlan, nodes: 3, founders: 3 } });
  const pass = (ms: number): void => world.runUntil(world.queue.nowUs + ms * 1000);
  const replica = (node: number) => world.replica(node) ?? expect.fail('the node runs');
  world.start();
  pass(3000);
  world.noteFault(Infinity);
  const leader = world.leader ?? expect.fail('there is a leader');
  return { world, pass, replica, leader, follower: (leader + 1) % 3 };
}

describe('replica: one wrong clock among three @slow', () => {
  it('of a leader that is behind costs no task its time when the next leader comes', () => {
    const { world, pass, replica, leader, follower } = cluster();
    world.machine(follower).jumpClock(-wrongMs);
    pass(12_000);
    replica(leader).requests.ask({ kind: 'transfer', from: replica(leader).id, to: replica(follower).id }, 5000, () => {});
    pass(500);
    expect(replica(follower).isServing).to.equal(true);
    replica(leader).requests.submit(submission({ deadlineMs: 12_000 }), undefined, 5000, () => {});
    pass(500);

    world.machine(follower).crash();
    pass(4000);

    expect(replica(leader).state.tasks.get(t1)?.state).to.equal('pending');
  });

  for (const who of ['leader', 'follower'] as const)
    for (const aheadMs of [wrongMs, -wrongMs])
      it(`of a ${who}, by ${aheadMs} ms, hardly changes the time by which nodes tell deadlines and begin schedules`, () => {
        const { world, pass, [who]: wrong } = cluster();
        world.machine(wrong).jumpClock(aheadMs);
        pass(8000);

        for (const node of [0, 1, 2])
          expect(world.machine(node).api?.service.logTs()).to.be.closeTo(startUnixMs + world.queue.nowUs / 1000, 5100);
      });
});
