import { expect } from 'chai';
import * as z from 'zod';
import { failure, QuorateError } from '../../src/core/errors.ts';
import type { NodeService } from '../../src/node/service.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

/** A node that has a leader, and lacks more of the log than it can apply in the time of a read. */
const farBehind = (service: NodeService): NodeService =>
  new Proxy(service, {
    get(target, name) {
      if (name === 'status') return () => ({ ...target.status(), isCatchingUp: true });
      if (name === 'readPoint') return () => Promise.reject(new QuorateError(failure('unavailable', 'behind')));
      const value: unknown = Reflect.get(target, name);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });

describe('api: a worker with a token at a node that catches up after a restart', () => {
  let local: LocalNode;
  let behind: Awaited<ReturnType<LocalNode['serve']>>;
  before(async () => {
    let ports = 0;
    local = await localNode({}, (service) => (ports++ === 0 ? service : farBehind(service)));
    behind = await local.serve({ asksTokens: true });
  });
  after(async () => {
    await behind.stop();
    await local.stop();
  });

  const send = async (method: string, path: string, body: object): Promise<unknown> =>
    (await fetch(`${local.base}${path}`, { method, body: JSON.stringify(body) })).json();

  it('keeps its registration and its lease, but sends no state to its group', async () => {
    const { token } = z.object({ token: z.string() }).parse(await send('POST', '/v1/tokens', { scopes: ['work'] }));
    const agent = z.object({ generation: z.number() }).parse(await send('PUT', '/v1/agents/a', { capabilities: [], ttlMs: 300_000 }));
    await send('POST', '/v1/tasks', { id: 't', type: 'x', payload: 1 });
    const claimed = await send('POST', '/v1/agents/a/claims', { ...agent, waitMs: 30_000 });
    const [held] = z.object({ items: z.tuple([z.object({ fence: z.number() })]) }).parse(claimed).items;
    const headers = { authorization: `Bearer ${token}` };
    const statusOf = async (path: string, body: object): Promise<number> =>
      (await fetch(`http://127.0.0.1:${behind.port}${path}`, { method: 'POST', headers, body: JSON.stringify(body) })).status;

    expect(await statusOf('/v1/agents/a/heartbeat', agent)).to.equal(200);
    expect(await statusOf('/v1/tasks/t/heartbeat', held)).to.equal(200);
    expect(await statusOf('/v1/groups/g/state', { ...held, seq: 1, data: 1 })).to.equal(503);
  });
});
