import { mock } from 'node:test';
import { expect } from 'chai';
import { createClient, type QuorateClient } from '../../src/client/client.ts';
import type { AgentRegistration, SeatState } from '../../src/client/types.ts';
import type { WorkerTask } from '../../src/client/worker/handler.ts';
import { createWorker, type Worker } from '../../src/client/worker/worker.ts';
import { failure, QuorateError } from '../../src/core/errors.ts';
import type { NodeService } from '../../src/node/service.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';
import { until } from '../support/polling.ts';
import { eventually } from '../support/transport.ts';

/** How far the routes see the log's time ahead. */
let aheadMs = 0;

function later(service: NodeService): NodeService {
  const logTs = service.logTs.bind(service);
  return Object.assign(service, { logTs: () => logTs() + aheadMs });
}

describe('api: queues, gates and groups', () => {
  let local: LocalNode;
  let client: QuorateClient;

  before(async () => {
    local = await localNode({}, later);
    client = createClient({ endpoints: [local.base] });
  });

  after(async () => {
    client.close();
    await local.stop();
  });

  async function call(method: string, path: string, body?: unknown) {
    const answer = await fetch(local.base + path, { method, body: body === undefined ? null : JSON.stringify(body) });
    return { status: answer.status, headers: answer.headers, body: Object(await answer.json()) };
  }

  const workerOf = (id: string, agent: Partial<AgentRegistration> = {}): Worker =>
    createWorker({ client, agent: { id, capabilities: [], ...agent } });
  const codeOf = (promise: Promise<unknown>): Promise<unknown> => promise.catch(({ code }: QuorateError) => code);

  it('the client broadcasts to a swarm, and drains it', async () => {
    await client.agents.register({ id: 'bee', capabilities: [], swarms: ['hive'] });

    expect(await client.swarms.broadcast('hive', { pause: true })).to.deep.equal({ delivered: 1, reachable: 1 });
    expect((await client.swarms.drain('hive', { withinMs: 0 })).agents).to.deep.equal(['bee']);
  });

  it('the client purges only the dead tasks that it names', async () => {
    const worker = workerOf('doomed').onTask('doom', () => Promise.reject(new Error('no')));
    await worker.start();
    await client.tasks.result((await client.tasks.submit({ type: 'doom', maxAttempts: 1 })).id);
    await worker.drain();

    expect(await client.tasks.purgeDead({ type: 'other' })).to.deep.equal({ purged: 0 });
    expect(await client.tasks.purgeDead({ queue: 'other' })).to.deep.equal({ purged: 0 });
    expect(await client.tasks.purgeDead({ type: 'doom' })).to.deep.equal({ purged: 1 });
  });

  for (const how of ['replaced', 'deregistered'] as const)
    it(`a busy worker stops its handler at once when its agent is ${how}`, async () => {
      const agent = { id: how, capabilities: [how], ttlMs: 300_000 };
      let signal: AbortSignal | undefined;
      const worker = createWorker({ client, agent, onError() {} }).onTask(how, (_task, context) => {
        signal = context.signal;
        return new Promise((resolve) => context.signal.addEventListener('abort', resolve));
      });
      await worker.start();
      await client.tasks.submit({ id: how, type: how, requires: [how], leaseMs: 300_000, maxAttempts: 1 });
      await until('the start of the handler', () => signal);

      await (how === 'replaced' ? client.agents.register(agent) : client.agents.deregister(how));

      // Sooner than its next heartbeat or renewal.
      const late = await eventually(() => signal?.aborted === true, 'the end of the handler', 2000).catch(String);
      await worker.drain({ deadlineMs: 0 });
      await client.agents.deregister(how).catch(() => {});
      await call('DELETE', `/v1/tasks?state=dead&type=${how}`);

      expect(late).to.equal(undefined);
    });

  it('a queue shows its settings, what it has spent and its closed gates', async () => {
    await client.queues.set('shown', { budget: { usd: { limit: 20 }, perMs: 86_400_000 }, rate: { count: 2, perMs: 1000 } });
    await client.queues.set('shown', { paused: { by: 'kim', reason: 'provider down' } });

    const queue = await client.queues.set('shown', { budget: { usd: { reserve: 0.5 }, tokens: { limit: 100 } } });

    expect(queue).to.deep.include({ paused: true, rate: { count: 2, perMs: 1000, burst: 1 }, spent: { tokens: 0, usd: 0 } });
    expect(queue.budget).to.deep.equal({ usd: { limit: 20, reserve: 0.5 }, tokens: { limit: 100, reserve: 5 }, perMs: 86_400_000 });
    expect(queue.closed[0]?.detail).to.match(/^queue shown was paused by kim .* ago: "provider down"$/);
    expect((await call('GET', '/v1/waiting')).body.items[0]).to.include({ gate: 'paused', next: 'quorate queue resume shown' });
    expect((await call('GET', '/v1/queues?limit=1')).body.cursor).to.equal('default');
    expect(await client.queues.set('shown', { budget: null, paused: false }))
      .to.include({ paused: false })
      .and.not.have.property('budget');
    await client.queues.delete('shown');
    expect(await codeOf(client.queues.get('shown'))).to.equal('not_found');
  });

  for (const [method, path, body, at] of [
    ['PUT', '/v1/queues/q', { rate: { count: 0 } }, 'rate.count'],
    ['PUT', '/v1/queues/q', { strategy: 'random' }, 'strategy'],
    ['PUT', '/v1/queues/q', { budget: { usd: 5 } }, 'budget.usd'],
    ['PUT', '/v1/routes', { rules: [{ id: 'r', when: {} }] }, 'rules.0.to'],
    ['POST', '/v1/tasks', { type: 't', inOrder: true }, 'inOrder'],
    ['POST', '/v1/tasks', [{ type: 't', traceparent: 'x' }], '0.traceparent'],
    ['POST', '/v1/tasks/t/complete', { fence: 1, usage: { usd: -1 } }, 'usage.usd'],
    ['PUT', '/v1/schedules/s', { cron: '61 * * * *', task: { type: 't' } }, 'cron'],
    ['PUT', '/v1/schedules/s', { cron: '0 0 30 2 *', task: { type: 't' } }, 'cron'],
    ['PUT', '/v1/schedules/s', { cron: '* * * * *', tz: 'Mars/Olympus', task: { type: 't' } }, 'tz'],
  ] as const)
    it(`names the flaw of ${JSON.stringify(body)} at ${path}`, async () => {
      expect((await call(method, path, body)).body).to.include({ status: 400, path: at });
    });

  it('refuses rules that take long to compile before they reach the log', async () => {
    const put = async (...texts: readonly string[]) =>
      (await call('PUT', '/v1/routes', { rules: texts.map((re, i) => ({ id: `r${i}`, when: { type: { re } }, to: 'none' })) })).body;
    const empty = '()'.repeat(100);
    const letters = `[${'\\PL'.repeat(80)}]`;
    // Nothing fits these, so they have almost no instructions.
    const dead = Array.from({ length: 32 }, () => `${'a{0,1000}'.repeat(9)}[^\\s\\S]`);

    for (const texts of [[`(${empty}){0,1000}`], [`(${empty})\\Q\\E{999,}`], ['a{1000}'.repeat(36)], [letters, letters], dead])
      expect(await put(...texts)).to.include({ status: 400, path: 'rules' });
    expect((await put('[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}', letters)).detail).to.contain('there is no queue none');
  });

  it('a task gets its queue from the rules and its defaults from the queue, and is the same through both doors', async () => {
    await client.queues.set('acme', { task: { maxAttempts: 7 } });
    const { version } = await client.routes.set([{ id: 'acme', when: { tenant: 'acme' }, to: 'acme' }], { ifVersion: 0 });
    const task = { type: 'routed', labels: { tenant: 'acme' } };

    await client.tasks.submit({ ...task, id: 'plain' });
    await client.tasks.submit({ ...task, id: 'own', maxAttempts: 3 });
    await call('POST', '/v1/tasks', { ...task, id: 'own-too', maxAttempts: 3 });

    const tasks = await Promise.all(['plain', 'own', 'own-too'].map((id) => client.tasks.get(id)));
    expect(tasks.map(({ queue, maxAttempts }) => `${queue} ${maxAttempts}`)).to.deep.equal(['acme 7', 'acme 3', 'acme 3']);
    expect((await call('POST', '/v1/tasks', { ...task, id: 'plain' })).status).to.equal(200);
    expect(await client.routes.test({ labels: task.labels })).to.deep.equal({ queue: 'acme', rule: 'acme' });
    expect(await client.routes.get()).to.include({ version });
  });

  it('items that are tied by after are taken or rejected together, and are listed in their order', async () => {
    const item = (id: string, ...after: string[]) => ({ id, type: 'tied', after, correlation: 'run-1' });

    const { body } = await call('POST', '/v1/tasks', [
      item('a'),
      item('x'),
      item('b', 'a'),
      item('alone'),
      item('y', 'x', 'unknown'),
      item('c', 'b'),
    ]);

    const answers = body.items.map(({ state, code }: Record<string, unknown>) => state ?? code);
    expect(answers).to.deep.equal(['pending', 'unknown_task', 'blocked', 'pending', 'unknown_task', 'blocked']);
    const ids: unknown[] = [];
    for (let cursor = '0'; cursor !== undefined;) {
      const { body: page } = await call('GET', `/v1/tasks?correlation=run-1&limit=1&cursor=${cursor}`);
      ids.push(...page.items.map(({ id }: Record<string, unknown>) => id));
      cursor = page.cursor;
    }
    expect(ids).to.deep.equal(['a', 'b', 'c', 'alone']);
    expect((await call('GET', '/v1/tasks/b')).body)
      .to.deep.include({ blocks: ['c'] })
      .and.nested.include({ 'waitsFor[0].detail': 'waits for a (pending)' });
  });

  it('a handler gets the results of its predecessors and its correlation, and its usage counts', async () => {
    await client.queues.set('paid', { budget: { usd: { limit: 20 } } });
    const seen = new Map<string, WorkerTask>();
    const worker = workerOf('payer').onTask('paid', async (task) => {
      seen.set(task.id, task);
      task.usage({ usd: 0.12 });
      return task.id === 'large' ? 'x'.repeat(70_000) : task.id;
    });
    await worker.start();
    const paid = { type: 'paid', queue: 'paid' };

    await client.tasks.submitAll([
      { ...paid, id: 'large' },
      { ...paid, id: 'small' },
      { ...paid, id: 'sum', after: ['large', 'small'], approval: 'person', correlation: 'run-2' },
    ]);
    await client.tasks.approve('sum', { by: 'kim' });

    expect(await client.tasks.result('sum')).to.deep.include({ state: 'succeeded', usage: { usd: 0.12 } });
    expect(seen.get('sum')).to.include({ queue: 'paid', correlation: 'run-2' });
    expect(seen.get('sum')?.after.map(({ result }) => result)).to.deep.equal(['x'.repeat(70_000), 'small']);
    expect((await client.queues.get('paid')).spent).to.deep.equal({ usd: 0.36 });
    await worker.drain();
  });

  it('a full queue says 429, or holds a submission until there is room', async () => {
    await client.queues.set('small', { maxWaiting: 1 });
    const task = { type: 'crowded', queue: 'small' };
    const first = await call('POST', '/v1/tasks', { ...task, id: 'first' });

    const refused = await call('POST', '/v1/tasks?wait=30ms', task);
    const waits = [call('POST', '/v1/tasks?wait=30s', task), client.tasks.submit(task, { whenFull: 'wait' })] as const;
    expect(await codeOf(client.tasks.submit(task))).to.equal('overloaded');
    await client.queues.set('small', { maxWaiting: 3 });

    expect([first.headers.get('quorate-queue-fill'), refused.status, refused.headers.has('retry-after')]).to.deep.equal(['1', 429, true]);
    expect([(await waits[0]).status, (await waits[1]).state]).to.deep.equal([201, 'pending']);
  });

  it('an approval by vote needs four voters', async () => {
    expect(await codeOf(client.tasks.submit({ type: 't', approval: 'vote' }))).to.equal('byzantine_unavailable');
  });

  it('a claim takes the very task that it names', async () => {
    for (const id of ['q1', 'q2']) await client.tasks.submit({ id, type: 'question', requires: ['person'] });
    const { generation } = await client.agents.register({ id: 'kim', capabilities: ['person'] });

    const { body } = await call('POST', '/v1/agents/kim/claims', { generation, task: 'q2' });

    expect(await client.tasks.complete('q2', body.items[0].fence, 'yes')).to.include({ state: 'succeeded' });
    expect(JSON.stringify((await call('GET', '/v1/waiting')).body))
      .to.contain('quorate answer q1')
      .and.not.contain('q2');
  });

  it('a drained swarm returns what it still holds after its time, without an attempt', async () => {
    const worker = workerOf('leaver', { swarms: ['leaving'] });
    worker.onTask('long', (_task, { signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve)));
    await worker.start();
    await client.tasks.submit({ id: 'long', type: 'long', maxAttempts: 1, leaseMs: 3_600_000 });
    const inState = (state: string) =>
      until(`the task to be ${state}`, async () => ((await client.tasks.get('long')).state === state ? true : undefined));
    await inState('running');

    const { body } = await call('POST', '/v1/swarms/leaving/drain', { withinMs: 20 });

    await inState('pending');
    expect([body.agents, (await client.tasks.get('long')).attempt]).to.deep.equal([['leaver'], 0]);
    await worker.drain();
  });

  it('members of a group learn of their seat, and a backup has the state that the holder sent', async () => {
    const seats = new Map<string, SeatState>();
    const changes: unknown[] = [];
    const member = (id: string) => workerOf(id, { group: 'db', role: 'backup', ttlMs: 300_000 }).onSeat((seat) => seats.set(id, seat));
    const first = member('db-1');
    const second = member('db-2').onState(({ data }) => changes.push(data));
    for (const worker of [first, second]) await worker.start();
    const fence = first.seat?.fence ?? 0;
    expect([first.seat?.isHolder, second.seat?.holder]).to.deep.equal([true, 'db-1']);

    const refuse = () => Promise.reject(new QuorateError(failure('overloaded', 'too many broadcasts')));
    mock.method(client.groups, 'sendState', refuse, { times: 1 });
    await first.sendState({ row: 7 });
    await client.groups.checkpoint('db', fence, { seq: 1, digest: 'd', ref: 's3://db/1' });
    await until('the change to arrive', () => changes[0]);
    await client.groups.move('db', 'db-2', { fence });

    await until('both to know', () => (seats.get('db-2')?.isHolder === true && seats.get('db-1')?.isHolder === false ? true : undefined));
    expect([changes, second.seq, second.seat?.checkpoint?.ref]).to.deep.equal([[{ row: 7 }], 1, 's3://db/1']);
    expect(await codeOf(client.groups.sendState('db', fence, 2, {}))).to.equal('stale_fence');
    expect([await codeOf(first.sendState({})), first.seq]).to.deep.equal(['stale_fence', 1]);
    expect((await call('PUT', '/v1/agents/db-3', { capabilities: [], group: 'db' })).body.seat).to.include({
      holder: 'db-2',
      isHolder: false,
    });
    expect((await call('GET', '/v1/groups')).body.items[0].members).to.have.length(3);
    await second.drain();
    expect(seats.get('db-2')?.isHolder).to.equal(false);
    await first.drain();
  });

  it('a schedule submits its task', async () => {
    await client.schedules.set('often', { cron: '* * * * * *', task: { type: 'scheduled', payload: { n: 1 } } });

    const id = await until('the first date', async () => (await client.schedules.get('often')).lastTask);

    expect(await client.tasks.get(id)).to.deep.include({ type: 'scheduled', payload: { n: 1 } });
    expect((await call('GET', '/v1/schedules')).body.items[0].task)
      .to.include({ type: 'scheduled' })
      .and.not.have.property('maxAttempts');
    await client.schedules.delete('often');
  });

  const dates = (cron: string) => ({ cron, task: { type: 'repeated' } });
  for (const [path, first, second] of [
    ['/v1/queues/repeated', { paused: true }, { paused: false }],
    ['/v1/routes', { rules: [{ id: 'first', when: { once: 'yes' }, to: 'default' }] }, { rules: [] }],
    ['/v1/schedules/repeated', dates('* * * * * *'), dates('0 0 1 1 *')],
  ] as const)
    it(`a late copy of a PUT to ${path} with an Idempotency-Key does not undo the next change`, async () => {
      const put = () => fetch(local.base + path, { method: 'PUT', body: JSON.stringify(first), headers: { 'idempotency-key': path } });
      await put();
      const { body: changed } = await call('PUT', path, second);
      // The node computes another first date for the copy.
      aheadMs = 60_000;
      const { status } = await put().finally(() => (aheadMs = 0));

      expect(status).to.equal(200);
      expect((await call('GET', path)).body).to.deep.equal(changed);
    });

  it('a question is listed however many tasks are pending before it', async () => {
    const batch = Array.from({ length: 1000 }, () => ({ type: 'backlog' }));
    await Promise.all(Array.from({ length: 20 }, () => call('POST', '/v1/tasks', batch)));
    await client.tasks.submit({ id: 'late', type: 'question', requires: ['person'] });

    const { body } = await call('GET', '/v1/waiting');

    expect(JSON.stringify(body)).to.contain('quorate answer late');
    expect(body.isCut).to.equal(false);
  });
});
