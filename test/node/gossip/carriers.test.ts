import { expect } from 'chai';
import type { SealedBatch } from '../../../src/gossip/batch.ts';
import { type Carrier, startPubsubCarrier } from '../../../src/node/gossip/carriers.ts';
import type { Topic } from '../../../src/transport/topic.ts';
import { createSealer } from '../../../src/wire/gossip-batch.ts';
import { Cluster, eventually, type TestNode } from '../../support/transport.ts';

const forged = 0;
const genuine = 1;

function batchOf({ id }: TestNode, counter: number, signature: number): SealedBatch {
  const sealer = createSealer({ clusterTag: 1, sign: () => new Uint8Array(64).fill(signature), verify: () => true });
  return sealer.seal({ origin: id, epoch: 0, low: counter, high: counter, stamp: 1, count: 0 }, []);
}

describe('gossip: the gossipsub carrier @slow', () => {
  const cluster = new Cluster();
  afterEach(() => cluster.stop());

  /** Joins a mesh of three, and notes the signatures that arrive. */
  async function join({ transport }: TestNode, seen: number[] = []): Promise<Carrier> {
    let pubsub: Topic | undefined;
    const carrier = await startPubsubCarrier({
      clusterTag: 1,
      members: 3,
      join: async (options) => (pubsub = await transport.pubsub(options)),
      take: (_, { signature: [signature = forged] }) => {
        seen.push(signature);
        return signature === genuine ? { type: 'taken' } : { type: 'rejected', why: 'forged' };
      },
      unread: () => ({ type: 'rejected', why: 'malformed' }),
    });
    await eventually(() => pubsub?.meshSize === 2, 'a mesh', 60_000);
    return carrier;
  }

  it('delivers a batch although a liar has sent a forged one with its origin and counter', async () => {
    const [a, b, c] = await cluster.startLinked(3);
    if (a === undefined || b === undefined || c === undefined) throw new Error('three members');
    const seen: number[] = [];
    const [origin, liar] = await Promise.all([join(a), join(b), join(c, seen)]);
    liar.publish(batchOf(a, 1, forged));
    await eventually(() => seen.includes(forged), 'the forged batch');

    origin.publish(batchOf(a, 1, genuine));

    await eventually(() => seen.includes(genuine), 'the genuine batch');
    expect(seen).to.deep.equal([forged, genuine]);
  });
});
