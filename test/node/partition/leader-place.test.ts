import { expect } from 'chai';
import { calmPlan } from '../../../sim/plan/plan.ts';
import { World } from '../../../sim/world/world.ts';
import type { NodeId } from '../../../src/core/ids.ts';
import { classify } from '../../../src/partition/classify.ts';
import { Matrix } from '../../../src/partition/matrix.ts';
import { LeaderPlace } from '../../../src/partition/placement.ts';
import { nodes, row } from '../../partition/support.ts';

const voters = nodes(3);
const [n1, n2, n3] = voters as [NodeId, NodeId, NodeId];

/**
 * What the leader n1 is told over some seconds, in which its log grows by an entry a second. It never hears those in `silent`.
 */
function adviceTo(
  hasQuorum: boolean,
  rows: readonly (readonly NodeId[])[],
  matchIndex: (voter: NodeId, lastIndex: number) => number,
  silent: readonly NodeId[] = [],
  seconds = 20,
  regainedMs = -Infinity,
) {
  const all = nodes(Math.max(3, rows.length));
  const matrix = new Matrix();
  const place = new LeaderPlace();
  return Array.from({ length: seconds }, (_, i) => i + 1).flatMap((second) => {
    const nowMs = second * 1000;
    for (const [i, heard] of rows.entries()) matrix.put(row(all[i] ?? n1, second, heard), nowMs);
    const view = classify(n1, { members: all, voters: all, byzantineQuorum: 3 }, matrix, nowMs);
    const log = {
      lastIndex: () => second,
      matchIndex: (voter: NodeId) => matchIndex(voter, second),
      silentMs: (voter: NodeId) => (silent.includes(voter) ? nowMs : 0),
      regainedMs: () => regainedMs,
    };
    const advice = place.advise(view, all, hasQuorum, log, nowMs);
    return advice === undefined ? [] : [{ second, advice }];
  });
}

const cutFromN3 = [[n1, n2], voters, [n2, n3]];

describe('node: where the leader of a split belongs', () => {
  it('keeps a leader that has its quorum though voters are silent about it: they may have to learn from this leader that they are voters', () => {
    expect(adviceTo(true, [[n1, n2]], (voter, lastIndex) => (voter === n1 ? lastIndex : 0))).to.deep.equal([]);
  });

  it('keeps a leader whose entries arrive however late, though its links seem lost: under heavy load that happens, and each election adds to it', () => {
    expect(adviceTo(true, cutFromN3, (_, lastIndex) => lastIndex / 2)).to.deep.equal([]);
    expect(adviceTo(false, [[n1], [n2, n3], [n2, n3]], (_, lastIndex) => lastIndex - 2)).to.deep.equal([]);
  });

  it('has a leader hand over to a better-connected one if a voter gets no entries from it', () => {
    const [first] = adviceTo(true, cutFromN3, (voter, lastIndex) => (voter === n3 ? 1 : lastIndex));

    expect(first).to.deep.equal({ second: 4, advice: { transferTo: n2 } });
  });

  it('has a leader hand over to a better-connected one if it hears a voter through relays only: they pass on no large writes of its clients', () => {
    const [first] = adviceTo(true, cutFromN3, (_, lastIndex) => lastIndex, [n3]);

    expect(first).to.deep.equal({ second: 2, advice: { transferTo: n2 } });
  });

  it('hands over for one voter three times, and then once a minute: a liar may miss every leader', () => {
    const advice = adviceTo(true, cutFromN3, (_, lastIndex) => lastIndex, [n3], 130);

    expect(advice.map(({ second }) => second)).to.deep.equal([2, 7, 12, 62, 122]);
  });

  it('keeps a leader for 20 s after a link of the stuck voter came back, because large packets may stall any link', () => {
    const [first] = adviceTo(true, cutFromN3, (voter, lastIndex) => (voter === n3 ? 1 : lastIndex), [], 30, 3000);

    expect(first).to.deep.equal({ second: 23, advice: { transferTo: n2 } });
  });

  it('hands over to a voter that keeps up, if it is as well connected as one that is stuck', () => {
    const four = nodes(4);
    const rows = [four.slice(0, 3), four, four, four.slice(1)];

    const [first] = adviceTo(true, rows, (voter, lastIndex) => (voter === n1 || voter === n3 ? lastIndex : 1));

    expect(first?.advice).to.deep.equal({ transferTo: n3 });
  });

  it('still hands over for another voter meanwhile', () => {
    const advice = adviceTo(true, cutFromN3, (voter, lastIndex) => (voter === n2 ? Math.min(30, lastIndex) : lastIndex), [n3], 35);

    expect(advice.map(({ second }) => second)).to.deep.equal([2, 7, 12, 33]);
  });

  it('keeps a leader that reaches a majority through relays only if no other could lead', () => {
    expect(adviceTo(false, [[n1], [n2], [n3]], (_, lastIndex) => lastIndex, [n2, n3])).to.deep.equal([]);
  });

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
