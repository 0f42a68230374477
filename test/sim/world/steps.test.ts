import { expect } from 'chai';
import { parsePlan } from '../../../sim/plan/plan-text.ts';
import { schedule } from '../../../sim/world/steps.ts';
import { World } from '../../../sim/world/world.ts';

describe('simulator: the links that a fault closes', () => {
  for (const [fault, links] of [
    ['cut others > n1', '2>1 3>1'],
    ['cut all > n1', '2>1 3>1'],
    ['cut n1 > all', '1>2 1>3'],
    ['clog all > n1 n2', '1>2 2>1 3>1 3>2'],
    ['cut n1 n2 > n1 n2', '1>2 2>1'],
    ['cut all > follower', '1>2 3>2'],
    ['cut follower > n2', '3>2'],
    ['split follower | n2', '2>3 3>2'],
    ['split all | n1', '1>2 1>3 2>1 3>1'],
    ['split n1 | all', '1>2 1>3 2>1 3>1'],
  ] as const)
    it(`${fault}: ${links}`, () => {
      const plan = parsePlan(`nodes 3\nat 0.4s for 1s ${fault}`);
      const world = new World({ seed: 1, plan });

      world.start();
      schedule(world, plan);
      world.runUntil(500_000);

      const { indices, network } = world;
      const closed = indices.flatMap((from) => indices.filter((to) => !network.isOpen(from, to)).map((to) => `${from + 1}>${to + 1}`));
      expect(closed.join(' ')).to.equal(links);
    });
});

describe('simulator: a fault that finds nothing to damage', () => {
  it('is left out: the state of a node that is down', () => {
    const plan = parsePlan('nodes 3\nat 0.1s for 1s crash n1\nat 0.2s for 0.1s corrupt n1');
    const world = new World({ seed: 1, plan });

    world.start();
    schedule(world, plan);
    world.runUntil(400_000);

    expect(world.counts).to.include({ crashes: 1, corruptStates: 0, faultsLeftOut: 1 });
  });
});
