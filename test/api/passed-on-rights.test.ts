import { request } from 'node:http';
import { expect } from 'chai';
import * as z from 'zod';
import type { NodeService } from '../../src/node/service.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

describe('api: a learner that asks for tokens, and whose voter does not', () => {
  let voter: LocalNode;
  let learner: Awaited<ReturnType<LocalNode['serve']>>;

  function asLearner(service: NodeService): NodeService {
    const status = () => {
      const real = service.status();
      return {
        ...real,
        members: real.members.flatMap((own) => [false, true].map((votes) => ({ ...own, voter: votes, http: voter.base }))),
      };
    };
    return new Proxy(service, {
      get(target, name) {
        if (name === 'votes') return undefined;
        const value: unknown = name === 'status' ? status : Reflect.get(target, name);
        return typeof value === 'function' ? value.bind(target) : value;
      },
    });
  }

  before(async () => {
    let ports = 0;
    voter = await localNode({}, (service) => (ports++ === 0 ? service : asLearner(service)));
    learner = await voter.serve({ asksTokens: true });
  });
  after(async () => {
    await learner.stop();
    await voter.stop();
  });

  /** Sends the path as it is, which `fetch` would not. */
  async function statusOf(scope: string, method: string, path: string, body?: string): Promise<number | undefined> {
    const created = await fetch(`${voter.base}/v1/tokens`, { method: 'POST', body: JSON.stringify({ scopes: [scope] }) });
    const headers = { authorization: `Bearer ${z.object({ token: z.string() }).parse(await created.json()).token}` };
    return await new Promise((resolve, reject) => {
      request({ host: '127.0.0.1', port: learner.port, method, path, headers }, (response) => resolve(response.resume().statusCode))
        .on('error', reject)
        .end(body);
    });
  }

  it('passes on no path that leads to another route', async () => {
    expect(await statusOf('read', 'GET', '/v1/votes?limit=1')).to.equal(200);
    expect(await statusOf('read', 'GET', '/v1/votes/..\\tokens')).to.equal(400);
    expect(await statusOf('admin', 'PUT', '/v1/kv/quorate/upgrade/%2e%2e/../b', '{"value":"x"}')).to.equal(400);
  });

  it('passes on the keys of an upgrade only for administrators', async () => {
    expect(await statusOf('keys', 'PUT', '/v1/kv/quorate/upgrade/x', '{"value":"x"}')).to.equal(403);
    expect(await statusOf('admin', 'PUT', '/v1/kv/quorate%2Fupgrade%2Fx', '{"value":"x"}')).to.equal(200);
  });

  for (const kind of ['evict', 'membership'])
    it(`passes on a vote of the kind ${kind} only for administrators, because it can hold up renewals and bind members`, async () => {
      const open = (scope: string, body: unknown) => statusOf(scope, 'POST', '/v1/votes', JSON.stringify(body));
      const plain = { subject: 's' };

      expect(await open('submit', { ...plain, kind })).to.equal(403);
      expect(await open('submit', [plain, { ...plain, kind }])).to.equal(403);
      // The voter's answer: one member is too few for votes.
      expect(await open('submit', plain)).to.equal(409);
      expect(await open('admin', { ...plain, kind })).to.equal(409);
    });
});
