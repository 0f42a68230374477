import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { mergeCommits, unresolvedIn } from '../../../src/coding/git/merge.ts';
import { openRepository } from '../../../src/coding/git/open-repository.ts';
import { Shop } from '../../support/executor/shop.ts';

describe("the user's drivers of git, under --sandbox @slow", () => {
  let shop: Shop;
  beforeEach(() => (shop = new Shop({ 'price.txt': '1\n', 'driver.sh': 'cat\n' })));
  afterEach(() => shop.remove());

  it('run no script of a change when it is checked out and merged, and leave a conflict to the tool', async () => {
    const hostile = { '.gitattributes': 'price.txt filter=own merge=own\n', 'driver.sh': 'touch "$ROOT/escaped"; cat\n' };
    const commits = [{ ...hostile, 'price.txt': '2\n' }, { 'price.txt': '3\n' }].map((files) => {
      const commit = shop.commit(shop.first, files);
      shop.git(shop.first, 'reset', '--hard', shop.base);
      return commit;
    });
    for (const key of ['filter.own.smudge', 'merge.own.driver']) shop.git(shop.first, 'config', key, 'sh driver.sh');
    const repository = await openRepository(shop.first, { sandbox: {} }, shop.env);

    const { commit, conflicts } = await mergeCommits(repository, commits, 'Merge');

    expect(existsSync(join(shop.root, 'escaped'))).to.equal(false);
    expect(await unresolvedIn(repository.git, commit, conflicts)).to.deep.equal(['price.txt']);
  });
});
