import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import type { KeptFiles } from '../../../src/coding/git/kept-files.ts';
import { resultOf, shop, start, submit, useWorkshop } from '../../support/executor/workshop.ts';

describe('agent run --worktree: files that git ignores @slow', () => {
  useWorkshop();

  async function keptBy(exec: string, ...flags: string[]) {
    shop.commit(shop.first, { '.gitignore': 'dist\nnode_modules\ntarget\n*.log\n' });
    start(shop.first, exec, ...flags);
    await submit('t');
    return (await resultOf('t'))['kept'] as KeptFiles | undefined;
  }

  it('are kept if the task has written nothing else, and the result says where', async () => {
    const kept = await keptBy('mkdir dist; echo Report > dist/report.html');

    expect(kept?.files).to.deep.equal(['dist/report.html']);
    expect(readFileSync(join(kept?.folder ?? '', 'dist/report.html'), 'utf8')).to.equal('Report\n');
    expect(readdirSync(`${shop.first}.work`)).to.deep.equal(['kept']);
  });

  it("are kept beside a change, also in a folder of the setup, but not the setup's own", async () => {
    const setup = 'mkdir dist; touch dist/bundle.js dist/index.html';

    const kept = await keptBy('echo 2 > price.txt; touch dist/report.html run.log; echo > dist/index.html', '--setup', setup);

    expect(kept?.files).to.deep.equal(['dist/index.html', 'dist/report.html', 'run.log']);
  });

  it('are removed if they are caches or installed packages', async () => {
    expect(await keptBy('mkdir node_modules target; touch node_modules/left.js target/CACHEDIR.TAG target/shop')).to.equal(undefined);
  });

  it("stay in the worktree if one can't be moved", async () => {
    const kept = await keptBy(String.raw`mkdir dist; touch "dist/$(printf '\377')"`);

    expect(readdirSync(join(kept?.folder ?? '', 'dist'))).to.have.length(1);
  });
});
