import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { expect } from 'chai';
import { keptPath, removeLeftovers, temporaryPrefix } from '../../src/process/temporary-files.ts';

describe("a worker's temporary files", () => {
  let folder: string;
  beforeEach(() => (folder = mkdtempSync(join(tmpdir(), 'quorate-leftovers-'))));
  afterEach(() => rmSync(folder, { recursive: true }));

  function make(name: string, ageDays = 0): string {
    const at = new Date(Date.now() - ageDays * 86_400_000);
    mkdirSync(join(folder, name));
    utimesSync(join(folder, name), at, at);
    return name;
  }

  it('go once their process has ended, unless it is of another machine or container', async () => {
    const ended = temporaryPrefix('user').replace(`.${process.pid}-`, `.${spawnSync('true').pid}-`);
    make(`${ended}a`);
    const staying = [
      make(`${temporaryPrefix('user')}a`, 30),
      make(`${ended.replace(/\w{6}\./, 'abcdef.')}a`),
      make('quorate-user-of-1.3.0', 30),
    ];

    await removeLeftovers(folder);

    expect(readdirSync(folder)).to.have.members(staying);
  });

  it('stay for a week if an error has named them', async () => {
    make(basename(keptPath('files')), 8);
    const recent = make(basename(keptPath('output')), 6);

    await removeLeftovers(folder);

    expect(readdirSync(folder)).to.deep.equal([recent]);
  });
});
