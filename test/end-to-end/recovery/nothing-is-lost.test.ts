import { createReadStream, readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'chai';
import { createClient, createWorker, FatalTaskError, type QuorateClient } from '../../../src/client/index.ts';
import { foundStore, loadSnapshot, readStoredLog } from '../../../src/index.ts';
import { onStoredHistory } from '../../../src/node/disk/founding-history.ts';
import { readNode } from '../../../daemon/node/new-cluster.ts';
import { served, until } from '../../support/polling.ts';
import { Daemons } from '../../support/processes/daemons.ts';
import { inProcess, servedCommand } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

describe('end to end: what the cluster has accepted', function () {
  this.timeout(120_000);
  let cluster: ProcessCluster;
  let restored: Daemons;
  let client: QuorateClient;
  const pathOf = (name: string): string => join(cluster.directory, name);
  const run = (...args: string[]) => servedCommand('--endpoints', cluster.endpoints.join(), ...args);

  /** Runs a task that leaves its payload in every place that a handler can write to. */
  async function leaveTraces(id: string, payload: string): Promise<void> {
    const worker = createWorker({ client, agent: { id, capabilities: [] } });
    worker.onTask('trace', async (_task, ctx) => {
      ctx.output(payload);
      ctx.progress(0.5, payload);
      await ctx.attach('report.txt', Buffer.from(payload));
      await until('the progress', async () => (await client.tasks.get(id)).progress);
      return payload;
    });
    await worker.start();
    await client.tasks.submit({ id, type: 'trace', payload, queue: 'brief', correlation: payload });
    await client.tasks.result(id);
    await worker.drain();
  }

  /** Starts a new cluster from the file. Returns its URL. */
  async function restore(name: string, file: string): Promise<string> {
    const port = await freePorts(2);
    const place = ['--data-dir', join(restored.directory, name), '--http-port', `${port}`, '--peer-port', `${port + 1}`];
    expect(await inProcess('snapshot', 'restore', pathOf(file), ...place)).to.include({ code: 0 });
    restored.start(name, []);
    await served(`http://127.0.0.1:${port}/v1/kv`);
    return `http://127.0.0.1:${port}`;
  }

  before(async () => {
    restored = new Daemons();
    cluster = await ProcessCluster.up(1);
    client = createClient({ endpoints: cluster.endpoints });
    await client.queues.set('brief', { keepMs: 0 });
    await leaveTraces('kept', 'a kept text');
    await until('the task to leave the state', async () => (await client.tasks.get('kept')).archived);
  });
  after(async () => {
    client.close();
    await restored.down();
    await cluster.down();
  });

  it('is in a plain backup, by the command and over HTTP', async () => {
    await run('snapshot', 'save', pathOf('saved'));
    await writeFile(pathOf('fetched'), await (await fetch(`${cluster.endpoints[0]}/v1/snapshot`)).bytes());

    for (const name of ['saved', 'fetched']) {
      const at = ['--endpoints', await restore(name, name)];
      for (const read of ['get kept', 'output kept', 'file kept report.txt'])
        expect((await servedCommand('task', ...read.split(' '), ...at)).stdout, `${name}: ${read}`).to.contain('a kept text');
      await restored.kill(name);
    }
  });

  it('is in a store that the library founds from a backup', async () => {
    await run('snapshot', 'save', pathOf('library'));
    const place = { ...(await readNode(pathOf('node-1'))), dataDir: join(restored.directory, 'library') };

    await foundStore(place, await loadSnapshot(createReadStream(pathOf('library'))));

    const { to } = (await readStoredLog(place)).state.history;
    const head = await onStoredHistory({ ...place, clusterId: place.genesis.clusterId }, async (store) => store.headAt(to - 1));
    expect(head).to.include({ to });
  });

  it('gives higher fences after the second restore of one backup', async () => {
    await run('snapshot', 'save', pathOf('twice'));
    const fences: number[] = [];

    for (const name of ['first', 'second']) {
      const url = await restore(name, 'twice');
      await using other = createClient({ endpoints: [url] });
      fences.push(await other.lock('deploy', {}, ({ fence }) => fence));
      await restored.kill(name);
    }

    expect(fences[1]).to.be.above(fences[0] ?? Infinity);
  });

  it('runs again after 1,200 deaths, each task once', async () => {
    let runs: string[] | undefined;
    const worker = createWorker({ client, agent: { id: 'buggy', capabilities: [], concurrency: 100 } });
    worker.onTask('fragile', async ({ id }) => {
      if (runs === undefined) throw new FatalTaskError('a bug');
      runs.push(id);
    });
    await worker.start();
    await client.tasks.submitAll(Array.from({ length: 1200 }, (_, k) => ({ id: `fragile-${k}`, type: 'fragile' })));
    const reach = (state: string) =>
      until(state, async () => Object((await served(`${cluster.endpoints[0]}/v1/queues/default`))['tasks'])[state] === 1200 || undefined);
    await reach('dead');

    runs = [];
    const { stdout } = await run('dlq', 'retry', '--queue', 'default');
    await reach('succeeded');
    await worker.drain();

    expect(stdout).to.equal('requeued 1200 dead tasks\n');
    expect([runs.length, new Set(runs).size]).to.deep.equal([1200, 1200]);
  });

  it('is erased with the runners of its race, and a batch says that it cannot retry an erased row', async () => {
    const worker = createWorker({ client, agent: { id: 'racer', capabilities: ['one', 'two'] } });
    await worker.onTask('race', () => Promise.reject(new FatalTaskError('it has lost'))).start();
    await client.batches.submit('heat', { type: 'race', race: ['one', 'two'] }, ['a raced text']);
    await client.batches.wait('heat');
    await worker.drain();

    await run('history', 'erase', 'heat-1');

    await run('snapshot', 'save', pathOf('raced'));
    expect(readFileSync(pathOf('raced')).includes('a raced text')).to.equal(false);
    const retried = await run('task', 'retry', '--batch', 'heat');
    expect(retried.code).to.equal(1);
    expect(retried.stderr).to.contain('1 more row had failed');
  });

  it('is nowhere after its erasure, and the rest of the log still verifies', async () => {
    const secret = 'an erased text';
    await leaveTraces('erased', secret);

    await run('history', 'erase', 'erased');

    await run('snapshot', 'save', pathOf('after'));
    const exported = await until('a signed export', async () => {
      const file = pathOf(`${crypto.randomUUID()}.ndjson`);
      const { stderr } = await run('audit', 'export', file);
      return (await inProcess('audit', 'verify', file)).code === 0 ? { file, stderr } : undefined;
    });
    const entries = readFileSync(exported.file, 'utf8')
      .trim()
      .split('\n')
      .map((line) => Buffer.from(JSON.parse(line).data ?? '', 'base64'));
    const events = [];
    for await (const event of client.events({ from: 0, kinds: ['task', 'key'] })) {
      if (events.push(event) === 1) await client.kv.put('last', '');
      if (event.kind === 'key') break;
    }

    expect(exported.stderr).to.contain('erased tasks');
    expect((await run('audit', 'tail')).stdout).to.contain('EraseTasks');
    for (const text of [Buffer.concat(entries), readFileSync(pathOf('after')), JSON.stringify(events)])
      expect(text.includes(secret)).to.equal(false);
    expect(JSON.stringify(events)).to.contain('"erased"');
  });
});
