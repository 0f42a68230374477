import { expect } from 'chai';
import { familyIdOf, familyOf, idInFamily, isSamePlace, mayBeSame } from '../../src/contract/coding/repository.ts';

const idOf = (name: string) => idInFamily(familyIdOf('a'.repeat(40), name), name);

describe('contract: the identity of a repository', () => {
  for (const names of [
    [
      'git@github.com:alice/shop.git',
      'https://github.com/Alice/Shop/',
      'ssh://git@ssh.github.com:443/alice/shop.git',
      'github-work:alice/shop',
      'http://nas:3000/git/alice/shop.git',
      '/srv/git/alice/shop/.git',
    ],
    ['git@ssh.dev.azure.com:v3/acme/web/shop', 'https://dev.azure.com/acme/web/_git/shop'],
    ['ssh://nas/~alice/shop.git', '/home/alice/shop.git'],
  ])
    it(`is one by all ways to ${names[0]}`, () => {
      expect(new Set(names.map((name) => idOf(name))).size).to.equal(1);
      expect(names.every((name) => isSamePlace(name, names[0] ?? ''))).to.equal(true);
    });

  it('differs between forks, whose family has the id of release 1.2.0', () => {
    const alice = idOf('git@github.com:alice/shop.git');
    const bob = idOf('git@github.com:bob/shop.git');

    expect([mayBeSame(alice, bob), isSamePlace('git@github.com:alice/shop.git', 'https://github.com/bob/shop')]).to.deep.equal([
      false,
      false,
    ]);
    expect([familyOf(alice), familyOf(bob), idOf('shop')]).to.deep.equal(Array.from({ length: 3 }, () => 'shop-22013fd1bae4'));
  });

  it('takes a folder without a remote for any repository of its name', () => {
    expect([isSamePlace('shop', 'nas:alice/shop.git'), mayBeSame(idOf('shop'), idOf('nas:alice/shop.git'))]).to.deep.equal([true, true]);
    expect(isSamePlace('blog', 'nas:alice/shop.git')).to.equal(false);
  });
});
