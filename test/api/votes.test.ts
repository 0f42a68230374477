import { expect } from 'chai';
import { voteRoutes } from '../../src/api/routes/votes.ts';
import { json } from '../support/polling.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

describe('api: votes, asked wrongly or of too few', function () {
  this.timeout(60_000);
  let local: LocalNode;

  before(async () => {
    local = await localNode();
  });

  after(() => local.stop());

  const call = (method: string, path: string, body?: unknown) =>
    json(`${local.base}${path}`, {
      method,
      ...(body === undefined ? {} : { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }),
    });
  const unknown = `/v1/votes/${'0'.repeat(64)}`;

  it('are byzantine_unavailable among fewer than four voters', async () => {
    expect(await call('POST', '/v1/votes', { subject: 'web@1' })).to.include({ status: 409, code: 'byzantine_unavailable', n: 1 });

    const many = await call('POST', '/v1/votes', [{ subject: 'web@1' }, { subject: 'web@2', bundle: false }]);

    expect(many?.['items']).to.have.nested.property('[1].code', 'byzantine_unavailable');
    expect(many?.['certificates']).to.deep.equal([]);
  });

  for (const [field, body] of [
    ['subject', {}],
    ['subject', { subject: '' }],
    ['subject', { subject: 'é'.repeat(129) }],
    ['kind', { subject: 'web', kind: '' }],
    ['options', { subject: 'web', options: ['approve'] }],
    ['options', { subject: 'web', options: ['approve', 'approve'] }],
    ['options.0', { subject: 'web', options: ['a'.repeat(65), 'b'] }],
    ['minSupport', { subject: 'web', minSupport: 1.5 }],
    ['timeoutMs', { subject: 'web', timeoutMs: 99 }],
    ['timeoutMs', { subject: 'web', timeoutMs: 604_800_001 }],
    ['wait', { subject: 'web', wait: '30s' }],
    ['surprise', { subject: 'web', surprise: 1 }],
  ] as const)
    it(`name the field ${field} of ${JSON.stringify(body).slice(0, 60)}`, async () => {
      expect(await call('POST', '/v1/votes', body)).to.include({ status: 400, code: 'invalid_argument', path: field });
    });

  it('are rejected under an invalid id, and not found under an unknown one', async () => {
    expect(await call('GET', '/v1/votes/xyz')).to.include({ status: 400, path: 'id' });
    expect(await call('GET', unknown)).to.include({ status: 404, code: 'not_found' });
    expect(await call('POST', `${unknown}/ballots`, { choice: 'approve' })).to.include({ status: 404 });
    expect(await call('POST', `${unknown}/ballots`, {})).to.include({ status: 400, path: 'choice' });
    expect(await call('GET', `${unknown}?wait=soon`)).to.include({ status: 400, path: 'wait' });
  });

  it('are listed in pages that are bounded in text', async () => {
    const view = { id: 'x', payload: new Uint8Array(2 ** 20) };
    const votes = { list: () => Array.from({ length: 10 }, () => view) };
    const list = voteRoutes({ votes, readPoint: async () => ({}) } as never).find(
      ({ method, path }) => method === 'GET' && path === '/v1/votes',
    );

    const answer = await list?.handle({ params: {}, query: {}, body: undefined }, {
      read: async () => {},
      header: () => undefined,
    } as never);

    expect(answer?.body).to.have.property('items').with.length(4);
    expect(answer?.body).to.have.property('cursor', 'x');
  });

  for (const [method, path, parts] of [
    ['POST', '/v1/votes', { query: {}, body: { subject: 'web', wait: 1000 } }],
    ['POST', '/v1/votes', { query: {}, body: [{ subject: 'web', wait: 1000 }] }],
    ['GET', '/v1/votes/:id', { query: { wait: '1s' }, body: undefined }],
  ] as const)
    it(`wait for a turn before they show the certificate that all waited for: ${method} ${JSON.stringify(parts)}`, async () => {
      const id = '0'.repeat(64);
      const calls: string[] = [];
      const view = (): unknown => {
        calls.push('view');
        return { id, proposal: id };
      };
      const node = { votes: { view }, openVote: async () => ({ id, proposal: id, item: 0 }), waitForVote: async () => calls.push('wait') };
      const found = voteRoutes(node as never).find((each) => each.method === method && each.path === path);

      await found?.handle({ params: { id }, ...parts }, { read: async () => {}, turn: async () => calls.push('turn') } as never);

      expect(calls.slice(-3)).to.deep.equal(['wait', 'turn', 'view']);
    });

  it('list nothing, have no evidence, and are in the OpenAPI document', async () => {
    const openApi = await call('GET', '/openapi.json');

    expect(await call('GET', '/v1/votes')).to.deep.equal({ items: [] });
    expect(await call('GET', '/v1/votes/evidence')).to.deep.equal({ items: [] });
    expect(openApi?.['paths']).to.include.keys('/v1/votes', '/v1/votes/{id}', '/v1/votes/{id}/ballots', '/v1/votes/evidence');
  });
});
