import { Validator } from '@seriousme/openapi-schema-validator';
import { get } from 'node:http';
import { expect } from 'chai';
import { failure, QuorateError } from '../../src/core/errors.ts';
import { createClient } from '../../src/index.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

describe('api: the rules of HTTP for a server', () => {
  let local: LocalNode;

  before(async () => {
    local = await localNode();
  });

  after(() => local.stop());

  const ask = (method: string, path: string, body?: string | Uint8Array, headers: Record<string, string> = {}): Promise<Response> =>
    fetch(local.base + path, { method, headers, ...(body === undefined ? {} : { body }) });

  async function json(method: string, path: string, body?: unknown, headers?: Record<string, string>): Promise<Record<string, unknown>> {
    const answer = await ask(method, path, body === undefined ? undefined : JSON.stringify(body), headers);
    return { status: answer.status, ...((await answer.json()) as Record<string, unknown>) };
  }

  const deep = `${'['.repeat(129)}${']'.repeat(129)}`;
  const refused: readonly (readonly [string, string, string, string | Uint8Array | undefined])[] = [
    ['a bad escape in the path', 'GET', '/v1/kv/%zz', undefined],
    ['JSON that is nested too deeply', 'POST', '/v1/tasks', `{"type":"x","payload":${deep}}`],
    ['half of a surrogate pair', 'PUT', '/v1/kv/x', String.raw`{"value":"\ud800"}`],
    ['a body that is not UTF-8', 'PUT', '/v1/kv/x', Buffer.from('{"value":"\xff"}', 'latin1')],
    ['a key that no URL can name', 'PUT', '/v1/kv/%2e%2e', undefined],
  ];
  for (const [what, method, path, body] of refused) {
    it(`refuses ${what} with a problem`, async () => {
      const answer = await ask(method, path, body);

      expect(answer.headers.get('content-type')).to.include('application/problem+json');
      expect(answer.status).to.be.within(400, 404);
    });
  }

  it('answers HEAD like GET, except for endless streams', async () => {
    expect((await ask('HEAD', '/v1/status')).status).to.equal(200);
    expect((await ask('HEAD', '/v1/events')).headers.get('allow')).to.equal('GET');
    expect((await ask('GET', '/v1/status')).headers.get('cache-control')).to.equal('no-store');
  });

  it('takes the same names at both doors', async () => {
    const client = createClient({ endpoints: [local.base] });
    await client.tasks.submit({ id: 'by-stream', type: 'resize image', requires: ['c++', 'text/html'] });

    expect((await json('GET', '/v1/tasks?type=resize%20image'))['items']).to.have.length(1);
    expect(await json('POST', '/v1/tasks', { type: 'resize image', requires: ['c++', 'text/html'] })).to.include({ status: 201 });
    const refusal = await client.tasks.submit({ type: 'a,b' }).catch((error: unknown) => error);
    client.close();

    expect(refusal).to.include({ code: 'invalid_argument' });
    expect(await json('POST', '/v1/tasks', { type: 'a,b' })).to.include({ status: 400 });
  });

  for (const name of ['.', '..'])
    it(`refuses ${name} as a group or swarm, because no URL can name it`, async () => {
      const status = await new Promise((resolve) => {
        get(local.base, { path: `/v1/groups/${name}` }, (answer) => resolve(answer.resume().statusCode));
      });

      expect(status).to.equal(400);
      for (const place of [{ group: name }, { swarms: [name] }]) {
        const client = createClient({ endpoints: [local.base] });
        const refusal = await client.agents.register({ id: 'dots', capabilities: ['c'], ...place }).catch((error: unknown) => error);
        client.close();
        expect(refusal).to.include({ code: 'invalid_argument' });
        expect(await json('PUT', '/v1/agents/dots', { capabilities: ['c'], ...place })).to.include({ status: 400 });
      }
    });

  it('gives a claim again to a client that lost the answer', async () => {
    const { generation } = await json('PUT', '/v1/agents/forgetful', { capabilities: ['memory'] });
    await json('POST', '/v1/tasks', { type: 'remember', requires: ['memory'] });
    const claim = (): Promise<Record<string, unknown>> =>
      json('POST', '/v1/agents/forgetful/claims', { generation, waitMs: 5000 }, { 'idempotency-key': 'claim-1' });

    const first = await claim();

    expect(first['items']).to.have.length(1);
    expect(await claim()).to.deep.equal(first);
  });

  it('reads a body as JSON whatever its type is said to be', async () => {
    for (const type of ['json', 'text/plain', 'application/x-www-form-urlencoded'])
      expect(await json('PUT', '/v1/kv/typed', { value: type }, { 'content-type': type })).to.include({ status: 200 });
  });

  it('refuses conditions that it would not obey', async () => {
    await json('PUT', '/v1/kv/guarded', { value: 'first' });

    const answer = await json('PUT', '/v1/kv/guarded', { value: 'second' }, { 'if-none-match': '*' });

    expect(answer).to.include({ status: 400, path: 'If-None-Match' });
    expect(await json('GET', '/v1/kv/guarded', undefined, { 'if-none-match': '"x"' })).to.include({ value: 'first' });
  });

  it('treats an empty array as an empty array', async () => {
    expect(await json('POST', '/v1/tasks', [])).to.deep.equal({ status: 200, items: [] });
  });

  it('answers at once that a key is gone which the client has seen', async () => {
    const { version } = await json('PUT', '/v1/kv/gone', { value: 'x' });
    await json('DELETE', '/v1/kv/gone');

    expect(await json('GET', `/v1/kv/gone?index=${String(version)}&wait=60s`)).to.include({ status: 404 });
  });

  it('lets a client that has seen that a key is gone wait until it is there again', async () => {
    await json('PUT', '/v1/kv/back', { value: 'x' });
    await json('DELETE', '/v1/kv/back');
    const gone = await ask('GET', '/v1/kv/back');
    const seen = gone.headers.get('quorate-index') ?? '';

    const waiting = json('GET', `/v1/kv/back?index=${seen}`);
    await json('PUT', '/v1/kv/back', { value: 'here' });

    expect(await gone.json()).to.include({ version: 0 });
    expect(await waiting).to.include({ status: 200, value: 'here' });
  });

  it('lets a client wait for a missing key though others are deleted meanwhile', async () => {
    await json('PUT', '/v1/kv/other', { value: 'x' });
    const missing = await ask('GET', '/v1/kv/awaited');
    const seen = missing.headers.get('quorate-index') ?? '';
    await json('DELETE', '/v1/kv/other');

    const waiting = json('GET', `/v1/kv/awaited?index=${seen}`);
    // A later read has its answer, so the first one is waiting.
    await json('GET', '/v1/kv/awaited');
    await json('PUT', '/v1/kv/awaited', { value: 'here' });

    expect(await waiting).to.include({ status: 200, value: 'here' });
  });

  it('lets a client wait for a key that is not there yet', async () => {
    const waiting = json('GET', '/v1/kv/coming?index=0&wait=60s');
    await json('PUT', '/v1/kv/coming', { value: 'here' });

    expect(await waiting).to.include({ status: 200, value: 'here' });
  });

  it('goes on with the events after the last one that a reader got, and repeats none', async () => {
    const { version } = await json('PUT', '/v1/kv/followed', { value: 'x' });
    const read = async (lastId: string, enough: string): Promise<string> => {
      const abort = new AbortController();
      const answer = await fetch(`${local.base}/v1/events?kinds=`, { headers: { 'last-event-id': lastId }, signal: abort.signal });
      const reader = answer.body?.getReader();
      let text = '';
      while (!text.includes(enough)) text += new TextDecoder().decode((await reader?.read())?.value);
      abort.abort();
      return text;
    };

    expect(await read(String(Number(version) - 1), '"followed"')).to.include(`id: ${String(version)}\nevent: key\n`);
    const next = await json('PUT', '/v1/kv/next', { value: 'x' });
    expect(await read(String(version), `id: ${String(next['version'])}\n`)).not.to.include('"followed"');

    const [, now = ''] = /^id: (.+)$/m.exec(await read('', 'id: ')) ?? [];
    const last = await json('PUT', '/v1/kv/last', { value: 'x' });
    expect(await read(now, `id: ${String(last['version'])}\n`))
      .to.include('"last"')
      .and.not.to.include('"next"');
  });

  it('closes the connection when it is cut off, because the next one may lead to another node', async () => {
    const { service } = local.node;
    service.readPoint = () => Promise.reject(new QuorateError(failure('no_quorum', 'this node is cut off')));
    const cutOff = await ask('GET', '/v1/kv/x').finally(() => Reflect.deleteProperty(service, 'readPoint'));
    const served = await ask('GET', '/v1/kv/x');

    expect([cutOff.status, cutOff.headers.get('connection')]).to.deep.equal([503, 'close']);
    expect([served.status, served.headers.get('connection')]).to.deep.equal([404, null]);
  });

  it('returns the log index and the consistency of every read, also when nothing was found', async () => {
    const paths = ['/v1/kv/nothing', '/v1/tasks/nothing', '/v1/agents/nothing', '/v1/members', '/v1/status', '/v1/partition', '/v1/epoch'];

    for (const path of paths) {
      const { headers } = await ask('GET', `${path}?consistency=leader`);
      expect(Number(headers.get('quorate-index')), path).to.be.greaterThan(0);
      expect(headers.get('quorate-consistency'), path).to.equal('leader');
    }
  });

  it('publishes a document that generators can read', async () => {
    const document = (await (await ask('GET', '/openapi.json')).json()) as {
      paths: Record<string, Record<string, { operationId: string }>>;
    };
    const ids = Object.values(document.paths).flatMap((methods) => Object.values(methods).map(({ operationId }) => operationId));

    expect(new Set(ids).size).to.equal(ids.length);
    expect((await new Validator().validate(structuredClone(document))).errors).to.equal(undefined);
  });

  it('lets waiting clients continue elsewhere when it stops, and accepts nothing new', async () => {
    await json('POST', '/v1/tasks', { id: 'endless', type: 'x', requires: ['nobody'] });
    const events = (await ask('GET', '/v1/events')).text();
    const waiting = json('GET', '/v1/tasks/endless?wait=60s');
    await json('GET', '/v1/tasks/endless');

    await local.close();

    expect(await waiting).to.include({ status: 503, code: 'unavailable' });
    expect(await waiting).not.to.have.property('leader');
    expect(await events).to.include(': quorate');
    expect(await ask('GET', '/livez').catch(() => 'closed')).to.equal('closed');
  });
});
