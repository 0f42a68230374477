import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { createClient, createWorker, FatalTaskError, type QuorateClient, type Worker } from '../../../src/client/index.ts';
import { json, until, untilSlowly } from '../../support/polling.ts';
import { executable, inProcess, servedCommand } from '../../support/processes/executable.ts';
import { ProcessCluster } from '../../support/processes/process-cluster.ts';

const zips = Array.from({ length: 10_000 }, (_, at) => String(at + 1).padStart(5, '0'));
const isBad = (zip: string): boolean => zip.endsWith('00');

describe('end to end: a batch of 10,000 on three daemons @soak', () => {
  let cluster: ProcessCluster;
  let client: QuorateClient;
  let worker: Worker;
  /** The worker begins no later row, so that each fault strikes amid the work. */
  let lastAllowed = 0;
  let lastBegun = 0;
  let isMended = false;

  const at = (): string[] => ['--endpoints', cluster.endpoints.join(',')];

  before(async () => {
    cluster = await ProcessCluster.up(3);
    // The queue keeps no ended task, so the tables come from the history.
    await servedCommand(...'queue set research --max-waiting 2000 --keep 0 --dead-keep 0'.split(' '), ...at());
    client = createClient({ endpoints: cluster.endpoints });
    worker = createWorker({ client, agent: { id: 'clerk', capabilities: [], concurrency: 100 } });
    worker.onTask('look', async ({ payload }) => {
      const { zip } = payload as { zip: string };
      await until('its turn', () => Number(zip) <= lastAllowed || undefined);
      lastBegun = Math.max(lastBegun, Number(zip));
      if (isBad(zip) && !isMended) throw new FatalTaskError('unknown');
      return `near ${zip}`;
    });
    await worker.start();
  });
  after(async () => {
    lastAllowed = Infinity;
    await worker.drain();
    client.close();
    await cluster.down();
  });

  async function reach(row: number): Promise<void> {
    lastAllowed = row + 1000;
    await until(`row ${row}`, () => lastBegun >= row || undefined);
  }

  async function crash(node: number, ...lostFolders: string[]): Promise<void> {
    await cluster.dev('kill', node);
    for (const folder of lostFolders) rmSync(join(cluster.directory, `node-${node}`, folder), { recursive: true });
    expect((await cluster.dev('restart', node)).code).to.equal(0);
    await until(
      `node ${node} to be whole`,
      async () => (await json(`${cluster.endpoints[node - 1]}/v1/status`))?.['lost'] === null || undefined,
    );
  }

  /** The table's first columns, after a check that all nodes give the same. A node may still be copying its history. */
  async function table(): Promise<readonly string[]> {
    const tables: string[] = [];
    for (const endpoint of cluster.endpoints)
      tables.push((await servedCommand(...'task results --batch spring -o csv --endpoints'.split(' '), endpoint)).stdout);
    expect(new Set(tables).size).to.equal(1);
    return (tables[0] ?? '')
      .split('\n')
      .slice(1, -1)
      .map((line) => line.split(',', 4).join());
  }

  it('gives the same whole table at every node, after leaders and the submitter were killed and a disk was lost', async () => {
    const file = join(cluster.directory, 'customers.csv');
    writeFileSync(file, ['zip', ...zips].join('\r\n'));
    const submit = [...'task submit look --id spring --queue research --max-attempts 20 --wait --from'.split(' '), file, ...at()];

    const killed = spawn(process.execPath, [executable, ...submit], { stdio: 'ignore' });
    await reach(1000).finally(() => killed.kill('SIGKILL'));
    const resumed = inProcess(...submit);
    await reach(4500);
    await crash(await cluster.leader());
    await reach(6500);
    await crash(await cluster.leader());
    await reach(8500);
    await crash(((await cluster.leader()) % 3) + 1, 'store', 'history');
    await reach(10_000);

    expect(await resumed).to.include({ code: 1, stdout: 'batch spring: 9900 succeeded, 100 dead\n' });
    await untilSlowly(
      'the state to forget them',
      async () => (await inProcess('task', 'list', '-o', 'ndjson', ...at())).stdout === '' || undefined,
    );
    expect(await table()).to.deep.equal(zips.map((zip) => (isBad(zip) ? `${zip},dead,,unknown` : `${zip},succeeded,near ${zip},`)));
  }).timeout(180_000);

  it('retries the failures from the history', async () => {
    isMended = true;

    await servedCommand('task', 'retry', '--batch', 'spring', ...at());

    expect((await servedCommand('batch', 'wait', 'spring', ...at())).stdout).to.equal('batch spring: 10000 succeeded\n');
    expect(await table()).to.deep.equal(zips.map((zip) => `${zip},succeeded,near ${zip},`));
  });

  it('ends quietly when its reader goes away', async () => {
    const child = spawn(process.execPath, [executable, 'task', 'results', '--batch', 'spring', ...at()]);
    const remarks: unknown[] = [];
    child.stderr.on('data', (text) => remarks.push(String(text)));

    child.stdout.once('data', () => child.stdout.destroy());

    expect([await once(child, 'close'), remarks]).to.deep.equal([[0, null], []]);
  });
});
