import { expect } from 'chai';
import { createClient, createWorker, defineTask, type QuorateClient, QuorateError, type TaskHandler } from '../../src/index.ts';
import { type LocalNode, localNode } from '../support/api/local-node.ts';

describe('api: the library refuses what it would change or ignore', () => {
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

  const task = { type: 'never' };
  const agent = { id: 'unused', capabilities: [] };
  const map = { seen: new Map([[1, 2]]) };

  const rejected: Readonly<Record<string, () => Promise<unknown>>> = {
    'option approval of tasks.submit': () => client.tasks.submit(task, { approval: 'person' } as never),
    'options of tasks.submit must be a plain object': () => client.tasks.submit(task, 'person' as never),
    'the budget is of the type Map': () => client.tasks.submit({ ...task, budget: new Map([['usd', 1]]) } as never),
    'the write is of the type Map': () => client.kv.put('key', '', new Map([['ifVersion', 7]]) as never),
    'field dependsOn of the task': () => client.tasks.submit({ ...task, dependsOn: ['other'] } as never),
    'field jitter of the backoff': () => client.tasks.submit({ ...task, backoff: { baseMs: 1, factor: 1, maxMs: 1, jitter: 1 } } as never),
    'field needs of the task': () => client.task(defineTask(task)).submit(1, { needs: ['gpu'] } as never),
    'option timeoutMs of tasks.result': () => client.tasks.result('any', { timeoutMs: 1 } as never),
    'field expires of the write': () => client.kv.put('key', '', { expires: 1 } as never),
    'field region of the agent': () => client.agents.register({ ...agent, region: 'eu' } as never),
    'option labels of agents.heartbeat': () => client.agents.heartbeat('unused', 1, { labels: {} } as never),
    'option type of agents.claim': () => client.agents.claim('unused', 1, { type: 't' } as never),
    'payload is not JSON: its field seen is of the type Map': () => client.tasks.submit({ ...task, payload: map }),
    'signal is not JSON: its field seen': () => client.tasks.signal('any', 'go', map),
    'data of user is not JSON: its field seen': () => client.sessions.put('user', map, { ttlMs: 60_000 }),
    "needs the cluster's genesis.json": async () => {
      await using far = createClient({ endpoints: ['https://node.invalid'], learnVoters: false });
      return await far.secrets.put('password', 'hush');
    },
    'its field maxRunning is NaN': () => client.queues.set('limited', { maxRunning: Number.NaN }),
  };
  for (const [words, call] of Object.entries(rejected))
    it(`rejects: ${words}`, async () => {
      const error: unknown = await call().catch((thrown: unknown) => thrown);

      expect(error).to.be.instanceOf(QuorateError).and.include({ code: 'invalid_argument' });
      expect(String(error)).to.include(words);
      expect(await Array.fromAsync(client.tasks.list(task))).to.deep.equal([]);
    });

  const thrown: Readonly<Record<string, () => unknown>> = {
    'option state of tasks.list': () => client.tasks.list({}, { state: 'dead' } as never),
    'a list has no limit': () => client.tasks.list({ limit: 1 } as never),
    'option concurrency of createWorker': () => createWorker({ client, agent, concurrency: 4 } as never),
    'and no options': () =>
      createWorker({ client, agent }).onTask(...(['t', () => 1, { concurrency: 1 }] as unknown as ['t', TaskHandler])),
    'option endpoint of createClient': () => createClient({ endpoint: node.base } as never),
  };
  for (const [words, call] of Object.entries(thrown)) it(`throws: ${words}`, () => expect(call).to.throw(QuorateError, words));

  it('takes an unknown option without a value for none', async () => {
    expect(await client.kv.get('absent', { other: undefined } as never)).to.equal(undefined);
  });

  const handlers: Readonly<Record<string, TaskHandler>> = {
    'its field mean is NaN': async () => ({ mean: Number.NaN }),
    'its field later is a promise': (_, ctx) => ctx.step('forgetful', () => ({ later: Promise.resolve(1) })),
    'its field seen is of the type Map': (_, ctx) => ctx.save(map),
    'its field 0 is an Error': (_, ctx) => ctx.spawn('children', [{ type: 'child', payload: [new Error('lost')] }]),
    'option timeOut of ctx.waitFor': (_, ctx) => ctx.waitFor('go', 'go', { timeOut: 1 } as never),
  };
  for (const [at, [words, handler]] of Object.entries(handlers).entries())
    it(`ends a task as dead in its first attempt: ${words}`, async () => {
      const type = `handled-${at}`;
      const worker = createWorker({ client, agent: { id: type, capabilities: [] } });
      worker.onTask(type, handler);
      await worker.start();

      const ended = await client.tasks.result((await client.tasks.submit({ type })).id);
      await worker.drain();

      expect(ended).to.include({ state: 'dead', attempt: 1 });
      expect(ended.error).to.include(words);
    });
});
