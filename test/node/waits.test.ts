import { setImmediate } from 'node:timers/promises';
import { expect } from 'chai';
import { parsePlan } from '../../sim/plan/plan-text.ts';
import { schedule } from '../../sim/world/faults.ts';
import { World } from '../../sim/world/world.ts';
import { defined } from '../../src/core/assert.ts';

describe('node: requests that wait for a change @slow', () => {
  it('end when the node loses its quorum, if they need one, also while it already reports a minority for held links', async () => {
    const flaps = [1, 2.5, 4].map((at) => `at ${at}s for 0.7s cut n3 > others`);
    const plan = parsePlan(['nodes 3', 'at 0.5s for 5s cut others > n3', ...flaps, 'at 8s for 9s cut n3 > others'].join('\n'));
    const world = new World({ seed: 1, plan });
    world.start();
    schedule(world, plan);
    world.runUntil(7_500_000);
    const { service, replica } = defined(world.machine(2).process, 'it runs').node;
    expect([service.status().partition.state, replica.requests.isMinority]).to.deep.equal(['minority', false]);
    const ended: string[] = [];
    for (const as of ['linearizable', 'local'] as const) void service.waitForKey('k', 0, 30_000, undefined, as).then(() => ended.push(as));

    world.runUntil(10_000_000);
    await setImmediate();

    expect(ended).to.deep.equal(['linearizable']);
  });
});
