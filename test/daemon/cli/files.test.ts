import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { fillDirectory } from '../../../daemon/cli/files.ts';

describe('daemon: a command that fills a directory', () => {
  let folder = '';
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'quorate-files-'));
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  const failing = () =>
    fillDirectory(folder, 0o700, () => {
      mkdirSync(join(folder, 'lock'));
      writeFileSync(join(folder, 'lock', 'LOG'), 'half');
      return Promise.reject(Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' }));
    }).catch((error: unknown) => error);

  it('can be repeated after the disk was full, and says so', async () => {
    const error = await failing();

    expect(error).to.have.property('message', `the disk of ${folder} is full`);
    expect(error).to.have.property('next').that.includes('run the same command again');
    expect(readdirSync(folder)).to.deep.equal([]);
  });

  it('takes an exceeded quota for a full disk, also where Node.js has no name for it', async () => {
    for (const code of ['EDQUOT', 'UNKNOWN']) {
      const job = () => Promise.reject(Object.assign(new Error('write'), { code, errno: -constants.errno.EDQUOT }));

      const error = await fillDirectory(folder, 0o700, job).catch((why: unknown) => why);

      expect(error).to.have.property('message', `the disk of ${folder} is full`);
    }
  });

  it('fills a new disk, which has only a directory for lost files', async () => {
    mkdirSync(join(folder, 'lost+found'));

    expect(await failing()).to.have.property('message', `the disk of ${folder} is full`);
    expect(await fillDirectory(folder, 0o700, () => Promise.resolve('filled'))).to.equal('filled');
    expect(readdirSync(folder)).to.deep.equal(['lost+found']);
  });

  it('syncs the parent of each directory that it creates', async () => {
    const handle = await open(folder);
    await handle.close();
    const handles: Pick<FileHandle, 'sync'> = Object.getPrototypeOf(handle);
    const original = handles.sync;
    const synced = new Set<number>();
    handles.sync = async function (this: FileHandle) {
      synced.add((await this.stat()).ino);
    };

    await fillDirectory(join(folder, 'a', 'b'), 0o700, () => Promise.resolve()).finally(() => (handles.sync = original));

    expect([...synced]).to.include.members([statSync(folder).ino, statSync(join(folder, 'a')).ino]);
  });

  it('leaves existing files alone', async () => {
    writeFileSync(join(folder, 'mine'), '');

    expect(await failing()).to.have.property('message', `${folder} is not empty`);
    expect(readdirSync(folder)).to.deep.equal(['mine']);
  });
});
