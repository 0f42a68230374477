import { expect } from 'chai';
import { calmPlan } from '../../../sim/plan/plan.ts';
import { World } from '../../../sim/world/world.ts';
import { defined } from '../../../src/core/assert.ts';
import { decodeFrame, encodeFrame } from '../../../src/wire/frames.ts';
import { decodeSnapshot, encodeSnapshot } from '../../../src/wire/snapshot.ts';

/** A cluster of three without clients. `odd` is a node that doesn't lead. */
function idle(auditMs: number, snapshotBytes = calmPlan.snapshotBytes) {
  const clients = { writers: 0, readers: 0, agents: 0, deciders: 0, people: 0 };
  const world = new World({ seed: 1, plan: { ...calmPlan, nodes: 3, founders: 3, auditMs, snapshotBytes, clients } });
  let nowUs = 0;
  const passUntil = (isThere: () => boolean): void => {
    for (const endUs = nowUs + 10_000_000; nowUs < endUs && !isThere(); nowUs += 200) world.runUntil(nowUs);
    expect(isThere()).to.equal(true);
  };
  world.start();
  passUntil(() => world.leader !== undefined);
  const odd = world.leader === 0 ? 1 : 0;
  world.noteFault(Infinity);
  return { world, odd, passUntil };
}

/** The same, but that node has a wrong state, and begins to replace it. */
function repairing(snapshotBytes?: number) {
  const { world, odd, passUntil } = idle(2000, snapshotBytes);
  world.machine(odd).corruptState();
  passUntil(() => world.replica(odd)?.requests.suspended !== undefined);
  return { world, odd, passUntil };
}

/** The same, but the leader's state doesn't arrive, and the cluster writes 16 times `snapshotBytes`. */
function overrun() {
  const { world, odd, passUntil } = repairing(2500);
  const first = defined(world.leader, 'a node leads');
  const { network } = world;
  const send = network.send.bind(network);
  network.send = (from, to, bytes) => {
    const frame = decodeFrame(7, bytes);
    if (from !== first || typeof frame === 'string' || frame.kind !== 'reply') send(from, to, bytes);
  };
  for (let count = 0; count < 10; count++) {
    const put = { op: 'PutKey', key: `k${count}`, value: `${count}`.repeat(4000), ifVersion: undefined } as const;
    let isDone = false;
    world.replica(first)?.requests.submit(put, undefined, 5000, () => void (isDone = true));
    passUntil(() => isDone);
  }
  return { world, odd, first, passUntil };
}

describe('node: a state that is being replaced @slow', () => {
  it('does not keep a node that is elected meanwhile from making way for a leader that serves', () => {
    const { world, odd, passUntil } = repairing();

    world.transfer([odd]);
    passUntil(() => world.replica(odd)?.raft.role === 'leader');

    passUntil(() => world.leader !== undefined && world.replica(odd)?.requests.suspended === undefined);
    world.machine(odd).checkState();
  });

  for (const [name, field] of Object.entries({ index: 2, time: 3 }))
    it(`is not replaced by one whose ${name} is beyond the log`, () => {
      const { world, odd, passUntil } = repairing();
      const { network } = world;
      const send = network.send.bind(network);
      let lies = 0;
      network.send = (from, to, bytes) => {
        const frame = decodeFrame(7, bytes);
        if (typeof frame === 'string' || frame.kind !== 'reply') return send(from, to, bytes);
        const replies = frame.replies.map((each) => {
          if (each.reply.kind !== 'state' || each.reply.chunk > 0) return each;
          const [head = [], ...rest] = decodeSnapshot([each.reply.data]);
          const [data = new Uint8Array()] = encodeSnapshot([head.with(field, 2 ** 45), ...rest], Infinity);
          lies++;
          return { ...each, reply: { ...each.reply, data } };
        });
        return send(from, to, encodeFrame(7, { ...frame, replies }));
      };

      passUntil(() => lies >= 3);
      network.send = send;

      passUntil(() => world.replica(odd)?.requests.suspended === undefined);
      world.machine(odd).checkState();
    });

  it('is saved for the way back in an idle cluster, however soon its one further entry comes', () => {
    const { world, odd, passUntil } = idle(86_400_000);
    passUntil(() => world.queue.nowUs > 5_000_000);
    const put = { op: 'PutKey', key: 'k', value: 'v', ifVersion: undefined } as const;
    const leader = defined(world.replica(world.leader ?? 0), 'a node leads');

    world.replica(odd)?.repair.goBack();
    leader.requests.submit(put, undefined, 5000, () => {});
    passUntil(() => world.queue.nowUs > 6_000_000);

    passUntil(() => world.replica(odd)?.repair.goBack() === true);
  });

  it('keeps only a bounded part of the log in memory meanwhile', () => {
    const { world, odd } = overrun();

    expect(world.replica(odd)?.requests.suspended).to.be.a('string');
    expect(Number(world.replica(odd)?.raft.commitIndex) - Number(world.replica(odd)?.appliedIndex)).to.be.within(3, 6);
  });

  it('lets the next leader commit, without which it gives no state, however many entries wait', () => {
    const { world, odd, first, passUntil } = overrun();

    world.machine(first).crash();

    passUntil(() => world.leader !== undefined && world.replica(odd)?.requests.suspended === undefined);
  });

  it('tells those who follow the events of the node to read the state again', () => {
    const { world, odd, passUntil } = repairing();
    const told: string[] = [];
    world.replica(odd)?.events.subscribe((events) => told.push(...events.map(({ kind }) => kind)));

    passUntil(() => world.replica(odd)?.requests.suspended === undefined);

    expect(told).to.include('gap');
    expect(world.replica(odd)?.events.after(0)[0]).to.include({ kind: 'gap' });
  });
});
