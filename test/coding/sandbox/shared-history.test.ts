import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { openRepository } from '../../../src/coding/git/open-repository.ts';
import { SharedHistory } from '../../../src/coding/sandbox/shared-history.ts';
import { Shop } from '../../support/executor/shop.ts';

describe('sandbox: the shared history @slow', () => {
  let shop: Shop;
  beforeEach(() => {
    shop = new Shop();
  });
  afterEach(() => shop.remove());

  const historyOf = async (clone: string) => new SharedHistory(await openRepository(clone, {}, shop.env), join(clone, '.git'));
  const gitIn = (history: SharedHistory, ...args: string[]) => shop.git(shop.root, `--git-dir=${dirname(history.objects)}`, ...args);

  function cloneWith(flag: string): string {
    shop.git(shop.remote, 'config', 'uploadpack.allowFilter', 'true');
    shop.commit(shop.first, { 'price.txt': '2\n' });
    shop.git(shop.first, 'push', 'origin', 'main');
    shop.git(shop.root, 'clone', flag, `file://${shop.remote}`, 'thin');
    return join(shop.root, 'thin');
  }

  it('gets the commits below a shallow clone once that is deepened', async () => {
    const clone = cloneWith('--depth=1');
    const history = await historyOf(clone);
    const head = shop.git(clone, 'rev-parse', 'HEAD');
    await history.update(head);

    shop.git(clone, 'fetch', '--unshallow');
    await history.update(head);

    expect(gitIn(history, 'rev-list', '--count', head)).to.equal('2');
  });

  it('gets the files that a partial clone fetches later', async () => {
    const clone = cloneWith('--filter=blob:none');
    const history = await historyOf(clone);
    await history.update(shop.git(clone, 'rev-parse', 'HEAD'));

    shop.git(clone, 'checkout', shop.base);
    await history.update(shop.base);

    expect(gitIn(history, 'show', `${shop.base}:price.txt`)).to.equal('1');
  });

  it('joins its packs, and loses no commit', async () => {
    const history = await historyOf(shop.first);
    let head = shop.base;

    for (let count = 0; count < 51; count++) {
      head = shop.git(shop.first, 'commit-tree', '-p', head, '-m', 'Next', 'HEAD^{tree}');
      await history.update(head);
    }

    expect(gitIn(history, 'rev-list', '--count', head)).to.equal('52');
    expect(readdirSync(join(history.objects, 'pack')).filter((name) => name.endsWith('.pack'))).to.have.length(1);
  });
});
