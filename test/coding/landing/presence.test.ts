import { expect } from 'chai';
import { openRepository } from '../../../src/coding/git/open-repository.ts';
import { type ChangeEdits, presenceIn } from '../../../src/coding/landing/presence.ts';
import { Shop } from '../../support/executor/shop.ts';

describe('the presence of a change whose lines later commits have edited @slow', () => {
  let shop: Shop;
  let change: ChangeEdits;

  const write = (text: string) => shop.commit(shop.first, { 'price.txt': text });
  const presence = async () => (await presenceIn(await openRepository(shop.first, {}, shop.env), change, 'main')).is;

  beforeEach(() => {
    shop = new Shop();
    const id = shop.commit(shop.first, { 'price.txt': '1\n2\n', added: '' });
    change = { id, base: shop.base, commit: id };
  });

  afterEach(() => shop.remove());

  it('is undone after a revert, until the change is made again', async () => {
    shop.git(shop.first, 'revert', '--no-edit', change.id);
    write('1\n3\n');
    const reverted = await presence();
    write('1\n');
    shop.git(shop.first, 'cherry-pick', change.id);
    write('1\n2\n4\n');

    expect([reverted, await presence()]).to.deep.equal(['undone', 'there']);
  });

  it('is there if only a part was undone', async () => {
    write('1\n');
    write('1\n3\n');

    expect(await presence()).to.equal('there');
  });
});
