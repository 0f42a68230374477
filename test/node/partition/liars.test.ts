import { expect } from 'chai';
import { defined } from '../../../src/core/assert.ts';
import type { NodeId } from '../../../src/core/ids.ts';
import { emptyPart } from '../../../src/partition/heal/heal-report.ts';
import { placesOf } from '../../../src/wire/adverts.ts';
import { decodePartitionFrame, encodePartitionFrame, type PartitionFrame } from '../../../src/wire/partition.ts';
import { groups } from '../../support/partition.ts';
import { PartitionNetwork } from './network.ts';

function scene(count: number): { network: PartitionNetwork; leader: NodeId; lie: (frame: PartitionFrame) => void } {
  const network = new PartitionNetwork(count);
  const leader = defined(network.ids[0], 'a leader');
  const liar = defined(network.ids[1], 'a liar');
  return { network, leader, lie: (frame) => network.of(leader).onFrame(liar, encodePartitionFrame(1, placesOf(network.ids), frame)) };
}

describe('partition: a lying member @slow', () => {
  it('makes the leader record no heal without a split', () => {
    const { network, lie } = scene(5);
    network.run(3000);

    for (let heal = 1; heal <= 10; heal++) {
      lie({ kind: 'heal', message: { type: 'Mended', heal, forMs: 0, part: emptyPart } });
      network.run(200);
    }

    expect(network.reporters).to.deep.equal([]);
    network.hears = groups('1,2,3/4,5');
    network.run(3000);
    network.hears = () => true;
    network.run(3000);
    expect(network.reporters, 'after a split').to.have.members(network.ids);
  });

  it('is not mistaken for distant followers, which finish their heal after the leader sees all links again', () => {
    const { network, leader } = scene(5);
    const pair = network.ids.slice(1, 3);
    network.delayMs = 80;
    network.run(3000);

    network.hears = (a, b) => !pair.includes(a) || !pair.includes(b);
    network.run(3000);
    network.hears = () => true;
    network.run(3000);

    expect(network.reporters).to.have.members([leader, ...pair]);
    expect(pair.map((id) => network.of(id).history.splits.at(-1)?.report?.class)).to.deep.equal(['partial', 'partial']);
  });

  it('cannot speak for a dead node with frames that it has kept from an earlier split', () => {
    const { network, leader, lie } = scene(3);
    const liar = network.of(defined(network.ids[1], 'a liar'));
    const sender = defined(network.ids[2], 'a sender');
    const kept: PartitionFrame[] = [];
    const onFrame = liar.onFrame.bind(liar);
    liar.onFrame = (from, bytes) => {
      const frame = decodePartitionFrame(1, placesOf(network.ids), bytes);
      if (typeof frame !== 'string' && frame.kind === 'relay') kept.push(frame);
      else onFrame(from, bytes);
    };
    network.run(3000);
    network.hears = groups('1,2/2,3');
    network.run(1500);
    network.of(sender).relay(leader, new Uint8Array([1]));
    network.hears = () => true;
    network.run(1500);

    network.down.add(sender);
    network.run(1500);
    lie(defined(kept[0], 'a frame to relay'));

    expect(network.relayed).to.deep.equal([]);
  });

  it('makes no node of a large cluster gossip more adverts by suspicions', () => {
    const { network, leader, lie } = scene(65);
    const adverts = new Set<Uint8Array | undefined>();
    network.of(leader).tick();

    for (const node of network.ids.slice(2, 42)) {
      network.of(leader).heard(node);
      lie({ kind: 'probe', message: { type: 'Nack', nonce: 0, updates: [{ node, status: 'suspect', incarnation: 0, by: node }] } });
      network.nowMs += 20;
      network.of(leader).tick();
      adverts.add(network.published.get(leader));
    }

    expect(adverts.size).to.equal(1);
  });
});
