import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmod, chown, mkdir, mkdtemp, readFile, readdir, rename, rm, stat, symlink, truncate, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { createKey, initCluster, readGenesis } from '../../../daemon/node/genesis.ts';
import { onStopped } from '../../../daemon/node/new-cluster.ts';
import { readStoredLog } from '../../../src/node/disk/new-cluster.ts';
import { foundingConfiguration, type Genesis } from '../../../src/node/members/genesis.ts';
import type { Entry } from '../../../src/raft/messages.ts';
import type { Command } from '../../../src/state/commands.ts';
import type { ClusterState } from '../../../src/state/state.ts';
import { lockDirectory, openLevelStore } from '../../../src/storage/level-store.ts';
import { loadIdentity } from '../../../src/transport/identity.ts';
import { encodeEntry, encodeSessionCommand } from '../../../src/wire/commands.ts';
import { encodeGuarded } from '../../../src/wire/guarded.ts';
import { encodeSnapshot } from '../../../src/wire/snapshot.ts';
import { run } from '../../support/processes/run.ts';
import { startTs, submission, t1 } from '../../support/state/log.ts';
import { Electorate } from '../../support/votes/electorate.ts';

const accepted = '--i-accept-that-acknowledged-work-may-be-lost';
const noEntries: readonly Entry[] = [];

/** The stopped first node of a cluster, whose store holds a log that the test writes. */
class StoppedNode {
  readonly dataDir: string;
  readonly genesis: Genesis;
  readonly members: Electorate;

  private constructor(dataDir: string, genesis: Genesis, members: Electorate) {
    this.dataDir = dataDir;
    this.genesis = genesis;
    this.members = members;
  }

  static async in(directory: string, nodes: number): Promise<StoppedNode> {
    const genesis = await initCluster({ nodes, directory, httpPort: 8700, peerPort: 8750 });
    const seeds = await Promise.all(
      genesis.members.map(async ({ name }) => {
        const key = Buffer.from(await readFile(join(directory, name, 'key'), 'utf8'), 'base64');
        return loadIdentity(key).privateKey.raw.slice(0, 32);
      }),
    );
    return new StoppedNode(join(directory, 'node-1'), genesis, new Electorate(nodes, { cluster: genesis.clusterId, seeds }));
  }

  async write(entries: readonly Entry[], { currentTerm = 1, rejoining = 0, later = noEntries } = {}): Promise<void> {
    const { clusterId, members } = this.genesis;
    const [{ nodeId } = { nodeId: undefined }] = members;
    if (nodeId === undefined) throw new Error('the cluster has a node');
    const directory = join(this.dataDir, 'store');
    const { store } = await openLevelStore({ directory, identity: { clusterId, nodeId }, rejoining });
    const hardState = { currentTerm, votedFor: undefined, commitIndex: entries.length, rejoining };
    await new Promise<void>((resolve, reject) => {
      store.save({ hardState, entries }, (error) => (error === undefined ? resolve() : reject(error)));
    });
    if (later.length > 0) {
      await promisify(store.save.bind(store))({ entries: later });
      // The old log is deleted once its table is in the list of files.
      while ((await readdir(join(directory, 'db'))).filter((name) => name.endsWith('.log')).length > 1) await setTimeout(5);
    }
    await store.close();
  }

  /** Saves a snapshot up to `index`, and discards the log up to `compacted`. */
  async snapshot(index: number, compacted: number): Promise<void> {
    const { clusterId, members } = this.genesis;
    const [{ nodeId } = { nodeId: undefined }] = members;
    if (nodeId === undefined) throw new Error('the cluster has a node');
    const directory = join(this.dataDir, 'store');
    const { state } = await readStoredLog({ dataDir: this.dataDir, genesis: this.genesis, nodeId });
    const { store } = await openLevelStore({ directory, identity: { clusterId, nodeId } });
    const meta = { index, term: 1, configuration: foundingConfiguration(this.genesis), chain: new Uint8Array(32) };
    await promisify(store.saveSnapshot.bind(store))(meta, encodeSnapshot(state.snapshot(), 20));
    if (compacted > 0) await promisify(store.compact.bind(store))(compacted, 1);
    await store.close();
  }

  /** Saves such a snapshot, and then cuts its file short. */
  async damageSnapshot(index: number, compacted: number): Promise<void> {
    await this.snapshot(index, compacted);
    const directory = join(this.dataDir, 'store', 'snapshots');
    for (const name of await readdir(directory)) await truncate(join(directory, name), 50);
  }

  /** The state and term with which the node of the new cluster begins. */
  async recovered(): Promise<{ readonly state: ClusterState; readonly term: number; readonly genesis: Genesis }> {
    const [, name = ''] = /^genesis = "(.*)"$/m.exec(await readFile(join(this.dataDir, 'node.toml'), 'utf8')) ?? [];
    const genesis = await readGenesis(join(this.dataDir, name));
    const [{ nodeId } = { nodeId: undefined }] = genesis.members;
    if (nodeId === undefined) throw new Error('the new cluster has a node');
    return { genesis, ...(await readStoredLog({ dataDir: this.dataDir, genesis, nodeId })) };
  }
}

function commandAt(index: number, command: Command, term = 1): Entry {
  const session = { session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command };
  return { index, term, count: 1, kind: 'command', data: encodeEntry(startTs, [encodeSessionCommand(session)]) };
}

/** Runs a recovery that ends early, because a directory lies where it writes a file. */
async function interrupted({ dataDir }: StoppedNode, file: string): Promise<void> {
  await mkdir(join(dataDir, file));
  expect((await run('dr', 'promote', '--data-dir', dataDir, accepted)).code).not.to.equal(0);
  await rm(join(dataDir, file), { recursive: true });
}

describe('daemon: recover @slow', () => {
  it('asks for consent only if there is a node', async () => {
    const { code, err } = await run('dr', 'promote', '--data-dir', 'no-such-directory');

    expect(code).to.equal(1);
    expect(err).to.match(/^quorate: dr promote: no-such-directory\/node.toml can't be read: .*name the data directory of a node\n$/);
  });

  let directory: string;
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'quorate-recover-'));
  });
  afterEach(() => rm(directory, { recursive: true }));

  it('takes over what the members decided: a task that they ended by vote stays ended, and a secret that they unlocked is locked', async () => {
    const node = await StoppedNode.in(directory, 4);
    const guarded = (index: number, kind: string, subject: string, payload = ''): Entry => {
      const action = { kind, subject, payload };
      const data = encodeGuarded({ ts: startTs, certificate: node.members.approval(action), ...action });
      return { index, term: 1, count: 1, kind: 'guarded', data };
    };
    await node.write([
      commandAt(1, submission()),
      commandAt(2, { op: 'PutSecret', name: 'db', value: 'hush' }),
      guarded(3, 'force', `end-task:${t1}`),
      guarded(4, 'secret-unlock', 'secret:db', '{"version":2}'),
    ]);

    const { code, err } = await run('dr', 'promote', '--data-dir', node.dataDir, accepted);

    expect(code, err).to.equal(0);
    const { state } = await node.recovered();
    expect(state.tasks.get(t1)?.state).to.equal('cancelled');
    expect(state.secrets.get('db')).to.deep.include({ value: 'hush', unlockedUntilTs: undefined });
  });

  for (const list of ['missing', 'empty', 'old', 'old and has another address'])
    it(`asks a member that only the log knows, if the list of members is ${list}`, async () => {
      const node = await StoppedNode.in(directory, 1);
      const { clusterId, members } = node.genesis;
      const nodeId = await createKey(join(directory, 'joined'));
      const standing = { clusterId, promotions: [], node: { nodeId, logEnd: { term: 1, index: 9 }, isWhole: true, leaderMs: 0 } };
      const joined = createServer((_request, response) => response.end(JSON.stringify(standing)));
      await once(joined.listen(0, '127.0.0.1'), 'listening');
      const http = `http://127.0.0.1:${(joined.address() as AddressInfo).port}`;
      await node.write([commandAt(1, { op: 'PutMember', member: { nodeId, name: 'joined', http, peer: '127.0.0.1:1', promote: true } })]);
      const moved = list.endsWith('address') ? [{ nodeId, name: 'joined', http: 'http://127.0.0.1:1', peer: '127.0.0.1:1' }] : [];
      const old = JSON.stringify({ index: 0, members: [...members, ...moved].map((one) => ({ ...one, voter: one.nodeId !== nodeId })) });
      if (list !== 'missing') await writeFile(join(node.dataDir, 'peers.json'), list === 'empty' ? '' : old);

      const { err } = await run('dr', 'promote', '--data-dir', node.dataDir, accepted).finally(() => joined.close());

      expect(err).to.contain('joined had a leader');
    });

  it('begins at a small term, however high that of the old cluster was', async () => {
    const node = await StoppedNode.in(directory, 3);
    await node.write([commandAt(1, submission())], { currentTerm: Number.MAX_SAFE_INTEGER });

    await run('dr', 'promote', '--data-dir', node.dataDir, accepted);

    expect((await node.recovered()).term).to.equal(1);
  });

  it('has the address to which the node has moved since the founding', async () => {
    const node = await StoppedNode.in(directory, 3);
    await node.write([commandAt(1, submission())]);
    const moved = node.genesis.members.map((member) => ({ ...member, http: 'http://10.0.0.1:7401', voter: true }));
    await writeFile(join(node.dataDir, 'peers.json'), JSON.stringify({ index: 1, members: moved }));

    await run('dr', 'promote', '--data-dir', node.dataDir, accepted);

    expect((await node.recovered()).genesis.members[0]?.http).to.equal('http://10.0.0.1:7401');
  });

  it('takes no address that is none, which a dishonest member may have given to the node', async () => {
    const node = await StoppedNode.in(directory, 3);
    await node.write([commandAt(1, submission())]);
    const members = node.genesis.members.map((member) => ({ ...member, http: '', voter: true }));
    await writeFile(join(node.dataDir, 'peers.json'), JSON.stringify({ index: 1, members }));

    await run('dr', 'promote', '--data-dir', node.dataDir, accepted);

    expect((await node.recovered()).genesis.members).to.deep.equal(node.genesis.members.slice(0, 1));
  });

  it('knows a node that joined by its log, if the list of members is lost', async () => {
    const node = await StoppedNode.in(directory, 3);
    const [own, ...others] = node.genesis.members;
    if (own === undefined) throw new Error('the cluster has a node');
    await node.write([commandAt(1, { op: 'PutMember', member: { ...own, name: 'joined', promote: true } })]);
    await writeFile(join(directory, 'genesis.json'), JSON.stringify({ ...node.genesis, members: others }));
    await writeFile(join(node.dataDir, 'peers.json'), '{"ind');

    const { code, err } = await run('dr', 'promote', '--data-dir', node.dataDir, accepted);

    expect(code, err).to.equal(0);
    expect((await node.recovered()).genesis.members).to.deep.equal([{ ...own, name: 'joined' }]);
  });

  it('says how clients get in again, whose tokens are lost', async () => {
    const node = await StoppedNode.in(directory, 3);
    await node.write([commandAt(1, submission())]);
    const settings = join(node.dataDir, 'node.toml');
    await writeFile(settings, (await readFile(settings, 'utf8')).replace('auth = "none"', 'auth = "token"'));

    const { err } = await run('dr', 'promote', '--data-dir', node.dataDir, accepted);

    expect(err).to.contain(`quorate token create --can admin --ttl 30d --data-dir ${node.dataDir}`);
  });

  it('keeps the guard of the members, and says so', async () => {
    for (const [nodes, isGuarded] of [
      [4, true],
      [3, false],
    ] as const) {
      const node = await StoppedNode.in(join(directory, String(nodes)), nodes);
      await node.write([commandAt(1, submission())]);

      const { err } = await run('dr', 'promote', '--data-dir', node.dataDir, accepted);

      expect((await node.recovered()).genesis.votes).to.deep.equal({ guardMembership: isGuarded });
      expect(err).to.contain(`changes of the voters need ${isGuarded ? 'a certificate' : 'no certificate'}`);
    }
  });

  it('accepts a node that lost its disk and was being repaired, and says how far its log goes', async () => {
    const node = await StoppedNode.in(directory, 3);
    await node.write([commandAt(1, submission()), commandAt(2, { op: 'Tick' }, 2)], { currentTerm: 2, rejoining: 77 });

    const looked = await run('dr', 'promote', '--data-dir', node.dataDir, '--dry-run', '-o', 'json');
    const recovered = await run('dr', 'promote', '--data-dir', node.dataDir, accepted);

    expect(JSON.parse(looked.out)).to.deep.equal({ index: 2, term: 2, isIncomplete: true });
    expect(recovered.code, recovered.err).to.equal(0);
    expect(recovered.err).to.contain('ends in term 2 at index 2').and.contain('had lost its disk');
    expect((await node.recovered()).state.tasks.get(t1)?.state).to.equal('pending');
  });

  it('saves the intact part of a damaged store, also what only the guard has, and says that it is damaged', async () => {
    const node = await StoppedNode.in(directory, 3);
    await node.write([commandAt(1, submission())]);
    await node.write([commandAt(2, { op: 'Tick' })]);
    const database = join(node.dataDir, 'store', 'db');
    for (const name of await readdir(database)) if (name.endsWith('.log')) await truncate(join(database, name), 3);

    const { code, err } = await run('dr', 'promote', '--data-dir', node.dataDir, accepted);

    expect(code, err).to.equal(0);
    expect(err).to.match(/ends in term 1 at index 2; .* is damaged \(.*\), and this is its intact part/);
    expect((await node.recovered()).state.tasks.get(t1)?.state).to.equal('pending');
  });

  it("loses no table when LevelDB's list of files has lost its end", async () => {
    const node = await StoppedNode.in(directory, 1);
    const value = 'x'.repeat(60_000);
    // More than the write buffer holds, so that the next write moves it to a table.
    const entries = Array.from({ length: 20 }, (_, i) => commandAt(i + 1, { op: 'PutSecret', name: `s${i}`, value }));
    await node.write(entries, { later: [commandAt(21, submission())] });
    const database = join(node.dataDir, 'store', 'db');
    const list = join(database, (await readFile(join(database, 'CURRENT'), 'utf8')).trimEnd());
    await truncate(list, (await stat(list)).size - 3);

    const { code, err } = await run('dr', 'promote', '--data-dir', node.dataDir, accepted);

    expect(code, err).to.equal(0);
    expect(err).to.contain('ends in term 1 at index 21');
  });

  it('needs no snapshot while the log begins at its first entry', async () => {
    const node = await StoppedNode.in(directory, 1);
    await node.write([commandAt(1, submission()), commandAt(2, { op: 'Tick' })]);
    await node.damageSnapshot(1, 0);

    const { code, err } = await run('dr', 'promote', '--data-dir', node.dataDir, accepted);

    expect(code, err).to.equal(0);
    expect(err).to.contain('ends in term 1 at index 2');
    expect((await node.recovered()).state.tasks.get(t1)?.state).to.equal('pending');
  });

  for (const [what, lost] of [
    ['tables and logs are', /\.(ldb|log)$/],
    ['directory is', /^db$/],
  ] as const)
    it(`takes the file of the snapshot alone if the database's ${what} lost`, async () => {
      const node = await StoppedNode.in(directory, 1);
      await node.write([commandAt(1, submission()), commandAt(2, { op: 'Tick' })]);
      await node.snapshot(2, 2);
      // Takes the record of the snapshot out of the guard.
      await node.write([commandAt(3, { op: 'Tick' })]);
      const store = join(node.dataDir, 'store');
      for (const name of await readdir(store, { recursive: true })) if (lost.test(name)) await rm(join(store, name), { recursive: true });

      const { code, err } = await run('dr', 'promote', '--data-dir', node.dataDir, accepted);

      expect(code, err).to.equal(0);
      expect(err).to.contain('at index 2').and.contain('only its snapshot can be used');
      expect((await node.recovered()).state.tasks.get(t1)?.state).to.equal('pending');
    });

  it("deletes no file of the operator's whose name begins like that of its new store", async () => {
    const node = await StoppedNode.in(directory, 1);
    await node.write([commandAt(1, submission())]);
    // A date looks like the beginning of a cluster's id.
    const files = ['recovered.snap', 'recovered.20260101'];
    const folder = 'recovered.20260102';
    await mkdir(join(node.dataDir, folder));
    for (const name of [...files, join(folder, 'copy.snap')]) await writeFile(join(node.dataDir, name), '');

    expect((await run('dr', 'promote', '--data-dir', node.dataDir, accepted)).code).to.equal(0);

    expect(await readdir(node.dataDir)).to.include.members([...files, folder]);
  });

  it('names the file of a damaged key, and what to do', async () => {
    const node = await StoppedNode.in(directory, 1);
    await writeFile(join(node.dataDir, 'key'), 'CAES');

    const { code, err } = await run('dr', 'promote', '--data-dir', node.dataDir, accepted);

    expect(code).to.equal(1);
    expect(err).to.contain(`${join(node.dataDir, 'key')} can't be read`);
    expect(err).to.contain('restore the key from a copy');
  });

  it('says what is left to do if nothing of a store can be used', async () => {
    const node = await StoppedNode.in(directory, 1);
    await node.write([commandAt(1, submission()), commandAt(2, { op: 'Tick' })]);
    await node.damageSnapshot(1, 1);

    const { code, err } = await run('dr', 'promote', '--data-dir', node.dataDir, accepted);

    expect(code).to.equal(1);
    expect(err).to.contain('snapshot is missing or corrupt').and.contain('recover another node, or restore a snapshot file');
  });

  it('says where the rest may be when a start has moved the damaged store aside', async () => {
    const node = await StoppedNode.in(directory, 3);
    await mkdir(join(node.dataDir, 'store.damaged-1'));

    const { err } = await run('dr', 'promote', '--data-dir', node.dataDir, accepted);
    await node.write([commandAt(1, submission())], { currentTerm: 1, rejoining: 77 });
    const looked = await run('dr', 'promote', '--data-dir', node.dataDir, '--dry-run');

    expect(err).to.contain('is empty').and.contain('rename store.damaged-1 to store');
    expect(looked.out, 'it compares nodes').to.contain('at index 1').and.contain('store.damaged-1 may have more');
  });

  it('also says where the rest may be if the store is a volume, which holds the damaged one', async () => {
    const node = await StoppedNode.in(directory, 3);
    await node.write([], { currentTerm: 1, rejoining: 77 });
    await mkdir(join(node.dataDir, 'store', 'damaged'));

    const looked = await run('dr', 'promote', '--data-dir', node.dataDir, '--dry-run');
    const { err } = await run('dr', 'promote', '--data-dir', node.dataDir, accepted);

    expect(looked.out).to.contain('store/damaged may have more');
    expect(err).to.contain('is empty').and.contain('move the files of store/damaged into store');
  });

  for (const place of ['store/damaged.moving', 'store/repaired', 'store.repaired']) {
    it(`refuses a store whose database an interrupted start has left in ${place}`, async () => {
      const node = await StoppedNode.in(directory, 3);
      await node.write([commandAt(1, submission())]);
      await mkdir(join(node.dataDir, place));
      await rename(join(node.dataDir, 'store', 'db'), join(node.dataDir, place, 'db'));

      for (const flag of ['--dry-run', accepted])
        expect((await run('dr', 'promote', '--data-dir', node.dataDir, flag)).err).to.contain('start the node once');
    });
  }

  it('refuses a node without a store, which must not pass for a new one afterwards', async () => {
    const node = await StoppedNode.in(directory, 3);

    const { code, err } = await run('dr', 'promote', '--data-dir', node.dataDir, accepted);

    expect(code).to.equal(1);
    expect(err).to.contain('is empty');
    const looked = await run('dr', 'promote', '--data-dir', node.dataDir, '--dry-run', '-o', 'json');
    expect(JSON.parse(looked.out)).to.include({ index: 0, isIncomplete: true });
  });

  it('names the way out when it was interrupted and the node is started', async () => {
    const node = await StoppedNode.in(directory, 3);
    await node.write([commandAt(1, submission())]);
    await interrupted(node, 'started');
    await writeFile(join(node.dataDir, 'started'), '1 1\n');

    const { code, err } = await run('start', '--data-dir', node.dataDir, '--http-port', '0');

    expect(code).to.equal(1);
    expect(err).to.contain('was interrupted').and.contain(`quorate dr promote --data-dir ${node.dataDir}`);
    expect((await run('dr', 'promote', '--data-dir', node.dataDir, accepted)).code).to.equal(0);
    expect((await node.recovered()).state.tasks.get(t1)?.state).to.equal('pending');
  });

  it('names no end of the log while an interrupted run has moved the old store away', async () => {
    const node = await StoppedNode.in(directory, 3);
    await node.write([commandAt(1, submission())]);
    await interrupted(node, 'started');
    await rename(join(node.dataDir, 'store', 'db'), join(directory, 'db'));

    const { code, err } = await run('dr', 'promote', '--data-dir', node.dataDir, '--dry-run');

    expect(code).to.equal(1);
    expect(err).to.contain('was interrupted');
  });

  it('is named by doctor when it was interrupted', async () => {
    const node = await StoppedNode.in(directory, 3);
    await node.write([commandAt(1, submission())]);
    await interrupted(node, 'started');

    const { err } = await run('doctor', '--data-dir', node.dataDir, '--endpoints', 'http://127.0.0.1:1');

    expect(err).to.contain('was interrupted');
  });

  it('leaves the stores alone while another process uses the data directory, also to complete an interrupted run', async () => {
    const node = await StoppedNode.in(directory, 3);
    await node.write([commandAt(1, submission())]);
    await interrupted(node, 'started');
    const release = await lockDirectory(node.dataDir);

    const { code, err } = await run('dr', 'promote', '--data-dir', node.dataDir, accepted);

    await release();
    expect(code).to.equal(1);
    expect(err).to.contain('is in use by another process');
    expect((await run('dr', 'promote', '--data-dir', node.dataDir, accepted)).code).to.equal(0);
  });

  it('notices a process that has the store open and is silent, also without the lock of the data directory', async () => {
    const node = await StoppedNode.in(directory, 3);
    await node.write([commandAt(1, submission())]);
    const hold = `new (require('level').Level)(process.argv[1]).open().then(() => console.log(process.stdin.resume().fd))`;
    const holder = spawn(process.execPath, ['-e', hold, join(node.dataDir, 'store', 'db')]);
    await once(holder.stdout, 'data');

    const { err } = await run('dr', 'promote', '--data-dir', node.dataDir, accepted, '--force');

    holder.kill();
    await once(holder, 'exit');
    expect(err).to.contain('is in use by another process');
    expect((await run('dr', 'promote', '--data-dir', node.dataDir, accepted)).code).to.equal(0);
  });

  it('begins again when the second recovery of a node was interrupted early', async () => {
    const node = await StoppedNode.in(directory, 3);
    await node.write([commandAt(1, submission())]);
    await run('dr', 'promote', '--data-dir', node.dataDir, accepted);
    const { clusterId } = (await node.recovered()).genesis;
    await interrupted(node, 'node.toml.new');

    const { code, out } = await run('dr', 'promote', '--data-dir', node.dataDir, accepted, '-o', 'json');

    expect(code).to.equal(0);
    expect(JSON.parse(out).clusterId).not.to.equal(clusterId);
    expect((await node.recovered()).state.tasks.get(t1)?.state).to.equal('pending');
  });

  it('replaces a store that is a volume of its own, and keeps the old one on it', async function () {
    const node = await StoppedNode.in(directory, 3);
    const store = join(node.dataDir, 'store');
    const volume = join(directory, 'volume');
    for (const path of [store, volume]) await mkdir(path);
    if (spawnSync('mount', ['--bind', volume, store]).status !== 0) this.skip();
    try {
      await node.write([commandAt(1, submission())]);

      const { code, err } = await run('dr', 'promote', '--data-dir', node.dataDir, accepted);

      expect(code, err).to.equal(0);
      expect((await node.recovered()).state.tasks.get(t1)?.state).to.equal('pending');
      expect(await readdir(volume)).to.have.members(['db', 'guard-0', 'guard-1', 'snapshots', 'store.before-recovery-1']);
      expect(await readdir(join(volume, 'store.before-recovery-1'))).to.have.members(['db', 'guard-0', 'guard-1', 'snapshots']);
    } finally {
      spawnSync('umount', [store]);
    }
  });

  it('continues after the files that it had exchanged when it was interrupted', async () => {
    const node = await StoppedNode.in(directory, 3);
    await node.write([commandAt(1, submission())]);
    await interrupted(node, 'started');
    const aside = join(node.dataDir, (await readdir(node.dataDir)).find((name) => name.startsWith('recovered.')) ?? '');
    await mkdir(join(aside, 'old'));
    for (const name of ['db', 'guard-0']) await rename(join(node.dataDir, 'store', name), join(aside, 'old', name));
    await rename(join(aside, 'store', 'db'), join(node.dataDir, 'store', 'db'));

    const { code, out } = await run('dr', 'promote', '--data-dir', node.dataDir, accepted, '-o', 'json');

    expect(code).to.equal(0);
    expect((await node.recovered()).state.tasks.get(t1)?.state).to.equal('pending');
    expect(await readdir(JSON.parse(out).kept)).to.have.members(['db', 'guard-0', 'guard-1', 'snapshots']);
  });

  it('leaves nothing to root that the owner of the data directory could not open', async function () {
    if (process.getuid?.() !== 0) this.skip();
    const node = await StoppedNode.in(directory, 3);
    await node.write([commandAt(1, submission())]);
    await chown(node.dataDir, 65_534, 65_534);

    await run('dr', 'promote', '--data-dir', node.dataDir, accepted);

    const paths = await readdir(node.dataDir, { recursive: true });
    const owners = await Promise.all(paths.map(async (path) => (await stat(join(node.dataDir, path))).uid));
    expect(new Set(owners)).to.deep.equal(new Set([65_534]));
  });

  it('gives the owner a store on another disk, but nothing else that a link in the data directory leads to', async function () {
    if (process.getuid?.() !== 0) this.skip();
    const dataDir = join(directory, 'a');
    const other = join(directory, 'b');
    const disk = join(directory, 'disk');
    const foreign = join(directory, 'etc');
    for (const path of [dataDir, other, disk, foreign]) await mkdir(path);
    for (const path of [dataDir, other, disk]) await chown(path, 65_534, 65_534);
    for (const path of [disk, foreign]) await writeFile(join(path, 'file'), '');
    await symlink(disk, join(dataDir, 'store'));
    await symlink(foreign, join(dataDir, 'link'));
    await symlink(foreign, join(other, 'store'));

    await Promise.allSettled([dataDir, other].map((path) => onStopped(path, () => Promise.resolve())));

    expect((await stat(join(disk, 'file'))).uid).to.equal(65_534);
    for (const path of [foreign, join(foreign, 'file')]) expect((await stat(path)).uid).to.equal(0);
  });

  it('gives the owner a store on a disk of root that its group may write', async function () {
    if (process.getuid?.() !== 0) this.skip();
    const disk = join(directory, 'disk');
    const dataDir = join(directory, 'a');
    for (const path of [dataDir, disk]) await mkdir(path);
    await chown(dataDir, 65_534, 65_534);
    await chown(disk, 0, 65_534);
    await chmod(disk, 0o770);
    await symlink(disk, join(dataDir, 'store'));

    await onStopped(dataDir, () => writeFile(join(disk, 'file'), ''));

    expect((await stat(join(disk, 'file'))).uid).to.equal(65_534);
  });

  it('gives the owner nothing that root has kept in a shared directory to which its store leads', async function () {
    if (process.getuid?.() !== 0) this.skip();
    const shared = join(directory, 'shared');
    const dataDir = join(directory, 'a');
    for (const path of [dataDir, shared, join(shared, 'private'), join(shared, 'db')]) await mkdir(path, { mode: 0o700 });
    await writeFile(join(shared, 'private', 'key'), 'secret', { mode: 0o600 });
    await chown(dataDir, 65_534, 65_534);
    await chown(shared, 0, 65_534);
    await chmod(shared, 0o775);
    await symlink(shared, join(dataDir, 'store'));

    await onStopped(dataDir, () => rename(join(shared, 'db'), join(dataDir, 'old')));

    for (const path of [join(shared, 'private'), join(shared, 'private', 'key'), join(dataDir, 'old')])
      expect((await stat(path)).uid, path).to.equal(0);
  });

  for (const link of ['store', 'lock', 'ASIDE/store', 'ASIDE/old', 'ASIDE/started'])
    it(`touches no file of root to which the owner's link ${link} leads`, async function () {
      if (process.getuid?.() !== 0) this.skip();
      const { dataDir, genesis } = await StoppedNode.in(directory, 1);
      const foreign = join(directory, 'etc');
      const aside = `recovered.${genesis.clusterId.slice(0, 8)}`;
      for (const path of [foreign, join(dataDir, 'store'), join(dataDir, aside, 'store')]) await mkdir(path, { recursive: true });
      for (const name of ['store/shadow', `${aside}/store/shadow`, `${aside}/started`]) await writeFile(join(dataDir, name), 'own');
      await writeFile(join(foreign, 'shadow'), 'secret');
      const path = join(dataDir, link.replace('ASIDE', aside));
      await rm(path, { recursive: true, force: true });
      await symlink(link.endsWith('started') ? join(foreign, 'shadow') : foreign, path);
      await chown(dataDir, 65_534, 65_534);

      const { err } = await run('dr', 'promote', '--data-dir', dataDir, accepted);

      expect(await readdir(foreign)).to.deep.equal(['shadow']);
      expect(await readFile(join(foreign, 'shadow'), 'utf8')).to.equal('secret');
      expect(await readFile(join(dataDir, 'started'), 'utf8').catch(() => '')).to.equal('');
      expect(err).to.contain(`${path} is a link`);
    });

  it('gives the owner the new files although the volume has a read-only directory of its file server', async function () {
    const snapshots = join(directory, '.snapshot');
    const file = join(directory, 'store', 'file');
    for (const path of [snapshots, join(directory, 'store')]) await mkdir(path);
    if (spawnSync('mount', ['--bind', '-o', 'ro', snapshots, snapshots]).status !== 0) this.skip();
    try {
      await chown(directory, 65_534, 65_534);

      await onStopped(directory, () => writeFile(file, ''));

      expect((await stat(file)).uid).to.equal(65_534);
    } finally {
      spawnSync('umount', [snapshots]);
    }
  });

  it('leaves nothing to root after a restore either', async function () {
    if (process.getuid?.() !== 0) this.skip();
    const dataDir = join(directory, 'restored');
    await mkdir(dataDir);
    await chown(dataDir, 65_534, 65_534);

    const { code } = await run('snapshot', 'restore', 'test/fixtures/releases/0.1.0/snapshot', '--data-dir', dataDir);

    const paths = await readdir(dataDir, { recursive: true });
    const owners = await Promise.all(paths.map(async (path) => (await stat(join(dataDir, path))).uid));
    expect(code).to.equal(0);
    expect(new Set(owners)).to.deep.equal(new Set([65_534]));
  });

  it('says that the disk is read-only, also to root', async function () {
    const node = await StoppedNode.in(directory, 3);
    await node.write([commandAt(1, submission())]);
    if (spawnSync('mount', ['--bind', node.dataDir, node.dataDir]).status !== 0) this.skip();
    try {
      spawnSync('mount', ['-o', 'remount,ro,bind', node.dataDir]);

      const { code, err } = await run('dr', 'promote', '--data-dir', node.dataDir, '--dry-run');

      expect(code).to.equal(1);
      expect(err).to.contain("can't be opened").and.contain('writable for this user');
    } finally {
      spawnSync('umount', [node.dataDir]);
    }
  });
});
