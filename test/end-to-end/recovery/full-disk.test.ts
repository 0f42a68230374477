import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import * as z from 'zod';
import { createClient } from '../../../src/client/client.ts';
import { nodeId } from '../../../src/core/ids.ts';
import { uncertainLoss } from '../../../src/raft/rejoin-state.ts';
import { keepReserve, openNodeStore } from '../../../src/storage/node-store.ts';
import { run } from '../../support/processes/run.ts';
import { json, passing, post, served, until, untilSlowly } from '../../support/polling.ts';
import { executable } from '../../support/processes/executable.ts';
import { freePorts } from '../../support/processes/ports.ts';

const diskSchema = z.object({ disk: z.object({ freeBytes: z.number() }) });
const mounts: string[] = [];

function mount(path: string, megabytes: number): void {
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${megabytes}m`, 'quorate-test', path]);
  mounts.push(path);
}

function unmountAll(): void {
  for (const path of mounts.splice(0)) execFileSync('umount', ['--lazy', path]);
}

/** Three daemons, each with its store on a disk of its own. */
class SmallDisks {
  readonly #directory = mkdtempSync(join(tmpdir(), 'quorate-disks-'));
  readonly #children: ChildProcess[] = [];
  endpoints: readonly string[] = [];

  async start(megabytes: number): Promise<void> {
    const port = await freePorts(6);
    const cluster = join(this.#directory, 'cluster');
    const ports = ['--http-port', String(port), '--peer-port', String(port + 3)];
    const { code, err } = await run('cluster', 'init', '--dir', cluster, '--nodes', '3', ...ports);
    if (code !== 0) throw new Error(err);
    for (const name of ['node-1', 'node-2', 'node-3']) {
      const store = join(cluster, name, 'store');
      mkdirSync(store);
      mount(store, megabytes);
      this.#children.push(spawn(process.execPath, [executable, 'start', '--data-dir', join(cluster, name)], { stdio: 'ignore' }));
    }
    this.endpoints = [0, 1, 2].map((node) => `http://127.0.0.1:${port + node}`);
  }

  /** Gives a node (from 1) a disk of 600 MB, and waits until it has seen the room. */
  async enlarge(node: number): Promise<void> {
    execFileSync('mount', ['-o', 'remount,size=600m', join(this.#directory, 'cluster', `node-${node}`, 'store')]);
    await until(`node-${node} to have room`, async () => {
      const status = diskSchema.safeParse(await json(`${this.endpoints[node - 1]}/v1/status`));
      return status.success && status.data.disk.freeBytes > 256 * 2 ** 20 ? true : undefined;
    });
  }

  /** Another program leaves 60 MB of a node's disk, which is a little less than the node needs. */
  crowd(node: number): void {
    const store = join(this.#directory, 'cluster', `node-${node}`, 'store');
    const { bavail, bsize } = statfsSync(store);
    writeFileSync(join(store, 'other'), new Uint8Array(Math.max(0, bavail * bsize - 60 * 2 ** 20)));
  }

  /** Number of processes that have ended. */
  get ended(): number {
    return this.#children.filter(({ exitCode, signalCode }) => exitCode !== null || signalCode !== null).length;
  }

  stop(): void {
    for (const child of this.#children) child.kill('SIGKILL');
    unmountAll();
    rmSync(this.#directory, { recursive: true });
  }
}

function put(endpoint: string, key: string): ReturnType<typeof json> {
  const body = JSON.stringify({ value: 'x'.repeat(500_000) });
  return json(`${endpoint}/v1/kv/${key}`, { method: 'PUT', headers: { 'content-type': 'application/json' }, body });
}

/** What a stall or an election causes, whatever the disks hold. */

/** Writes keys until the node rejects one. */
async function fill(endpoint: string): Promise<{ readonly written: number; readonly refusal: Record<string, unknown> | undefined }> {
  await until('a leader', async () => ((await json(`${endpoint}/readyz`))?.['status'] === 'ok' ? true : undefined));
  for (let written = 0; written < 1000; written++) {
    const answer = await until('a write or a refusal', async () => {
      const told = await put(endpoint, `key-${written}`);
      return passing.has(told?.['code']) ? undefined : told;
    });
    if (answer['code'] !== undefined) return { written, refusal: answer };
  }
  return { written: 1000, refusal: undefined };
}

// The tests share one cluster, whose disks are enlarged one after the other.
describe('end to end: a full disk', function () {
  this.timeout(240_000);
  let disks: SmallDisks;
  before(async function () {
    disks = new SmallDisks();
    // Only root can mount.
    if (process.getuid?.() !== 0) return this.skip();
    await disks.start(256);
  });
  after(() => disks.stop());

  it('refuses new keys and says which node it is, reads and deletes, and takes keys again once there is room @soak', async () => {
    const [base = ''] = disks.endpoints;

    const { written, refusal } = await fill(base);

    // The disks of the two others may be full earlier, and a snapshot may free room. So the writes go on.
    expect(refusal?.['code']).to.be.oneOf(['overloaded', 'unavailable']);
    await until('the name of the node', async () =>
      /the disk of node-1 has \d+ MB free and needs \d+ MB/.test(String((await put(base, 'key-0'))?.['detail'])) ? true : undefined,
    );
    expect(written).to.be.greaterThan(10);
    expect(await served(`${base}/v1/kv/key-0`)).to.have.property('value');
    const deletions = Array.from({ length: written }, (_, number) => served(`${base}/v1/kv/key-${number}`, { method: 'DELETE' }));
    for (const answer of await Promise.all(deletions)) expect(answer).not.to.have.property('status', 429);
    await untilSlowly('room', async () => (await put(base, 'key-0'))?.['version']);
    expect(disks.ended).to.equal(0);
  });

  it('of most nodes is not filled by clients of the one that has room', async () => {
    await disks.enlarge(3);
    for (const node of [1, 2]) disks.crowd(node);
    const [, , base = ''] = disks.endpoints;

    const { refusal } = await fill(base);

    expect(refusal).to.include({ status: 429, code: 'overloaded' });
    expect(refusal?.['detail']).to.include('other nodes have no disk space');
    expect(disks.ended).to.equal(0);
  });

  it('of the leader ends no writes of clients that know the other nodes', async () => {
    await disks.enlarge(2);
    const [base = ''] = disks.endpoints;
    const { refusal } = await until('node-1 to hear of the room', async () => {
      const filled = await fill(base);
      return filled.refusal?.['code'] === 'overloaded' ? undefined : filled;
    });
    expect(refusal).to.include({ status: 503, code: 'unavailable' });
    await until('node-1 to lead', async () => {
      const { leader } = (await post(`${base}/v1/leader/transfer`, { to: 'node-1' })) ?? {};
      return leader === undefined ? undefined : true;
    });
    const client = createClient({ endpoints: disks.endpoints });

    for (let i = 0; i < 3; i++) await client.kv.put('k', String(i));

    client.close();
    expect(disks.ended).to.equal(0);
  });
});

describe('end to end: a store that is a mount', () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'quorate-mount-'));
  const store = join(dataDir, 'store');
  after(() => {
    unmountAll();
    rmSync(dataDir, { recursive: true });
  });

  it('is replaced in its place when it is damaged', async function () {
    if (process.getuid?.() !== 0) return this.skip();
    mkdirSync(store);
    mount(store, 100);
    const options = { dataDir, identity: { clusterId: 'c', nodeId: nodeId('n1') }, isAlone: false, nonce: () => 7 };
    for (const _ of [1, 2]) await (await openNodeStore(options)).store.close();
    rmSync(join(store, 'guard-0'));
    rmSync(join(store, 'guard-1'));

    const opened = await openNodeStore(options);
    await opened.store.close();

    expect(opened.state.hardState.rejoining).to.equal(7);
    expect(readdirSync(join(store, 'damaged'))).to.include('db');
  });
});

describe('end to end: a start on a full disk', () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'quorate-disk-'));
  after(() => {
    unmountAll();
    rmSync(dataDir, { recursive: true });
  });

  it('deletes damaged stores first and then the reserve', async function () {
    if (process.getuid?.() !== 0) return this.skip();
    mount(dataDir, 100);
    const options = { dataDir, identity: { clusterId: 'c', nodeId: nodeId('n1') }, isAlone: false, nonce: () => 1 };
    await (await openNodeStore(options)).store.close();
    await keepReserve(dataDir);
    mkdirSync(join(dataDir, 'store.damaged-1'));
    // Another program fills the disk.
    expect(() => writeFileSync(join(dataDir, 'other'), new Uint8Array(2 ** 27))).to.throw(/ENOSPC/);

    const { store, state } = await openNodeStore(options);
    await store.close();

    expect(state.hardState.rejoining, 'the same store').to.equal(uncertainLoss('maybe-new', 1));
    expect(readdirSync(dataDir)).to.have.members(['lock', 'other', 'started', 'store']);
    expect(readdirSync(join(dataDir, 'store'))).not.to.include('reserve');
  });
});

describe('end to end: `up` on a full disk', () => {
  let home: string;
  before(function () {
    if (process.getuid?.() !== 0) return this.skip();
    home = mkdtempSync(join(tmpdir(), 'quorate-home-'));
    mount(home, 1);
  });
  after(() => {
    unmountAll();
    if (process.getuid?.() === 0) rmSync(home, { recursive: true });
  });

  it('names the folder and the next step', async () => {
    expect(() => writeFileSync(join(home, 'other'), new Uint8Array(2 ** 21))).to.throw(/ENOSPC/);
    const port = await freePorts(2);

    const args = [executable, 'up', '--http-port', `${port}`, '--peer-port', `${port + 1}`];
    const { stderr } = spawnSync(process.execPath, args, { env: { HOME: home }, encoding: 'utf8' });

    expect(stderr).to.contain(`the disk of ${home}/.local/share/quorate`).and.contain('make room');
  });
});
