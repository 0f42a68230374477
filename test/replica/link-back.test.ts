import { expect } from 'chai';
import { calmPlan } from '../../sim/plan/plan.ts';
import { World } from '../../sim/world/world.ts';

const second = 1_000_000;

describe('replica: a link that comes back @slow', () => {
  it('gives the leader again at once what the link has lost, so that later writes need not wait for it', () => {
    const world = new World({ seed: 7, plan: { ...calmPlan, nodes: 3, founders: 3 } });
    const { network } = world;
    const send = network.send.bind(network);
    const done: string[] = [];
    const write = (key: string, value: string, by: string): void =>
      world
        .replica(follower)
        ?.requests.submit({ op: 'PutKey', key, value, ifVersion: undefined }, undefined, undefined, () => done.push(key), by);
    world.start();
    world.runUntil(3 * second);
    const leader = [0, 1, 2].findIndex((node) => world.replica(node)?.isServing);
    const follower = (leader + 1) % 3;
    // Opens the node's session.
    write('first', 'first', 'a');
    world.runUntil(4 * second);

    network.send = (from, to, frame) => (from === follower && to === leader ? undefined : send(from, to, frame));
    for (let i = 0; i < 3; i++) write(`large ${i}`, `${i}`.padEnd(1_000_000), 'a');
    world.runUntil(4.2 * second);
    network.send = send;
    const peer = world.replica(leader)?.id;
    if (peer !== undefined) world.replica(follower)?.onLink(peer, true);
    write('later', 'later', 'b');
    world.runUntil(4.5 * second);

    expect(done).to.have.members(['first', 'large 0', 'large 1', 'large 2', 'later']);
  });
});
