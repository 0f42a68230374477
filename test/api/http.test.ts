import { once } from 'node:events';
import { connect } from 'node:net';
import { expect } from 'chai';
import { QuorateClient } from '../../src/client/index.ts';
import { realSurroundings } from '../../src/client/surroundings.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';
import { until } from '../support/polling.ts';

interface Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly body: Record<string, unknown>;
}

describe('api: HTTP, as the contract says', function () {
  this.timeout(60_000);
  let local: LocalNode;
  let base: string;

  before(async () => {
    local = await localNode();
    ({ base } = local);
  });

  after(() => local.stop());

  async function call(method: string, path: string, body?: unknown, headers: Record<string, string> = {}): Promise<Answer> {
    const text = body === undefined || typeof body === 'string' ? body : JSON.stringify(body);
    const response = await fetch(base + path, {
      method,
      headers: { ...(text === undefined ? {} : { 'content-type': 'application/json' }), ...headers },
      ...(text === undefined ? {} : { body: text }),
    });
    const raw = await response.text();
    const isJson = (response.headers.get('content-type') ?? '').includes('json');
    return { status: response.status, headers: response.headers, body: isJson ? JSON.parse(raw) : { raw } };
  }

  const register = async (id: string, fields: Record<string, unknown> = {}): Promise<number> =>
    Number((await call('PUT', `/v1/agents/${id}`, { capabilities: ['text'], ...fields })).body['generation']);

  async function claimOne(agent: string, generation: number): Promise<Record<string, unknown>> {
    const { body } = await call('POST', `/v1/agents/${agent}/claims`, { generation, waitMs: 5000 });
    const [item] = body['items'] as Record<string, unknown>[];
    return item ?? {};
  }

  it('answers liveness, readiness, status, members and metrics', async () => {
    expect((await call('GET', '/livez')).status).to.equal(200);
    expect((await call('GET', '/readyz?verbose')).body['checks']).to.have.length.greaterThan(1);
    const { body } = await call('GET', '/v1/status');
    expect(body).to.include({ name: 'node-1', role: 'leader', durability: 'sync' });
    expect(body['partition']).to.deep.equal({ state: 'healthy', reachable: ['node-1'] });
    expect((await call('GET', '/v1/members')).body['items']).to.have.length(1);
    expect((await call('GET', '/v1/partition/history?limit=1')).body)
      .to.have.keys('items', 'sinceMs')
      .and.deep.include({ items: [] });
    expect((await call('GET', '/v1/partition/history?limit=0')).status).to.equal(400);
    expect(String((await call('GET', '/metrics')).body['raw'])).to.include('quorate_raft_has_leader 1');
  });

  it('says how full the room for keys is, by their text if that is fuller than their number', async () => {
    await call('PUT', '/v1/kv/large', { value: 'x'.repeat(2 ** 19) });

    const fill = /^quorate_keys_fill_ratio (.*)$/m.exec(String((await call('GET', '/metrics')).body['raw']))?.[1];

    await call('DELETE', '/v1/kv/large');
    expect(Number(fill)).to.be.closeTo(2 ** -10, 2 ** -13);
  });

  it('serves other clients beside hundreds of requests whose large bodies never come', async () => {
    const generation = await register('beside-a-flood');
    const { port } = new URL(base);
    const head = 'PUT /v1/kv/x HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1048576\r\n\r\n';
    const flood = Array.from({ length: 300 }, () => connect(Number(port), '127.0.0.1').on('error', () => {}));
    await Promise.all(flood.map((socket) => new Promise((resolve) => socket.write(head, resolve))));
    await call('GET', '/livez');

    const answers = [
      await call('GET', '/livez'),
      await call('GET', '/metrics'),
      await call('POST', '/v1/agents/beside-a-flood/heartbeat', { generation }),
      await call('PUT', '/v1/kv/large', { value: 'x'.repeat(900_000) }),
    ];

    expect(answers.map(({ status }) => status)).to.deep.equal([200, 200, 200, 200]);
    for (const socket of flood) socket.destroy();
  });

  it('serves a client that offers another protocol with every request, as that of Java does', async () => {
    const warnings: string[] = [];
    const onWarning = ({ message }: Error): unknown => warnings.push(message);
    process.on('warning', onWarning);
    const socket = connect(Number(new URL(base).port), '127.0.0.1');
    for (let i = 0; i < 12; i++) {
      socket.write('GET /livez HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n');
      expect(String(await once(socket, 'data'))).to.match(/^HTTP\/1.1 200 /);
    }
    socket.destroy();
    process.off('warning', onWarning);
    expect(warnings).to.deep.equal([]);
  });

  it('closes a connection that asks for a WebSocket before it has its answers', async () => {
    const socket = connect(Number(new URL(base).port), '127.0.0.1').resume();
    const request = 'GET /livez HTTP/1.1\r\nHost: localhost\r\n';

    socket.write(`${request}\r\n${request}Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n`);

    await once(socket, 'close');
  });

  for (const connection of ['keep-alive', 'close'])
    it(`tells a client why it refuses a body that is still being sent, with Connection: ${connection}`, async () => {
      const socket = connect(Number(new URL(base).port), '127.0.0.1');
      const answer = once(socket, 'data');
      const head = `PUT /v1/kv/x HTTP/1.1\r\nHost: localhost\r\nConnection: ${connection}\r\nContent-Length: 3000000\r\n\r\n`;

      for (const part of [head, ...Array.from({ length: 30 }, () => 'x'.repeat(100_000))]) {
        await new Promise<void>((resolve, reject) => {
          socket.write(part, (error) => (error ? reject(error) : resolve()));
        });
        await call('GET', '/livez');
      }

      expect(String(await answer)).to.match(/^HTTP\/1.1 413 /);
      socket.destroy();
    });

  it('keeps labels of odd names, and refuses the one that it would lose', async () => {
    const odd = { constructor: 'a', toString: 'b', hasOwnProperty: 'c', __proto_: 'd', ' ': 'e', 'ü.1/2': '' };
    await register('odd', { labels: odd });

    const refused = await call('PUT', '/v1/agents/odd', '{"capabilities":["a"],"labels":{"__proto__":"x"}}');

    expect((await call('GET', '/v1/agents/odd')).body['labels']).to.deep.equal(odd);
    expect(refused.status).to.equal(400);
    expect(refused.body).to.include({ code: 'invalid_argument', path: 'labels' });
  });

  for (const flaw of ['Version: 8', 'Version: 13\r\nSec-WebSocket-Protocol: a,,'])
    it(`refuses a WebSocket with problem details: ${JSON.stringify(flaw)}`, async () => {
      const socket = connect(Number(new URL(base).port), '127.0.0.1');
      const upgrade = 'Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==';

      socket.write(`GET /v1/stream HTTP/1.1\r\nHost: localhost\r\n${upgrade}\r\nSec-WebSocket-${flaw}\r\n\r\n`);

      expect(String(await once(socket, 'data'))).to.match(/^HTTP\/1.1 400 [^]*"code":"invalid_argument"/);
      socket.destroy();
    });

  it('holds few of many large messages that never end', async () => {
    const { port } = new URL(base);
    const upgrade =
      'GET /v1/stream HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n';
    // A binary frame of 4 MiB, masked with zeros, of which the last byte is missing.
    const frame = Buffer.concat([Buffer.from([0x82, 0xff, 0, 0, 0, 0, 0, 0x40, 0, 0, 0, 0, 0, 0]), Buffer.alloc(4 * 2 ** 20 - 1)]);
    let closed = 0;

    const flood = Array.from({ length: 40 }, () =>
      connect(Number(port), '127.0.0.1')
        .on('error', () => {})
        .on('close', () => closed++)
        .resume(),
    );
    for (const socket of flood) {
      socket.write(upgrade);
      socket.write(frame);
    }
    await until('connections to be ended', () => (closed >= 8 ? true : undefined));

    expect((await call('GET', '/livez')).status).to.equal(200);
    expect(closed).to.be.lessThan(20);
    for (const socket of flood) socket.destroy();
  });

  it('writes, reads, lists and deletes keys, with versions that are the index of the write', async () => {
    const written = await call('PUT', '/v1/kv/dir%2Fa', { value: 'one' });
    expect(written.status).to.equal(200);
    expect(written.body['version']).to.equal(written.body['index']);
    expect(written.headers.get('quorate-index')).to.equal(String(written.body['index']));

    const read = await call('GET', '/v1/kv/dir/a');
    expect(read.body).to.deep.equal({ key: 'dir/a', value: 'one', version: written.body['version'] });
    expect(read.headers.get('quorate-consistency')).to.equal('linearizable');
    expect((await call('GET', '/v1/kv/dir/a?consistency=local')).headers.get('quorate-age-ms')).to.match(/^\d+$/);

    expect((await call('PUT', '/v1/kv/dir/a', { value: 'two', ifVersion: 0 })).body).to.include({
      status: 409,
      code: 'version_mismatch',
      version: written.body['version'],
    });
    expect((await call('PUT', '/v1/kv/dir/a', { value: 'two', ifVersion: written.body['version'] })).status).to.equal(200);

    await call('PUT', '/v1/kv/dir/b', { value: 'b' });
    const first = await call('GET', '/v1/kv?prefix=dir/&limit=1');
    expect((first.body['items'] as unknown[]).length).to.equal(1);
    const second = await call('GET', `/v1/kv?prefix=dir/&limit=1&cursor=${encodeURIComponent(String(first.body['cursor']))}`);
    expect((second.body['items'] as { key: string }[])[0]?.key).to.equal('dir/b');

    expect((await call('DELETE', '/v1/kv/dir/a?ifVersion=1')).status).to.equal(409);
    expect((await call('DELETE', '/v1/kv/dir/a')).body['index']).to.be.a('number');
    expect((await call('DELETE', '/v1/kv/dir/a')).status).to.equal(404);
    expect((await call('GET', '/v1/kv/dir/a')).body).to.include({ status: 404, code: 'not_found' });
  });

  it('changes several keys, all or none', async () => {
    const { body: held } = await call('PUT', '/v1/kv/txn/lock', { value: 'me' });
    const change = (ifVersion: unknown) => ({
      changes: [
        { key: 'txn/lock', delete: true, ifVersion },
        { key: 'txn/a', value: '1', ifVersion: 0 },
        { key: 'txn/b', value: '2' },
      ],
    });

    const stale = await call('POST', '/v1/txn', change(1));
    const afterStale = await call('GET', '/v1/kv?prefix=txn/');
    const done = await call('POST', '/v1/txn', change(held['version']));

    expect(stale.body).to.include({ status: 409, code: 'version_mismatch', key: 'txn/lock', version: held['version'] });
    expect(afterStale.body['items']).to.have.length(1);
    expect((await call('GET', '/v1/kv?prefix=txn/')).body['items']).to.deep.equal([
      { key: 'txn/a', value: '1', version: done.body['index'] },
      { key: 'txn/b', value: '2', version: done.body['index'] },
    ]);
  });

  it('says until when a delayed task waits', async () => {
    await call('POST', '/v1/tasks', { id: 'delayed', type: 'x', requires: ['nobody'], delayMs: 60_000 });

    const { body } = await call('GET', '/v1/tasks/delayed');

    expect(Date.parse(String(body['notBeforeAt'])) - Date.parse(String(body['createdAt']))).to.equal(60_000);
    await call('DELETE', '/v1/tasks/delayed');
    expect((await call('GET', '/v1/tasks/delayed')).body).not.to.have.property('notBeforeAt');
  });

  it('holds a blocking read until the key is newer', async () => {
    const { body } = await call('PUT', '/v1/kv/blocked', { value: 'one' });
    const waiting = call('GET', `/v1/kv/blocked?index=${String(body['version'])}&wait=30s`);

    await call('PUT', '/v1/kv/blocked', { value: 'two' });

    expect((await waiting).body['value']).to.equal('two');
    expect((await call('GET', '/v1/kv/blocked?index=999999&wait=1ms')).body['value']).to.equal('two');
  });

  it('takes a task through its life', async () => {
    const generation = await register('worker');
    const submitted = await call('POST', '/v1/tasks', { id: 'life', type: 'count', payload: { n: 1 }, requires: ['text'] });
    expect(submitted.status).to.equal(201);
    expect(submitted.body).to.include({ id: 'life', state: 'pending' });
    expect((await call('POST', '/v1/tasks', { id: 'life', type: 'count', payload: { n: 1 }, requires: ['text'] })).status).to.equal(200);
    expect((await call('POST', '/v1/tasks', { id: 'life', type: 'count', payload: { n: 2 } })).body).to.include({
      status: 409,
      code: 'id_conflict',
    });

    const item = await claimOne('worker', generation);
    expect(item).to.deep.include({ taskId: 'life', type: 'count', payload: { n: 1 }, attempt: 1, leaseMs: 10_000 });
    const { fence } = item;
    expect((await call('POST', '/v1/tasks/life/heartbeat', { fence, progress: 0.5 })).body).to.deep.equal({
      leaseMs: 10_000,
      cancelRequested: false,
    });
    expect((await call('POST', '/v1/tasks/life/complete', { fence: Number(fence) - 1, result: 1 })).body).to.include({
      code: 'stale_fence',
      status: 409,
    });

    const waiting = call('GET', '/v1/tasks/life?wait=30s');
    expect((await call('POST', '/v1/tasks/life/complete', { fence, result: { words: 6 } })).body['state']).to.equal('succeeded');
    expect((await call('POST', '/v1/tasks/life/complete', { fence, result: { words: 6 } })).status).to.equal(200);
    expect((await call('POST', '/v1/tasks/life/complete', { fence, result: { words: 7 } })).status).to.equal(409);
    const ended = (await waiting).body;
    expect(ended).to.deep.include({ state: 'succeeded', result: { words: 6 }, agent: 'worker', attempt: 1 });
    expect((ended['history'] as { state: string }[]).map(({ state }) => state)).to.deep.equal([
      'pending',
      'assigned',
      'running',
      'succeeded',
    ]);
  });

  it('retries a failed task, ends it after its last attempt, and revives it on request', async () => {
    const generation = await register('unlucky', { capabilities: ['luck'] });
    await call('POST', '/v1/tasks', {
      id: 'luck',
      type: 'try',
      requires: ['luck'],
      maxAttempts: 2,
      backoff: { baseMs: 0, factor: 1, maxMs: 0 },
    });

    const first = await claimOne('unlucky', generation);
    await call('POST', '/v1/tasks/luck/fail', { fence: first['fence'], error: 'no luck' });
    const second = await claimOne('unlucky', generation);
    expect(Number(second['fence'])).to.be.greaterThan(Number(first['fence']));
    const dead = await call('POST', '/v1/tasks/luck/fail', { fence: second['fence'], error: 'none at all' });

    expect(dead.body['state']).to.equal('dead');
    expect((await call('GET', '/v1/tasks?state=dead')).body['items']).to.have.length(1);
    expect((await call('POST', '/v1/tasks/luck/retry')).body['state']).to.equal('pending');
    expect((await call('DELETE', '/v1/tasks/luck')).body['state']).to.equal('cancelled');
    expect((await call('POST', '/v1/tasks/luck/retry', {})).body['state']).to.equal('pending');
    await call('DELETE', '/v1/tasks/luck');
  });

  it('forgets dead tasks on request, and no others', async () => {
    const generation = await register('undertaker', { capabilities: ['purge'] });
    const submit = (id: string): Promise<Answer> => call('POST', '/v1/tasks', { id, type: 'lost cause', requires: ['purge'] });
    for (const id of ['p1', 'p2']) {
      await submit(id);
      const { fence } = await claimOne('undertaker', generation);
      await call('POST', `/v1/tasks/${id}/fail`, { fence, error: 'no', retryable: false });
    }
    await submit('p3');

    expect((await call('DELETE', '/v1/tasks?state=dead&type=lost%20cause')).body).to.deep.equal({ purged: 2 });
    expect((await call('GET', '/v1/tasks?type=lost%20cause')).body['items']).to.have.length(1);
    expect((await call('DELETE', '/v1/tasks')).status).to.equal(400);
  });

  it('requeues the tasks of an agent that deregisters', async () => {
    const generation = await register('leaver', { capabilities: ['leave'] });
    await call('POST', '/v1/tasks', { id: 'left', type: 'x', requires: ['leave'] });
    await claimOne('leaver', generation);

    expect((await call('DELETE', '/v1/agents/leaver')).status).to.equal(200);

    expect((await call('GET', '/v1/tasks/left')).body['state']).to.equal('pending');
    expect((await call('GET', '/v1/agents/leaver')).status).to.equal(404);
    await call('DELETE', '/v1/tasks/left');
  });

  it('drains and deregisters only the registration that is named', async () => {
    const earlier = await register('heir');
    const generation = await register('heir');

    for (const [given, status] of [
      [earlier, 409],
      [generation, 200],
    ] as const) {
      expect((await call('POST', '/v1/agents/heir/drain', { generation: given })).status).to.equal(status);
      expect((await call('DELETE', `/v1/agents/heir?generation=${given}`)).status).to.equal(status);
    }
  });

  it('finds agents by capabilities, swarm and status, and knows generations', async () => {
    const generation = await register('q1', { capabilities: ['a', 'b'], swarms: ['s'] });
    await register('q2', { capabilities: ['a', 'c'] });
    const ids = async (query: string): Promise<string[]> =>
      ((await call('GET', `/v1/agents?${query}`)).body['items'] as { id: string }[]).map(({ id }) => id);

    expect(await ids('all=a,b')).to.deep.equal(['q1']);
    expect(await ids('any=b,c')).to.deep.equal(['q1', 'q2']);
    expect(await ids('all=a&none=c')).to.deep.equal(['q1']);
    expect(await ids('swarm=s&status=available')).to.deep.equal(['q1']);
    expect((await call('POST', '/v1/agents/q1/heartbeat', { generation, status: 'busy', load: 0.5 })).body).to.deep.equal({
      ttlMs: 10_000,
      commands: [],
    });
    expect((await call('GET', '/v1/agents/q1')).body).to.include({ status: 'busy', generation });
    expect(await register('q1')).to.be.greaterThan(generation);
    expect((await call('POST', '/v1/agents/q1/heartbeat', { generation })).body).to.include({ status: 409, code: 'stale_generation' });
    expect((await call('POST', '/v1/agents/q1/claims', { generation })).status).to.equal(409);
    expect((await call('POST', '/v1/agents/nobody/heartbeat', { generation: 1 })).status).to.equal(404);
  });

  const suspicion = async (id: string): Promise<unknown[]> => {
    const { status, evidence } = (await call('GET', `/v1/agents/${id}`)).body;
    return [status, (evidence as { measure: string } | undefined)?.measure];
  };
  const suspected = ['suspect', 'socket_closed'];
  const onceSuspected = (id: string): Promise<unknown> =>
    until('a suspicion', async () => ((await suspicion(id))[0] === 'suspect' ? suspicion(id) : undefined));

  it('suspects an agent at once whose wait for work breaks off, until it speaks again', async () => {
    const generation = await register('cut-off');
    const breaking = new AbortController();
    const waiting = fetch(`${base}/v1/agents/cut-off/claims`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ generation, waitMs: 30_000 }),
      signal: breaking.signal,
    }).catch(() => 'broken off');

    await until('the claim to be heard', async () =>
      (await call('GET', '/v1/agents/cut-off')).body['heardBy'] === 'node-1' ? true : undefined,
    );
    breaking.abort();

    expect(await waiting).to.equal('broken off');
    expect(await onceSuspected('cut-off')).to.deep.equal(suspected);
    await call('POST', '/v1/agents/cut-off/heartbeat', { generation });
    expect(await suspicion('cut-off')).to.deep.equal(['available', undefined]);
  });

  it('suspects an agent at once whose stream breaks off, and not one that said goodbye', async () => {
    const ids = ['streaming', 'leaving', 'moving'] as const;
    const clients = [];
    const sockets: { terminate(): void }[] = [];
    const watched: typeof realSurroundings.connect = (...asked) => {
      const socket = realSurroundings.connect(...asked);
      sockets.push(socket);
      return socket;
    };
    for (const id of ids) {
      const client = new QuorateClient({ endpoints: [base] }, { ...realSurroundings, connect: watched });
      clients.push(client);
      const { generation } = await client.agents.register({ id, capabilities: ['text'], ttlMs: 60_000 });
      await client.agents.heartbeat(id, generation);
    }

    clients[1]?.close();
    clients[2]?.reconnect();
    sockets[0]?.terminate();

    expect(await onceSuspected('streaming')).to.deep.equal(suspected);
    expect(await suspicion('leaving')).to.deep.equal(['available', undefined]);
    expect(await suspicion('moving')).to.deep.equal(['available', undefined]);
    for (const client of clients) client.close();
  });

  it('sends a message to the agents of a swarm with their next heartbeat', async () => {
    const first = await register('s1', { swarms: ['red team'] });
    const other = await register('s2', { swarms: ['blue'] });

    expect((await call('POST', '/v1/swarms/red%20team/broadcast', { message: { pause: true } })).body).to.deep.equal({
      delivered: 1,
      reachable: 1,
    });
    expect((await call('POST', '/v1/swarms/red%20team/broadcast', {})).status).to.equal(400);

    const beat = async (id: string, generation: number): Promise<unknown> =>
      (await call('POST', `/v1/agents/${id}/heartbeat`, { generation })).body['commands'];
    expect(await beat('s1', first)).to.deep.equal([{ type: 'message', swarm: 'red team', message: { pause: true } }]);
    expect(await beat('s1', first)).to.deep.equal([]);
    expect(await beat('s2', other)).to.deep.equal([]);
    const { body } = await call('GET', '/v1/swarms');
    expect(body['items']).to.deep.include({ name: 'red team', agents: 1, up: 1 });
  });

  it('ends a page of agents early when their labels are long', async () => {
    const labels = Object.fromEntries(Array.from({ length: 64 }, (_, i) => [`${i}`.padStart(256, 'l'), 'x'.repeat(1024)]));
    const ids = Array.from({ length: 60 }, (_, i) => `long-${100 + i}`);
    await Promise.all(ids.map((id) => call('PUT', `/v1/agents/${id}`, { capabilities: ['long'], labels })));
    const idsIn = ({ body }: Awaited<ReturnType<typeof call>>): unknown => (body['items'] as { id: string }[]).map(({ id }) => id);

    const first = await call('GET', '/v1/agents?all=long&limit=1000');
    const second = await call('GET', `/v1/agents?all=long&limit=1000&cursor=${String(first.body['cursor'])}`);

    expect(idsIn(first)).to.deep.equal(ids.slice(0, 51));
    expect(idsIn(second)).to.deep.equal(ids.slice(51));
  });

  it('lists swarms page by page, by name', async () => {
    await call('PUT', '/v1/agents/s3', { capabilities: [], swarms: ['sw-2', 'sw-3', 'sw-1'] });

    const first = await call('GET', '/v1/swarms?cursor=sw-&limit=2');
    const second = await call('GET', `/v1/swarms?cursor=${String(first.body['cursor'])}&limit=1000`);

    expect(first.body['items']).to.deep.equal(['sw-1', 'sw-2'].map((name) => ({ name, agents: 1, up: 1 })));
    expect(second.body).to.deep.equal({ items: [{ name: 'sw-3', agents: 1, up: 1 }] });
  });

  it('reports a new leader as an event of the members', async () => {
    const response = await fetch(`${base}/v1/events?from=0&kinds=member`);

    let text = '';
    for await (const chunk of response.body ?? []) {
      text += new TextDecoder().decode(chunk);
      if (text.includes('event: member')) break;
    }

    expect(text).to.contain('"change":"leader"').and.contain('"name":"node-1"');
  });

  it('gives the first answer again under an idempotency key', async () => {
    const first = await call('POST', '/v1/tasks', { type: 'once' }, { 'idempotency-key': 'k1' });
    const again = await call('POST', '/v1/tasks', { type: 'once' }, { 'idempotency-key': 'k1' });

    expect(again.status).to.equal(first.status);
    expect(again.body).to.deep.equal(first.body);
    expect((await call('POST', '/v1/tasks', { type: 'other' }, { 'idempotency-key': 'k1' })).status).to.equal(409);
    expect((await call('POST', '/v1/swarms/all/broadcast', { message: 1 }, { 'idempotency-key': '' })).status).to.equal(400);
    expect((await call('POST', '/v1/tasks', { id: 'another', type: 'once' }, { 'idempotency-key': 'k1' })).status).to.equal(409);
    await call('DELETE', `/v1/tasks/${String(first.body['id'])}`);
  });

  it('registers an agent once under an idempotency key, so that a late repeat takes no tasks from it', async () => {
    const ask = () => call('PUT', '/v1/agents/once', { capabilities: ['text'] }, { 'idempotency-key': 'registration-1' });

    const first = await ask();
    const late = await ask();

    expect(late.body).to.deep.equal(first.body);
    expect((await call('GET', '/v1/agents/once')).body).to.include({ generation: first.body['generation'] });
  });

  it('takes many tasks at once, in order', async () => {
    const { status, body } = await call('POST', '/v1/tasks', [
      { id: 'm1', type: 'x', requires: ['none'] },
      { id: 'm2', type: 'x', requires: ['none'] },
    ]);

    expect(status).to.equal(200);
    expect((body['items'] as { id: string }[]).map(({ id }) => id)).to.deep.equal(['m1', 'm2']);
  });

  it('streams events from an index on', async () => {
    const { body } = await call('PUT', '/v1/kv/event', { value: 'x' });
    const abort = new AbortController();
    const response = await fetch(`${base}/v1/events?from=${Number(body['index']) - 1}&kinds=key`, { signal: abort.signal });
    const reader = response.body?.getReader();
    let text = '';
    while (!text.includes('"key":"event"')) text += new TextDecoder().decode((await reader?.read())?.value);
    abort.abort();

    expect(text).to.include(`id: ${String(body['index'])}\nevent: key\n`);
  });

  it('describes itself as OpenAPI 3.1', async () => {
    const { body } = await call('GET', '/openapi.json');

    expect(body['openapi']).to.equal('3.1.0');
    expect(Object.keys(body['paths'] as object)).to.include.members([
      '/v1/status',
      '/v1/kv/{key}',
      '/v1/agents/{id}/claims',
      '/v1/tasks',
      '/v1/tasks/{id}/complete',
      '/v1/events',
    ]);
  });

  it('lists the valid words for an invalid one', async () => {
    const { body } = await call('GET', '/v1/kv/x?consistency=maybe');

    expect(body).to.include({ detail: 'query consistency: must be one of linearizable, leader, local' });
  });

  const refusals: readonly (readonly [string, string, string, unknown, number, string])[] = [
    ['malformed JSON', 'POST', '/v1/tasks', '{"type":', 400, 'invalid_argument'],
    ['an unknown field', 'PUT', '/v1/kv/x', { value: 'v', extra: 1 }, 400, 'invalid_argument'],
    ['a field of another type', 'PUT', '/v1/kv/x', { value: 1 }, 400, 'invalid_argument'],
    ['a field out of bounds', 'PUT', '/v1/agents/a', { capabilities: [], ttlMs: 10 }, 400, 'invalid_argument'],
    ['a missing body', 'PUT', '/v1/kv/x', undefined, 400, 'invalid_argument'],
    ['a bad id', 'PUT', '/v1/agents/%20', { capabilities: [] }, 400, 'invalid_argument'],
    ['an unknown consistency', 'GET', '/v1/kv/x?consistency=maybe', undefined, 400, 'invalid_argument'],
    ['a bad duration', 'GET', '/v1/tasks/x?wait=soon', undefined, 400, 'invalid_argument'],
    ['an unknown path', 'GET', '/v1/nothing', undefined, 404, 'not_found'],
    ['a condition in the body of a DELETE', 'DELETE', '/v1/sessions/x', { ifVersion: 1 }, 400, 'invalid_argument'],
    ['a stream without an upgrade', 'GET', '/v1/stream', undefined, 426, 'upgrade_required'],
    ['an unknown task', 'GET', '/v1/tasks/nothing', undefined, 404, 'unknown_task'],
    ['a wrong method', 'PATCH', '/v1/tasks', undefined, 405, 'method_not_allowed'],
    ['a transaction without a change', 'POST', '/v1/txn', { changes: [] }, 400, 'invalid_argument'],
    ['a change that changes nothing', 'POST', '/v1/txn', { changes: [{ key: 'x' }] }, 400, 'invalid_argument'],
    ['a change that writes and deletes', 'POST', '/v1/txn', { changes: [{ key: 'x', value: '', delete: true }] }, 400, 'invalid_argument'],
    [
      'a key that is named twice',
      'POST',
      '/v1/txn',
      { changes: ['1', '2'].map((value) => ({ key: 'x', value })) },
      400,
      'invalid_argument',
    ],
    ['a body over 1 MiB', 'PUT', '/v1/kv/x', { value: 'v'.repeat(1024 * 1024 + 1) }, 413, 'too_large'],
    ['a payload over 256 KiB', 'POST', '/v1/tasks', { type: 'x', payload: 'p'.repeat(300 * 1024) }, 413, 'too_large'],
    ['more than 1000 tasks', 'POST', '/v1/tasks', Array.from({ length: 1001 }, () => ({ type: 'x' })), 400, 'invalid_argument'],
    ['an agent without capabilities', 'PUT', '/v1/agents/a', {}, 400, 'invalid_argument'],
    [
      'progress that no frame between nodes can carry',
      'POST',
      '/v1/tasks/x/heartbeat',
      { fence: 1, progress: 1e300 },
      400,
      'invalid_argument',
    ],
    ['a priority of 10', 'POST', '/v1/tasks', { type: 'x', priority: 10 }, 400, 'invalid_argument'],
  ];
  for (const [what, method, path, body, status, code] of refusals) {
    it(`refuses ${what} with ${status}`, async () => {
      const answer = await call(method, path, body);

      expect(answer.body).to.include({ status, code });
      expect(answer.status).to.equal(status);
      expect(answer.headers.get('content-type')).to.include('application/problem+json');
    });
  }

  it('names the limit of a body', async () => {
    expect((await call('PUT', '/v1/kv/x', ' '.repeat(1040 * 1024 + 1))).body['detail']).to.include('the limit is 1064960 bytes');
  });

  it('names the field that is wrong, and the methods that are right', async () => {
    expect((await call('POST', '/v1/tasks', { type: 'x', backoff: { baseMs: -1, factor: 2, maxMs: 1 } })).body['path']).to.equal(
      'backoff.baseMs',
    );
    expect((await call('PUT', '/v1/kv/x', { value: 'v', extra: 1 })).body['path']).to.equal('extra');
    expect((await call('GET', `/v1/kv/${'k'.repeat(1025)}`)).body['path']).to.equal('key');
    const tasks = [{ type: 'x' }, { type: 'x', payload: 'p'.repeat(300 * 1024) }];
    expect((await call('POST', '/v1/tasks', tasks)).body['path']).to.equal('1.payload');
    expect((await call('PATCH', '/v1/tasks')).headers.get('allow')).to.equal('POST, GET, HEAD, DELETE');
  });

  /** Sends bytes and returns all answers until the node closes the connection. */
  async function exchange(bytes: string): Promise<string> {
    const { hostname, port } = new URL(base);
    const socket = connect(Number(port), hostname, () => socket.write(bytes));
    let answer = '';
    for await (const chunk of socket) answer += String(chunk);
    return answer;
  }

  it('survives garbage on the client port', async () => {
    expect(await exchange('\u0000\u0001garbage\r\n\r\n')).to.match(/^HTTP\/1.1 400 /);

    expect((await call('GET', '/livez')).status).to.equal(200);
  });

  it('survives a path that is no URL, with and without an upgrade', async () => {
    const head = 'GET // HTTP/1.1\r\nHost: localhost\r\n';

    expect(await exchange(`${head}Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n`)).to.match(/^HTTP\/1.1 404 .*"code":"not_found"/s);
    expect(await exchange(`${head}Connection: close\r\n\r\n`)).to.match(/^HTTP\/1.1 404 .*"code":"not_found"/s);
  });

  it('refuses web pages of other origins at every door', async () => {
    const upgrade = 'GET /v1/stream HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n';

    expect(await exchange(`${upgrade}Origin: http://evil.example\r\n\r\n`)).to.match(/^HTTP\/1.1 403 .*"code":"foreign_origin"/s);
    for (const path of ['/livez', '/%zz'])
      expect(await exchange(`GET ${path} HTTP/1.1\r\nHost: evil.example\r\nConnection: close\r\n\r\n`)).to.match(/^HTTP\/1.1 421 /);
    const simple = { origin: 'http://evil.example', 'content-type': 'text/plain' };
    expect((await call('POST', '/v1/tasks', '{"id":"planted","type":"x"}', simple)).body).to.include({
      status: 403,
      code: 'foreign_origin',
    });
    expect((await call('GET', '/v1/tasks/planted')).status).to.equal(404);
  });
});
