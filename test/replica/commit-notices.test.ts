import { setImmediate } from 'node:timers/promises';
import { expect } from 'chai';
import { calmPlan } from '../../sim/plan/plan.ts';
import { World } from '../../sim/world/world.ts';
import { defined } from '../../src/core/assert.ts';
import { agentId } from '../../src/core/ids.ts';
import type { NodeService } from '../../src/node/service.ts';

const second = 1_000_000;
const agent = agentId('a');
const traits = { capabilities: [], swarms: [], concurrency: 1, weight: 1, labels: {}, role: undefined, group: undefined };
const registration = { op: 'RegisterAgent', agent, ttlMs: 60_000, node: 'n', ...traits } as const;

function started(): { world: World; leader: number } {
  const world = new World({ seed: 7, plan: { ...calmPlan, nodes: 3, founders: 3 } });
  world.start();
  world.runUntil(3 * second);
  return { world, leader: [0, 1, 2].findIndex((node) => world.replica(node)?.isServing) };
}

function untilCalled(wait: (signal: AbortSignal) => Promise<unknown>): () => void {
  const ended = new AbortController();
  wait(ended.signal).catch(() => {});
  return () => ended.abort();
}

describe('replica: the news of commits @slow', () => {
  /** Writes one key after the other at a follower, for a second. Returns their number, and the frames to the other. */
  function writeAtFollower(): { writes: number; frames: number } {
    const { world, leader } = started();
    const counts = { writes: 0, frames: 0 };
    const send = world.network.send.bind(world.network);
    world.network.send = (from, to, frame) => {
      if (from === leader && to === (leader + 2) % 3) counts.frames++;
      send(from, to, frame);
    };
    const { requests } = world.replica((leader + 1) % 3) ?? {};
    const write = (): void =>
      requests?.submit({ op: 'PutKey', key: 'k', value: `${counts.writes}`, ifVersion: undefined }, undefined, undefined, () => {
        counts.writes++;
        write();
      });
    write();
    world.runUntil(4 * second);
    return counts;
  }

  it('reaches a follower with clients at once, and the others with the next entries', () => {
    const { writes, frames } = writeAtFollower();

    expect(writes).to.be.above(200);
    expect(frames).to.be.below(1.6 * writes);
  });

  /** Each lets a client wait at a node for what others write, until the returned function is called. */
  const waits: Readonly<Record<string, (service: NodeService, generation: number) => () => void>> = {
    'a watcher': (service) => service.subscribe(() => {}),
    'a read that waits': (service) => untilCalled((signal) => service.waitForKey('other', 0, 30_000, signal)),
    'an open claim': (service, generation) =>
      untilCalled((signal) => service.claim({ agent, generation, max: 1, waitMs: 30_000, types: undefined }, { signal })),
  };

  for (const [name, wait] of Object.entries(waits))
    it(`reaches a follower at once for as long as it has ${name}`, async () => {
      const { world, leader } = started();
      const [ahead, behind] = [leader, (leader + 1) % 3].map((node) => world.replica(node));
      const { service } = defined(world.machines[(leader + 1) % 3]?.process, 'it runs').node;
      let nowUs = 3 * second;
      const pass = (ms: number): void => world.runUntil((nowUs += 1000 * ms));
      /** Writes at the leader every 7 ms. Returns how many writes the follower lacked when the next one came. */
      const countLate = (): number => {
        pass(2000);
        return Array.from({ length: 30 }, () => {
          ahead?.requests.submit({ op: 'PutKey', key: 'k', value: `${nowUs}`, ifVersion: undefined }, undefined, undefined, () => {});
          pass(7);
          return behind?.appliedIndex !== ahead?.appliedIndex;
        }).filter(Boolean).length;
      };
      ahead?.requests.submit(registration, undefined, undefined, () => {});
      pass(100);

      const end = wait(service, ahead?.state.registry.get(agent)?.generation ?? 0);
      await setImmediate();
      expect(countLate()).to.equal(0);

      end();
      expect(countLate()).to.be.above(5);
    });
});
