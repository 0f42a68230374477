import { expect } from 'chai';
import { secretRoutes } from '../../src/api/routes/secrets.ts';
import { createClientToken } from '../../src/node/client-token.ts';
import { localNode } from '../support/api/local-node.ts';

/** Reads a secret of release 0.1.0 that the log has as unlocked. The node and the request have only what that needs. */
async function read(unlockedUntilTs: number): Promise<unknown> {
  const secrets = new Map([['db', { name: 'db', version: 1, value: 'hush', unlockedUntilTs }]]);
  const routes = secretRoutes({ state: () => ({ secrets }) } as never);
  const found = routes.find(({ method, path }) => method === 'GET' && path === '/v1/secrets/:id');
  return await found?.handle({ params: { id: 'db' }, query: {}, body: undefined }, { check: () => {}, read: async () => {} } as never);
}

describe('api: a secret in clear text', () => {
  it("is locked again by the node's clock, if the leader holds back the log's time", async () => {
    expect(await read(8e15)).to.have.nested.property('body.value', 'hush');
    expect(await read(1).catch((error: unknown) => error)).to.include({ code: 'locked' });
  });

  it('is not listed for a token that is for other keys', async () => {
    const local = await localNode({ asksTokens: true });
    const { service } = local.node;
    const { token, hash } = createClientToken('design');
    for (const name of ['billing.db', 'design.db']) await service.submit({ op: 'PutSecret', name, value: 'hush' });
    const narrowed = { keys: 'design.', agents: undefined, swarm: undefined, ttlMs: undefined };
    await service.submit({ op: 'CreateToken', token: 'design', hash, scopes: ['read'], ...narrowed });

    const listed: unknown = await (await fetch(`${local.base}/v1/secrets`, { headers: { authorization: `Bearer ${token}` } })).json();

    await local.stop();
    expect(listed).to.have.nested.property('items.length', 1);
    expect(listed).to.have.nested.property('items[0].name', 'design.db');
  });
});
