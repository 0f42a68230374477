import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { createClient } from '../../../src/client/client.ts';
import { checkAnswers, expectDescribed } from '../../support/api/described.ts';
import { type Ended, runWith } from '../../support/processes/run.ts';
import { json, posting, putKey, served, until } from '../../support/polling.ts';
import { executable, servedCommand } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';

describe('end to end: disaster recovery', function () {
  this.timeout(120_000);
  const daemons = new Map<number, ChildProcess>();
  let directory: string;
  let port: number;
  let oldFence: number;

  const path = (...names: string[]): string => join(directory, ...names);
  const dataDir = (node: number): string => path('cluster', `node-${node}`);
  const url = (node: number): string => `http://127.0.0.1:${port + node - 1}`;
  const cli = (...args: string[]): Promise<Ended> => runWith({ executable }, '--endpoints', url(1), ...args);
  const promote = (...args: string[]): Promise<Ended> => cli('dr', 'promote', '--data-dir', dataDir(1), ...args);
  const put = (node: number, key: string) => json(`${url(node)}/v1/kv/${key}`, { method: 'PUT', body: '{"value":"v"}' });
  const ready = (node: number) => until(`node ${node}`, async () => (await json(`${url(node)}/readyz`))?.['status'] === 'ok' || undefined);

  async function ok(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await servedCommand('--endpoints', url(1), ...args);
    expect(code, stdout + stderr).to.equal(0);
    return stdout.trim();
  }

  function start(...nodes: number[]): void {
    for (const node of nodes)
      daemons.set(node, spawn(process.execPath, [executable, 'start', '--data-dir', dataDir(node)], { stdio: 'ignore' }));
  }

  async function kill(...nodes: number[]): Promise<void> {
    for (const node of nodes) {
      const child = daemons.get(node);
      daemons.delete(node);
      if (child?.kill('SIGKILL') === true) await once(child, 'exit');
    }
  }

  /** Runs a task at this node, and returns its fence. */
  async function work(node: number, id: string): Promise<number> {
    const body = JSON.stringify({ capabilities: [id], ttlMs: 300_000 });
    const agent = await served(`${url(node)}/v1/agents/${id}`, { method: 'PUT', body });
    await served(`${url(node)}/v1/tasks`, posting({ id, type: 'sum', requires: [id] }));
    const claimed = await served(`${url(node)}/v1/agents/${id}/claims`, posting({ generation: agent['generation'], waitMs: 9000 }));
    const fence = Number(Object(claimed['items'])[0]?.fence);
    expect(await served(`${url(node)}/v1/tasks/${id}/complete`, posting({ fence }))).to.include({ state: 'succeeded' });
    return fence;
  }

  before(async () => {
    checkAnswers();
    directory = mkdtempSync(join(tmpdir(), 'quorate-recovery-'));
    port = await freePorts(8);
    const keys = await Promise.all(['ann', 'bob', 'cem'].map((name) => ok('dr', 'keygen', path(`${name}.key`))));
    const ports = ['--http-port', String(port), '--peer-port', String(port + 4)];
    await ok('cluster', 'init', '--regions', 'a=2,b=2', '--dir', path('cluster'), '--recovery-keys', keys.join(','), ...ports);
    // As in Kubernetes, where nothing says that a volume is a founder's first.
    for (const node of [1, 2]) rmSync(join(dataDir(node), 'unused'));
    start(1, 2, 3, 4);
    for (const node of [1, 2, 3, 4]) await ready(node);
    await putKey(url(1), 'kept', 'v');
  });

  after(async () => {
    await kill(...daemons.keys());
    rmSync(directory, { recursive: true, force: true });
    await expectDescribed();
  });

  it('check misses a copy until one is saved', async () => {
    const before = await servedCommand('--endpoints', url(1), 'dr', 'check');
    mkdirSync(path('copies'));
    await ok('snapshot', 'save', path('copies', 'z.snap'));
    await putKey(url(1), 'later', 'v');
    const { stateHash } = JSON.parse(await ok('snapshot', 'save', path('copies', 'a.snap'), '-o', 'json'));

    expect(before.code).to.equal(8);
    expect(before.stdout).to.contain('missing: no copy');
    expect(await ok('dr', 'check')).to.contain(stateHash);
  });

  it('the drill restores the newest copy, and says how long it took and how old the copy was', async () => {
    mkdirSync(path('scratch'));

    const told = await ok('dr', 'drill', path('copies'), '--dir', path('scratch'));

    process.stdout.write(`      ${told.split('\n')[0]}\n`);
    expect(told).to.match(/it took [\d.]+ s, and the copy was [\d.]+ s old\ncopy +\S+a\.snap/);
    expect(readdirSync(path('scratch'))).to.deep.equal([]);
    expect(await (await fetch(`${url(1)}/metrics`)).text()).to.match(/^quorate_dr_last_drill_timestamp_seconds [1-9]/m);
  });

  it('the drill fails if the newest copy is damaged, and the metrics show it', async () => {
    writeFileSync(path('copies', 'b.snap'), readFileSync(path('copies', 'a.snap')).subarray(0, 20));

    const { code, err } = await cli('dr', 'drill', path('copies'));

    expect(code, err).to.equal(8);
    expect(await (await fetch(`${url(1)}/metrics`)).text()).to.contain('\nquorate_dr_last_drill_failed 1');
  });

  it('switchover moves the leader and the voters, and loses nothing', async () => {
    const moved = JSON.parse(await ok('dr', 'switchover', '--to', 'b', '-o', 'json'));

    expect(moved.voters).to.have.members(['node-3', 'node-4']);
    expect(moved.voters).to.include(moved.leader);
    expect(await served(`${url(1)}/v1/kv/later`)).to.include({ value: 'v' });
  });

  it('promote refuses while the majority lives, also with --force', async () => {
    await kill(1);
    oldFence = await work(3, 'old');

    const { code, err } = await promote('--force', '--i-accept-that-acknowledged-work-may-be-lost');

    expect(code, err).to.equal(5);
    expect(err).to.contain('the majority is not lost');
  });

  it('promote takes more than half of the keys, and the new genesis shows it', async () => {
    await kill(2, 3, 4);
    const request = path('request.json');
    expect((await promote('--request', request)).code).to.equal(0);
    await ok('dr', 'sign', request, '--key', path('ann.key'));
    const early = await promote('--signed', request);
    await ok('dr', 'sign', request, '--key', path('bob.key'));

    const promoted = await promote('--signed', request);

    expect(early.code, early.err).to.equal(7);
    expect(promoted.out, promoted.err).to.match(/up to \d+ seconds of writes may be missing/);
    expect((await promote('--signed', request)).err).to.contain('carried out already');
    const genesis = readdirSync(dataDir(1)).find((name) => name.startsWith('genesis.')) ?? '';
    await ok('dr', 'verify', join(dataDir(1), genesis), '--genesis', path('cluster', 'genesis.json'));
  });

  it('an old majority that is shown the signatures takes no more writes and sends its clients on, also after a restart', async () => {
    // Node 4 can't write its record, as on a full disk.
    const obstacle = join(dataDir(4), 'superseded.json.new');
    mkdirSync(obstacle);
    start(3, 4);
    await until('the old majority', async () => (await put(3, 'lost'))?.['version']);

    start(1);

    const sentOn = (node: number) => until(`node ${node} to end`, async () => (await put(node, 'late'))?.['supersededBy']);
    await Promise.all([sentOn(3), sentOn(4), ready(1)]);
    rmSync(obstacle, { recursive: true });
    await until('the record of node 4', async () => existsSync(join(dataDir(4), 'superseded.json')) || undefined);
    const client = createClient({ endpoints: [url(3), url(1)] });
    expect((await client.kv.put('new', 'v').finally(() => client.close())).version).to.be.greaterThan(1e12);
    expect(await json(`${url(1)}/v1/kv/kept`)).to.include({ value: 'v' });
    expect(await work(1, 'new')).to.be.within(oldFence + 1e12, Number.MAX_SAFE_INTEGER);
    await kill(1, 3, 4);
    start(3);
    await sentOn(3);
    expect(await put(3, 'late')).to.nested.include({ status: 503, 'leader.http': url(1) });
    expect(existsSync(join(dataDir(3), 'store', 'db')), 'the old store is kept').to.equal(true);
  });
});
