import { expect } from 'chai';
import { permitKey } from '../../src/core/permit.ts';
import { createClient } from '../../src/client/client.ts';
import { json, post, until } from '../support/polling.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

describe('api: the steps of an upgrade', () => {
  let local: LocalNode;
  before(async () => {
    local = await localNode();
    await until('the node to be ready', () => (local.node.service.steps.vitals.report().uptimeMs > 0 ? true : undefined));
  });
  after(() => local.stop());

  it('a node counts and times the requests of its clients, but not those of monitors', async () => {
    const client = createClient({ endpoints: [local.base] });
    const counts = (): readonly number[] => {
      const { slots } = local.node.service.steps.vitals.report();
      const lists = [slots.map(({ requests }) => requests), slots.map(({ failed }) => failed), slots.flatMap(({ writes }) => writes)];
      return lists.map((list) => list.reduce((sum, count) => sum + count, 0));
    };
    await client.kv.put('opens the session', '');
    const before = counts();

    await client.kv.put('a', '1');
    await client.kv.get('a');
    await json(`${local.base}/v1/kv/b`, { method: 'PUT', body: '{"value":"2"}' });
    await json(`${local.base}/v1/kv/missing`);
    await json(`${local.base}/readyz`);
    local.node.service.onRequest({ method: 'GET', route: '/v1/kv/*', code: 500, seconds: 0 });
    expect(await json(`${local.base}/v1/upgrade/vitals`)).to.deep.include({ elections: [], crashes: [] });
    client.close();

    expect(counts().map((count, at) => count - (before[at] ?? 0))).to.deep.equal([5, 1, 2]);
  });

  it("a node neither drains with a permit nor goes back while the permit is another node's", async () => {
    const value = JSON.stringify({ node: 'node-2', untilMs: Date.now() + 60_000 });
    await json(`${local.base}/v1/kv/${permitKey}`, { method: 'PUT', body: JSON.stringify({ value }) });

    expect(await post(`${local.base}/v1/members/node-1/drain`, { permit: true, force: true })).to.include({ code: 'change_pending' });
    expect(await post(`${local.base}/v1/upgrade/back`, {})).to.include({ code: 'wrong_state' });
    expect(local.node.service.readiness().ok).to.equal(true);
  });

  it('only administrators write the permit', async () => {
    const { token } = (await post(`${local.base}/v1/tokens`, { scopes: ['keys', 'read'] })) as { token: string };
    const api = await local.serve({ asksTokens: true });
    const ask = (method: string, key: string) =>
      json(`http://127.0.0.1:${api.port}/v1/kv/${key}`, { method, headers: { authorization: `Bearer ${token}` } });

    const answers = [await ask('DELETE', permitKey), await ask('GET', permitKey), await ask('DELETE', 'a')];
    await api.stop();

    expect(answers.map((answer) => answer?.['code'])).to.deep.equal(['forbidden', undefined, undefined]);
  });
});
