import { expect } from 'chai';
import { parsePlan } from '../../../sim/plan/plan-text.ts';
import { World } from '../../../sim/world/world.ts';
import { defined } from '../../../src/core/assert.ts';
import { permitKey } from '../../../src/core/permit.ts';

describe('replica: autopilot', () => {
  it('exchanges a voter whose disk hangs although it is heard, once the permit to restart has ended', () => {
    const world = new World({ seed: 1, plan: parsePlan('regions a=4 survive zone\nautopilot replace 1s stable 1s') });
    const pass = (seconds: number): void => world.runUntil(world.queue.nowUs + seconds * 1_000_000);
    world.start();
    pass(3);
    const { replica, door } = world.machine(defined(world.leader, 'a leader'));
    const leader = defined(replica, 'it runs');
    const hung = world.machine(world.leader === 0 ? 1 : 0);
    const value = JSON.stringify({ node: 'n4', untilMs: (door?.service.logTs() ?? 0) + 7000 });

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
});
