import { once } from 'node:events';
import { request } from 'node:http';
import { expect } from 'chai';
import * as z from 'zod';
import { WebSocket } from 'ws';
import { Access, anyone, type Caller } from '../../src/api/callers.ts';
import { streamNeeds } from '../../src/api/needs.ts';
import { streamRefusal } from '../../src/api/stream/refusal.ts';
import { checkRequest, failureOf } from '../../src/api/stream/requests.ts';
import { submission } from '../../src/client/arguments.ts';
import { createClient, type QuorateError } from '../../src/client/index.ts';
import { taskId } from '../../src/core/ids.ts';
import type { NodeService } from '../../src/node/service.ts';
import { type Command, commandNames, streamScopeOf } from '../../src/state/commands.ts';
import { ClusterState } from '../../src/state/state.ts';
import { type Scope, scopes } from '../../src/state/tokens.ts';
import { FieldReader } from '../../src/wire/reader.ts';
import { encodeStreamMessage } from '../../src/wire/stream.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';
import { until } from '../support/polling.ts';

const operation = z.object({ security: z.array(z.record(z.string(), z.array(z.string()))) });
const openApi = z.object({ paths: z.record(z.string(), z.record(z.string(), operation)) });

interface Place {
  readonly method: string;
  readonly path: string;
  /** A scope, `operator` or `nothing`. */
  readonly needs: string;
}

describe('api: tokens', function () {
  this.timeout(30_000);
  let node: LocalNode;
  let admin = '';
  /** What the node knows while it is behind the log: until it asks the leader. */
  let early: ClusterState | undefined;
  let onClaim = (): void => {};
  const behind = (service: NodeService): NodeService =>
    new Proxy(service, {
      get(_, name: keyof NodeService) {
        if (name === 'state') return () => early ?? service.state();
        if (name === 'readPoint' || name === 'atReadPoint') early = undefined;
        if (name === 'claim') onClaim();
        const value: unknown = service[name];
        return typeof value === 'function' ? value.bind(service) : value;
      },
    });
  before(async () => {
    node = await localNode({ asksTokens: true, operatorToken: 'qo_right' }, behind);
  });
  after(() => node.stop());

  async function ask(method: string, path: string, token?: string, body?: unknown) {
    const response = await fetch(`${node.base}${path}`, {
      method,
      headers: { 'content-type': 'application/json', ...(token === undefined ? {} : { authorization: `Bearer ${token}` }) },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    return { status: response.status, ...z.looseObject({}).parse(text.startsWith('{') ? JSON.parse(text) : {}) };
  }

  async function create(body: object): Promise<string> {
    const answer = await ask('POST', '/v1/tokens', admin, body);
    expect(answer).to.include({ status: 201 });
    return z.object({ token: z.string() }).parse(answer).token;
  }

  async function places(): Promise<Place[]> {
    const { paths } = openApi.parse(await ask('GET', '/openapi.json', admin));
    return Object.entries(paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, { security }]) => {
        const [[scheme, [scope = scheme]] = ['nothing', ['nothing']]] = Object.entries(security[0] ?? {});
        return { method: method.toUpperCase(), path: path.replace(/\{\w+\}/, '0'.repeat(64)), needs: scope };
      }),
    );
  }

  it('the first one is made by an operator, who is no administrator from then on', async () => {
    expect(await ask('POST', '/v1/tokens', undefined, { scopes: ['admin'] })).to.include({ status: 401, code: 'unauthorized' });

    admin = z.string().parse(Object(await ask('POST', '/v1/tokens', 'qo_right', { id: 'root', scopes: ['admin'] })).token);

    expect(admin).to.match(/^qt_root_[\w-]{43}$/);
    expect(await ask('POST', '/v1/tokens', 'qo_right', { scopes: ['admin'] })).to.include({ status: 403, code: 'forbidden' });
    expect(await ask('GET', '/v1/status', 'qo_right'), 'an operator may read').to.include({ status: 200 });
  });

  it('are asked for by every route but those that join and check nodes', async () => {
    const open: string[] = [];
    for (const { method, path } of await places()) {
      const { status } = await ask(method, path);
      if (status !== 401) open.push(`${method} ${path}`);
    }

    expect(open).to.deep.equal([
      'GET /livez',
      'GET /readyz',
      'GET /v1/members/roster',
      'POST /v1/members/join',
      'GET /v1/dr/standing',
      'POST /v1/dr/promotion',
      'GET /.well-known/agent-card.json',
      'POST /v1/invitations/accept',
    ]);
  });

  it('permit what their scopes name, and nothing else', async () => {
    const all = await places();
    for (const scope of scopes) {
      const others = scopes.filter((one) => one !== scope && one !== 'admin');
      const token = await create({ scopes: others });
      const own = all.filter(({ needs }) => needs === scope);

      expect(own, `routes that need ${scope}`).not.to.have.length(0);
      for (const { method, path } of own)
        expect(await ask(method, path, token), `${method} ${path}`).to.include({ status: 403, code: 'forbidden', scope });
    }
    const reader = await create({ scopes: ['read'] });
    expect(await ask('GET', '/v1/tasks', reader)).to.include({ status: 200 });
  });

  it('can be narrowed to agents, a swarm and keys', async () => {
    const token = await create({ scopes: ['read', 'submit', 'work', 'keys'], agents: 'reviewer-*', swarm: 'epic9', keys: 'design/' });
    const statusOf = async (method: string, path: string, body?: unknown): Promise<number> => (await ask(method, path, token, body)).status;

    expect(await statusOf('PUT', '/v1/agents/reviewer-1', { capabilities: [], swarms: ['epic9'] })).to.equal(200);
    expect(await statusOf('PUT', '/v1/agents/writer-1', { capabilities: [], swarms: ['epic9'] })).to.equal(403);
    expect(await statusOf('PUT', '/v1/agents/reviewer-2', { capabilities: [] }), 'in no swarm').to.equal(403);
    expect(await statusOf('POST', '/v1/agents/writer-1/claims', { generation: 1 })).to.equal(403);
    expect(await statusOf('POST', '/v1/tasks', { type: 'x', swarm: 'epic9' })).to.equal(201);
    expect(await statusOf('POST', '/v1/tasks', { type: 'x' })).to.equal(403);
    expect(await statusOf('PUT', '/v1/kv/design/a', { value: '1' })).to.equal(200);
    expect(await statusOf('PUT', '/v1/kv/other', { value: '1' })).to.equal(403);
    expect(await statusOf('GET', '/v1/kv/other')).to.equal(403);
    expect(await statusOf('GET', '/v1/kv?prefix=design/')).to.equal(200);
    expect(await statusOf('GET', '/v1/kv'), 'all keys').to.equal(403);
  });

  it('of a swarm delete its dead tasks, beside those of others', async () => {
    const token = await create({ scopes: ['submit'], swarm: 'ours' });
    const { generation } = Object(await ask('PUT', '/v1/agents/failing', admin, { capabilities: [], swarms: ['ours', 'theirs'] }));
    for (const swarm of ['theirs', 'ours']) await ask('POST', '/v1/tasks', admin, { id: swarm, type: 'fails', swarm });
    for (const _ of ['theirs', 'ours']) {
      const { items } = Object(await ask('POST', '/v1/agents/failing/claims', admin, { generation, waitMs: 9000, types: ['fails'] }));
      const [{ taskId: id, fence }] = items;
      await ask('POST', `/v1/tasks/${id}/fail`, admin, { fence, error: 'no', retryable: false });
    }

    expect(await ask('DELETE', '/v1/tasks?state=dead', token)).to.include({ status: 200, purged: 1 });
    expect(await ask('GET', '/v1/tasks/ours', admin)).to.include({ status: 404 });
    expect(await ask('GET', '/v1/tasks/theirs', admin)).to.include({ state: 'dead' });
  });

  it('of a swarm get no tasks that are of no swarm', async () => {
    const token = await create({ scopes: ['work'], swarm: 'red' });
    const earlier = await create({ id: 'earlier', scopes: ['work'] });
    const register = async (id: string, as: string): Promise<unknown> =>
      Object(await ask('PUT', `/v1/agents/${id}`, as, { capabilities: [], swarms: ['red'] })).generation;
    const own = await register('red', token);
    const left = await register('left', earlier);
    await ask('DELETE', '/v1/tokens/earlier', admin);
    await ask('POST', '/v1/tasks', admin, [{ type: 'pay' }, { id: 'red', type: 'pay', swarm: 'red' }]);
    const claim = (id: string, generation: unknown) =>
      ask('POST', `/v1/agents/${id}/claims`, token, { generation, waitMs: 9000, types: ['pay'] });

    expect(await claim('red', own)).to.have.nested.property('items[0].taskId', 'red');
    expect(await claim('left', left), 'with the agent of a revoked token').to.include({ status: 403 });
  });

  it('of a swarm have an agent register again that a node has taken without asking for tokens', async () => {
    const token = await create({ scopes: ['work'], swarm: 'red' });
    const open = await node.serve({ asksTokens: false });
    const client = createClient({ endpoints: [`http://127.0.0.1:${open.port}`], token });
    const { generation } = await client.agents.register({ id: 'open', capabilities: [], swarms: ['red'] });
    client.close();
    await open.stop();

    expect(await ask('POST', '/v1/agents/open/claims', token, { generation })).to.include({ status: 409, code: 'stale_generation' });
  });

  it("of a swarm can't pass their task off as that of another", async () => {
    const access = new Access(node.node.service, { asksTokens: true, operatorToken: undefined });
    const caller = await access.admit('token', await create({ scopes: ['submit'], swarm: 'red' }));
    const own = submission({ type: 'x', swarm: 'red', payload: { b: 1, a: [2] } }, 'nightly');
    const { digest } = Object(submission({ type: 'backup', swarm: 'blue' }, 'nightly'));

    expect(streamRefusal(own, caller)).to.equal(undefined);
    expect(streamRefusal({ ...own, digest }, caller)?.detail).to.contain('digest');
  });

  it("can't pass their task off as a question to a person, nor as another task to approve", async () => {
    const access = new Access(node.node.service, { asksTokens: true, operatorToken: undefined });
    const caller = await access.admit('token', await create({ scopes: ['submit', 'work'] }));
    const { digest } = submission({ type: 'question', requires: ['person'] }, 'ask');
    const toApprove = submission({ type: 'pay', approval: 'vote', payload: 1 }, 'pay');

    expect(streamRefusal({ ...submission({ type: 'question' }, 'ask'), digest }, caller)?.detail).to.contain('digest');
    expect(streamRefusal(toApprove, anyone)).to.equal(undefined);
    expect(streamRefusal({ ...toApprove, payload: '1000' }, anyone)?.detail).to.contain('digest');
  });

  it('own the agents that they register, and are named in the history of tasks', async () => {
    const token = await create({ id: 'one', scopes: ['read', 'submit', 'work'] });
    const other = await create({ scopes: ['work'] });
    const claim = async (as: string, generation: unknown) => await ask('POST', '/v1/agents/owned/claims', as, { generation });
    const register = async (as: string) => await ask('PUT', '/v1/agents/owned', as, { capabilities: [] });

    const { generation } = z.looseObject({ generation: z.number() }).parse(await register(token));
    await ask('POST', '/v1/tasks', token, { id: 'owned', type: 'x' });

    expect(await claim(other, generation)).to.include({ status: 403, code: 'forbidden' });
    expect(await claim(token, generation)).to.include({ status: 200 });
    expect(await ask('GET', '/v1/tasks/owned', token)).to.have.nested.property('history[0].by', 'one');
    expect(await register(other), 'the agent is up').to.include({ status: 403, code: 'forbidden' });
    await ask('DELETE', '/v1/agents/owned', token);
    expect(await register(other), 'the agent has left').to.include({ status: 200 });
    expect(await claim(token, generation)).to.include({ status: 403 });
  });

  it("learn nothing of another's task from a refusal, unless they may read", async () => {
    const worker = await create({ scopes: ['work'] });
    const reader = await create({ scopes: ['read', 'work'] });
    const { generation } = Object(await ask('PUT', '/v1/agents/curious', worker, { capabilities: [] }));
    await ask('POST', '/v1/tasks', admin, { id: 'private', type: 'x', requires: ['nobody'] });
    await ask('DELETE', '/v1/tasks/private', admin);

    const refusals = [
      await ask('POST', '/v1/tasks/private/complete', worker, { fence: 1 }),
      await ask('POST', '/v1/tasks/private/complete', worker, { fence: 0 }),
      await ask('POST', '/v1/tasks/private/fail', worker, { fence: 1, error: 'no' }),
      await ask('POST', '/v1/tasks/private/release', worker, { fence: 0 }),
      await ask('POST', '/v1/agents/curious/claims', worker, { generation, task: 'private' }),
    ];

    expect(refusals.map(({ status }) => status)).to.deep.equal([409, 409, 409, 409, 409]);
    expect(refusals[0]).to.include({ code: 'stale_fence' }).and.not.to.have.property('fence');
    expect(JSON.stringify(refusals)).not.to.contain('cancelled');
    expect(await ask('POST', '/v1/tasks/private/complete', reader, { fence: 1 })).to.include({ state: 'cancelled', fence: 0 });
  });

  it("can't claim tasks for another's agent at a node that has not heard of it yet", async () => {
    const token = await create({ scopes: ['work'] });
    const other = await create({ scopes: ['work'] });
    early = ClusterState.restore(node.node.service.state().snapshot());
    const { generation } = z.looseObject({ generation: z.number() }).parse(await ask('PUT', '/v1/agents/new', token, { capabilities: [] }));

    expect(await ask('POST', '/v1/agents/new/claims', other, { generation })).to.include({ status: 403, code: 'forbidden' });
  });

  it("can't claim tasks for a registration that is yet to come, which may be another's", async () => {
    const token = await create({ scopes: ['work'], swarm: 'red' });
    const generation = node.node.service.state().index + 1;
    let isPassedOn = false;
    onClaim = () => (isPassedOn = true);

    expect(await ask('POST', '/v1/agents/next/claims', token, { generation })).to.include({ code: 'unknown_agent' });
    const client = createClient({ endpoints: [node.base], token });
    expect(await client.agents.claim('next', generation + 100, {}).catch(({ code }: QuorateError) => code)).to.equal('unknown_agent');
    client.close();

    expect(isPassedOn).to.equal(false);
  });

  it("take no task from another's agent by ending a stream that spoke for its name before", async () => {
    const token = await create({ scopes: ['work'], swarm: 'blue' });
    const other = await create({ scopes: ['work'], swarm: 'red' });
    const socket = new WebSocket(`${node.base.replace('http', 'ws')}/v1/stream`, { headers: { authorization: `Bearer ${other}` } });
    await once(socket, 'message');
    socket.send(encodeStreamMessage([[1, 'beat', 'later', 1, {}]]));
    await once(socket, 'message');
    const client = createClient({ endpoints: [node.base], token });
    const { generation } = await client.agents.register({ id: 'later', capabilities: [], swarms: ['blue'] });
    await ask('POST', '/v1/tasks', admin, { id: 'later', type: 'later', swarm: 'blue' });
    await client.agents.claim('later', generation, { waitMs: 9000, types: ['later'] });

    socket.close();
    await once(socket, 'close');
    // A requeue would be in the log before the second of these.
    for (const value of ['1', '2']) await ask('PUT', '/v1/kv/later', admin, { value });

    const { state } = Object(await ask('GET', '/v1/tasks/later', admin));
    client.close();
    expect(state).to.equal('assigned');
  });

  it('are not refused their own agent and task at a node that still knows their earlier owner', async () => {
    const first = await create({ scopes: ['work'] });
    const second = await create({ scopes: ['work'] });
    const take = async (token: string) => {
      const { generation } = Object(await ask('PUT', '/v1/agents/handed', token, { capabilities: [] }));
      const { items } = Object(await ask('POST', '/v1/agents/handed/claims', token, { generation, waitMs: 9000, types: ['handed'] }));
      return { generation, fence: items[0].fence };
    };
    await ask('POST', '/v1/tasks', admin, { id: 'handed', type: 'handed' });
    await take(first);
    const before = [...node.node.service.state().snapshot()];
    await ask('DELETE', '/v1/agents/handed', first);
    const { generation, fence } = await take(second);
    const late = async (path: string, body: object) => {
      early = ClusterState.restore(before);
      return await ask('POST', path, second, body);
    };

    expect(await late('/v1/agents/handed/heartbeat', { generation })).to.include({ status: 200 });
    expect(await late('/v1/tasks/handed/heartbeat', { fence })).to.include({ status: 200 });
    expect(await late('/v1/tasks/handed/complete', { fence, result: 1 })).to.include({ status: 200 });
  });

  it("can't start or renew another's task at a node that has yet to learn of the assignment", async () => {
    const token = await create({ scopes: ['work'], swarm: 'blue' });
    const other = await create({ scopes: ['work'], swarm: 'red' });
    const { generation } = Object(await ask('PUT', '/v1/agents/holder', token, { capabilities: [], swarms: ['blue'] }));
    await ask('POST', '/v1/tasks', admin, { id: 'guessed', type: 'guessed', swarm: 'blue' });
    const before = [...node.node.service.state().snapshot()];
    const { items } = Object(await ask('POST', '/v1/agents/holder/claims', token, { generation, waitMs: 9000, types: ['guessed'] }));
    const [{ fence }] = items;

    early = ClusterState.restore(before);
    const overHttp = await ask('POST', '/v1/tasks/guessed/heartbeat', other, { fence, progress: 1 });
    const socket = new WebSocket(`${node.base.replace('http', 'ws')}/v1/stream`, { headers: { authorization: `Bearer ${other}` } });
    await once(socket, 'message');
    early = ClusterState.restore(before);
    socket.send(encodeStreamMessage([[1, 'tbeat', 'guessed', fence, 1]]));
    const [reply] = await once(socket, 'message');
    socket.close();
    early = undefined;

    expect(overHttp).to.include({ status: 403, code: 'forbidden' });
    expect(String(reply)).to.contain('forbidden');
  });

  it('get no messages of another swarm by taking the name of an agent that has left', async () => {
    const token = await create({ scopes: ['work'], swarm: 'green' });
    const other = await create({ scopes: ['work'], swarm: 'red' });
    await ask('PUT', '/v1/agents/heir', token, { capabilities: [], swarms: ['green'] });
    expect(await ask('POST', '/v1/swarms/green/broadcast', admin, { message: 'for green' })).to.include({ delivered: 1 });
    await ask('DELETE', '/v1/agents/heir', token, {});

    const { generation } = Object(await ask('PUT', '/v1/agents/heir', other, { capabilities: [], swarms: ['red'] }));

    expect(await ask('POST', '/v1/agents/heir/heartbeat', other, { generation })).to.deep.include({ status: 200, commands: [] });
  });

  it('get no events of keys that they may not read, whose names may be the ids of sessions', async () => {
    const token = await create({ scopes: ['read'], keys: 'mine/' });
    const from = node.node.service.state().index;
    await ask('PUT', '/v1/kv/theirs/1', admin, { value: 'v' });
    await ask('PUT', '/v1/kv/mine/1', admin, { value: 'v' });
    const client = createClient({ endpoints: [node.base], token });
    const { body } = await fetch(`${node.base}/v1/events?kinds=key&from=${from}`, { headers: { authorization: `Bearer ${token}` } });

    const { value: first } = await client.events({ from, kinds: ['key'] }).next();
    let text = '';
    for await (const chunk of body ?? []) if ((text += Buffer.from(chunk).toString()).includes('mine/1')) break;

    client.close();
    expect(first).to.include({ key: 'mine/1' });
    expect(text).not.to.include('theirs');
  });

  it('get no further event once they are revoked', async () => {
    const token = await create({ id: 'follower', scopes: ['read'] });
    const events = await fetch(`${node.base}/v1/events?kinds=key`, { headers: { authorization: `Bearer ${token}` } });

    await ask('DELETE', '/v1/tokens/follower', admin);
    await ask('PUT', '/v1/kv/after-the-revocation', admin, { value: 'v' });

    expect(events.status).to.equal(200);
    expect(await events.text()).to.not.include('after-the-revocation');
  });

  it('permit nothing if they are revoked between the headers and the body of a request', async () => {
    const token = await create({ id: 'slow', scopes: ['admin'] });
    const slow = request(`${node.base}/v1/members/nobody`, {
      method: 'DELETE',
      headers: { authorization: `Bearer ${token}`, 'content-length': 2, expect: '100-continue' },
    });
    await once(slow, 'continue');
    await ask('DELETE', '/v1/tokens/slow', admin);

    const [response] = await once(slow.end('{}'), 'response');

    expect(response.resume().statusCode).to.equal(401);
  });

  it('change no members, leader or version at a node that has yet to learn of their revocation', async () => {
    const token = await create({ id: 'dismissed', scopes: ['admin'] });
    const before = [...node.node.service.state().snapshot()];
    await ask('DELETE', '/v1/tokens/dismissed', admin);
    const late = async (method: string, path: string): Promise<number> => {
      early = ClusterState.restore(before);
      const { status } = await ask(method, path, token, {});
      early = undefined;
      return status;
    };

    expect(await late('DELETE', `/v1/members/${node.node.service.status().name}`)).to.equal(401);
    expect(await late('POST', '/v1/leader/transfer')).to.equal(401);
    expect(await late('POST', '/v1/upgrade')).to.equal(401);
  });

  it('read no key over a stream that was written after their revocation, at a node that lags', async () => {
    const token = await create({ id: 'reader', scopes: ['read'] });
    const socket = new WebSocket(`${node.base.replace('http', 'ws')}/v1/stream`, { headers: { authorization: `Bearer ${token}` } });
    await once(socket, 'message');
    const before = [...node.node.service.state().snapshot()];
    await ask('DELETE', '/v1/tokens/reader', admin);
    await ask('PUT', '/v1/kv/password', admin, { value: 'the new one' });

    early = ClusterState.restore(before);
    socket.send(encodeStreamMessage([[1, 'get', 'password', 'linearizable']]));
    const [reply] = await once(socket, 'message');
    socket.close();

    expect(String(reply)).to.contain('unauthorized');
  });

  it('end when they are revoked', async () => {
    const token = await create({ id: 'brief', scopes: ['read'] });

    expect(await ask('GET', '/v1/tasks', token)).to.include({ status: 200 });
    expect(await ask('DELETE', '/v1/tokens/brief', admin)).to.include({ status: 200 });

    expect(await ask('GET', '/v1/tasks', token)).to.include({ status: 401, code: 'unauthorized' });
    expect(JSON.stringify(await ask('GET', '/v1/tokens', admin)))
      .to.contain('"id":"root"')
      .and.not.contain('brief');
  });

  for (const way of ['request', 'stream'])
    it(`give no more tasks once they are revoked, also not to a ${way} that waits`, async () => {
      const token = await create({ id: `revoked-${way}`, scopes: ['work'] });
      const client = createClient({ endpoints: [node.base], token });
      const { generation } = await client.agents.register({ id: 'revoked', capabilities: [] });
      const claims = new Promise<void>((resolve) => (onClaim = resolve));
      const claim =
        way === 'stream'
          ? client.agents.claim('revoked', generation, { waitMs: 20_000, types: [way] }).catch(({ code }: QuorateError) => ({ code }))
          : ask('POST', '/v1/agents/revoked/claims', token, { generation, waitMs: 20_000, types: [way] });
      await claims;

      await ask('DELETE', `/v1/tokens/revoked-${way}`, admin);
      await ask('POST', '/v1/tasks', admin, { id: way, type: way, maxAttempts: 1 });

      expect(await claim).to.include({ code: 'unauthorized' });
      const task = await until('the task to return', () => {
        const found = node.node.service.state().tasks.get(taskId(way));
        return found?.state === 'pending' ? found : undefined;
      });
      client.close();
      // Otherwise the open claims of some dozen agents with this token would make it dead.
      expect(task).to.include({ attempt: 0, releases: 0 });
    });

  it('permit the same on a stream', async () => {
    const access = new Access(node.node.service, { asksTokens: true, operatorToken: undefined });
    const callerFor = async (needed: Scope): Promise<Caller> =>
      access.admit('token', await create({ scopes: scopes.filter((scope) => scope !== needed && scope !== 'admin') }));
    const callers = new Map(await Promise.all(scopes.map(async (scope) => [scope, await callerFor(scope)] as const)));
    const without = (need: string): Caller => callers.get(scopes.find((scope) => scope === need) ?? 'admin') ?? expect.fail(need);

    for (const op of commandNames.filter((name) => name !== 'Batch')) {
      const need = streamScopeOf({ op });
      if (need !== 'never') expect(streamRefusal({ op } as Command, without(need))?.detail, op).to.contain(`needs the scope ${need}`);
    }
    for (const [kind, need] of streamNeeds)
      if (need !== 'token') expect(() => checkRequest(kind, new FieldReader([]), without(need)), kind).to.throw(`needs the scope ${need}`);
    expect(() => checkRequest('rob', new FieldReader([]), without('admin'))).to.throw('unknown kind');
  });

  it('have 5,000 requests a second each', async () => {
    let nowMs = 0;
    const clock = { monotonicMs: () => nowMs, unixMs: () => 0 };
    const access = new Access(node.node.service, { asksTokens: true, operatorToken: undefined }, clock);
    const busy = await create({ scopes: ['read'] });
    const other = await create({ scopes: ['read'] });
    const answerTo = (token: string): Promise<string> =>
      access.admit('read', token).then(
        () => 'ok',
        (error: unknown) => failureOf(error).code,
      );

    for (let i = 0; i < 5000; i++) expect(await answerTo(busy)).to.equal('ok');

    expect([await answerTo(busy), await answerTo(other)]).to.deep.equal(['overloaded', 'ok']);
    nowMs = 1;
    expect(await answerTo(busy)).to.equal('ok');
  });

  it('a client that comes from a port without them goes on writing', async () => {
    const open = await node.serve({ asksTokens: false });
    const endpoints = [`http://127.0.0.1:${open.port}`, node.base];
    const client = createClient({ endpoints, token: await create({ scopes: ['keys'] }) });
    await client.kv.put('before', 'v');
    await open.stop();
    // It may be on its way while the port closes.
    await client.kv.put('between', 'v').catch(() => {});

    const written = await client.kv.put('after', 'v').finally(() => client.close());

    expect(written.version).to.be.above(0);
  });

  it('are not asked for by /metrics if it is open', async () => {
    const open = await localNode({ asksTokens: true, hasOpenMetrics: true });
    const statuses = await Promise.all(['/metrics', '/v1/status'].map(async (path) => (await fetch(`${open.base}${path}`)).status));
    await open.stop();

    expect(statuses).to.deep.equal([200, 401]);
  });

  it('open a stream by the header, or by a subprotocol that is not repeated', async () => {
    const token = await create({ scopes: ['work'] });
    const url = `${node.base.replace('http', 'ws')}/v1/stream`;
    const opened = (protocols: string[], authorization?: string): Promise<string> =>
      new Promise((resolve) => {
        const socket = new WebSocket(url, protocols, authorization === undefined ? {} : { headers: { authorization } });
        socket.once('open', () => {
          resolve(`open ${socket.protocol}`);
          socket.close();
        });
        socket.once('error', ({ message }) => resolve(message));
      });

    expect(await opened([])).to.contain('401');
    expect(await opened([], 'Bearer qt_no_token')).to.contain('401');
    expect(await opened([], `Bearer ${token}`)).to.equal('open ');
    expect(await opened([`quorate.token.${token}`, 'quorate'])).to.equal('open quorate');
  });
});
