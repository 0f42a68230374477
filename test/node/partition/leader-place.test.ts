import { expect } from 'chai';
import { calmPlan } from '../../../sim/plan/plan.ts';
import { World } from '../../../sim/world/world.ts';

describe('node: where the leader of a split belongs', () => {
  for (const [size, reached] of [
    [3, 1],
    [5, 1],
  ] as const) {
    it(`brings large writes through though the leader of ${size} reaches only ${reached}, and relays pass on its small entries @slow`, () => {
      const world = new World({ seed: 7, plan: { ...calmPlan, nodes: size, founders: size, snapshotBytes: 1e9 } });
      const done: string[] = [];
      const write = (node: number, length: number): void =>
        world
          .replica(node)
          ?.requests.submit(
            { op: 'PutKey', key: `k${node}`, value: `${node}`.padEnd(length), ifVersion: undefined },
            undefined,
            undefined,
            ({ ok }) => done.push(`${ok ? 'done' : 'failed'} ${node}`),
          );
      world.start();
      world.runUntil(11_000_000);
      const leader = world.leader ?? 0;
      const others = world.indices.filter((node) => node !== leader);
      for (const node of world.indices) write(node, 1);
      for (const node of others.slice(reached)) world.cut(leader, node);
      world.runUntil(14_000_000);
      expect(done.splice(0)).to.have.members(world.indices.map((node) => `done ${node}`));

      for (const node of world.indices) write(node, 100_000);
      world.runUntil(17_000_000);

      expect(done).to.have.members(world.indices.map((node) => `done ${node}`));
    });
  }
});
