import { expect } from 'chai';
import { calmPlan } from '../../sim/plan/plan.ts';
import { World } from '../../sim/world/world.ts';

const second = 1_000_000;

describe('replica: the news of commits', () => {
  /** Writes one key after the other at a follower, for a second. Returns their number, and the frames to the other. */
  function writeAtFollower(): { writes: number; frames: number } {
    const world = new World({ seed: 7, plan: { ...calmPlan, nodes: 3, founders: 3 } });
    world.start();
    world.runUntil(3 * second);
    const leader = [0, 1, 2].findIndex((node) => world.replica(node)?.isServing);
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
});
