import { getEventListeners } from 'node:events';
import { expect } from 'chai';
import { createWorker } from '../../src/client/worker/worker.ts';
import { collectGarbage } from '../support/garbage.ts';
import { MemoryCluster } from '../support/api/memory-cluster.ts';

describe('client: a worker that is drained', () => {
  it('is kept neither by its client nor by a signal', async () => {
    const cluster = new MemoryCluster();
    const client = cluster.client();
    const { signal } = new AbortController();
    const workers = ['a', 'b', 'c'].map((id) =>
      createWorker({ client, agent: { id, capabilities: [] } }).onTask('t', () => Promise.resolve()),
    );
    for (const each of workers) await cluster.outcome(each.start());
    collectGarbage();

    for (const each of workers) await cluster.outcome(each.drain({ signal }));
    const listeners = [client.closed, signal].map((each) => getEventListeners(each, 'abort').length);
    client.close();

    expect(listeners).to.deep.equal([0, 0]);
  });
});
