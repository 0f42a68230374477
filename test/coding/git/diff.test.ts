import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { diffOf, isSamePatch } from '../../../src/coding/git/diff.ts';
import { Git } from '../../../src/coding/git/git.ts';
import { Shop } from '../../support/executor/shop.ts';

const text =
  'diff --git a/a b/a\nindex 1234567..89abcde 100644\n--- a/a\n+++ b/a\n@@ -1,2 +1,2 @@ function f\n->>>>>>> abc123\n+new\r@@ -1 +1 @@ code\n';
const binary = `diff --git a/b b/b\nindex ${'1'.repeat(40)}..${'2'.repeat(40)} 100644\nGIT binary patch\nliteral 2\nJcmZQz1ONa700IC2\n\n`;
const isSameWith = (from: string, to: string) => isSamePatch(Buffer.from(binary + text), Buffer.from((binary + text).replace(from, to)));

describe('git: two patches are the same', () => {
  for (const [what, from, to] of [
    ['longer hashes', '1234567..89abcde', '12345678..89abcdef'],
    ['another function name', 'function f', 'class C'],
    ['another compression', 'literal 2\nJcmZQz1ONa700IC2', 'delta 9\nKcmZQz1ONa'],
    ['another label of a removed marker', 'abc123', 'def456'],
  ] as const)
    it(`with ${what}`, () => void expect(isSameWith(from, to)).to.equal(true));

  for (const [what, from, to] of [
    ['another line', '+new', '+evil'],
    ['other text after a carriage return', '@@ code', '@@ evil'],
    ['another place', '-1,2 +1,2', '-9,2 +9,2'],
    ['another mode', '89abcde 100644', '89abcde 100755'],
    ['another binary content', '2222', '3333'],
    ['a line of binary data within a hunk', '+new', 'JcmZQz\n+new'],
  ] as const)
    it(`but not with ${what}`, () => void expect(isSameWith(from, to)).to.equal(false));
});

describe('git: a patch @slow', () => {
  it('shows and counts text with a NUL or the attribute -diff, keeps other files binary, and applies', async () => {
    const shop = new Shop({ '.gitattributes': '*.svg -diff\n', 'app.js': 'old();\n', 'logo.svg': '<svg/>\n' });
    const files = { 'app.js': '// \0\nhidden();\n', 'image.png': '\0\u0001\u0002', 'logo.svg': '<svg>\n</svg>\n', 'plain.txt': 'é\n' };
    const commit = shop.commit(shop.first, files);
    const git = new Git(shop.first, shop.env);

    const { size, patch: bytes = [] } = await diffOf(git, shop.base, commit);
    const patch = Buffer.from(bytes);
    writeFileSync(join(shop.root, 'patch'), patch);
    shop.git(shop.second, 'apply', '--index', join(shop.root, 'patch'));
    const trees = [shop.git(shop.second, 'write-tree'), shop.git(shop.first, 'write-tree')];
    shop.remove();

    expect(patch.toString().match(/^(\+[^+].*|GIT binary patch)$/gm)).to.deep.equal([
      '+// \0',
      '+hidden();',
      'GIT binary patch',
      '+<svg>',
      '+</svg>',
      '+é',
    ]);
    expect(size).to.deep.equal({ files: 4, added: 5, removed: 2 });
    expect(trees[0]).to.equal(trees[1]);
  });

  it("shows a submodule's new commit, even if the repository has git ignore that submodule", async () => {
    const shop = new Shop({ '.gitmodules': '[submodule "lib"]\npath = lib\nurl = ../lib\nignore = all\n' });
    shop.git(shop.first, 'update-index', '--add', '--cacheinfo', `160000,${shop.base},lib`);

    const { patch } = await diffOf(new Git(shop.first, shop.env), shop.base, shop.git(shop.first, 'write-tree'));
    shop.remove();

    expect(Buffer.from(patch ?? []).toString()).to.contain(`+Subproject commit ${shop.base}`);
  });
});
