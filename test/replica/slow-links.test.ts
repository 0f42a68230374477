import { expect } from 'chai';
import { calmPlan } from '../../sim/plan/plan.ts';
import { World } from '../../sim/world/world.ts';
import { FairQueue } from '../../src/intake/fair-queue.ts';
import { encodeFrame } from '../../src/wire/frames.ts';

const second = 1_000_000;
const bitsPerUs = 30;

/** All nodes share one uplink. Each link gets the same part of it, and its receiver hears every part of a frame. */
function shareUplink({ network, queue }: World): void {
  const part = encodeFrame(7, { kind: 'ping' });
  const partBytes = 15_000;
  const send = network.send.bind(network);
  const uplink = new FairQueue<string, { from: string; bytes: Uint8Array; arrive: () => void }>(Infinity, Infinity);
  let isBusy = false;
  const pass = (): void => {
    const next = uplink.take();
    isBusy = next !== undefined;
    if (next === undefined) return;
    queue.after(Math.ceil((8 * next.bytes.length) / bitsPerUs), () => {
      next.arrive();
      pass();
    });
  };
  network.send = (from, to, frame) => {
    const own = frame.slice();
    for (let at = 0; at < own.length; at += partBytes) {
      const arrived = at + partBytes < own.length ? part : own;
      uplink.add({ from: `${from} ${to}`, bytes: own.subarray(at, at + partBytes), arrive: () => send(from, to, arrived) });
    }
    if (!isBusy) pass();
  };
}

describe('replica: links of 30 Mbit/s @slow', () => {
  it('a burst of large writes leaves the leader its place, and lets small writes through in time', function () {
    this.timeout(60_000);
    const world = new World({ seed: 7, plan: { ...calmPlan, nodes: 3, founders: 3, snapshotBytes: 1e9 } });
    const { network, queue } = world;
    // Frames arrive in order.
    network.faults = { ...network.faults, minDelayUs: 5000, maxDelayUs: 5000 };
    const send = network.send.bind(network);
    const freeUs = new Map<string, number>();
    network.send = (from, to, frame) => {
      const link = `${from} ${to}`;
      const atUs = Math.max(queue.nowUs, freeUs.get(link) ?? 0) + (8 * frame.length) / bitsPerUs;
      freeUs.set(link, atUs);
      const own = frame.slice();
      queue.after(Math.ceil(atUs - queue.nowUs), () => send(from, to, own));
    };
    const answers: boolean[] = [];
    const write = (node: number, key: string, value: string, done: (isDone: boolean) => void): void =>
      world.replica(node)?.requests.submit({ op: 'PutKey', key, value, ifVersion: undefined }, undefined, undefined, ({ ok }) => done(ok));
    world.start();
    world.runUntil(3 * second);
    const leader = [0, 1, 2].findIndex((node) => world.replica(node)?.isServing);

    const follower = (leader + 1) % 3;
    // Opens the node's session.
    write(follower, 'first', 'first', () => {});
    world.runUntil(4 * second);

    for (let i = 0; i < 32; i++) write(leader, `large ${i}`, `${i}`.padEnd(1_000_000), () => {});
    for (let i = 0; i < 3; i++) {
      world.runUntil((5 + i) * second);
      write(follower, `small ${i}`, `small ${i}`, (isDone) => answers.push(isDone));
    }
    world.runUntil(13 * second);

    expect(answers).to.deep.equal([true, true, true]);
    expect(world.replica(leader)?.isServing).to.equal(true);
  });

  it('carry as many large writes of many clients as fit, and refuse the others early', function () {
    this.timeout(60_000);
    const world = new World({ seed: 7, plan: { ...calmPlan, nodes: 3, founders: 3, snapshotBytes: 1e9 } });
    const { network, queue } = world;
    network.faults = { ...network.faults, minDelayUs: 2000, maxDelayUs: 2000 };
    shareUplink(world);
    const answers = { done: 0, overloaded: 0, other: 0 };
    const write = (client: number): void => {
      const value = `${client} ${queue.nowUs}`.padEnd(1_000_000);
      const command = { op: 'PutKey', key: `${client}`, value, ifVersion: undefined } as const;
      world.replica(client % 3)?.requests.submit(command, undefined, undefined, (answer) => {
        answers[answer.ok ? 'done' : answer.failure.code === 'overloaded' ? 'overloaded' : 'other']++;
        queue.after(100_000, () => write(client));
      });
    };
    world.start();
    world.runUntil(3 * second);

    for (let client = 0; client < 18; client++) write(client);
    world.runUntil(13 * second);

    // Each write takes the link for 0.7 s: to the leader, unless its client is there, and to both followers.
    expect(answers.done).to.be.at.least(10);
    // A write that a follower passes on just before half of its time is over may need more than the rest.
    expect(answers.other, 'timeouts').to.be.at.most(2);
    expect(answers.overloaded).to.be.at.least(30);
  });
});
