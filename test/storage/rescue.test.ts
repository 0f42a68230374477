import { createHash } from 'node:crypto';
import { cp, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { readSectors } from '../../src/storage/files.ts';
import { openNodeStore, openToRead } from '../../src/storage/node-store.ts';
import { entry, identity, meta, noise, save, saveSnapshot } from '../support/storage.ts';

describe('storage: the rescue of a damaged store @slow', function () {
  this.timeout(30_000);
  let dataDir: string;
  let directory: string;
  beforeEach(async () => {
    dataDir = await mkdtemp(join(tmpdir(), 'quorate-'));
    directory = join(dataDir, 'store');
  });
  afterEach(() => rm(dataDir, { recursive: true }));

  const open = (isAlone = true) => openNodeStore({ dataDir, identity, isAlone, nonce: () => 7 });

  /** Writes 40 entries into LevelDB's log, with a snapshot of 30. */
  async function fill(): Promise<void> {
    const { store } = await open();
    for (let index = 1; index <= 40; index++) {
      await save(store, { entries: [entry(index)] });
      if (index === 30) await saveSnapshot(store, meta(30), [noise(3000, 1)]);
    }
    await store.close();
  }

  async function change(extension: string, harm: (bytes: Buffer) => Uint8Array): Promise<void> {
    const names = (await readdir(join(directory, 'db'))).filter((name) => name.endsWith(extension));
    const path = join(directory, 'db', names.toSorted().at(-1) ?? '');
    await writeFile(path, harm(await readFile(path)));
  }

  /** Overwrites two bytes of the write of an entry, `shift` bytes from its data. */
  const spoil = (index: number, shift = 0): Promise<void> =>
    change('.log', (bytes) => {
      const at = bytes.indexOf(entry(index).data) + shift;
      return bytes.fill(0x55, at, at + 2);
    });
  /** From an entry's data back to the length of its record in LevelDB's log. */
  const toLength = -52;

  async function hashes(path = directory): Promise<Record<string, string>> {
    const files = (await readdir(path, { recursive: true, withFileTypes: true })).filter((each) => each.isFile());
    const paths = files.map(({ parentPath, name }) => join(parentPath, name));
    const hash = async (file: string) =>
      createHash('sha256')
        .update(await readFile(file))
        .digest('hex');
    return Object.fromEntries(await Promise.all(paths.map(async (file) => [file.slice(path.length), await hash(file)] as const)));
  }

  async function read(): Promise<{ readonly snapshot: number | undefined; readonly last: number | undefined }> {
    const { store, state } = await openToRead({ directory, identity });
    await store.close();
    return { snapshot: state.snapshot?.meta.index, last: state.entries.at(-1)?.index };
  }

  for (const isDamaged of [false, true])
    it(`changes no file by reading ${isDamaged ? 'a damaged' : 'a sound'} store`, async () => {
      await fill();
      if (isDamaged) await spoil(20);
      const before = await hashes(dataDir);

      await read();

      expect(await hashes(dataDir)).to.deep.equal(before);
    });

  for (const [what, shift] of [
    ['data', 0],
    ['length', toLength],
  ] as const) {
    it(`keeps a log with a record of damaged ${what} when a start refuses the store, or moves it aside`, async () => {
      await fill();
      await spoil(20, shift);
      const before = await hashes();

      const refusal = await open().catch(String);
      await (await open(false)).store.close();

      expect(refusal).to.contain(`${directory} is damaged`);
      expect(await hashes(`${directory}.damaged-1`)).to.deep.equal(before);
    });

    it(`finds the snapshot and the entries that were written after a record of damaged ${what}`, async () => {
      await fill();
      await spoil(20, shift);

      expect(await read()).to.deep.equal({ snapshot: 30, last: 40 });
    });
  }

  /** Fills the store. The next opening moves it all to a table, and the log gets only a head. */
  async function fillTable(): Promise<void> {
    await fill();
    await (await open()).store.close();
  }

  it('loses no table when older files of the database are copied over it, and the only voter starts', async () => {
    const database = join(directory, 'db');
    const older = join(dataDir, 'older');
    await fill();
    await cp(database, older, { recursive: true });
    const { store } = await open();
    await save(store, { entries: [entry(41)] });
    await store.close();
    // Moves that entry to a table.
    await (await open()).store.close();
    await cp(older, database, { recursive: true });

    const opened = await open();
    await opened.store.close();

    expect(opened.state.entries.at(-1)?.index).to.equal(41);
  });

  it('loses nothing with the footer of a table, and the only voter starts', async () => {
    await fillTable();
    await change('.ldb', (bytes) => bytes.subarray(0, -10));

    const found = await read();
    const { store, state } = await open();
    await store.close();

    expect(found).to.deep.equal({ snapshot: 30, last: 40 });
    expect(state.entries).to.have.length(40);
  });

  it('reads the first entries of a table that lost its second half, with the head from the guard', async () => {
    const { store } = await open();
    for (let index = 1; index <= 10; index++) await save(store, { entries: [entry(index, { data: noise(5000, index) })] });
    await store.close();
    await (await open()).store.close();
    await change('.ldb', (bytes) => bytes.subarray(0, 27_000));
    await change('.log', () => new Uint8Array(0));

    expect(await read()).to.deep.equal({ snapshot: undefined, last: 5 });
  });

  it("reads past a table that the disk can't read", async function () {
    if (process.platform !== 'linux') this.skip();
    await fill();
    await spoil(20);
    // Each read of its first bytes fails with EIO.
    await symlink('/proc/self/mem', join(directory, 'db', '000001.ldb'));

    expect(await read()).to.deep.equal({ snapshot: 30, last: 40 });
  });

  it("is not rebuilt without a guard file that the disk can't read, which may have the last write", async function () {
    if (process.platform !== 'linux') this.skip();
    await fill();
    await spoil(40);
    await writeFile(join(directory, 'db', 'CURRENT'), '');
    for (const path of ['guard-0', 'guard-1'].map((name) => join(directory, name))) {
      if (!(await readFile(path)).includes(Buffer.from(entry(40).data))) continue;
      await rm(path);
      await symlink('/proc/self/mem', path);
    }

    const { store, state } = await open(false);
    await store.close();

    expect(state.hardState.rejoining).to.equal(7);
  });

  it("names a file beside the store that the disk can't read", async function () {
    if (process.platform !== 'linux') this.skip();
    await symlink('/proc/self/mem', join(dataDir, 'started'));

    expect(await open().catch(String)).to.contain(`can't read ${join(dataDir, 'started')}`);
  });

  it('keeps the sectors around an unreadable one', async () => {
    const bad = Object.assign(new Error('i/o error'), { code: 'EIO' });

    const bytes = await readSectors(9000, (into, at) => (at === 4096 ? Promise.reject(bad) : Promise.resolve(into.fill(1))));

    expect(bytes).to.deep.equal(Buffer.alloc(9000, 1).fill(0, 4096, 8192));
  });

  it('finds the snapshot and the log of a damaged store of release 0.1.0, which stays as it is', async () => {
    await cp(join('test', 'fixtures', 'stores', 'format-3'), directory, { recursive: true });
    for (const name of ['guard-0', 'guard-1']) await rm(join(directory, name));
    const before = await hashes();

    expect(await read()).to.deep.equal({ snapshot: 30, last: 45 });
    expect(await hashes()).to.deep.equal(before);
  });
});
