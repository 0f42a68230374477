import { expect } from 'chai';
import type { QuorateClient } from '../../src/client/client.ts';
import { createWorker } from '../../src/client/worker/worker.ts';
import { MemoryCluster } from '../support/api/memory-cluster.ts';

/** What a program without types may pass. */
const untyped = (value: unknown): never => value as never;

describe('client: wrong arguments of a program without types', () => {
  let cluster: MemoryCluster;
  let client: QuorateClient;

  beforeEach(() => {
    cluster = new MemoryCluster();
    client = cluster.client();
  });

  afterEach(() => client.close());

  const errorOf = (call: Promise<unknown>): Promise<string> => cluster.outcome(call.then(() => 'no error', String));

  it('takes no batch for a repeat because its idempotencyKey is null, empty or no text', async () => {
    const submitAll = (key: unknown) => client.tasks.submitAll([{ type: 't' }], { idempotencyKey: untyped(key) });

    const first = await cluster.outcome(submitAll(null));
    const second = await cluster.outcome(submitAll(null));

    expect(second[0]?.id).not.to.equal(first[0]?.id);
    expect(await errorOf(submitAll(''))).to.include('the idempotency key is empty');
    expect(await errorOf(submitAll(Promise.resolve('k')))).to.include('invalid_argument');
    expect(await errorOf(client.swarms.broadcast('s', 1, { idempotencyKey: untyped({}) }))).to.include('must be printable ASCII');
  });

  it('refuses a purge or a write whose filter or condition would be ignored', async () => {
    await cluster.outcome(client.kv.put('k', 'v'));

    for (const options of ['mail', { queues: ['mail'] }, { id: 'a' }, { state: 'pending' }])
      expect(await errorOf(client.tasks.purgeDead(untyped(options)))).to.include('known are queue, type');
    expect(await errorOf(client.kv.put('k', 'w', untyped(77)))).to.include('known are ifVersion');
    expect(await errorOf(client.kv.delete('k', untyped(77)))).to.include('known are ifVersion');
    expect(await errorOf(client.kv.txn([{ key: 'k', value: 'w' }], untyped({ ifVersion: 0 })))).to.include('unknown field ifVersion');
  });

  it('takes the option cell in every write, and the query of a list of dead tasks for a purge', async () => {
    const query = { state: 'dead', queue: 'mail', cell: 0 } as const;

    expect(await errorOf(client.kv.put('k', 'v', { cell: 0 }))).to.equal('no error');
    expect(await errorOf(client.kv.delete('k', { cell: 0 }))).to.equal('no error');
    expect(await errorOf(client.tasks.purgeDead(query))).not.to.include('invalid_argument');
  });

  it('refuses a setting of a queue that JSON would turn into null, and so into its default', async () => {
    expect(await errorOf(client.queues.set('q', { maxRunning: Number.NaN }))).to.include('maxRunning is NaN');
    expect(await errorOf(client.queues.set('q', { dead: { keep: Infinity } }))).to.include('keep is Infinity');
  });

  it('refuses a handler or a name that is missing', async () => {
    const worker = createWorker({ client, agent: { id: 'w', capabilities: [] } });

    expect(() => worker.onTask('t', untyped(undefined))).to.throw('onTask takes a type and a handler');
    expect(await errorOf(client.queues.set(untyped(undefined)))).to.include('the name or id is missing');
  });

  it('refuses to watch a key with half of a surrogate pair', async () => {
    expect(await errorOf(client.kv.watch('\ud83d').next())).to.include('invalid_argument: the key has half of a surrogate pair');
  });

  it('refuses a time that is no number', async () => {
    const worker = createWorker({ client, agent: { id: 'w', capabilities: [] } });

    for (const ms of [untyped('5000'), Number.NaN]) {
      expect(await errorOf(client.kv.put('k', 'v', { timeoutMs: ms }))).to.include('invalid_argument: timeoutMs is');
      expect(await errorOf(client.kv.get('k', { timeoutMs: ms }))).to.include('invalid_argument: timeoutMs is');
      expect(await errorOf(worker.drain({ deadlineMs: ms }))).to.include('invalid_argument: deadlineMs is');
    }
    expect(await errorOf(worker.drain({ signal: untyped(new AbortController()) }))).to.include('controller.signal');
  });

  it('refuses a prefix that is no text', () => {
    expect(() => client.kv.list(untyped({ prefix: 'r/' }))).to.throw('must be text, not object');
  });

  it('refuses an endpoint that is no text, and shows no password of one that is no address', () => {
    expect(() => cluster.client({ endpoints: [untyped(undefined)] })).to.throw('a client needs a list of endpoints');
    expect(() => cluster.client({ endpoints: ['http://me:secret@n1:99999'] })).to.throw('"...@n1:99999" is not an endpoint');
  });
});
