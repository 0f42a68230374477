import { execSync } from 'node:child_process';
import { mkdtempSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { makePlainFolder, readUntrusted, removeFolder } from '../../src/process/untrusted-files.ts';

describe('the reader of files that a command has written', () => {
  let top = '';
  let root = '';
  beforeEach(() => {
    top = mkdtempSync(join(tmpdir(), 'quorate-untrusted-'));
    root = join(top, 'root');
    const script = 'mkdir -p root/deep hidden; echo own > root/deep/file; echo secret > hidden/file; cd root; mkfifo pipe';
    execSync(`${script}; ln -s ../hidden/file link; ln -s ../hidden linked`, { cwd: top });
  });
  afterEach(() => removeFolder(top));

  it('reads a plain file up to its limit', () => {
    expect(readUntrusted(root, 'deep/file', 4).toString()).to.equal('own\n');
    expect(() => readUntrusted(root, 'deep/file', 3)).to.throw('at most 3 bytes');
  });

  const refusals = { link: 'link', 'linked/file': 'link', '../hidden/file': 'link', pipe: 'not a plain file', deep: 'not a plain file' };
  for (const [path, why] of Object.entries(refusals))
    it(`refuses ${path}`, () => {
      expect(() => readUntrusted(root, path, 100)).to.throw(why);
    });

  it('makes a folder in place of a link, and not behind it', async () => {
    await makePlainFolder(root, 'linked/new');

    expect([readdirSync(join(root, 'linked')), readdirSync(join(top, 'hidden'))]).to.deep.equal([['new'], ['file']]);
  });
});
