import { expect } from 'chai';
import { calmPlan } from '../../sim/plan/plan.ts';
import { disturbance, usurpation } from '../../sim/attacks/lies.ts';
import { World } from '../../sim/world/world.ts';

const clients = { writers: 0, readers: 0, agents: 0, deciders: 0, people: 0 };

describe('node: a node that claims to lead although no one elected it @slow', () => {
  for (const [name, node] of Object.entries({ 'a voter': 2, 'a node without a vote': 3 })) {
    it(`is not followed if it is ${name}, whatever it sends`, () => {
      const world = new World({ seed: 5, plan: { ...calmPlan, nodes: 4, founders: 3, clients } });
      world.start();
      world.runUntil(3_000_000);
      const { leader } = world;
      const before = world.machines.map(({ replica }) => replica?.raft.term);

      world.tell(node, usurpation);
      world.runUntil(6_000_000);

      expect(leader).to.be.below(2);
      expect(world.leader).to.equal(leader);
      expect(world.machines.map(({ replica }) => replica?.raft.term)).to.deep.equal(before);
    });
  }
});

describe('node: a voter that asks for votes of a later term whenever it sees a candidate @slow', () => {
  it('prevents no leader', () => {
    const world = new World({ seed: 5, plan: { ...calmPlan, nodes: 4, founders: 4, clients } });
    world.beginAttack(3);
    world.start();
    let led = 0;

    for (let second = 0; second < 120; second++) {
      world.runUntil(second * 1_000_000);
      if (second >= 60 && world.leader !== undefined) led++;
    }

    expect(led).to.be.above(55);
  });
});

describe('node: a node that wants to end the terms of leaders @slow', () => {
  for (const [name, node] of Object.entries({ 'a voter': 3, 'a node without a vote': 4 })) {
    it(`soon has no effect if it is ${name}, also while there is no leader`, () => {
      const world = new World({ seed: 5, plan: { ...calmPlan, nodes: 5, founders: 4, clients } });
      world.start();
      const led: number[] = [];

      for (let second = 0; second < 120; second++) {
        world.runUntil(second * 1_000_000);
        if (world.leader !== undefined && world.leader !== node) led.push(second);
        world.tell(node, disturbance);
      }

      expect(led.length).to.be.above(80);
      expect(led.filter((second) => second >= 60).length).to.be.above(50);
    });
  }
});
