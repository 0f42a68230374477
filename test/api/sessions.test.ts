import { expect } from 'chai';
import { sessionRoutes } from '../../src/api/routes/sessions.ts';
import { createClient, type QuorateClient } from '../../src/index.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';
import { until } from '../support/polling.ts';
import { run, runWith } from '../support/processes/run.ts';

describe('api: sessions, and reads with maxAge', () => {
  let node: LocalNode;
  let client: QuorateClient;

  before(async () => {
    node = await localNode();
    // The leader's own first write would otherwise come between those of a test.
    await until('the handle key', () => node.node.service.state().handleKey);
    client = createClient({ endpoints: [node.base] });
  });

  after(async () => {
    client.close();
    await node.stop();
  });

  async function ask(method: string, path: string, body?: unknown): Promise<Record<string, unknown>> {
    const response = await fetch(`${node.base}/v1/${path}`, { method, ...(body === undefined ? {} : { body: JSON.stringify(body) }) });
    const [read, age] = ['quorate-consistency', 'quorate-age-ms'].map((name) => response.headers.get(name));
    return { ...((await response.json()) as object), status: response.status, read, age: Number(age) };
  }

  const cli = (...args: string[]) => run('--endpoints', node.base, ...args);

  it('a session is a key with a time to live, and a renewal writes nothing', async () => {
    const { version, ...written } = await ask('PUT', 'sessions/a%2F1', { data: { n: 1 }, ttlMs: 60_000, ifVersion: 0 });
    const touched = await ask('POST', 'sessions/a%2F1/touch');
    const { appliedIndex } = node.node.service.status();
    const read = await ask('GET', 'sessions/a%2F1');

    expect(written).to.include({ status: 200, id: 'a/1', expiresInMs: 60_000 });
    expect(touched).to.include({ status: 200, version, expiresInMs: 60_000 });
    expect(appliedIndex).to.equal(version);
    expect(read).to.deep.include({ data: { n: 1 }, version, ttlMs: 60_000 });
    expect(read['expiresInMs']).to.be.within(30_000, 60_000);
    expect(await ask('GET', 'kv/sessions/a/1')).to.include({ value: '{"n":1}', version, ttlMs: 60_000 });
    expect(await ask('PUT', 'sessions/a%2F1', { data: 2, ttlMs: 1000, ifVersion: 0 })).to.include({ code: 'version_mismatch', version });
    expect(await ask('DELETE', 'sessions/a%2F1')).to.include({ status: 200 });
    expect(await ask('POST', 'sessions/a%2F1/touch')).to.include({ status: 404, code: 'not_found' });
  });

  it('a wait ends when the session does, which is not before its time', async () => {
    const sentMs = performance.now();
    await ask('PUT', 'kv/short', { value: '', ttlMs: 100 });
    await ask('PUT', 'kv/saved', { value: '', ttlMs: 300 });
    await ask('PUT', 'kv/saved', { value: 'for ever' });
    const { version } = await client.sessions.put('b', null, { ttlMs: 400 });

    const ended = await ask('GET', `sessions/b?index=${version}&wait=30s`);

    expect(ended).to.include({ status: 404 });
    expect(performance.now() - sentMs).to.be.within(400, 20_000);
    expect([(await ask('GET', 'kv/short'))['status'], (await ask('GET', 'kv/saved'))['value']]).to.deep.equal([404, 'for ever']);
  });

  it('the library refuses data that a read would return as text', async () => {
    const deep: unknown = JSON.parse('['.repeat(129) + ']'.repeat(129));

    for (const data of [{ name: '👍'.slice(0, 1) }, deep])
      expect(await client.sessions.put('d', data, { ttlMs: 60_000 }).catch((error: unknown) => error)).to.include({
        code: 'invalid_argument',
      });
    expect(await client.sessions.get('d')).to.equal(undefined);
  });

  it('wrong requests are refused with the name of the field', async () => {
    const refused = await Promise.all([
      ask('PUT', 'sessions/c', { data: 1 }),
      ask('PUT', 'sessions/c', { ttlMs: 1000 }),
      ask('PUT', 'kv/c', { value: '', ttlMs: 0 }),
      ask('GET', 'tasks?maxAge=soon'),
      ask('GET', 'kv/c?consistency=leader&maxAge=1s'),
      ask('GET', 'upgrade?maxAge=1s'),
    ]);

    expect(refused.map(({ status, path }) => `${Number(status)} ${String(path)}`)).to.deep.equal(
      ['ttlMs', 'data', 'ttlMs', 'maxAge', 'maxAge', 'maxAge'].map((path) => `400 ${path}`),
    );
  });

  it('a read with maxAge is local if a round has proved that age, and linearizable otherwise', async () => {
    const first = await ask('GET', 'agents?consistency=local&maxAge=0');
    const second = await ask('GET', 'kv?maxAge=5m');

    expect(first).to.include({ status: 200, read: 'linearizable', age: 0 });
    expect(second).to.include({ status: 200, read: 'local' });
    expect(second['age']).to.be.within(1, 300_000);
  });

  it('the library writes, renews, lists, watches and deletes sessions', async () => {
    const watching = client.sessions.watch('d-1');
    const { version } = await client.sessions.put('d-1', { user: 7 }, { ttlMs: 60_000 });

    expect((await watching.next()).value).to.deep.include({ id: 'd-1', data: { user: 7 }, version });
    expect(await client.sessions.touch('d-1')).to.deep.equal({ version, expiresInMs: 60_000 });
    expect((await client.sessions.list('d-').next()).value).to.deep.equal({ id: 'd-1', data: { user: 7 }, version, ttlMs: 60_000 });
    expect(await client.sessions.get('d-1', { maxAgeMs: 500 })).not.to.have.property('expiresInMs');
    expect(await client.kv.get('sessions/d-1', { maxAgeMs: 500 })).to.include({ version, ttlMs: 60_000 });
    await client.sessions.delete('d-1');
    expect(await watching.next()).to.deep.equal({ done: false, value: undefined });
    expect(await client.sessions.get('d-1')).to.equal(undefined);
  });

  it('the commands do the same, with exit codes', async () => {
    const interrupt = new AbortController();
    const lines = new Array<string>();
    const watching = runWith(
      { interrupt: interrupt.signal, out: (line) => void lines.push(line) },
      '--endpoints',
      node.base,
      'session',
      'watch',
      'e',
    );
    await until('the first line', () => lines[0]);

    expect((await cli('session', 'put', 'e', '{"a":1}', '--ttl', '30m')).out).to.match(/^e at version \d+, expires in 30m\n$/);
    expect(await until('the second line', () => lines[1])).to.match(/^e {2}version \d+ {2}\{"a":1\}\n$/);
    expect((await cli('session', 'get', 'e', '--max-age', '1s')).out).to.equal('{"a":1}\n');
    expect((await cli('session', 'list')).out).to.match(/e\W+\d+\W+30m/);
    const codes = [];
    for (const line of [
      'put e 1 --ttl 1m --if-version 0',
      'put e 1',
      'put e { --ttl 1m',
      'get e --max-age x',
      'touch e',
      'delete e',
      'touch e',
    ])
      codes.push((await cli('session', ...line.split(' '))).code);
    expect(codes).to.deep.equal([5, 2, 2, 2, 0, 0, 3]);
    expect(await until('the third line', () => lines[2])).to.equal('e  does not exist\n');
    interrupt.abort();
    expect((await watching).code).to.equal(130);
  });
});

describe('api: a large session', () => {
  it('is parsed only after the leader has answered, and in a turn of its own', async () => {
    const calls: string[] = [];
    const entry = {
      key: 'sessions/s',
      version: 1,
      ttlMs: 1000,
      get value(): string {
        calls.push('value');
        return JSON.stringify('x'.repeat(100_000));
      },
    };
    const node = { state: () => ({ keys: { get: () => entry } }), timeToLive: async () => ({ expiresInMs: calls.push('leader') }) };
    const found = sessionRoutes(node as never).find(({ method, path }) => method === 'GET' && path === '/v1/sessions/:id');

    await found?.handle({ params: { id: 's' }, query: {}, body: undefined }, {
      check: () => {},
      read: async () => {},
      turn: async () => calls.push('turn'),
    } as never);

    expect(calls[0]).to.equal('leader');
    expect(calls.slice(-2)).to.deep.equal(['turn', 'value']);
  });
});
