import { expect } from 'chai';
import { parsePlan } from '../../../sim/plan/plan-text.ts';
import { calmPlan } from '../../../sim/plan/plan.ts';
import { World } from '../../../sim/world/world.ts';
import { defined } from '../../../src/core/assert.ts';
import { nodeId } from '../../../src/core/ids.ts';
import type { TransportMember } from '../../../src/transport/member.ts';

describe('node: the link to a removed member @slow', () => {
  it('stays for a moment, and ends although a voter keeps writing addresses', () => {
    const world = new World({ seed: 1, plan: parsePlan('regions a=4 survive zone') });
    const pass = (ms: number): void => world.runUntil(world.queue.nowUs + ms * 1000);
    world.start();
    pass(3000);
    const { connections } = defined(world.machine(world.leader ?? 0).process, 'a leader');
    const liar = defined(world.replica(world.leader === 0 ? 1 : 0), 'a follower');
    const spare = world.machine(3).id;
    const linked: boolean[] = [];
    connections.setMembers = (members) => void linked.push(members.some((each) => each.nodeId === spare));
    const change = { transition: 'auto', changes: [{ type: 'remove', node: spare }], context: '' } as const;
    const member = { nodeId: nodeId('made-up'), name: 'made-up', http: '', peer: '', promote: false };

    liar.requests.ask({ kind: 'members', change }, undefined, () => {});
    for (let i = 0; i < 30; i++) {
      liar.requests.submit({ op: 'PutMember', member }, undefined, undefined, () => {});
      pass(100);
    }

    expect(liar.raft.configuration.learners).to.deep.equal([]);
    expect([linked[3], linked.at(-1)]).to.deep.equal([true, false]);
  });

  it('can be opened by a voter, which may need its answer to learn of the removal', () => {
    const world = new World({ seed: 1, plan: { ...calmPlan, nodes: 2, founders: 2 } });
    world.start();
    world.runUntil(5_000_000);
    const leader = defined(world.replica(world.leader ?? 0), 'a leader');
    const { id, process } = world.machine(world.leader === 0 ? 1 : 0);
    let linked: readonly TransportMember[] = [];
    defined(process, 'a follower').connections.setMembers = (members) => void (linked = members);
    const change = { transition: 'auto', changes: [{ type: 'remove', node: id }], context: '' } as const;

    leader.requests.ask({ kind: 'members', change }, undefined, () => {});
    world.runUntil(10_000_000);

    expect(linked).to.have.length(1);
    expect(linked[0]).to.include({ nodeId: leader.id, listenOnly: true });
  });

  it('can be opened by a voter that was removed with it, if its own log has missed the change', () => {
    const world = new World({ seed: 1, plan: { ...calmPlan, nodes: 3, founders: 3 } });
    world.start();
    world.runUntil(1_000_000);
    const { node, connections } = defined(world.machine(0).process, 'a node');
    const answer = defined(world.machine(2).process, 'the voter that stays').node.peers.answer('');
    let linked: readonly TransportMember[] = [];
    connections.setMembers = (members) => void (linked = members);

    node.peers.hear({ ...answer, roster: { index: 1000, members: answer.roster.members.slice(2) } });
    world.runUntil(3_000_000);

    expect(linked.map((peer) => [peer.nodeId, peer.listenOnly])).to.have.deep.members([
      ['n2', true],
      ['n3', true],
    ]);
  });
});
