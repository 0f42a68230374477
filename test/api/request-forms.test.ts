import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { expect } from 'chai';
import { WebSocket } from 'ws';
import { shownJson } from '../../src/api/text.ts';
import { createClient, type QuorateClient } from '../../src/client/index.ts';
import { codeOf } from '../../src/core/errors.ts';
import type { Command } from '../../src/state/commands.ts';
import { encodeSessionCommand } from '../../src/wire/commands.ts';
import { pack } from '../../src/wire/pack.ts';
import { decodeReplies, type StreamReply } from '../../src/wire/stream.ts';
import { until } from '../support/polling.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

describe('api: unusual forms of requests', () => {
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
  const write = (session: unknown, command: Command) =>
    streamed('w', encodeSessionCommand({ session: Number(session), seq: 1, acked: 0, idempotencyKey: undefined, command }));
  const put: Command = { op: 'PutKey', key: 'roaming', value: 'v', ifVersion: undefined };

  it('claims for no type, and with any progress', async () => {
    const { generation } = await client.agents.register({ id: 'a', capabilities: ['c'], concurrency: 3, ttlMs: 300_000 });
    await client.tasks.submitAll(['other', 'mine', 'mine'].map((type) => ({ type, requires: ['c'], leaseMs: 300_000 })));

    const none = await ask('POST', 'agents/a/claims', { generation, types: [] });
    const tasks = await client.agents.claim('a', generation, { max: 2, waitMs: 30_000, types: ['mine'] });

    expect(none).to.deep.equal({ status: 200, text: '{"items":[]}' });
    expect(tasks.map(({ type }) => type)).to.deep.equal(['mine', 'mine']);
    for (const { taskId, fence } of tasks) {
      expect(await ask('POST', `tasks/${taskId}/heartbeat`, { fence, progress: 1e12 })).to.include({ status: 200 });
      expect(await client.tasks.complete(taskId, fence, 1)).to.include({ state: 'succeeded' });
    }
  });

  it('refuses a claim with options that are no object, and a report that is not valid', async () => {
    const { generation } = await client.agents.register({ id: 'b', capabilities: [] });
    const calls = [client.agents.claim('b', generation, 2 as never), client.agents.heartbeat('b', generation, { successRate: NaN })];

    expect(await Promise.all(calls.map((call) => call.then(String, codeOf)))).to.deep.equal(['invalid_argument', 'invalid_argument']);
  });

  it('writes keys that no URL can name', async () => {
    await client.kv.put('..', 'up');

    expect(await client.kv.get('..')).to.include({ value: 'up' });
  });

  it('refuses a write with a conditional header, even if the condition holds', async () => {
    const { version } = await client.kv.put('c', 'first');
    const conditions = [
      { 'if-match': '*' },
      { 'if-match': `"${version}"` },
      { 'if-none-match': '"0"' },
      { 'if-unmodified-since': 'Fri, 01 Jan 2100 00:00:00 GMT' },
    ];

    for (const headers of conditions)
      for (const [method, path, body] of [
        ['PUT', 'kv/c', { value: 'second' }],
        ['DELETE', 'kv/c', {}],
        ['POST', 'tasks', { type: 't' }],
      ] as const)
        expect((await ask(method, path, body, headers)).text).to.match(/header If-.*: is not supported/);

    expect(await client.kv.get('c')).to.include({ value: 'first', version });
  });

  it('refuses a field in the body of a DELETE', async () => {
    const { version } = await client.kv.put('d', 'v');

    for (const path of ['kv/d', 'agents/b', 'tasks/t', 'secrets/s'])
      for (const body of [{ ifVersion: version }, { generation: 1 }, { reason: 'done' }])
        expect(await ask('DELETE', path, body), path).to.include({ status: 400 });

    expect(await client.kv.get('d')).to.include({ version });
  });

  it('refuses a write in a session that another connection has opened', async () => {
    const [, , session] = await streamed('open', randomUUID());

    expect(await write(session, put)).to.include('invalid_argument');
  });

  it('refuses a subscription without a time', async () => {
    expect(await streamed('sub', 0, ['task'])).to.include('invalid_argument');
    expect(await streamed('sub', 0, ['task'], 0)).to.deep.equal([1, 0, null]);
  });

  it('shows stored JSON that would be refused as input', () => {
    for (const text of [`${'['.repeat(3000)}${']'.repeat(3000)}`, String.raw`{"cut":"\ud83d"}`])
      expect(JSON.stringify(shownJson(text))).to.equal(text);
  });

  it('refuses a secret in clear text, and a join without a signature', async () => {
    expect(await ask('PUT', 'secrets/s', { value: 'v' })).to.include({ status: 400 });
    expect(await ask('POST', 'members/join', { token: 't' })).to.include({ status: 400 });
  });
});
