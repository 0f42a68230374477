import { spawnSync } from 'node:child_process';
import { cp, lchown, mkdir, mkdtemp, open, readdir, readFile, realpath, rename, rm, symlink, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { isCertainLoss, uncertainLoss } from '../../src/raft/rejoin-state.ts';
import { filesIn, writeDurably } from '../../src/storage/files.ts';
import { isFailedWrite, openLevelStore } from '../../src/storage/level-store.ts';
import { countDamagedStores, openNodeStore, openToRead } from '../../src/storage/node-store.ts';
import { promiseOf } from '../../src/storage/routine.ts';
import { markAsOlderCopy } from '../../src/storage/start-files.ts';
import { StorageError } from '../../src/storage/storage-error.ts';
import { entry, identity, n1, noise, save, settled } from '../support/storage.ts';

describe('storage: the store of a node @slow', function () {
  this.timeout(30_000);
  let dataDir: string;
  let drawn: number;
  beforeEach(async () => {
    drawn = 0;
    dataDir = await mkdtemp(join(tmpdir(), 'quorate-'));
  });
  afterEach(() => rm(dataDir, { recursive: true }));

  const warnings: string[] = [];
  const logger = { debug() {}, info() {}, warn: (_fields: object, message: string) => void warnings.push(message), error() {} };
  const openOnce = (isAlone = false) => openNodeStore({ dataDir, identity, isAlone, nonce: () => 100 + ++drawn, logger });

  /** Opens the store, votes, appends an entry and closes it. By its vote, a node that may be new is new. */
  async function live(isAlone = false): Promise<void> {
    const { store, state } = await openOnce(isAlone);
    const index = (state.entries.at(-1)?.index ?? 0) + 1;
    const rejoining = isCertainLoss(state.hardState.rejoining) ? state.hardState.rejoining : 0;
    await save(store, { hardState: { currentTerm: 1, votedFor: n1, commitIndex: 0, rejoining }, entries: [entry(index)] });
    await store.close();
  }

  async function cutShort(names: RegExp): Promise<void> {
    for (const name of await readdir(join(dataDir, 'store', 'db')))
      if (names.test(name)) await truncate(join(dataDir, 'store', 'db', name), 3);
  }

  /** Changes a byte of a table's data. */
  async function flipIn(bytes: Uint8Array): Promise<void> {
    for (const name of await readdir(join(dataDir, 'store', 'db'))) {
      const path = join(dataDir, 'store', 'db', name);
      const contents = name.endsWith('.ldb') ? await readFile(path) : Buffer.alloc(0);
      const at = contents.indexOf(bytes);
      if (at < 0) continue;
      contents[at] = (contents[at] ?? 0) ^ 1;
      await writeFile(path, contents);
    }
  }

  /** Drops all data written since the last opening. */
  const damage = (): Promise<void> => cutShort(/\.log$/);

  it('may be new without a trace of an earlier one, and is on the only voter', async () => {
    const { store, state } = await openOnce();
    await store.close();
    await rm(dataDir, { recursive: true });
    await mkdir(dataDir);
    const alone = await openOnce(true);
    await alone.store.close();

    expect(state.hardState.rejoining).to.equal(uncertainLoss('maybe-new', 101));
    expect(alone.state.hardState.rejoining).to.equal(0);
  });

  /** Lets each read and write of a file of the database fail with EIO. */
  async function breakFile(name: string): Promise<void> {
    await rm(join(dataDir, 'store', 'db', name), { force: true });
    await symlink('/proc/self/mem', join(dataDir, 'store', 'db', name));
  }

  it('stays in its place if the disk fails a write of the start', async function () {
    if (process.platform !== 'linux') this.skip();
    await live();
    // The table that LevelDB makes of its log.
    await breakFile('000005.ldb');

    const failure = await openOnce().then(({ store }) => store.close(), String);
    const { store, state } = await openOnce();
    await store.close();

    expect(failure).to.contain('check that the disk works');
    expect(state.entries).to.have.length(1);
    expect(await readdir(dataDir)).not.to.include('store.damaged-1');
  });

  it('takes a deletion that the disk fails for a failed write, which says nothing against a rebuilt copy', () => {
    for (const syscall of ['unlink', 'rmdir'])
      expect(isFailedWrite(Object.assign(new Error('EIO'), { code: 'EIO', syscall }))).to.equal(true);
  });

  it('loses nothing if LevelDB once fails to read its log', async () => {
    await live();
    const directory = join(dataDir, 'store');
    const log = await open(join(directory, 'db', '000003.log'), 'r+');
    const intact = await log.readFile();
    await log.write(new Uint8Array(intact.length), 0, intact.length, 0);
    const failure = await openLevelStore({ directory, identity }).catch(String);
    await log.write(intact, 0, intact.length, 0);
    await log.close();

    const { store, state } = await openOnce();
    await store.close();

    expect(failure).to.contain('is damaged');
    expect(state.entries).to.have.length(1);
    expect(state.hardState).to.include({ votedFor: n1, rejoining: 0 });
    expect((await readdir(join(directory, 'db'))).filter((name) => name.endsWith('.log'))).to.have.length(1);
  });

  it('keeps its store and its vote if a digit in its marker has changed', async () => {
    await live();
    const marker = join(dataDir, 'started');
    await writeFile(marker, (await readFile(marker, 'utf8')).replace('1', '3'));

    const { store, state } = await openOnce();
    await store.close();

    expect(state.hardState).to.include({ votedFor: n1, rejoining: 0 });
    expect(state.entries).to.have.length(1);
  });

  it('gains no files by starts that are refused', async () => {
    await live();
    await writeFile(join(dataDir, 'started'), '5 5\n');
    const filesAfterStart = async (): Promise<number> => {
      expect(await openOnce(true).catch(String)).to.contain('is damaged');
      return (await readdir(join(dataDir, 'store', 'db'))).length;
    };

    expect(await filesAfterStart()).to.equal(await filesAfterStart());
  });

  it("is closed again if its opening can't be noted", async () => {
    await live();
    await mkdir(join(dataDir, 'started.new'));
    const failure = await openOnce().catch(String);
    await rm(join(dataDir, 'started.new'), { recursive: true });

    await live();

    expect(failure).to.contain('started.new');
  });

  it("is rebuilt if the disk can't read the name of its list of files", async function () {
    if (process.platform !== 'linux') this.skip();
    await live();
    await breakFile('CURRENT');

    const { store, state } = await openOnce();
    await store.close();

    expect(state.entries).to.have.length(1);
  });

  it('is whole once the node has voted, and when it is opened again', async () => {
    await live();

    const { store, state } = await openOnce();
    await store.close();

    expect(state.hardState).to.include({ votedFor: n1, rejoining: 0 });
    expect(state.entries).to.have.length(1);
    expect(await readdir(dataDir)).to.have.members(['lock', 'started', 'store']);
  });

  it('frees the space of a reserve that was never finished', async () => {
    await live();
    await writeFile(join(dataDir, 'store', 'reserve.new'), 'half of it');

    await live();

    expect(await readdir(join(dataDir, 'store'))).not.to.include('reserve.new');
  });

  it('leaves the files of a running node alone', async () => {
    const { store } = await openOnce();
    await writeFile(join(dataDir, 'store', 'reserve.new'), 'half of it');

    const error = await openOnce().catch((thrown: unknown) => thrown);
    await store.close();

    expect(error).to.include({ code: 'in_use' });
    expect(await readdir(join(dataDir, 'store'))).to.include('reserve.new');
  });

  it('passes over a directory among its snapshots', async () => {
    await live();
    await mkdir(join(dataDir, 'store', 'snapshots', 'lost+found'));

    await live();

    expect(await readdir(join(dataDir, 'store', 'snapshots'))).to.deep.equal(['lost+found']);
  });

  it('is moved aside when it has lost votes, and says ever after that it was lost', async () => {
    await live();
    const before = await openOnce();
    await settled((done) => before.store.saveVotes([{ key: Uint8Array.of(7), value: Uint8Array.of(1) }], done));
    await before.store.close();
    await damage();

    const { store, state } = await openOnce();
    await store.close();
    const again = await openOnce();
    await again.store.close();

    expect(state.entries).to.deep.equal([]);
    expect(state.hardState.rejoining).to.be.greaterThan(100);
    expect(again.state.hardState.rejoining).to.equal(state.hardState.rejoining);
    expect(await readdir(dataDir)).to.have.members(['lock', 'started', 'store', 'store.damaged-1']);
  });

  it('keeps its votes, and knows how far its log went, when only entries are damaged', async () => {
    await live();
    const large = [2, 3].map((index) => entry(index, { data: noise(5000, index) }));
    const vote = { key: Uint8Array.of(7), value: Uint8Array.of(1, 2, 3) };
    const before = await openOnce();
    await save(before.store, { entries: large });
    await settled((done) => before.store.saveVotes([vote], done));
    await before.store.close();
    // LevelDB writes its log into a table on opening.
    await (await openOnce()).store.close();
    await flipIn(noise(5000, 2).subarray(0, 100));

    const { store, state, votes } = await openOnce();
    const { index } = state.hardState.held ?? {};
    await save(store, { hardState: { currentTerm: 2, votedFor: n1, commitIndex: 0, rejoining: 0 }, entries: [entry(1)] });
    await store.close();
    const again = await openOnce();
    await again.store.close();

    expect(state.entries).to.deep.equal([]);
    expect(state.hardState).to.include({ currentTerm: 1, votedFor: n1 });
    expect([state.hardState.rejoining < 0, index]).to.deep.equal([true, 3]);
    expect(votes.map(({ key, value }) => [[...key], [...value]])).to.deep.equal([[[7], [1, 2, 3]]]);
    expect(again.state.hardState, 'once the others have repaired it').to.deep.equal({
      currentTerm: 2,
      votedFor: n1,
      commitIndex: 0,
      rejoining: 0,
    });
    expect(await readdir(dataDir)).to.have.members(['lock', 'started', 'store', 'store.damaged-1']);
  });

  it('is rebuilt when only the list of files is damaged, also on the only voter', async () => {
    for (const isAlone of [true, false]) {
      await live(isAlone);
      await cutShort(/^MANIFEST/);

      const { store, state } = await openOnce(isAlone);
      await store.close();

      expect(state.hardState).to.include({ votedFor: n1, rejoining: 0 });
      expect(state.entries).to.have.length(isAlone ? 1 : 2);
    }
    expect(await readdir(dataDir)).to.have.members(['lock', 'started', 'store', 'store.damaged-1', 'store.damaged-2']);
  });

  for (const isAlone of [true, false])
    it(`${isAlone ? 'of the only voter ' : ''}is there again if a start ended before the rebuilt copy was in place`, async () => {
      await live(isAlone);
      const store = join(dataDir, 'store');
      await cp(store, `${store}.repaired`, { recursive: true });
      await rename(store, `${store}.damaged-1`);

      const opened = await openOnce(isAlone);
      await opened.store.close();

      expect(opened.state.entries).to.have.length(1);
    });

  it('is not replaced by a copy from before its last writes', async () => {
    await live();
    const store = join(dataDir, 'store');
    // A start ended before the exchange, and the damage was only a short fault of the disk.
    await cp(store, `${store}.repaired`, { recursive: true });
    const copy = await openLevelStore({ directory: `${store}.repaired`, identity });
    await copy.store.close();
    await live();
    await rm(store, { recursive: true });

    const opened = await openOnce();
    await opened.store.close();

    expect(isCertainLoss(opened.state.hardState.rejoining)).to.equal(true);
  });

  it('is not replaced by a copy that `quorate dr promote` was reading when it ended', async () => {
    await live();
    await cutShort(/^MANIFEST/);
    const read = await openToRead({ directory: join(dataDir, 'store'), identity });
    const left = await readdir(dataDir);
    await read.store.close();

    expect(left).to.have.members(['lock', 'started', 'store', 'store.copy']);
  });

  it('is still missing after `quorate dr promote --dry-run` has looked for it', async () => {
    await live();
    await rm(join(dataDir, 'store'), { recursive: true });

    const read = await openToRead({ directory: join(dataDir, 'store'), identity });
    await read.store.close();

    expect(read.state.entries).to.deep.equal([]);
    // With a store of its own there, the node could not join again, and a rebuilt copy would be deleted.
    expect(await readdir(dataDir)).to.have.members(['lock', 'started']);
  });

  for (const part of ['store', 'store/db', 'store/snapshots', 'store/guard-0', 'started', 'lock'])
    for (const [repair, damaged, entries] of [
      ['rebuilt', /^MANIFEST/, 1],
      ['replaced', /\.log$/, 0],
    ] as const)
      it(`leaves ${part} behind its link when it is ${repair}, and keeps the damaged one`, async () => {
        await live();
        const elsewhere = join(await realpath(dataDir), 'elsewhere');
        await rename(join(dataDir, part), elsewhere);
        await symlink(elsewhere, join(dataDir, part));
        await cutShort(damaged);
        await writeFile(join(dataDir, 'lock', 'CURRENT'), 'damaged');

        await live();
        const { store, state } = await openOnce();
        await store.close();

        expect(state.entries).to.have.length(entries + 1);
        expect(await realpath(join(dataDir, part))).to.equal(elsewhere);
        const aside = join(dataDir, part.startsWith('store') ? 'store/damaged' : 'store.damaged-1', 'db');
        const cut = (await readdir(aside)).filter((name) => damaged.test(name));
        expect(await Promise.all(cut.map(async (name) => (await readFile(join(aside, name))).length))).to.include(3);
        expect(await countDamagedStores(dataDir)).to.equal(1);
      });

  for (const part of ['store', 'store/db', 'started'])
    it(`is rebuilt with ${part} as a mount of the same disk, in a path with a space`, async function () {
      await rename(dataDir, (dataDir = `${dataDir} x`));
      await live();
      const path = join(dataDir, part);
      if (spawnSync('mount', ['--bind', path, path]).status !== 0) this.skip();
      try {
        await cutShort(/^MANIFEST/);

        await live();
        const { store, state } = await openOnce();
        await store.close();

        expect(state.entries).to.have.length(2);
      } finally {
        spawnSync('umount', [path]);
      }
    });

  it("follows no link of another user's into a directory of root", async function () {
    if (process.getuid?.() !== 0) this.skip();
    await writeFile(join(dataDir, 'shadow'), 'secret');
    await symlink('shadow', join(dataDir, 'started'));
    await lchown(join(dataDir, 'started'), 65_534, 65_534);

    expect(await writeDurably(join(dataDir, 'started'), 'own').catch(String)).to.include('run this as that user');
    expect(await readFile(join(dataDir, 'shadow'), 'utf8')).to.equal('secret');
  });

  it('of the only voter asks for space if its copy, which could be rebuilt, does not fit on the disk', async function () {
    if (spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=4m', 'quorate-test', dataDir]).status !== 0) this.skip();
    try {
      const { store } = await openOnce(true);
      await save(store, { entries: [entry(1, { data: noise(1_000_000, 1) })] });
      await store.close();
      await cutShort(/^MANIFEST/);

      const refusal = await openOnce(true).catch(String);
      spawnSync('mount', ['-o', 'remount,size=64m', dataDir]);
      const again = await openOnce(true);
      await again.store.close();

      expect(refusal).to.match(/no space for a copy.*make \d+ MB of room/);
      expect(again.state.entries).to.have.length(1);
    } finally {
      spawnSync('umount', [dataDir]);
    }
  });

  it('keeps its votes when the database lost its newest writes: the guard has the last one', async () => {
    await live();
    await damage();

    const { store, state } = await openOnce();
    await store.close();

    expect(state.hardState).to.deep.include({ currentTerm: 1, votedFor: n1, held: { index: 1, term: 1 } });
  });

  it('is set aside within itself when it is a mount of its own, also on the device of the directory around it', async function () {
    await live();
    const volume = await mkdtemp(join(tmpdir(), 'quorate-'));
    const store = join(dataDir, 'store');
    await cp(store, volume, { recursive: true });
    if (spawnSync('mount', ['--bind', volume, store]).status !== 0) this.skip();
    try {
      await damage();

      const opened = await openOnce();
      await opened.store.close();

      expect(opened.state.hardState.rejoining).not.to.equal(0);
      expect(await readdir(volume)).to.include('damaged');
    } finally {
      spawnSync('umount', [store]);
      await rm(volume, { recursive: true });
    }
  });

  it('keeps its vote when only entries are damaged, also as a mount of its own', async function () {
    await live();
    const before = await openOnce();
    await save(before.store, { entries: [entry(2, { data: noise(5000, 2) })] });
    await before.store.close();
    await (await openOnce()).store.close();
    await flipIn(noise(5000, 2).subarray(0, 100));
    const store = join(dataDir, 'store');
    if (spawnSync('mount', ['--bind', store, store]).status !== 0) this.skip();
    try {
      const opened = await openOnce();
      await opened.store.close();

      expect(opened.state.hardState).to.deep.include({ votedFor: n1, held: { index: 2, term: 1 } });
      expect(await readdir(join(store, 'damaged'))).not.to.include('copy');
    } finally {
      spawnSync('umount', [store]);
    }
  });

  for (const isAlone of [true, false]) {
    it(`${isAlone ? 'of the only voter ' : ''}is rebuilt within its mount when only the list of files is damaged`, async function () {
      await live(isAlone);
      await cutShort(/^MANIFEST/);
      const store = join(dataDir, 'store');
      if (spawnSync('mount', ['--bind', store, store]).status !== 0) this.skip();
      try {
        const opened = await openOnce(isAlone);
        await opened.store.close();

        expect(opened.state.hardState).to.include({ votedFor: n1, rejoining: 0 });
        expect(opened.state.entries).to.have.length(1);
        expect(await readdir(store)).to.have.members(['damaged', 'db', 'guard-0', 'guard-1', 'snapshots']);
      } finally {
        spawnSync('umount', [store]);
      }
    });
  }

  it('is rebuilt within its mount without a move of what else lies there', async function () {
    await live(true);
    await cutShort(/^MANIFEST/);
    const store = join(dataDir, 'store');
    const others = ['.snapshot', 'store.before-recovery-1'];
    for (const name of others) await mkdir(join(store, name));
    if (spawnSync('mount', ['--bind', store, store]).status !== 0) this.skip();
    try {
      // Like the directory of a file server, it can't be moved.
      spawnSync('mount', ['--bind', join(store, '.snapshot'), join(store, '.snapshot')]);

      const opened = await openOnce(true);
      await opened.store.close();

      expect(opened.state.entries).to.have.length(1);
      expect(await readdir(store)).to.include.members(others);
    } finally {
      spawnSync('umount', ['--recursive', store]);
    }
  });

  it('is there again if a start ended while it moved the files of the rebuilt copy into its mount', async () => {
    await live(true);
    const store = join(dataDir, 'store');
    await mkdir(join(store, 'repaired'));
    for (const name of ['db', 'guard-1']) await rename(join(store, name), join(store, 'repaired', name));

    const opened = await openOnce(true);
    await opened.store.close();

    expect(opened.state.entries).to.have.length(1);
    expect(await readdir(store)).not.to.include('repaired');
  });

  it('keeps its vote if a start ends right after it has moved the damaged store aside', async () => {
    await live();
    await damage();
    const error = (): never => {
      throw new Error('the power fails');
    };

    const failure = await openNodeStore({ dataDir, identity, isAlone: false, nonce: () => 7, logger: { ...logger, error } }).catch(String);
    const { store, state } = await openOnce();
    await store.close();

    expect(failure).to.contain('the power fails');
    expect(state.hardState).to.deep.include({ votedFor: n1, rejoining: -7, held: { index: 1, term: 1 } });
  });

  it('is set aside as a whole within its mount if a start has ended in the middle of that', async function () {
    await live();
    const store = join(dataDir, 'store');
    const guard = join(store, 'guard-1');
    if (spawnSync('mount', ['--bind', store, store]).status !== 0) this.skip();
    try {
      await damage();
      const names = await readdir(store);
      // A mounted file can't be moved, so this start ends after the first files.
      spawnSync('mount', ['--bind', guard, guard]);
      const refusal = await openOnce().catch(String);
      spawnSync('umount', [guard]);

      const opened = await openOnce();
      await opened.store.close();

      expect(refusal).to.contain('EBUSY');
      expect(opened.state.hardState).to.deep.include({ votedFor: n1, held: { index: 1, term: 1 } });
      expect(await readdir(join(store, 'damaged'))).to.have.members(names);
    } finally {
      spawnSync('umount', ['--recursive', store]);
    }
  });

  it('does not return to the vote of an interrupted repair after the node has run without its mount', async function () {
    await live();
    await damage();
    const store = join(dataDir, 'store');
    const volume = join(dataDir, 'volume');
    await rename(store, volume);
    await mkdir(store);
    const mount = (): boolean => spawnSync('mount', ['--bind', volume, store]).status === 0;
    const error = (): never => {
      throw new Error('the power fails');
    };
    if (!mount()) this.skip();
    try {
      await openNodeStore({ dataDir, identity, isAlone: false, nonce: () => 7, logger: { ...logger, error } }).catch(String);
      spawnSync('umount', [store]);
      const bare = await openOnce();
      await save(bare.store, { hardState: { currentTerm: 5, votedFor: n1, commitIndex: 0, rejoining: 0 }, entries: [entry(1), entry(2)] });
      await bare.store.close();
      mount();

      const opened = await openOnce();
      await opened.store.close();

      expect(opened.state.hardState.rejoining).to.satisfy(isCertainLoss);
    } finally {
      spawnSync('umount', [store]);
    }
  });

  it('is lost, and refused on the only voter, if a copy was put back so incompletely that nothing can be rebuilt', async () => {
    for (const isAlone of [true, false]) {
      await live(isAlone);
      const store = join(dataDir, 'store');
      for (const name of await readdir(store)) if (name !== 'db') await rm(join(store, name), { recursive: true });
      for (const name of await readdir(join(store, 'db'))) if (name !== 'CURRENT') await rm(join(store, 'db', name));

      const opened = await openOnce(isAlone).catch(String);
      if (typeof opened !== 'string') await opened.store.close();

      if (isAlone) expect(opened).to.contain('no other voter that repairs it');
      else expect(opened).to.have.nested.property('state.hardState.rejoining').that.satisfies(isCertainLoss);
      await rm(store, { recursive: true, force: true });
      await rm(join(dataDir, 'started'));
    }
  });

  it('names `dr promote` for the only voter whose database is gone, before it advises to remove the snapshot', async () => {
    await live(true);
    await rm(join(dataDir, 'store', 'db'), { recursive: true });

    const refusal = await openOnce(true).catch(String);

    expect(refusal).to.match(/quorate dr promote --data-dir .* remove store/);
  });

  it('keeps a snapshot that is all that is left of the only voter, however often the start is refused', async () => {
    await live(true);
    const store = join(dataDir, 'store');
    await writeFile(join(store, 'snapshots', '1-0'), 'the last copy');
    for (const name of await readdir(store)) if (name.startsWith('guard-')) await rm(join(store, name));
    for (const name of await readdir(join(store, 'db'))) await rm(join(store, 'db', name));

    const refusals = [await openOnce(true).catch(String), await openOnce(true).catch(String)];

    expect(await readdir(join(store, 'snapshots'))).to.deep.equal(['1-0']);
    for (const refusal of refusals) expect(refusal).to.contain('quorate dr promote --data-dir');
  });

  it('says that it was lost when it is gone', async () => {
    await live();
    await rm(join(dataDir, 'store'), { recursive: true });

    const { store, state } = await openOnce();
    await store.close();

    expect(state.hardState).to.deep.equal({ currentTerm: 0, votedFor: undefined, commitIndex: 0, rejoining: 102 });
  });

  it('keeps the three newest damaged ones, each loss under a number of its own', async () => {
    const losses: number[] = [];
    for (let i = 0; i < 5; i++) {
      await live();
      await damage();
      const { store, state } = await openOnce();
      losses.push(state.hardState.rejoining);
      await store.close();
    }

    expect(new Set(losses).size).to.equal(5);
    expect(warnings).to.include('deleting the oldest damaged store; the last 3 are kept');
    expect((await readdir(dataDir)).filter((name) => name.startsWith('store.'))).to.have.members(
      [3, 4, 5].map((n) => `store.damaged-${n}`),
    );
  });

  it('is refused on the only voter, whether it is damaged or gone', async () => {
    const refusal = () =>
      openOnce(true).then(
        () => undefined,
        (error: unknown) => error,
      );
    await live(true);
    await damage();

    const damaged = await refusal();
    await rm(join(dataDir, 'store'), { recursive: true });
    const gone = [await refusal(), await refusal()];

    for (const error of [damaged, ...gone]) expect(error).to.be.instanceOf(StorageError).and.include({ code: 'damaged' });
    // A learner may have everything.
    for (const error of [damaged, ...gone]) expect(String(error)).to.match(/no other voter(?=.*learner)(?=.*--join).*`quorate dr promote/);
    expect(await readdir(dataDir)).to.have.members(['lock', 'started']);
  });

  it('of the only voter may return once its disk is mounted, and that is the first advice', async () => {
    await live(true);
    await rename(join(dataDir, 'store'), join(dataDir, 'elsewhere'));
    await mkdir(join(dataDir, 'store'));

    const refusal = await openOnce(true).catch(String);
    // With a store of its own there, the node could not join again.
    const written = await readdir(join(dataDir, 'store'));
    await rm(join(dataDir, 'store'), { recursive: true });
    await rename(join(dataDir, 'elsewhere'), join(dataDir, 'store'));
    const { store, state } = await openOnce(true);
    await store.close();

    expect(refusal).to.match(/repairs it: if its disk is not mounted, mount it/);
    expect(written).to.deep.equal([]);
    expect(state.entries).to.have.length(1);
  });

  it('is lost if anything of an earlier start is left: a copy of the directory may lack the marker', async () => {
    await writeFile(join(dataDir, 'gossip-boot'), '3\n');

    const refusal = await openOnce(true).catch(String);
    const { store, state } = await openOnce();
    await store.close();

    expect(refusal).to.match(/is lost.*start this node with --join/);
    expect(state.hardState.rejoining).to.equal(101);
  });

  it('is opened by one of two that start at the same time, and left alone by the other', async () => {
    await live();

    const outcomes = await Promise.allSettled([openOnce(), openOnce(), openOnce()]);

    const opened = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
    for (const { store } of opened) await store.close();
    const refusals = outcomes.flatMap((outcome): unknown[] => (outcome.status === 'rejected' ? [outcome.reason] : []));
    expect(opened.map(({ state }) => state.entries.length)).to.deep.equal([1]);
    for (const error of refusals) expect(error).to.be.instanceOf(StorageError).and.include({ code: 'in_use' });
    expect(await readdir(dataDir)).to.have.members(['lock', 'started', 'store']);
  });

  it('is recognised as an older copy when it is put back after the node started from scratch', async () => {
    await live();
    await rename(join(dataDir, 'store'), join(dataDir, 'elsewhere'));
    await live();
    await rm(join(dataDir, 'store'), { recursive: true });
    await rename(join(dataDir, 'elsewhere'), join(dataDir, 'store'));

    const { store, state } = await openOnce();
    await store.close();

    expect(state.hardState.rejoining).to.be.greaterThan(100);
    expect(state.entries).to.deep.equal([]);
  });

  it('is used again if its disk was only not mounted for some starts, in which the node received nothing', async () => {
    await live();
    await rename(join(dataDir, 'store'), join(dataDir, 'elsewhere'));
    for (let start = 0; start < 2; start++) {
      const { store } = await openOnce();
      await save(store, { hardState: { currentTerm: 2, votedFor: undefined, commitIndex: 0, rejoining: 102 } });
      await store.close();
    }
    await rm(join(dataDir, 'store'), { recursive: true });
    await rename(join(dataDir, 'elsewhere'), join(dataDir, 'store'));

    const { store, state } = await openOnce();
    await store.close();

    expect(state.hardState).to.include({ votedFor: n1, rejoining: 0 });
    expect(state.entries).to.have.length(1);
  });

  it('is known to be an older one when it is a copy from before its last opening', async () => {
    await live();
    await cp(join(dataDir, 'store'), join(dataDir, 'copy'), { recursive: true });
    await live();
    await rm(join(dataDir, 'store'), { recursive: true });
    await rename(join(dataDir, 'copy'), join(dataDir, 'store'));

    const { store, state } = await openOnce();
    await store.close();

    expect(state.hardState.rejoining).to.be.greaterThan(100);
  });

  it('is still known to be an older copy after `quorate dr promote --dry-run` has read it', async () => {
    await live();
    await cp(join(dataDir, 'store'), join(dataDir, 'copy'), { recursive: true });
    await live();
    await rm(join(dataDir, 'store'), { recursive: true });
    await rename(join(dataDir, 'copy'), join(dataDir, 'store'));

    const read = await openToRead({ directory: join(dataDir, 'store'), identity });
    await read.store.close();
    const { store, state } = await openOnce();
    await store.close();

    expect(state.hardState.rejoining).to.be.greaterThan(100);
  });

  it('is an older copy also if the node ended while it noted that', async () => {
    await live();
    // The second file can't be written.
    await mkdir(join(dataDir, 'gossip-boot.new'));

    await promiseOf(markAsOlderCopy(filesIn(dataDir), 7, true)).catch(() => {});
    const { store, state } = await openOnce();
    await store.close();

    expect(state.hardState.rejoining).to.be.greaterThan(100);
  });
});
