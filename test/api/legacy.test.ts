import { hash, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { expect } from 'chai';
import { WebSocket } from 'ws';
import { shownJson } from '../../src/api/text.ts';
import { submission } from '../../src/client/arguments.ts';
import { createClient, type QuorateClient } from '../../src/client/index.ts';
import type { Command } from '../../src/state/commands.ts';
import { encodeSessionCommand, readResult } from '../../src/wire/commands.ts';
import { pack } from '../../src/wire/pack.ts';
import { decodeReplies, type StreamReply } from '../../src/wire/stream.ts';
import { until } from '../support/polling.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

describe('api: the forms of release 0.1.0', () => {
  let local: LocalNode;
  let client: QuorateClient;
  before(async () => {
    local = await localNode();
    client = createClient({ endpoints: [local.base] });
  });
  after(async () => {
    client.close();
    await local.stop();
  });

  const ask = async (method: string, path: string, body: object, headers = {}) => {
    const answer = await fetch(`${local.base}/v1/${path}`, { method, headers, body: JSON.stringify(body) });
    return { status: answer.status, text: await answer.text() };
  };

  /** Sends one request over a new connection. */
  async function streamed(...request: unknown[]): Promise<StreamReply> {
    const socket = new WebSocket(`${local.base.replace('http', 'ws')}/v1/stream`);
    const replies: StreamReply[] = [];
    socket.on('message', (data: Buffer) => replies.push(...(decodeReplies(data) ?? [])));
    await once(socket, 'open');
    socket.send(pack([[1, ...request]]));
    return await until('the reply', () => replies.find(([id]) => id === 1)).finally(() => socket.close());
  }
  const write = (session: unknown, command: Command, idempotencyKey?: string) =>
    streamed('w', encodeSessionCommand({ session: Number(session), seq: 1, acked: 0, idempotencyKey, command }));
  const put: Command = { op: 'PutKey', key: 'roaming', value: 'v', ifVersion: undefined };

  it('claims with positional arguments, for no type, and with any progress', async () => {
    const { generation } = await client.agents.register({ id: 'a', capabilities: ['c'], concurrency: 3, ttlMs: 300_000 });
    await client.tasks.submitAll(['other', 'mine', 'mine'].map((type) => ({ type, requires: ['c'], leaseMs: 300_000 })));

    const none = await ask('POST', 'agents/a/claims', { generation, types: [] });
    const tasks = await client.agents.claim('a', generation, 2, 30_000, ['mine']);

    expect(none).to.deep.equal({ status: 200, text: '{"items":[]}' });
    expect(tasks.map(({ type }) => type)).to.deep.equal(['mine', 'mine']);
    for (const { taskId, fence } of tasks) {
      expect(await ask('POST', `tasks/${taskId}/heartbeat`, { fence, progress: 1e12 })).to.include({ status: 200 });
      expect(await client.tasks.complete(taskId, fence, 1)).to.nested.include({ ok: true, 'value.state': 'succeeded' });
    }
    expect(await client.agents.heartbeat('a', generation, { successRate: NaN })).to.have.property('commands');
    expect(await client.agents.drain('a')).to.nested.include({ ok: true, 'value.generation': generation });
  });

  it('gives an awaited listing its first page, and still all keys to a loop', async () => {
    await Promise.all(Array.from({ length: 101 }, (_, i) => new Promise((done) => client.kv.putWith(`app/${i}`, 'v', done))));

    const listing = await client.kv.list('app/');
    const all = [];
    for await (const { key } of listing) all.push(key);

    expect([listing.items.length, listing.cursor, all.length]).to.deep.equal([100, 'app/98', 101]);
  });

  it('writes keys that no URL can name', async () => {
    await client.kv.put('..', 'up');

    expect(await client.kv.get('..')).to.include({ value: 'up' });
  });

  it('obeys a condition in a header or in the body of a DELETE, and ignores other fields there', async () => {
    const putIf = async (name: string, tag: string) => (await ask('PUT', 'kv/c', { value: 'v' }, { [name]: tag })).status;

    expect([await putIf('if-match', '*'), await putIf('if-none-match', '*'), await putIf('if-match', '*')]).to.deep.equal([400, 200, 200]);
    const tag = `"${(await client.kv.get('c'))?.version}"`;
    expect([await putIf('if-match', tag), await putIf('if-match', tag), await putIf('if-match', '"x"')]).to.deep.equal([200, 400, 400]);
    expect(await ask('DELETE', 'kv/c', { ifVersion: 1 })).to.include({ status: 409 });
    expect(await ask('DELETE', 'kv/c', { reason: 'done' })).to.include({ status: 200 });
  });

  it('lets its library write after a reconnect, but in no session of a later one, and tells it of an ended session', async () => {
    const [[, , own], [, , later]] = [await streamed('open', randomUUID()), await streamed('open', 'f'.repeat(32))];

    expect(readResult((await write(own, put))[2])).to.include({ ok: true });
    for (const session of [later, 1e9]) expect(await write(session, put)).to.include('invalid_argument');
    expect(readResult((await write(1, put))[2])).to.nested.include({ 'failure.code': 'session_expired' });
  });

  it('subscribes without a time', async () => {
    expect(await streamed('sub', 0, ['task'])).to.deep.equal([1, 0, null]);
  });

  it('recognises the repeat of a task with the digest of its library, by id and by idempotency key', async () => {
    const backoff = { maxMs: 9, baseMs: 1, factor: 2 };
    const task = { type: 't', payload: { b: 1, a: 2 }, requires: [], priority: 0, maxAttempts: 3, leaseMs: 10_000, delayMs: 0, backoff };
    const [, , session] = await streamed('open', randomUUID());
    await write(session, { ...submission(task, 'old'), digest: hash('sha256', JSON.stringify(task)) }, 'once');

    expect(await client.tasks.submit({ ...task, id: 'old' })).to.include({ created: false });
    expect(await client.tasks.submit(task, { idempotencyKey: 'once' })).to.include({ id: 'old' });
    const batched = await client.tasks.submitAll(['beside-old', 'old'].map((id) => ({ ...task, id })));
    expect(batched.map(({ created }) => created)).to.deep.equal([true, false]);
    expect(await ask('POST', 'tasks', { ...task, id: 'old' })).to.include({ status: 200 });
    expect(await ask('POST', 'tasks', { ...task, id: 'old', priority: 1 })).to.include({ status: 409 });
  });

  it('shows stored JSON that would be refused as input', () => {
    for (const text of [`${'['.repeat(3000)}${']'.repeat(3000)}`, String.raw`{"cut":"\ud83d"}`])
      expect(JSON.stringify(shownJson(text))).to.equal(text);
  });

  it('answers an unsafe form with the step to take', async () => {
    expect((await ask('PUT', 'secrets/s', { value: 'v' })).text).to.include('quorate secret put');
    expect((await ask('POST', 'members/join', { token: 't' })).text).to.include('quorate start --join');
  });
});
