import { spawnSync } from 'node:child_process';
import { mkdir, mkdtemp, open, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { readPastCache } from '../../src/storage/files.ts';
import { openLevelStore } from '../../src/storage/level-store.ts';
import { StorageError } from '../../src/storage/storage-error.ts';
import type { Checkable } from '../../src/storage/store.ts';
import { compact, entries, entry, identity, meta, noise, save, saveSnapshot, settled, withDirectory } from '../support/storage.ts';

const check = (store: Checkable): Promise<void> => settled((done) => store.check((_bytes, goOn) => goOn(), done));

/** Changes one byte in place, as a disk does that loses data. */
async function rot(path: string, position: number): Promise<void> {
  const file = await open(path, 'r+');
  const { buffer } = await file.read(Buffer.alloc(1), 0, 1, position);
  await file.write(Buffer.of((buffer[0] ?? 0) ^ 1), 0, 1, position);
  await file.close();
}

/** A store in use, with records in tables, in LevelDB's log and in a snapshot. */
async function withStore(use: (store: Awaited<ReturnType<typeof openLevelStore>>['store'], directory: string) => Promise<void>) {
  await withDirectory(async (directory) => {
    const first = await openLevelStore({ directory, identity });
    await save(first.store, { entries: entries(1, 300) });
    await first.store.close();
    const { store } = await openLevelStore({ directory, identity });
    await save(store, { entries: entries(301, 600) });
    await saveSnapshot(store, meta(200), [noise(3000, 1), noise(3000, 2)]);
    await use(store, directory);
    await store.close();
  });
}

describe('storage: a check of a store in use', () => {
  for (const [what, folder, name, found] of [
    ['a table', 'db', /\.ldb$/, /db\/\d+\.ldb has a damaged block/],
    ["LevelDB's log", 'db', /\.log$/, /db\/\d+\.log has a damaged record/],
    ["LevelDB's list of files", 'db', /^MANIFEST/, /db\/MANIFEST-\d+ has a damaged record/],
    ['the snapshot', 'snapshots', /./, /chunk 0 of the current snapshot/],
  ] as const) {
    it(`finds a changed byte in ${what}`, () =>
      withStore(async (store, directory) => {
        await check(store);
        const file = (await readdir(join(directory, folder))).find((each) => name.test(each)) ?? '';

        await rot(join(directory, folder, file), 20);

        const failure = await check(store).catch((error: unknown) => error);
        expect(failure).to.be.instanceOf(StorageError).and.to.include({ code: 'damaged' });
        expect(String(failure)).to.match(found);
      }));
  }

  for (const [what, folder, name, harm, found] of [
    ["LevelDB's log is missing", 'db', /\.log$/, rm, /db\/\d+\.log is missing/],
    ["LevelDB's log has lost its end", 'db', /\.log$/, (path: string) => truncate(path, 5000), /db\/\d+\.log has a damaged record/],
    ["LevelDB's log is empty", 'db', /\.log$/, (path: string) => truncate(path), /db\/\d+\.log has a damaged record/],
    ["LevelDB's list of files is missing", 'db', /^MANIFEST/, rm, /list of files in db is missing/],
    ["all of LevelDB's files are missing", 'db', /./, rm, /list of files in db is missing/],
    ["LevelDB's directory is missing", '.', /^db$/, (path: string) => rm(path, { recursive: true }), /list of files in db is missing/],
    ['the guard files are missing', '.', /^guard-/, rm, /guard files are missing/],
    ['the snapshot is missing', 'snapshots', /./, rm, /chunk 0 of the current snapshot/],
  ] as const) {
    it(`finds that ${what}`, () =>
      withStore(async (store, directory) => {
        for (const file of await readdir(join(directory, folder))) if (name.test(file)) await harm(join(directory, folder, file));

        await settled((done) => store.touch(done));
        const failure = await check(store).catch((error: unknown) => error);

        expect(failure).to.be.instanceOf(StorageError).and.to.include({ code: 'damaged' });
        expect(String(failure)).to.match(found);
      }));
  }

  it('is whole again with a new snapshot, if the directory of the snapshots was lost', () =>
    withStore(async (store, directory) => {
      await rm(join(directory, 'snapshots'), { recursive: true });

      await saveSnapshot(store, meta(300), [noise(3000, 3)]);

      await check(store);
    }));

  it('writes again what only the disk has lost, while the cache of the system still has it', async function () {
    const folder = await mkdtemp(join(tmpdir(), 'quorate-disk-'));
    const disk = join(folder, 'disk');
    const directory = join(folder, 'store');
    await mkdir(directory);
    await writeFile(disk, Buffer.alloc(2 ** 24));
    const can = (command: string, ...options: string[]): boolean => spawnSync(command, options).status === 0;
    try {
      if (!can('mkfs.ext4', '-q', disk) || !can('mount', '-o', 'loop', disk, directory)) return this.skip();
      const data = Buffer.from(noise(3000, 1));
      const first = await openLevelStore({ directory, identity });
      await save(first.store, { entries: [entry(1, { data })] });
      await first.store.close();
      const { store } = await openLevelStore({ directory, identity });
      const table = (await readdir(join(directory, 'db'))).find((name) => name.endsWith('.ldb')) ?? '';
      const isWhole = async (): Promise<boolean> => Buffer.from(await readPastCache(join(directory, 'db', table))).includes(data);
      const content = await readFile(disk);
      for (let at = content.indexOf(data); at >= 0; at = content.indexOf(data, at + 1)) await rot(disk, at);
      const wasWhole = await isWhole();

      const failure = await check(store).catch((error: unknown) => error);
      const isRepaired = await isWhole();
      await store.close();

      return expect([wasWhole, failure, isRepaired]).to.deep.equal([false, undefined, true]);
    } finally {
      can('umount', directory);
      await rm(folder, { recursive: true });
    }
  });

  it('says if only the snapshot is damaged, which a node can replace from memory', () =>
    withStore(async (store, directory) => {
      const damagedSnapshot = (): Promise<number | undefined> =>
        new Promise((resolve) => {
          store.check(
            (_bytes, goOn) => goOn(),
            (_error, snapshot) => resolve(snapshot),
          );
        });
      const [file = ''] = await readdir(join(directory, 'snapshots'));
      await rot(join(directory, 'snapshots', file), 20);

      const alone = await damagedSnapshot();
      for (const name of await readdir(join(directory, 'db'))) if (name.startsWith('MANIFEST')) await rot(join(directory, 'db', name), 20);

      expect([alone, await damagedSnapshot()]).to.deep.equal([200, undefined]);
    }));

  it('keeps a damaged table from being merged when the log is cut, because LevelDB may end the process there', () =>
    withStore(async (store, directory) => {
      const table = (await readdir(join(directory, 'db'))).find((name) => name.endsWith('.ldb')) ?? '';
      await rot(join(directory, 'db', table), 100);
      await check(store).catch(() => {});

      await compact(store, 200);
      for (let index = 601; index < 620; index++) await save(store, { entries: [entry(index)] });
      await store.close();

      expect(await readdir(join(directory, 'db'))).to.include(table);
    }));

  it('finds nothing while the store is written, merged and cut, however slow the check is @slow', () =>
    withStore(async (store, directory) => {
      const tables = async (): Promise<string> => String((await readdir(join(directory, 'db'))).filter((each) => each.endsWith('.ldb')));
      const before = await tables();
      const data = noise(200_000, 1);
      let index = 600;
      const write = (): Promise<void> => save(store, { entries: [entry(++index, { data })] });

      await settled((done) => store.check((_bytes, goOn) => void write().then(goOn), done));
      for (let round = 0; round < 20; round++) await Promise.all([check(store), write(), write()]);

      expect(await tables()).not.to.equal(before);
    }));
});
