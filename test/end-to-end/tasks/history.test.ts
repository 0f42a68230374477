import { copyFileSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { createClient, createWorker } from '../../../src/client/index.ts';
import { posting, putKey, served, until, untilSlowly } from '../../support/polling.ts';
import { filesWith } from '../../support/processes/daemon-logs.ts';
import { Daemons } from '../../support/processes/daemons.ts';
import { inProcess, servedCommand } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

/** All ends at a node, once it serves them. */
async function endsAt(url: string | undefined): Promise<readonly { readonly id: string }[]> {
  const ends: { readonly id: string }[] = [];
  for (let cursor: unknown = ''; typeof cursor === 'string';) {
    const page = await served(`${url}/v1/history?full=true&limit=700${cursor && `&cursor=${cursor}`}`);
    expect(page).to.have.property('items');
    expect(page).to.not.have.property('gaps');
    ends.push(...Object(page['items']));
    ({ cursor } = page);
  }
  return ends;
}

describe('end to end: the history', function () {
  this.timeout(180_000);
  const tasks = 1500;
  let cluster: ProcessCluster;
  let restored: Daemons;
  const pathOf = (...names: string[]): string => join(cluster.directory, ...names);
  const run = (...args: string[]) => servedCommand('--endpoints', cluster.endpoints.join(), ...args);

  async function work(prefix: string, count: number): Promise<void> {
    await using client = createClient({ endpoints: cluster.endpoints });
    const worker = createWorker({ client, agent: { id: prefix, capabilities: [], concurrency: 50 } });
    await worker.onTask('echo', async ({ payload }) => payload).start();
    const before = (await endsAt(cluster.endpoints[0])).length;
    await client.tasks.submitAll(
      Array.from({ length: count }, (_, i) => ({ id: `${prefix}-${i}`, type: 'echo', payload: `<${prefix} ${i}>` })),
    );
    await untilSlowly('the tasks to end', async () => (await endsAt(cluster.endpoints[0])).length === before + count || undefined);
    await worker.drain();
  }

  async function restore(name: string, file: string, ...flags: string[]) {
    const port = await freePorts(2);
    const place = ['--data-dir', join(restored.directory, name), '--http-port', `${port}`, '--peer-port', `${port + 1}`];
    const outcome = await inProcess('snapshot', 'restore', pathOf(file), ...place, ...flags);
    if (outcome.code === 0) restored.start(name, []);
    return { ...outcome, url: `http://127.0.0.1:${port}` };
  }

  before(async () => {
    restored = new Daemons();
    cluster = await ProcessCluster.withKeys({ 'snapshot-bytes': '64KiB' }, 3);
    await run('queue', 'set', 'default', '--keep', '0');
    await work('a', tasks);
  });
  after(async () => {
    await restored.down();
    await cluster.down();
  });

  it('is the same on all nodes after all were killed, one with a new disk and one with a broken history', async () => {
    const ends = await endsAt(cluster.endpoints[0]);
    for (const url of cluster.endpoints) expect(await endsAt(url)).to.deep.equal(ends);
    // A snapshot makes the records durable, also those that a slow node has copied.
    await servedCommand('--endpoints', cluster.endpoints[0] ?? '', 'snapshot', 'save', pathOf('first'));
    for (const node of [1, 2, 3]) await cluster.dev('kill', node);
    for (const part of ['store', 'history']) rmSync(pathOf('node-3', part), { recursive: true });
    writeFileSync(pathOf('node-2', 'history', 'CURRENT'), 'broken');

    for (const node of [1, 2, 3]) await cluster.dev('restart', node);

    for (const url of cluster.endpoints) {
      await until(
        'the copies',
        async () => Object((await served(`${url}/v1/history/settings`))['status']).missingRecords === 0 || undefined,
      );
      expect(await endsAt(url)).to.deep.equal(ends);
    }
    expect(existsSync(pathOf('node-2', 'history.damaged'))).to.equal(true);
  });

  it('leaves no byte of an erased task in any file of a node', async () => {
    rmSync(pathOf('node-2', 'history.damaged'), { recursive: true, force: true });
    await work('b', 40);
    const secrets = ['<a 700>', '<b 39>'];
    for (const secret of secrets) expect(await filesWith(pathOf('node-1'), secret)).to.not.deep.equal([]);

    await served(`${cluster.endpoints[1]}/v1/history/erase`, posting({ ids: ['a-700', 'b-39'] }));

    for (const [at, url] of cluster.endpoints.entries()) {
      expect(await served(`${url}/v1/tasks/a-700`)).to.include({ code: 'unknown_task' });
      for (const secret of secrets)
        await untilSlowly(
          `${secret} to leave ${url}`,
          async () => (await filesWith(pathOf(`node-${at + 1}`), secret)).length === 0 || undefined,
        );
      expect(await endsAt(url)).to.have.length(tasks + 38);
    }
  });

  it('gives a client the result of a task that has left the state', async () => {
    await using client = createClient({ endpoints: cluster.endpoints });
    await until('the task to leave', async () => (await client.tasks.get('a-7')).archived);

    expect(await client.tasks.result('a-7')).to.include({ state: 'succeeded', result: '<a 7>', archived: true });
  });

  it('is restored from the file beside a snapshot, and begins empty without that', async () => {
    expect(await run('snapshot', 'save', pathOf('copy'), '--history')).to.include({ code: 0 });

    const whole = await restore('whole', 'copy');
    const empty = await restore('empty', 'copy', '--no-history');

    expect(await endsAt(whole.url)).to.deep.equal(await endsAt(cluster.endpoints[0]));
    expect(await served(`${whole.url}/v1/tasks/a-7`)).to.include({ result: '<a 7>' });
    expect(await endsAt(empty.url)).to.deep.equal([]);
    await restored.kill('whole', 'empty');
  });

  it('is not restored from a file that is missing, damaged or of another snapshot', async () => {
    await run('snapshot', 'save', pathOf('own'), '--history');
    await putKey(cluster.endpoints[0], 'later', '');
    await run('snapshot', 'save', pathOf('other'), '--no-history');

    expect((await restore('refused', 'other', '--history')).stderr).to.contain("other.history can't be read");
    copyFileSync(pathOf('own.history'), pathOf('other.history'));
    expect((await restore('refused', 'other')).stderr).to.contain('belongs to another snapshot');
    writeFileSync(pathOf('own.history'), readFileSync(pathOf('own.history'), 'latin1').replace('<a 9>', '<A 9>'), 'latin1');
    expect((await restore('refused', 'own')).stderr).to.contain('checksum does not match');
    writeFileSync(pathOf('cut'), readFileSync(pathOf('first')).subarray(0, -1000));
    expect((await restore('refused', 'cut')).stderr).to.contain('it is cut off');
  });

  it('outlasts a promotion, with the records that were only in the log', async () => {
    await work('c', 3);
    const ends = await endsAt(cluster.endpoints[0]);
    for (const node of [1, 2, 3]) await cluster.dev('kill', node);

    expect(await inProcess('dr', 'promote', '--data-dir', pathOf('node-1'), '--i-accept-that-acknowledged-work-may-be-lost')).to.include({
      code: 0,
    });
    restored.start('promoted', ['--data-dir', pathOf('node-1')]);

    expect(await endsAt(cluster.endpoints[0])).to.deep.equal(ends);
  });
});
