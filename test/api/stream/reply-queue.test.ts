import { expect } from 'chai';
import { ReplyQueue } from '../../../src/api/stream/reply-queue.ts';
import { streamSharesOf, streamLimitsOf } from '../../../src/intake/stream-limits.ts';
import { MemoryCluster } from '../../support/api/memory-cluster.ts';

describe('api: replies of a stream', () => {
  it('makes one error for all that wait when the stream closes: one for each would hold the node up', async () => {
    const cluster = new MemoryCluster();
    const socket = cluster.connect('ws://n1:7401/v1/stream');
    await cluster.run(10);
    Object.assign(socket, { bufferedAmount: 5 * 2 ** 20 });
    const replies = new ReplyQueue(socket, streamSharesOf(streamLimitsOf(cluster), {}), cluster, () => {});
    const waiting = [1, 2, 3].map((id) => Promise.resolve(replies.inTurn(id, () => [null, 0])).catch((error: unknown) => error));

    replies.close();

    const errors = new Set(await Promise.all(waiting));
    expect([...errors].map(String)).to.deep.equal(['QuorateError: aborted: the request was aborted']);
  });

  it('leaves room for other tokens, however many streams of one leave a large message unread', async () => {
    const cluster = new MemoryCluster();
    const room = streamLimitsOf(cluster, 16 * 2 ** 20);
    const sockets = Array.from({ length: 40 }, () => cluster.connect('ws://n1:7401/v1/stream'));
    await cluster.run(10);
    let unread = 0;

    for (const socket of sockets) {
      Object.assign(socket, { send: () => void unread++ });
      new ReplyQueue(socket, streamSharesOf(room, 'greedy'), cluster, () => {}).send([0, 'events', 'x'.repeat(1_000_000)]);
    }
    await cluster.run(10);

    expect(streamSharesOf(room, 'other').replies.fits(4 * 2 ** 20)).to.equal(true);
    expect(unread, 'its share of the replies, and of the excess').to.be.within(16, 18);
  });
});
