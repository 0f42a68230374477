import { expect } from 'chai';
import { calmPlan } from '../../sim/plan/plan.ts';
import { World } from '../../sim/world/world.ts';
import { defined } from '../../src/core/assert.ts';
import type { Command } from '../../src/state/commands.ts';

describe('replica: a revoked token', () => {
  for (const revocation of [{ op: 'RevokeToken', token: 'leaked' }, { op: 'RevokeAllTokens' }] as const)
    it(`stays revoked at a node that starts again without a majority: ${revocation.op} @slow`, () => {
      const world = new World({ seed: 7, plan: { ...calmPlan, nodes: 3, founders: 3 } });
      const pass = (seconds: number): void => world.runUntil(world.queue.nowUs + seconds * 1_000_000);
      const write = (command: Command): void => {
        world.replica(defined(world.leader, 'a leader'))?.requests.submit(command, undefined, 2000, () => {});
        pass(1);
      };
      const unnarrowed = { agents: undefined, swarm: undefined, keys: undefined, ttlMs: undefined };
      world.noteFault(Infinity);
      world.start();
      pass(3);
      write({ op: 'CreateToken', token: 'leaked', hash: 'a'.repeat(64), scopes: ['admin'], ...unnarrowed });
      write(revocation);
      for (const node of [0, 1, 2]) world.machine(node).crash();

      const isRevoked = [0, 1, 2].map((node) => {
        world.machine(node).start();
        pass(2);
        const isRetired = world.replica(node)?.state.tokens.retired.has('leaked');
        world.machine(node).crash();
        return isRetired;
      });

      expect(isRevoked).to.deep.equal([true, true, true]);
    });
});
