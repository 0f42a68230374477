import { expect } from 'chai';
import { GuardedWorld } from '../../../sim/guarded/guarded-world.ts';
import { parsePlan } from '../../../sim/plan/plan-text.ts';
import { World } from '../../../sim/world/world.ts';
import { defined } from '../../../src/core/assert.ts';
import { permitKey } from '../../../src/core/permit.ts';

describe('replica: autopilot @slow', () => {
  it('exchanges a voter whose disk hangs although it is heard, once the permit to restart has ended', () => {
    const world = new World({ seed: 1, plan: parsePlan('regions a=4 survive zone\nautopilot replace 1s stable 1s') });
    const pass = (seconds: number): void => world.runUntil(world.queue.nowUs + seconds * 1_000_000);
    world.start();
    pass(3);
    const { replica, api } = world.machine(defined(world.leader, 'a leader'));
    const leader = defined(replica, 'it runs');
    const hung = world.machine(world.leader === 0 ? 1 : 0);
    const value = JSON.stringify({ node: 'n4', untilMs: (api?.service.logTs() ?? 0) + 7000 });

    hung.slowDisk(60_000);
    leader.requests.submit({ op: 'PutKey', key: permitKey, value, ifVersion: undefined }, undefined, undefined, () => {});
    pass(6.5);
    const { reason, exchange } = leader.leadership.autopilot.report ?? {};
    pass(1.5);

    expect({ reason, exchange }).to.deep.equal({ reason: 'permit', exchange: { old: hung.id, new: 'n4' } });
    expect(leader.raft.configuration.learners).to.deep.equal([hung.id]);
    expect(leader.state.members.get(hung.id)).to.include({ spare: true, promote: false });
    expect(leader.events.after(0).flatMap((event) => (event.kind === 'autopilot' ? event.state : []))).to.deep.equal(['acting', 'idle']);
  });

  it('makes an exchange that the members approved for an earlier leader, although the voter is back', () => {
    const plan = parsePlan('regions a=5 survive zone voters a=4\nautopilot replace 1s stable 1s\nclients deciders 1');
    const { world } = new GuardedWorld({ seed: 1, plan });
    const until = (isThere: () => boolean): void => {
      while (!isThere() && world.step(10_000_000));
    };
    const reason = () => world.replica(world.leader ?? 0)?.leadership.autopilot.report?.reason;
    world.start();
    until(() => reason() === 'healthy');
    const first = world.machine(world.leader ?? 0);
    const lost = world.machine(world.leader === 0 ? 1 : 0);
    lost.crash({ isPowerLost: false });
    until(() => first.votes?.counters.decided === 1);

    lost.start();
    first.crash({ isPowerLost: false });
    until(() => world.replica(4)?.raft.configuration.learners.includes(lost.id) === true);

    expect(world.replica(4)?.raft.configuration.learners).to.deep.equal([lost.id]);
  });
});
