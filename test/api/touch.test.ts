import { expect } from 'chai';
import { createClient, type QuorateClient } from '../../src/index.ts';
import { run } from '../support/processes/run.ts';
import { until } from '../support/polling.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

describe('api: a touch with ifVersion', () => {
  let node: LocalNode;
  let client: QuorateClient;

  before(async () => {
    node = await localNode();
    client = createClient({ endpoints: [node.base] });
  });

  after(async () => {
    client.close();
    await node.stop();
  });

  async function post(path: string, body: unknown): Promise<object> {
    const response = await fetch(`${node.base}/v1/${path}`, { method: 'POST', body: JSON.stringify(body) });
    return { ...((await response.json()) as object), status: response.status };
  }

  const failureOf = (call: Promise<unknown>): Promise<unknown> => call.catch((error: unknown) => error);

  it('renews only the version that it names, in the library, over HTTP and in the CLI', async () => {
    const { version: former } = await client.sessions.put('s', 1, { ttlMs: 60_000 });
    const { version } = await client.sessions.put('s', 2, { ttlMs: 60_000 });
    const cli = (given: number) => run('--endpoints', node.base, 'session', 'touch', 's', '--if-version', String(given));

    expect(await client.kv.touch('sessions/s', { ifVersion: version })).to.deep.equal({ version, expiresInMs: 60_000 });
    expect(await post('touch', { key: 'sessions/s', ifVersion: version })).to.include({ status: 200, key: 'sessions/s', version });
    expect(await post('touch', { key: 'sessions/s' })).to.include({ status: 200, expiresInMs: 60_000 });
    expect(await failureOf(client.sessions.touch('s', { ifVersion: former }))).to.include({ code: 'version_mismatch' });
    expect(await failureOf(client.kv.touch('sessions/s', { ifVersion: 0 }))).to.include({ code: 'version_mismatch' });
    expect(await post('touch', { key: 'sessions/s', ifVersion: former })).to.include({ status: 409, version });
    expect(await post('sessions/s/touch', { ifVersion: former })).to.include({ code: 'version_mismatch', version });
    expect([(await cli(version)).code, (await cli(former)).code]).to.deep.equal([0, 5]);
    expect(await failureOf(client.kv.touch('gone', { ifVersion: version }))).to.include({ code: 'not_found' });
    expect(await failureOf(client.kv.touch('sessions/s', { ifVersion: null as never }))).to.include({ code: 'invalid_argument' });
  });

  it("doesn't keep the key of the next holder alive @slow", async () => {
    const { version: former } = await client.kv.put('lock', 'first', { ttlMs: 60_000 });
    await client.kv.put('lock', 'second', { ttlMs: 200 });

    await until('the key to expire', async () => {
      const error = await failureOf(client.kv.touch('lock', { ifVersion: former }));
      return (await client.kv.get('lock')) === undefined ? error : undefined;
    });

    expect(await failureOf(client.kv.touch('lock', { ifVersion: former }))).to.include({ code: 'not_found' });
  });
});
