import { expect } from 'chai';
import { createWorker, FatalTaskError, QuorateClient, type QuorateError } from '../../../src/client/index.ts';
import { realSurroundings } from '../../../src/client/surroundings.ts';
import { taskId } from '../../../src/core/ids.ts';
import { type LocalNode, localNode } from '../../support/api/local-node.ts';
import { until } from '../../support/polling.ts';

const codeOf = (call: Promise<unknown>) => call.catch(({ code }: QuorateError) => code);

describe('api: results over the stream @slow', function () {
  this.timeout(60_000);
  let local: LocalNode;
  let adminToken = 'qo_right';
  let admin: QuorateClient;
  /** Has no HTTP, so all its results come over the stream. */
  let reader: QuorateClient;
  const clients: QuorateClient[] = [];

  async function ask(method: string, path: string, body?: object): Promise<{ id: string; token: string }> {
    const headers = { authorization: `Bearer ${adminToken}` };
    return Object(await (await fetch(`${local.base}/v1/${path}`, { method, headers, body: body ? JSON.stringify(body) : null })).json());
  }
  function clientWith(token: string, surroundings = realSurroundings): QuorateClient {
    const client = new QuorateClient({ endpoints: [local.base], token, timeoutMs: 60_000 }, surroundings);
    clients.push(client);
    return client;
  }

  before(async () => {
    local = await localNode({ asksTokens: true, operatorToken: adminToken });
    adminToken = (await ask('POST', 'tokens', { scopes: ['admin'] })).token;
    admin = clientWith(adminToken);
    const { token } = await ask('POST', 'tokens', { scopes: ['read'] });
    reader = clientWith(token, { ...realSurroundings, fetch: () => Promise.reject(new Error('no HTTP')) });
    const worker = createWorker({ client: admin, agent: { id: 'w', capabilities: [], concurrency: 64 } });
    worker.onTask('echo', ({ payload }) => Promise.resolve(payload));
    worker.onTask('fail', () => Promise.reject(new FatalTaskError('no')));
    await worker.start();
  });
  after(async () => {
    for (const client of clients) client.close();
    await local.stop();
  });

  it('gives the record of HTTP, also if the replies are more than a client may leave unread', async () => {
    const { id } = await admin.tasks.submit({ type: 'echo', payload: { 7: null, text: 'é'.repeat(250_000) }, labels: { a: 'b' } });

    const records = await Promise.all(Array.from({ length: 40 }, () => reader.tasks.result(id)));

    expect(records).to.deep.equal(Array(40).fill(await admin.tasks.get(id)));
  });

  it('finds a task in the history for more waits than it admits reads, and says if there is none', async () => {
    await admin.queues.set('brief', { dead: { keep: 0 } });
    const { id } = await admin.tasks.submit({ type: 'fail', queue: 'brief' });
    expect(await reader.tasks.result(id)).to.include({ state: 'dead' });
    await until('the task to leave the state', () => local.node.service.state().tasks.get(taskId(id)) === undefined || undefined);

    const records = await Promise.all(Array.from({ length: 300 }, () => reader.tasks.result(id)));

    expect(records.at(-1))
      .to.deep.equal(await admin.tasks.get(id))
      .and.include({ archived: true });
    expect(await codeOf(reader.tasks.result('none'))).to.equal('unknown_task');
    expect(await codeOf(admin.tasks.result('no id'))).to.equal('invalid_argument');
  });

  it('keeps 10,000 waits at once', async () => {
    await admin.queues.set('many', { paused: true });
    const numbers = Array.from({ length: 100 }, (_, n) => n);
    const tasks = await admin.tasks.submitAll(numbers.map((payload) => ({ type: 'echo', queue: 'many', payload })));
    const records = Promise.all(numbers.flatMap(() => tasks.map(({ id }) => reader.tasks.result(id))));
    await reader.kv.get('after all waits');

    await admin.queues.set('many', { paused: false });

    expect((await records).map(({ result }) => result)).to.deep.equal(numbers.flatMap(() => numbers));
  });

  it('needs the scope read, at the end of the wait too', async () => {
    const { id } = await admin.tasks.submit({ type: 'nobody' });
    const submitting = await ask('POST', 'tokens', { scopes: ['submit'] });
    const reading = await ask('POST', 'tokens', { scopes: ['read'] });
    expect(await codeOf(clientWith(submitting.token).tasks.result(id))).to.equal('forbidden');
    const revoked = clientWith(reading.token);
    const result = codeOf(revoked.tasks.result(id));
    await revoked.kv.get('after the wait');

    await ask('DELETE', `tokens/${reading.id}`);
    await admin.tasks.cancel(id);

    expect(await result).to.equal('unauthorized');
  });
});
