import { once } from 'node:events';
import { connect } from 'node:net';
import { expect } from 'chai';
import { failure, QuorateError } from '../../src/core/errors.ts';
import { agentId, taskId } from '../../src/core/ids.ts';
import type { Interruption, NodeService } from '../../src/node/service.ts';
import type { HandedTask } from '../../src/replica/work/claims.ts';
import { maxReturns } from '../../src/tasks/limits.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';
import { until } from '../support/polling.ts';

const changedBy = (changed: Partial<NodeService>) => (service: NodeService) =>
  new Proxy(service, {
    get(_, name: keyof NodeService) {
      const value: unknown = changed[name] ?? service[name];
      return typeof value === 'function' ? value.bind(service) : value;
    },
  });

describe('api: claims over HTTP', () => {
  let local: LocalNode;

  before(async () => {
    local = await localNode();
  });

  after(() => local.stop());

  async function call(method: string, path: string, body: unknown): Promise<Record<string, unknown>> {
    const answer = await fetch(local.base + path, { method, body: JSON.stringify(body) });
    return (await answer.json()) as Record<string, unknown>;
  }

  const tasksOf = (type: string) => [...local.node.service.state().tasks].filter((task) => task.type === type);

  it('an attempt begins with the answer, also if the agent never sends a heartbeat of the task', async () => {
    const { generation } = await call('PUT', '/v1/agents/silent', { capabilities: ['silence'] });
    await call('POST', '/v1/tasks', { type: 'begun', requires: ['silence'] });

    await call('POST', '/v1/agents/silent/claims', { generation, waitMs: 5000 });

    const task = await until('the attempt to begin', () => tasksOf('begun').find(({ state }) => state === 'running'));
    expect(task).to.include({ attempt: 1, agent: 'silent' });
  });

  for (const [what, length, sent] of [
    ['half a request', 10, 5],
    ['a large request', 200_000, 200_000],
  ] as const)
    it(`a claim ends with its connection, also if ${what} waits behind it`, async () => {
      let signal: Interruption | undefined;
      const claim: NodeService['claim'] = (request, bounds) => {
        signal = bounds?.signal;
        return own.node.service.claim(request, bounds);
      };
      const own: LocalNode = await localNode({}, changedBy({ claim }));
      const post = (path: string, bytes: number): string => `POST ${path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${bytes}\r\n\r\n`;
      const socket = connect(Number(new URL(own.base).port), '127.0.0.1').on('error', () => {});
      try {
        const agent = await fetch(`${own.base}/v1/agents/gone`, { method: 'PUT', body: JSON.stringify({ capabilities: ['none'] }) });
        const { generation } = (await agent.json()) as { generation: number };
        const body = JSON.stringify({ generation, waitMs: 30_000 });
        socket.write(post('/v1/agents/gone/claims', body.length) + body);
        const waiting = await until('the claim to wait', () => signal);

        socket.end(post('/v1/tasks', length) + 'x'.repeat(sent));

        await new Promise<void>((resolve) => waiting.addEventListener('abort', resolve));
      } finally {
        socket.destroy();
        await own.stop();
      }
    }).timeout(10_000);

  it("a repeat of a task's heartbeat succeeds only if it renews the lease, and adds no output", async () => {
    const { generation } = await call('PUT', '/v1/agents/repeater', { capabilities: ['repeat'] });
    await call('POST', '/v1/tasks', { id: 'repeated', type: 'repeat', requires: ['repeat'] });
    await call('POST', '/v1/agents/repeater/claims', { generation, waitMs: 5000 });
    const { fence } = await call('GET', '/v1/tasks/repeated', undefined);
    const init = { method: 'POST', headers: { 'idempotency-key': 'beat' }, body: JSON.stringify({ fence, output: { text: 'once' } }) };
    const beat = async (): Promise<number> => (await fetch(`${local.base}/v1/tasks/repeated/heartbeat`, init)).status;

    expect([await beat(), await beat()]).to.deep.equal([200, 200]);
    expect(await call('GET', '/v1/tasks/repeated/output', undefined)).to.include({ text: 'once' });
    await call('DELETE', '/v1/agents/repeater', undefined);

    expect(await beat()).to.equal(409);
  });

  it('a task that is released as not begun costs no reserve, and no attempt beyond the first few', async () => {
    await call('PUT', '/v1/queues/untouched', { budget: { usd: { limit: 2, reserve: 1 } } });
    const { generation } = await call('PUT', '/v1/agents/picky', { capabilities: ['picky'] });
    await call('POST', '/v1/tasks', { id: 'untouched', type: 'picky', requires: ['picky'], queue: 'untouched', maxAttempts: 1 });

    for (let round = 0; round < 6; round++) {
      await call('POST', '/v1/agents/picky/claims', { generation, waitMs: 5000 });
      const { fence } = await call('GET', '/v1/tasks/untouched', undefined);
      await call('POST', '/v1/tasks/untouched/heartbeat', { fence });
      await call('POST', '/v1/tasks/untouched/release', { fence, begun: false });
    }

    expect(await call('GET', '/v1/tasks/untouched', undefined)).to.include({ state: 'pending', attempt: 0 });
  });

  it('an agent that registers with `ahead` gets so many tasks beyond its concurrency', async () => {
    const { generation } = await call('PUT', '/v1/agents/eager', { capabilities: ['early'], ahead: 2 });
    for (let i = 0; i < 4; i++) await call('POST', '/v1/tasks', { type: 'early', requires: ['early'] });

    const claim = await call('POST', '/v1/agents/eager/claims', { generation, max: 4, waitMs: 5000 });

    expect(claim).to.have.property('items').with.lengthOf(3);
  });

  it('tasks return to the queue without an attempt if the connection is lost before the whole answer is sent', async () => {
    const { generation } = await call('PUT', '/v1/agents/hasty', { capabilities: ['haste'], concurrency: 48, ttlMs: 300_000 });
    // 12 MB of answer: more than the system takes for a client that doesn't read.
    const payload = '\u6587'.repeat(85_000);
    for (let i = 0; i < 48; i++) await call('POST', '/v1/tasks', { type: 'lost', requires: ['haste'], payload, leaseMs: 3_600_000 });

    const { port, hostname } = new URL(local.base);
    const socket = connect(Number(port), hostname);
    const body = JSON.stringify({ generation, max: 48, waitMs: 5000 });
    socket.write(`POST /v1/agents/hasty/claims HTTP/1.1\r\nhost: ${hostname}\r\ncontent-length: ${body.length}\r\n\r\n${body}`);
    await new Promise((resolve) => socket.once('data', resolve));
    socket.destroy();

    await until('all tasks to be pending again', () =>
      tasksOf('lost').every(({ state, fence, attempt }) => state === 'pending' && fence > 0 && attempt === 0) ? true : undefined,
    );
    expect(tasksOf('lost')[0]?.history.at(-1)).to.include({ reason: 'released' });
  });

  it('a task that a claim names returns to the queue if the connection is lost while the log takes the claim', async () => {
    const { generation } = await call('PUT', '/v1/agents/picky', { capabilities: ['pick'], ttlMs: 300_000 });
    await call('POST', '/v1/tasks', { id: 'picked', type: 'picked', requires: ['pick'], leaseMs: 3_600_000 });

    const { port, hostname } = new URL(local.base);
    const body = JSON.stringify({ generation, task: 'picked' });
    const socket = connect(Number(port), hostname);
    // The node drops a connection that ends before it knows the owner.
    socket.write(`GET /v1/status HTTP/1.1\r\nhost: ${hostname}\r\n\r\n`);
    await once(socket, 'data');
    socket.end(`POST /v1/agents/picky/claims HTTP/1.1\r\nhost: ${hostname}\r\ncontent-length: ${body.length}\r\n\r\n${body}`).resume();

    const task = await until('the task to return', () => tasksOf('picked').find(({ state, fence }) => state === 'pending' && fence > 0));
    expect(task).to.include({ attempt: 0, releases: 0 });
  });

  it('a repeat with the same key gives no task that the agent has lost since', async () => {
    const { generation } = await call('PUT', '/v1/agents/late', { capabilities: ['late'] });
    await call('POST', '/v1/tasks', { id: 'late', type: 'late', requires: ['late'] });
    const claim = async (): Promise<unknown> => {
      const body = JSON.stringify({ generation, waitMs: 5000 });
      const answer = await fetch(`${local.base}/v1/agents/late/claims`, { method: 'POST', headers: { 'idempotency-key': 'k' }, body });
      return answer.json();
    };
    const fence = () => tasksOf('late')[0]?.fence;

    const first = await claim();
    const firstFence = fence();
    const repeated = await claim();
    await call('POST', '/v1/tasks/late/release', { fence: firstFence });
    const later = await claim();

    expect(repeated).to.deep.equal(first);
    expect(later).to.have.nested.property('items[0].fence', fence());
    expect(fence()).to.be.greaterThan(firstFence ?? 0);
  });

  it('a repeat with the same key gives the next task once the agent has finished the first', async () => {
    const { generation } = await call('PUT', '/v1/agents/steady', { capabilities: ['steady'] });
    const claim = async (): Promise<unknown> => {
      const body = JSON.stringify({ generation });
      const answer = await fetch(`${local.base}/v1/agents/steady/claims`, { method: 'POST', headers: { 'idempotency-key': 'k' }, body });
      const { items } = (await answer.json()) as { items: { taskId: string; fence: number }[] };
      for (const { taskId: id, fence } of items) await call('POST', `/v1/tasks/${id}/complete`, { fence });
      return items.map((item) => item.taskId);
    };

    const claimed = [await claim()];
    for (const id of ['one', 'two']) {
      await call('POST', '/v1/tasks', { id, type: 'steady', requires: ['steady'] });
      claimed.push(await claim());
    }

    expect(claimed).to.deep.equal([[], ['one'], ['two']]);
  });

  it('a repeat with the same key gives the tasks that are left, if the agent has lost one of them', async () => {
    const { generation } = await call('PUT', '/v1/agents/partly', { capabilities: ['part'], concurrency: 2 });
    await call(
      'POST',
      '/v1/tasks',
      ['lost', 'kept'].map((id) => ({ id, type: 'part', requires: ['part'] })),
    );
    const claim = async (): Promise<unknown> => {
      const body = JSON.stringify({ generation, max: 2, waitMs: 5000 });
      const answer = await fetch(`${local.base}/v1/agents/partly/claims`, { method: 'POST', headers: { 'idempotency-key': 'k' }, body });
      return answer.json();
    };

    const first = await claim();
    await call('POST', '/v1/tasks/lost/release', { fence: tasksOf('part').find(({ id }) => id === 'lost')?.fence });
    const repeated = await claim();

    expect(first).to.have.property('items').with.lengthOf(2);
    expect(repeated).to.have.property('items').with.lengthOf(1);
    expect(repeated).to.have.nested.property('items[0].taskId', 'kept');
  });

  it('tasks stay with a client that repeats its claim before the first answer is lost', async () => {
    const { generation } = await call('PUT', '/v1/agents/twice', { capabilities: ['two'], concurrency: 48, ttlMs: 300_000 });
    const payload = '\u6587'.repeat(85_000);
    for (let i = 0; i < 48; i++) await call('POST', '/v1/tasks', { type: 'repeated', requires: ['two'], payload, leaseMs: 3_600_000 });
    const { port, hostname } = new URL(local.base);
    const body = JSON.stringify({ generation, max: 48, waitMs: 5000 });
    const head = `host: ${hostname}\r\nidempotency-key: k\r\ncontent-length: ${body.length}`;
    const claim = async () => {
      const socket = connect(Number(port), hostname);
      socket.write(`POST /v1/agents/twice/claims HTTP/1.1\r\n${head}\r\n\r\n${body}`);
      await new Promise((resolve) => socket.once('data', resolve));
      return socket.pause();
    };

    const first = await claim();
    const second = await claim();
    first.destroy();
    await new Promise((resolve) => first.once('close', resolve));
    await call('GET', '/v1/status', undefined);
    second.resume();

    await until('all attempts to begin', () => (tasksOf('repeated').every(({ state }) => state === 'running') ? true : undefined));
    second.destroy();
  });
});

describe('api: claims at a node that the leader gives up', () => {
  /** The answer to a claim, and then the task. The leader requeues it before or after the node has answered. */
  async function claimed(when: 'before' | 'after') {
    const requeue = ({ taskId: task, fence }: HandedTask) =>
      local.node.service.submit({ op: 'RequeueTasks', tasks: [{ task, fence, wasSent: false }] });
    const handed: HandedTask[] = [];
    const changed: Partial<NodeService> = {
      claim: async (request) => {
        handed.push(...(await local.node.service.claim(request)));
        if (when === 'before') await Promise.all(handed.map(requeue));
        return handed;
      },
      // The node is lost before this reaches the leader.
      taskHeartbeat: async () => ({ leaseMs: 1, cancelRequested: false }),
    };
    const local: LocalNode = await localNode({}, changedBy(changed));
    const call = async (method: string, path: string, body: unknown) =>
      (await (await fetch(local.base + path, { method, body: JSON.stringify(body) })).json()) as Record<string, unknown>;
    const { generation } = await call('PUT', '/v1/agents/a', { capabilities: [] });
    await call('POST', '/v1/tasks', { id: 't', type: 't' });
    const { items } = await call('POST', '/v1/agents/a/claims', { generation, waitMs: 5000 });
    if (when === 'after') await Promise.all(handed.map(requeue));
    const state = local.node.service.state().tasks.get(taskId('t'))?.state;
    await local.stop();
    return { items, state };
  }

  it('give no task that is back in the queue', async () => {
    expect(await claimed('before')).to.deep.equal({ items: [], state: 'pending' });
  });

  it('leave a task with the agent that has the answer', async () => {
    expect(await claimed('after'))
      .to.include({ state: 'assigned' })
      .and.have.nested.property('items[0].taskId', 't');
  });
});

describe('api: claims of an agent that registers again and again', () => {
  it('cost no attempt of a task that was never sent', async () => {
    const call = async (method: string, path: string, body: unknown) =>
      (await (await fetch(local.base + path, { method, body: JSON.stringify(body) })).json()) as Record<string, unknown>;
    const register = () => call('PUT', '/v1/agents/a', { capabilities: [] });
    const claim: NodeService['claim'] = async (request) => {
      const handed = await local.node.service.claim(request);
      await register();
      return handed;
    };
    const local: LocalNode = await localNode({}, changedBy({ claim }));
    await call('POST', '/v1/tasks', { id: 't', type: 't', maxAttempts: 1 });

    const handed: unknown[] = [];
    for (let round = 0; round <= maxReturns; round++) {
      const { generation } = await register();
      handed.push((await call('POST', '/v1/agents/a/claims', { generation, waitMs: 5000 }))['items']);
    }
    const task = local.node.service.state().tasks.get(taskId('t'));
    await local.stop();

    expect(handed.flat()).to.deep.equal([]);
    expect(task).to.include({ state: 'pending', attempt: 0 });
  });
});

describe('api: claims at a node that is cut off or frozen', () => {
  let local: LocalNode;

  afterEach(() => local.stop());

  const call = async (method: string, path: string, body: unknown, headers = {}) =>
    (await (await fetch(local.base + path, { method, headers, body: JSON.stringify(body) })).json()) as Record<string, unknown>;

  /** Starts a node with an agent and a task, and returns the agent's claim. */
  async function claimAt(changed: Partial<NodeService>) {
    local = await localNode({}, changedBy(changed));
    const { generation } = await call('PUT', '/v1/agents/a', { capabilities: [], ttlMs: 300_000 });
    await call('POST', '/v1/tasks', { id: 't', type: 't', leaseMs: 3_600_000 });
    return (more = {}) => call('POST', '/v1/agents/a/claims', { generation, waitMs: 5000, ...more }, { 'idempotency-key': 'k' });
  }

  it('return the task if the majority is lost while the log takes that it has arrived', async () => {
    let isCutOff = false;
    const claim = await claimAt({
      submit: async (command) => {
        if (isCutOff) throw new QuorateError(failure('no_quorum', 'cut off'));
        const result = await local.node.service.submit(command);
        isCutOff = command.op === 'ReceiveTasks';
        if (isCutOff) throw new QuorateError(failure('outcome_unknown', 'cut off'));
        return result;
      },
    });

    expect(await claim()).to.include({ code: 'outcome_unknown' });

    await until('the task to return', () => (local.node.service.state().tasks.get(taskId('t'))?.state === 'pending' ? true : undefined));
  });

  it('end a named task at once that is cancelled on its way', async () => {
    const claim = await claimAt({
      submit: async (command) => {
        if (command.op === 'ReceiveTasks') await call('DELETE', '/v1/tasks/t', undefined);
        return local.node.service.submit(command);
      },
    });

    expect(await claim({ task: 't' })).to.deep.equal({ items: [] });

    await until('the task to end', () => (local.node.service.state().tasks.get(taskId('t'))?.state === 'cancelled' ? true : undefined));
  });

  it('give no task that the agent has lost while the node was frozen', async () => {
    let nowMs = 0;
    const claim = await claimAt({
      now: () => nowMs,
      submit: async (command) => {
        const result = await local.node.service.submit(command);
        if (command.op !== 'ReceiveTasks' || nowMs > 0) return result;
        nowMs = 60_000;
        await local.node.service.submit({ op: 'DeregisterAgent', agent: agentId('a'), generation: undefined });
        return result;
      },
    });

    expect(await claim()).to.deep.equal({ items: [] });
  });

  it('are not repeated from a state that may be old', async () => {
    let isCutOff = false;
    const claim = await claimAt({
      readPoint: async (consistency) => {
        if (isCutOff) throw new QuorateError(failure('no_quorum', 'cut off'));
        return await local.node.service.readPoint(consistency);
      },
    });

    const first = await claim();
    isCutOff = true;
    expect(await claim()).to.include({ code: 'no_quorum' });
    isCutOff = false;
    expect(await claim()).to.deep.equal(first);
  });
});

describe('api: claims whose answers are not read', function () {
  this.timeout(60_000);

  it('fill no more memory than there is for clients, and the other tasks return to the queue as never sent', async () => {
    // 16 MB, of 5 million characters: more than the system takes for a client that doesn't read.
    const payload = `"${'\u6587'.repeat(5 * 2 ** 20)}"`;
    let fence = 0;
    const begun: Set<number> = new Set();
    const returned: number[] = [];
    const unsent: number[] = [];
    const changed: Partial<NodeService> = {
      claim: async () => [
        { taskId: taskId('t'), type: 't', payload, attempt: 1, fence: ++fence, leaseMs: 1, deadlineMs: undefined, mustBegin: false },
      ],
      submit: async () => ({ ok: true, index: 1, value: { kind: 'none' } }),
      takeBack: (_, fences = [], wasSent) => void (wasSent === false && unsent.push(...fences)),
      release: (tasks) => void returned.push(...tasks.map((task) => task.fence)),
      taskHeartbeat: async (_, held) => {
        begun.add(held);
        return { leaseMs: 1, cancelRequested: false };
      },
    };
    const local = await localNode({}, changedBy(changed));
    const { port, hostname } = new URL(local.base);
    const claim = async () => {
      const socket = connect(Number(port), hostname);
      socket.write(`POST /v1/agents/a/claims HTTP/1.1\r\nhost: ${hostname}\r\ncontent-length: 16\r\n\r\n{"generation":0}`);
      const [first] = (await once(socket, 'data')) as [Buffer];
      return { socket: socket.pause(), status: first.toString('latin1', 9, 12) };
    };

    const claims = [];
    for (let i = 0; i < 12; i++) claims.push(await claim());
    for (const { socket } of claims) socket.destroy();
    await local.stop();

    const statuses = claims.map(({ status }) => status);
    expect(statuses.slice(0, 4)).to.deep.equal(['200', '200', '200', '200']);
    expect(statuses.at(-1)).to.equal('429');
    expect(begun.size).to.equal(0);
    expect(returned).to.have.length(statuses.filter((status) => status === '200').length);
    expect(unsent).to.have.length(12 - returned.length);
  });
});
