import { spawnSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { cp, readdir, rename, rm, stat, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { codeOf } from '../../src/core/errors.ts';
import { nodeId } from '../../src/core/ids.ts';
import { openLevelStore } from '../../src/storage/level-store.ts';
import { StorageError } from '../../src/storage/storage-error.ts';
import { raftStoreConformance } from '../support/conformance/raft-store.ts';
import { compact, entries, entry, everything, identity, meta, noise, save, saveSnapshot, withDirectory } from '../support/storage.ts';

raftStoreConformance('LevelDB', () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-'));
  let closeLast = (): Promise<void> => Promise.resolve();
  return {
    open: async () => {
      const opened = await openLevelStore({ directory, identity });
      closeLast = () => opened.store.close();
      return opened;
    },
    dispose: async () => {
      await closeLast();
      await rm(directory, { recursive: true });
    },
  };
});

async function refusal(opening: Promise<unknown>): Promise<StorageError> {
  const error: unknown = await opening.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  if (!(error instanceof StorageError)) throw new Error('opening was not refused', { cause: error });
  return error;
}

async function bytesIn(directory: string): Promise<number> {
  let bytes = 0;
  for (const name of await readdir(directory, { recursive: true }))
    bytes += await stat(join(directory, name)).then(
      ({ size }) => size,
      () => 0,
    );
  return bytes;
}

describe('storage: a data directory', () => {
  it('belongs to one node of one cluster', () =>
    withDirectory(async (directory) => {
      const { store } = await openLevelStore({ directory, identity });
      await store.close();

      const node = await refusal(openLevelStore({ directory, identity: { ...identity, nodeId: nodeId('n2') } }));
      const cluster = await refusal(openLevelStore({ directory, identity: { ...identity, clusterId: 'c2' } }));

      expect([node.code, cluster.code]).to.deep.equal(['foreign', 'foreign']);
      expect(node.message).to.include('this data directory belongs to node n1 of cluster c1');
      expect(node.message).to.include('restore its key');
      expect(cluster.message).to.include('start it with the genesis of its cluster');
    }));

  it('closes its database to other users, because it may be a volume that they can enter', () =>
    withDirectory(async (directory) => {
      const { store } = await openLevelStore({ directory, identity });
      await store.close();

      expect((await stat(join(directory, 'db'))).mode & 0o077).to.equal(0);
    }));

  it('is open once at a time', () =>
    withDirectory(async (directory) => {
      const { store } = await openLevelStore({ directory, identity });
      await save(store, { entries: entries(1, 3) });

      const error = await refusal(openLevelStore({ directory, identity }));
      await save(store, { entries: entries(4, 4) });
      await store.close();
      const again = await openLevelStore({ directory, identity });
      await again.store.close();

      expect(error.code).to.equal('in_use');
      expect(error.message).to.include(directory).and.to.include('in use');
      expect(again.state.entries).to.deep.equal(entries(1, 4));
    }));

  it('says so when it cannot be used at all', () =>
    withDirectory(async (directory) => {
      await cp(import.meta.filename, join(directory, 'file'));

      const error = await refusal(openLevelStore({ directory: join(directory, 'file'), identity }));

      expect(error.code).to.equal('io');
      expect(error.message).to.include(join(directory, 'file'));
    }));

  it('is not damaged if this process may not open one of its files', () =>
    withDirectory(async (directory) => {
      const { store } = await openLevelStore({ directory, identity });
      await save(store, { entries: entries(1, 3) });
      await store.close();
      const name = (await readdir(join(directory, 'db'))).find((file) => file.endsWith('.log')) ?? expect.fail('there is a log');
      const log = join(directory, 'db', name);
      await rename(log, join(directory, 'kept'));
      // Nobody can open a link to itself, not even root.
      await symlink(name, log);

      const error = await refusal(openLevelStore({ directory, identity }));
      await rename(join(directory, 'kept'), log);
      const again = await openLevelStore({ directory, identity });
      await again.store.close();

      expect(error.code, error.message).to.equal('io');
      expect(again.state.entries).to.deep.equal(entries(1, 3));
    }));

  it('stays small while snapshots and compactions follow each other @slow', () =>
    withDirectory(async (directory) => {
      let { store } = await openLevelStore({ directory, identity });
      const data = noise(64 * 1024, 1);
      const sizes: number[] = [];
      let index = 0;

      for (let cycle = 0; cycle < 40; cycle++) {
        for (let i = 0; i < 16; i++) await save(store, { entries: [entry(++index, { data })] });
        await saveSnapshot(store, meta(index), [data, data, data, data]);
        await compact(store, index - 2);
        if (cycle % 10 !== 9) continue;
        await store.close();
        ({ store } = await openLevelStore({ directory, identity }));
        sizes.push(await bytesIn(directory));
      }
      await store.close();

      expect(Math.max(...sizes), `of ${40 * 20 * data.length} bytes written, ${sizes.join(', ')} were left`).to.be.below(12 * 1024 * 1024);
    }));

  it('takes entries while a snapshot that does not fit on the disk is written', function () {
    return withDirectory(async (directory) => {
      if (spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=40m', 'quorate-test', directory]).status !== 0) return this.skip();
      const { store } = await openLevelStore({ directory, identity });
      try {
        const chunk = new Uint8Array(512 * 1024);
        const writing = new AbortController();
        const snapshot = saveSnapshot(
          store,
          meta(1),
          Array.from({ length: 100 }, () => chunk),
        ).then(
          () => 'written',
          (error: unknown) => (writing.abort(), codeOf(error)),
        );

        let index = 0;
        while (!writing.signal.aborted) await save(store, { entries: [entry(++index, { data: chunk.subarray(0, 4096) })] });

        expect(await snapshot).to.equal('full');
        await save(store, { entries: [entry(++index)] });
      } finally {
        await store.close();
        spawnSync('umount', ['--lazy', directory]);
      }
    });
  });

  it('drops an unfinished snapshot when it is closed', () =>
    withDirectory(async (directory) => {
      const { store } = await openLevelStore({ directory, identity });
      await save(store, { entries: entries(1, 3) });
      const snapshot = saveSnapshot(
        store,
        meta(3),
        Array.from({ length: 40 }, (_, i) => noise(50_000, i)),
      ).catch((error: unknown) => error);

      await store.close();
      const again = await openLevelStore({ directory, identity });
      await again.store.close();

      expect(await snapshot).to.be.instanceOf(StorageError);
      expect(again.state.snapshot).to.equal(undefined);
    }));

  it('of release 0.1.0 is brought up to date when it is opened: the snapshot goes to a file, and the votes are covered', () =>
    withDirectory(async (directory) => {
      // Written by that release. Tests run in the project's directory.
      await cp(join('test', 'fixtures', 'stores', 'format-3'), directory, { recursive: true });

      const opened: unknown[] = [];
      for (let time = 0; time < 2; time++) {
        const { store, state, votes } = await openLevelStore({ directory, identity });
        opened.push({ all: await everything(store, state), votes: votes.map(({ key, value }) => [key[0], [...value]]) });
        await store.close();
      }

      const chunks = [1, 2].map((seed) => [...noise(3000, seed)]);
      const votes = [1, 3, 4, 5].map((key) => [key, [...noise(20, key)]]);
      expect(opened[0]).to.deep.include({ votes }).and.to.have.nested.property('all.chunks').that.deep.equals(chunks);
      expect(opened[0]).to.have.nested.property('all.entries').that.has.length(16);
      expect(opened[1]).to.deep.equal(opened[0]);
      expect(await readdir(join(directory, 'snapshots'))).to.have.length(1);
    }));
});
