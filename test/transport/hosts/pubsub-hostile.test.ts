import { expect } from 'chai';
import { createLibp2p, type Libp2p } from 'libp2p';
import { libp2pSettings, peerProtocols, type Stream, toMultiaddr } from '../../../src/transport/libp2p-settings.ts';
import type { Topic } from '../../../src/transport/topic.ts';
import { Cluster, clusterId, eventually, newSeats } from '../../support/transport.ts';

const protocol = '/meshsub/1.2.0';
/** Transmissions for the topic `t`, in protobuf. */
const subscription = Buffer.from('070a050801120174', 'hex');
const message = Buffer.from('081206120100220174', 'hex');

describe('transport: gossipsub with a lying member', () => {
  const cluster = new Cluster();
  let raw: Libp2p | undefined;
  afterEach(async () => {
    await cluster.stop();
    await raw?.stop();
  });

  async function scene(idOf: (bytes: Uint8Array) => Uint8Array): Promise<{ pubsub: Topic; stream: Stream; unread: Stream[] }> {
    const [honest, liar] = await newSeats(2);
    if (honest === undefined || liar === undefined) throw new Error('two seats');
    const node = await cluster.start(honest, [honest.member, liar.member]);
    const pubsub = await node.transport.pubsub({ topic: 't', members: 2, idOf, take: () => 'ignore' });
    const unread: Stream[] = [];
    raw = await createLibp2p(libp2pSettings(liar.identity.privateKey, liar.member, {}));
    await raw.handle(peerProtocols(clusterId), () => {});
    await raw.handle(protocol, (stream) => {
      stream.pause();
      unread.push(stream);
    });
    await raw.start();
    const stream = await raw.dialProtocol(toMultiaddr(node.member, node.id), protocol);
    await eventually(() => unread.length > 0, 'streams in both directions');
    return { pubsub, stream, unread };
  }

  it('lets timers run during a flood, and reads all of it', async () => {
    let read = 0;
    const { stream } = await scene((bytes) => {
      read++;
      return bytes;
    });

    stream.send(Buffer.alloc(7000 * message.length, message));
    await eventually(() => read > 0, 'the first messages');

    expect(read).to.be.below(7000);
    await eventually(() => read === 7000, 'all messages', 60_000);
  });

  it('closes a stream that is left unread', async () => {
    const { pubsub, stream, unread } = await scene((bytes) => bytes.slice(0, 8));
    stream.send(subscription);
    await eventually(() => pubsub.meshSize === 1, 'a mesh');

    for (let i = 0; i < 300; i++) pubsub.publish(Buffer.alloc(100_000, `${i} `));

    await eventually(() => unread[0]?.status === 'reset', 'the stream is closed', 5000);
  });

  it('stops although a stream is left unread', async () => {
    const { pubsub, stream } = await scene((bytes) => bytes.slice(0, 8));
    stream.send(subscription);
    await eventually(() => pubsub.meshSize === 1, 'a mesh');
    for (let i = 0; i < 60; i++) pubsub.publish(Buffer.alloc(100_000, `${i} `));
    await new Promise((resolve) => setImmediate(resolve));
    let isStopped = false;

    void cluster.stop().then(() => (isStopped = true));

    await eventually(() => isStopped, 'the node has stopped', 5000).finally(() => void raw?.stop());
  });
});
