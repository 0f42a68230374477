import { expect } from 'chai';
import { replayChange } from '../../../src/coding/git/merge.ts';
import { openRepository } from '../../../src/coding/git/open-repository.ts';
import { Shop } from '../../support/executor/shop.ts';

describe('git: the replay of a change @slow', () => {
  it("keeps the edits that the user's merge driver would drop", async () => {
    const shop = new Shop({ '.gitattributes': 'list merge=ours\n', list: '1\n2\n3\n4\n' });
    shop.git(shop.first, 'config', 'merge.ours.driver', 'true');
    const commit = shop.commit(shop.first, { list: 'one\n2\n3\n4\n' });
    shop.git(shop.first, 'reset', '--hard', shop.base);
    const tip = shop.commit(shop.first, { list: '1\n2\n3\nfour\n' });

    const replayed = await replayChange(await openRepository(shop.first, {}, shop.env), { base: shop.base, commit }, tip);
    const text = shop.git(shop.first, 'show', `${replayed.commit}:list`);
    shop.remove();

    expect(text).to.equal('one\n2\n3\nfour');
  });
});
