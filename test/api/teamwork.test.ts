import { expect } from 'chai';
import { createClient, type QuorateClient, type QuorateError } from '../../src/client/index.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';
import { until } from '../support/polling.ts';

const codeOf = (promise: Promise<unknown>): Promise<unknown> => promise.catch(({ code }: QuorateError) => code);

describe('api: messages and reservations', () => {
  let local: LocalNode;
  let admin = 'qo_right';
  const clients: QuorateClient[] = [];
  let ann: QuorateClient;
  let bob: QuorateClient;
  const generations = { ann: 0, bob: 0 };

  async function call(method: string, path: string, body?: unknown, headers = {}) {
    const init = {
      method,
      body: body === undefined ? null : JSON.stringify(body),
      headers: { authorization: `Bearer ${admin}`, ...headers },
    };
    const answer = await fetch(local.base + path, init);
    return { status: answer.status, ...Object(await answer.json()) };
  }

  async function clientWith(id: string, scopes: readonly string[]): Promise<QuorateClient> {
    const { token } = await call('POST', '/v1/tokens', { id, scopes });
    const client = createClient({ endpoints: [local.base], token });
    clients.push(client);
    return client;
  }

  before(async () => {
    local = await localNode({ asksTokens: true, operatorToken: admin });
    admin = (await call('POST', '/v1/tokens', { scopes: ['admin'] })).token;
    ann = await clientWith('of-ann', ['read', 'submit', 'work']);
    bob = await clientWith('of-bob', ['read', 'submit', 'work']);
    const agent = { capabilities: [], swarms: ['team'], soft: true, ttlMs: 900_000 };
    generations.ann = (await ann.agents.register({ id: 'ann', ...agent })).generation;
    generations.bob = (await bob.agents.register({ id: 'bob', ...agent })).generation;
  });

  after(async () => {
    for (const client of clients) client.close();
    await local.stop();
  });

  it('a message is announced, and waits until its agent has read it', async () => {
    const { number, recipients } = await ann.messages.send({ to: { swarm: 'team' }, from: 'ann', text: 'hello', task: 'fix-7' });
    const later = await ann.messages.send({ to: { agent: 'bob' }, text: 'again' });

    expect([recipients, later.recipients]).to.deep.equal([['bob'], ['bob']]);
    const events = bob.events({ kinds: ['message'] });
    expect((await events.next()).value)
      .to.include({ agent: 'bob', number })
      .and.not.to.have.property('text');
    await events.return(undefined);
    const first = await bob.messages.list('bob', { limit: 1 });
    expect(first).to.deep.equal({
      items: [{ number, from: 'ann', text: 'hello', task: 'fix-7', at: first.items[0]?.at }],
      unread: 2,
      dropped: 0,
    });
    await bob.messages.read('bob', number);
    expect((await bob.messages.list('bob')).items.map(({ from }) => from)).to.deep.equal(['token/of-ann']);
  });

  it('a call that is repeated with its idempotency key takes effect once', async () => {
    await ann.agents.register({ id: 'cat', capabilities: [], soft: true, ttlMs: 900_000 });
    const send = (text: string, idempotencyKey: string) => ann.messages.send({ to: { agent: 'cat' }, text }, { idempotencyKey });

    expect(await send('once', 'k')).to.deep.equal(await send('once', 'k'));
    expect(await codeOf(send('other', 'k'))).to.equal('idempotency_conflict');
    expect(await codeOf(send('other', '鍵'))).to.equal('invalid_argument');
    expect((await ann.messages.list('cat')).unread).to.equal(1);
  });

  it('a repeat with the same key sends nothing', async () => {
    const send = () => call('POST', '/v1/agents/ann/messages', { text: 'once' }, { 'idempotency-key': 'once' });

    expect(await send()).to.deep.equal(await send());
    expect(await ann.messages.list('ann')).to.include({ unread: 1 });
  });

  it("a token neither speaks in another agent's name nor reads its messages", async () => {
    const reader = await clientWith('reader', ['read']);
    const refused = [
      bob.messages.send({ to: { agent: 'bob' }, from: 'ann', text: 'forged' }),
      bob.messages.send({ to: { agent: 'ann' }, from: 'boss', text: 'forged' }),
      bob.messages.list('ann'),
      bob.messages.read('ann', 1e9),
      bob.reservations.take({ agent: 'ann', generation: generations.ann, paths: ['f'] }),
      reader.messages.list('ann'),
      reader.messages.send({ to: { agent: 'ann' }, text: 'hello' }),
    ];

    expect(await Promise.all(refused.map(codeOf))).to.deep.equal(refused.map(() => 'forbidden'));
  });

  it('a reservation says who holds the files, until that agent releases them', async () => {
    const wish = { agent: 'bob', generation: generations.bob, paths: ['lib/auth/login.ts', 'README.md'] };
    const [own] = (await ann.reservations.take({ agent: 'ann', generation: generations.ann, paths: ['lib/auth/**'], why: 'login' }))
      .granted;

    const { granted, held } = await bob.reservations.take(wish);

    expect(granted.map(({ path }) => path)).to.deep.equal(['README.md']);
    expect(held).to.deep.equal([{ path: 'lib/auth/login.ts', by: 'ann', as: 'lib/auth/**', until: own?.until, why: 'login' }]);
    expect(await call('GET', '/v1/reservations?limit=1')).to.deep.equal({ status: 200, items: [own], cursor: own?.id });
    expect((await call('GET', `/v1/reservations?cursor=${own?.id}`)).items).to.deep.equal(granted);
    expect((await ann.reservations.list({ agent: 'bob' }).next()).value).to.deep.equal(granted[0]);
    expect(await codeOf(bob.reservations.release(own?.id ?? ''))).to.equal('forbidden');
    await ann.reservations.release(own?.id ?? '');
    expect((await bob.reservations.take(wish)).granted.map(({ path }) => path)).to.deep.equal(wish.paths);
  });

  it('the scope work is enough to reserve files, without asking for the generation', async () => {
    const { token } = await call('POST', '/v1/tokens', { scopes: ['work'] });
    const headers = { authorization: `Bearer ${token}` };
    const take = (agent: string) => call('POST', '/v1/reservations', { agent, paths: ['own.md'] }, headers);
    await call('PUT', '/v1/agents/dog', { capabilities: [] }, headers);

    expect(await take('dog')).to.nested.include({ status: 200, 'granted[0].agent': 'dog' });
    expect(await take('ann')).to.include({ code: 'forbidden' });
    expect(await take('unknown')).to.include({ code: 'unknown_agent' });
  });

  it('wrong requests name their field', async () => {
    const wish = { agent: 'ann', generation: generations.ann };

    expect(await call('POST', '/v1/reservations', { ...wish, paths: ['a/../b'] })).to.include({ status: 400, path: 'paths.0' });
    expect(await call('POST', '/v1/agents/ann/messages', { text: 'x'.repeat(8193) })).to.include({ status: 400, path: 'text' });
    expect(await call('PUT', '/v1/agents/hard', { capabilities: [], ttlMs: 300_001 })).to.include({ status: 400, path: 'ttlMs' });
    expect(await call('GET', '/v1/agents/unknown/messages')).to.include({ status: 404, code: 'unknown_agent' });
  });

  it('the leader makes a handle key, which a downloaded snapshot lacks', async () => {
    const key = await until('the handle key', () => local.node.service.state().handleKey);
    const download = await fetch(`${local.base}/v1/snapshot`, { headers: { authorization: `Bearer ${admin}` } });

    expect(key).to.have.length(32);
    expect(await download.text())
      .to.include('README.md')
      .and.not.include(Buffer.from(key).toString('hex'));
  });
});
