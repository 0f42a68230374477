import { expect } from 'chai';
import { Replies } from '../../src/api/stream-replies.ts';
import { placeIn, streamRoom } from '../../src/api/stream-room.ts';
import { MemoryCluster } from '../client/memory-cluster.ts';

describe('api: replies of a stream', () => {
  it('makes one error for all that wait when the stream closes: one for each would hold the node up', async () => {
    const cluster = new MemoryCluster();
    const socket = cluster.connect('ws://n1:7401/v1/stream');
    await cluster.run(10);
    Object.assign(socket, { bufferedAmount: 5 * 2 ** 20 });
    const replies = new Replies(socket, placeIn(streamRoom(cluster), socket).replies, cluster, () => {});
    const waiting = [1, 2, 3].map((id) => Promise.resolve(replies.inTurn(id, () => [null, 0])).catch((error: unknown) => error));

    replies.close();

    const errors = new Set(await Promise.all(waiting));
    expect([...errors].map(String)).to.deep.equal(['QuorateError: aborted: the request was aborted']);
  });
});
