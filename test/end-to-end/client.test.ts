import { expect } from 'chai';
import { createClient, type QuorateClient } from '../../src/client/client.ts';
import { FatalTaskError } from '../../src/client/handler.ts';
import { createWorker } from '../../src/client/worker.ts';
import { QuorateError } from '../../src/core/errors.ts';
import { DevCluster, json } from './dev-cluster.ts';

const codeOf = (error: unknown): string => (error instanceof QuorateError ? error.code : String(error));

describe('client: stream, sessions and workers', function () {
  this.timeout(60_000);
  let cluster: DevCluster;
  let client: QuorateClient;

  before(async () => {
    cluster = await DevCluster.up(3, '--heartbeat-ms', '20', '--election-timeout-ms', '200');
    client = createClient({ endpoints: cluster.endpoints });
  });

  after(async () => {
    client.close();
    await cluster.down();
  });

  it('writes and reads keys, and tells a definite failure', async () => {
    const { version } = await client.kv.put('c/a', 'one');

    expect(await client.kv.get('c/a')).to.deep.equal({ key: 'c/a', value: 'one', version });
    expect(await client.kv.get('c/none')).to.equal(undefined);
    const error = await client.kv.put('c/a', 'two', { ifVersion: 0 }).catch((failed: unknown) => failed);
    expect(codeOf(error)).to.equal('version_mismatch');
    expect(error instanceof QuorateError && error.isDefinite).to.equal(true);
  });

  it('carries out every write once when its connection breaks again and again', async () => {
    const writes = Array.from({ length: 200 }, async (_, i) => {
      if (i % 20 === 0) client.reconnect();
      await client.tasks.submit({ id: `once-${i}`, type: 'never', requires: ['nobody'] });
      return client.kv.put('c/count', String(i));
    });
    const versions = (await Promise.all(writes)).map(({ version }) => version);

    expect(new Set(versions).size).to.equal(200);
    const task = await json(`${cluster.endpoints[0]}/v1/tasks/once-7`);
    expect(task?.['history']).to.have.length(1);
  });

  it('goes on through another node when the one it uses is killed', async () => {
    const leader = await cluster.leader();
    await client.kv.put('c/failover', 'before');

    await cluster.dev('kill', leader);
    const { version } = await client.kv.put('c/failover', 'after', { timeoutMs: 30_000 });

    expect(await client.kv.get('c/failover', { timeoutMs: 30_000 })).to.deep.equal({ key: 'c/failover', value: 'after', version });
    expect((await cluster.dev('restart', leader)).code).to.equal(0);
  });

  it('hands tasks to a worker, and its results to the cluster', async () => {
    const worker = createWorker({ client, agent: { id: 'w1', capabilities: ['double'], concurrency: 4 } })
      .onTask('double', (task) => Promise.resolve(Number(task.payload) * 2))
      .onTask('never', () => Promise.reject(new FatalTaskError('not possible')));
    await worker.start();
    await client.tasks.submitAll([1, 2, 3].map((n) => ({ id: `double-${n}`, type: 'double', payload: n, requires: ['double'] })));
    await client.tasks.submit({ id: 'fatal', type: 'never', requires: ['double'] });

    const ended = await Promise.all(['double-1', 'double-2', 'double-3', 'fatal'].map((id) => client.tasks.result(id)));

    expect(ended.map(({ result }) => result)).to.deep.equal([2, 4, 6, undefined]);
    expect(ended.at(-1)).to.include({ state: 'dead', error: 'not possible', attempt: 1 });
    await worker.drain();
    expect((await json(`${cluster.endpoints[0]}/v1/agents/w1`))?.['code']).to.equal('unknown_agent');
  });
});
