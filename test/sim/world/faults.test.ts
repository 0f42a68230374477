import { expect } from 'chai';
import { parsePlan } from '../../../sim/plan/plan-text.ts';
import { run } from '../../../sim/run.ts';
import { schedule } from '../../../sim/world/faults.ts';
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

  for (const [steps, faultsLeftOut] of [
    ['at 0.4s for 1s split n1 n2 n3 | others', 1],
    ['at 0.4s for 1s clog n1 > n1', 1],
    ['at 0.3s for 1s crash n3\nat 0.4s for 1s pause n3', 1],
    ['at 0.3s for 1s crash n3\nat 0.4s for 1s stop n3', 1],
    ['at 0.3s for 1s crash n3\nat 0.4s for 1s short n3', 1],
    ['at 0.3s for 1s crash all\nat 0.4s for 1s lose follower', 1],
    ['at 0.3s for 1s crash all\nat 0.4s transfer n2', 1],
    ['on install for 1s kill it', 1],
    ['on election for 1s pause it', 0],
    ['at 0.4s transfer leader', 0],
    ['at 0.4s for 1s stop n3', 0],
    ['at 0.4s for 1s clog n1 > n2', 0],
    ['at 0.4s for 1s twist n3', 0],
  ] as const)
    it(`${steps.replace('\n', ', ')}: ${faultsLeftOut} left out`, () => {
      const plan = parsePlan(`nodes 3\n${steps}`);
      const world = new World({ seed: 1, plan });

      world.start();
      schedule(world, plan);
      world.runUntil(500_000);

      expect(world.counts).to.include({ faultsLeftOut, partitions: 0 });
    });
});

describe('simulator: a forged permit', () => {
  it('is not taken for the proof of an honest leader, although it has all votes of a single voter', () => {
    const plan = parsePlan(
      'nodes 2\nseconds 4\nclients\nat 2s members n1\non members unseat n2\nat 2.3s unseat n2\nat 2.6s unseat n2\nat 3s unseat n2',
    );

    expect(run({ seed: 1, scenario: '', plan })).to.include({ verdict: 'ok', violation: undefined });
  });
});

describe('simulator: exact faults that overlap', () => {
  for (const [steps, field] of [
    ['at 0.1s for 0.5s crash n1\nat 0.2s for 0.1s kill all', 'isUp'],
    ['at 0.1s for 0.2s stop all\nat 0.2s for 0.4s crash n1', 'isUp'],
    ['at 0.1s for 0.5s pause n1\nat 0.2s for 0.1s pause all', 'isPaused'],
    ['at 0.1s for 0.5s slow n1 9ms\nat 0.2s for 0.1s slow all 9ms', 'isSlow'],
  ] as const)
    it(`end with the last: ${steps.replace('\n', ', ')}`, () => {
      const plan = parsePlan(`nodes 3\nexact faults\n${steps}`);
      const world = new World({ seed: 1, plan });
      const differsAt = (us: number): boolean => {
        world.runUntil(us);
        return world.machine(0)[field] !== world.machine(1)[field];
      };

      world.start();
      schedule(world, plan);

      expect([differsAt(500_000), differsAt(700_000)]).to.deep.equal([true, false]);
    });
});
