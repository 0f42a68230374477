import { spawnSync } from 'node:child_process';
import { mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'chai';
import { codeOf } from '../../src/core/errors.ts';
import { appendFile, writeDurably } from '../../src/storage/files.ts';
import { openLevelStore } from '../../src/storage/level-store.ts';
import { identity, meta, save, withDirectory } from '../support/storage.ts';

describe('storage: a small file written durably', () => {
  it('takes the place of an older one, is readable by its owner alone, and leaves nothing else behind', () =>
    withDirectory(async (directory) => {
      const path = join(directory, 'key');
      await writeDurably(path, 'first');
      // A leftover of a write that a power loss interrupted.
      await writeFile(`${path}.new`, 'half of a longer text');

      await writeDurably(path, 'second');

      expect(await readFile(path, 'utf8')).to.equal('second');
      expect((await stat(path)).mode & 0o777).to.equal(0o600);
      expect(await readdir(directory)).to.deep.equal(['key']);
    }));

  it('leaves nothing behind if it fails', () =>
    withDirectory(async (directory) => {
      const path = join(directory, 'taken');
      await mkdir(join(path, 'by a directory'), { recursive: true });

      const error = await writeDurably(path, 'text').catch(codeOf);

      expect(error).to.be.oneOf(['EISDIR', 'ENOTEMPTY']);
      expect(await readdir(directory)).to.deep.equal(['taken']);
    }));
});

describe('storage: a file that grows', () => {
  it('fails with the reason when only a part of the bytes fits on the disk, so that a snapshot can wait for room', function () {
    return withDirectory(async (directory) => {
      if (spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'quorate-test', directory]).status !== 0) return this.skip();
      try {
        const parts = [new Uint8Array(700_000), new Uint8Array(700_000)];

        const error = await appendFile(join(directory, 'snapshot'), parts, { sync: false }).catch(codeOf);

        expect(error).to.equal('ENOSPC');
      } finally {
        spawnSync('umount', [directory]);
      }
    });
  });

  it("is deleted if a leader's snapshot doesn't fit, so that the next start has room", function () {
    return withDirectory(async (directory) => {
      if (spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'quorate-test', directory]).status !== 0) return this.skip();
      try {
        const { store } = await openLevelStore({ directory, identity });
        const snapshotChunk = { snapshot: meta(9), chunk: 0, chunks: 2, data: new Uint8Array(2_000_000) };

        const error = await save(store, { snapshotChunk }).catch(codeOf);
        await store.close();

        expect([error, await readdir(join(directory, 'snapshots'))]).to.deep.equal(['full', []]);
      } finally {
        spawnSync('umount', [directory]);
      }
    });
  });
});
