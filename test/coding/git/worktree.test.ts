import { execFileSync, spawn } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { openRepository } from '../../../src/coding/git/open-repository.ts';
import type { Repository } from '../../../src/coding/git/repository.ts';
import { sweep } from '../../../src/coding/git/sweep.ts';
import { Worktree } from '../../../src/coding/git/worktree.ts';
import { dayMs } from '../../../src/core/time.ts';
import { newMark, ProcessFamily } from '../../../src/process/process-family.ts';
import { startOf } from '../../../src/process/process-list.ts';
import { Shop } from '../../support/executor/shop.ts';

describe('agent run: a worktree @slow', () => {
  let shop: Shop;
  let repository: Repository;
  beforeEach(async () => {
    shop = new Shop();
    repository = await openRepository(shop.first, {}, shop.env);
  });
  afterEach(() => shop.remove());

  const lockOf = (task: string, fence: number) => new Worktree(repository, 'w', { task, fence }).lock;
  async function used(slug: string): Promise<Worktree> {
    const worktree = new Worktree(repository, slug, { task: slug, fence: 7 });
    await worktree.lock.take();
    await worktree.create(shop.base);
    await worktree.update({ user: { task: slug, fence: 7, base: shop.base } });
    writeFileSync(join(worktree.folder, 'unsaved'), 'work');
    return worktree;
  }

  it('is made by one worker of a clone at a time', async () => {
    const turns: string[] = [];
    const take = async (): Promise<void> => {
      turns.push('begins');
      await repository.git.run(['worktree', 'list']);
      turns.push('ends');
    };

    await Promise.all([repository, await openRepository(shop.first, {}, shop.env)].map((each) => each.exclusively(take)));

    expect(turns).to.deep.equal(['begins', 'ends', 'begins', 'ends']);
  });

  it('goes after 7 days with its files committed, unless it is in use', async () => {
    const left = await used('left');
    const busy = await used('busy');
    await left.lock.release();
    const after = async (days: number) => {
      await sweep(repository, Date.now() + days * dayMs, (text) => expect.fail(text));
      return [left.folder, left.recordFile, busy.folder].map((path) => existsSync(path));
    };

    expect(await after(6.9)).to.deep.equal([true, true, true]);
    expect(await after(7.1)).to.deep.equal([false, true, true]);
    expect(await after(31)).to.deep.equal([false, false, true]);
    expect(shop.git(shop.first, 'show', 'refs/quorate/left/7:unsaved')).to.equal('work');
  });

  it('goes although a build has left read-only folders, and follows no link', () => {
    const cwd = join(shop.root, 'open');
    mkdirSync(cwd);
    for (const folder of [shop.root, cwd]) chmodSync(folder, 0o777);
    // In a process of its own, because no mode binds root.
    const script = `
      import { execSync } from 'node:child_process';
      import { removeFolder } from '${import.meta.resolve('../../../src/process/untrusted-files.js')}';
      if (process.getuid() === 0) process.setuid(65534);
      execSync('mkdir -p kept w/built/module && ln -s ../../kept w/built/link && chmod -R 555 kept w');
      // As text, the name of the folder is that of the link.
      execSync(String.raw\`chmod 755 w; mkdir "w/$(printf '\\377')"; ln -s ../kept "w/$(printf '\\357\\277\\275')"\`);
      await removeFolder('w');`;

    execFileSync(process.execPath, ['--input-type=module', '--eval', script], { cwd });

    expect([existsSync(join(cwd, 'w')), statSync(join(cwd, 'kept')).mode & 0o777]).to.deep.equal([false, 0o555]);
  });

  it('never replaces a folder that no worker has made', async () => {
    mkdirSync(join(repository.workFolder, 'mine', 'notes'), { recursive: true });

    expect(await used('mine').catch(String)).to.contain('no worker of this repository has made it');
    expect(existsSync(join(repository.workFolder, 'mine', 'notes'))).to.equal(true);
  });

  it('drops a saved file from the change once git ignores it', async () => {
    const worktree = await used('w');
    const snapshots = worktree.snapshots(shop.base, 7, undefined);
    await snapshots.save();

    writeFileSync(join(worktree.folder, '.gitignore'), 'unsaved');
    const { commit } = await snapshots.squash('Ignore it');

    expect(shop.git(shop.first, 'diff', '--name-only', shop.base, commit)).to.equal('.gitignore');
  });

  it('passes from a living worker only to a later fence of the same task', async () => {
    const held = lockOf('t', 5);
    await held.take();

    expect([await lockOf('other', 9).take(), await lockOf('t', 4).take(), await lockOf('t', 6).take()]).to.deep.equal([false, false, true]);
    expect(() => held.confirm()).to.throw('taken over');
  });

  it('spares a process that only has the pid of a former command', async () => {
    const stranger = spawn('sleep', ['600'], { detached: true, stdio: 'ignore' });
    const held = lockOf('t', 5);
    await held.take();
    held.onStart(new ProcessFamily(Number(stranger.pid), newMark()));
    const file = join(held.scratch, 'lock.json');
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll('"start":"', '"start":"earlier '));

    const seen = [await lockOf('other', 9).take(), typeof startOf(Number(stranger.pid))];
    stranger.kill();

    expect(seen).to.deep.equal([true, 'string']);
  });

  it('names its repository without credentials', async () => {
    shop.git(shop.first, 'remote', 'set-url', 'origin', 'https://robot:hu@sh@example.org/shop.git');

    expect((await openRepository(shop.first, {}, shop.env)).name).to.equal('https://example.org/shop.git');
  });
});
