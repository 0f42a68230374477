import { constants } from 'node:fs';
import { readdir, readFile, readlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'chai';
import { readWithRetries } from '../../src/storage/files.ts';
import { GuardFiles, readGuardFiles } from '../../src/storage/guard-files.ts';
import { decodeSlots, encodeSlot, type GuardSlot } from '../../src/storage/guard.ts';
import { Damage } from '../../src/storage/storage-error.ts';
import { withDirectory } from '../support/storage.ts';

const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);

const slot: GuardSlot = {
  sequence: 4,
  previous: 17,
  head: 23,
  operations: [
    { type: 'put', key: bytes(1, 2), value: bytes(3, 4, 5) },
    { type: 'del', key: bytes(9) },
    { type: 'put', key: bytes(7), value: bytes() },
  ],
};

describe('storage: slots of the guard', () => {
  const written = Buffer.concat(encodeSlot(slot));

  it('are read back as they were written', () => {
    expect(decodeSlots([written, undefined])).to.deep.equal([slot]);
  });

  it('are not read when any one bit is flipped, or when cut short anywhere', () => {
    for (let bit = 0; bit < written.length * 8; bit++) {
      const flipped = Uint8Array.from(written);
      flipped[bit >> 3] = (flipped[bit >> 3] ?? 0) ^ (1 << (bit & 7));

      expect(decodeSlots([flipped, undefined]), `bit ${bit}`).to.deep.equal([]);
    }
    for (let length = 0; length < written.length; length++) expect(decodeSlots([written.subarray(0, length), undefined])).to.deep.equal([]);
  });
});

/** The flags with which this process has opened the file. */
async function flagsOf(path: string): Promise<number> {
  for (const fd of await readdir('/proc/self/fd')) {
    if ((await readlink(`/proc/self/fd/${fd}`).catch(() => '')) !== path) continue;
    return Number.parseInt(/flags:\s*(\d+)/.exec(await readFile(`/proc/self/fdinfo/${fd}`, 'utf8'))?.[1] ?? '0', 8);
  }
  throw new Error(`${path} is not open`);
}

describe('storage: files of the guard', () => {
  it('are synced by every write on Linux', async function () {
    if (process.platform !== 'linux') this.skip();
    await withDirectory(async (directory) => {
      const files = await GuardFiles.open(directory);

      const flags = await Promise.all([0, 1].map((place) => flagsOf(join(directory, `guard-${place}`))));
      await files.close();

      expect(flags.map((each) => each & constants.O_DSYNC)).to.deep.equal([constants.O_DSYNC, constants.O_DSYNC]);
    });
  });

  it('count as torn when the disk cannot read them: the other copy of the write decides', () =>
    withDirectory(async (directory) => {
      await writeFile(join(directory, 'guard-0'), 'a');
      await writeFile(join(directory, 'guard-1'), 'b');
      const read = (path: string): Promise<Uint8Array> =>
        path.endsWith('1') ? Promise.reject(Object.assign(new Error('i/o error'), { code: 'EIO' })) : readFile(path);

      const slots = await readGuardFiles(directory, read);

      expect(slots.map((content) => content && String.fromCharCode(...content))).to.deep.equal(['a', undefined]);
    }));
});

describe('storage: bytes that the disk cannot read', () => {
  const failing = (code: string, times: number) => {
    let left = times;
    return (): Promise<string> => (left-- > 0 ? Promise.reject(Object.assign(new Error(code), { code })) : Promise.resolve('read'));
  };

  it('are read again, and are damage only if they stay unreadable', async () => {
    const hiccup = await readWithRetries('the file', failing('EIO', 2));
    const [gone, forbidden] = await Promise.all(
      [failing('EIO', 9), failing('EACCES', 1)].map((read) => readWithRetries('the file', read).catch((error: unknown) => error)),
    );

    expect(hiccup).to.equal('read');
    expect(gone).to.be.instanceOf(Damage).and.include({ message: "the file can't be read" });
    expect(forbidden).to.include({ code: 'EACCES' });
  });
});
