import { expect } from 'chai';
import { simulatedKeys } from '../../../sim/world/simulated-keys.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { silentLogger } from '../../../src/core/logger.ts';
import { counterOf } from '../../../src/gossip/dot.ts';
import { Budgets } from '../../../src/intake/budgets.ts';
import { framedWire, GossipDriver } from '../../../src/node/gossip/driver.ts';
import { createSealer } from '../../../src/wire/gossip-batch.ts';
import { encodeBatchFrame, encodeGossip } from '../../../src/wire/gossip.ts';

const n1 = nodeId('n1');
const n2 = nodeId('n2');
const n3 = nodeId('n3');
const clusterTag = 7;

function driver(ttl?: number): GossipDriver {
  const made = new GossipDriver({
    self: n1,
    boot: 1,
    clusterTag,
    settings: { carrier: 'mesh', ttl },
    wire: framedWire({ ...simulatedKeys(n1), clusterTag }, () => {}),
    joinTopic: () => Promise.reject(new Error('there is no gossipsub here')),
    mayWrite: () => true,
    clock: { monotonicMs: () => 1000, unixMs: () => 1_790_000_000_000 },
    random: { below: () => 0 },
    budgets: new Budgets({ monotonicMs: () => 1000 }),
    logger: silentLogger,
    defer() {},
    onChanged() {},
  });
  made.setMembers([n1, n2, n3], 1);
  return made;
}

describe('node: gossip of nodes that run another release', () => {
  const frame = encodeGossip(clusterTag, { type: 'need', have: [] });
  const ofNextVersion = frame.with(1, (frame[1] ?? 0) + 1);

  it('is counted separately and blamed on no node, because a rolling upgrade is not an attack', () => {
    const node = driver();

    for (let i = 0; i < 1000; i++) node.onFrame(n2, ofNextVersion);
    node.onFrame(n2, frame);

    expect(node.counters).to.include({ other_version: 1000, malformed: 0, flood: 0 });
  });

  it('is told apart from bytes that no release sends', () => {
    const node = driver();

    for (let i = 0; i < 20; i++) node.onFrame(n2, frame.subarray(0, 9));
    node.onFrame(n2, frame);

    expect(node.counters).to.include({ other_version: 0, malformed: 20, flood: 1 });
  });
});

describe('node: a batch of gossip without a valid signature', () => {
  const counter = counterOf(1, 1);
  const header = { origin: n2, epoch: 1, low: counter, high: counter, stamp: 1, count: 1 };
  const update = { key: 'k', counter, vector: [], stamp: 1, generation: 1, role: 'owner', value: Uint8Array.of(1) } as const;
  const sealer = createSealer({ ...simulatedKeys(n2), clusterTag, sign: () => new Uint8Array(64) });
  const frame = encodeBatchFrame(clusterTag, sealer.seal(header, [update]), 1);

  for (const [what, from, ttl, forged] of [
    ['is taken from its origin, whom the link proves, if it goes no further', n2, 1, 0],
    ['is refused from another member', n3, 1, 1],
    ['is refused from its origin if it would be forwarded', n2, 2, 1],
  ] as const)
    it(what, () => {
      const node = driver(ttl);

      node.onFrame(from, frame);

      expect(node.counters).to.include({ forged, batchesTaken: 1 - forged });
    });
});
