import { expect } from 'chai';
import { createClient } from '../../src/client/client.ts';
import type { NodeService } from '../../src/node/service.ts';
import { ClusterState } from '../../src/state/state.ts';
import { localNode } from '../support/api/local-node.ts';

/** The service of a node that seems to be at state version 1 until a moment after its first linearizable read. */
function risingSoon(service: NodeService): NodeService {
  const state = service.state.bind(service);
  const readPoint = service.readPoint.bind(service);
  const old = new ClusterState({}, 1);
  service.state = () => old;
  service.readPoint = async (...args) => {
    const point = await readPoint(...args);
    setImmediate(() => (service.state = state));
    return point;
  };
  return service;
}

describe('api: a request that arrives in the moment before the version rises to the floor', () => {
  it('is held, and then served over HTTP', async () => {
    const node = await localNode({}, risingSoon);

    const { status } = await fetch(`${node.base}/v1/tasks`);

    await node.stop();
    expect(status).to.equal(200);
  });

  it('is held, and then served over the stream', async () => {
    const node = await localNode({}, risingSoon);
    await using client = createClient({ endpoints: [node.base] });

    const written = await client.kv.put('a', '');

    await node.stop();
    expect(written).to.have.property('version');
  });
});
