import { execSync } from 'node:child_process';
import { expect } from 'chai';
import { openRepository } from '../../../src/coding/git/open-repository.ts';
import { bareBaseline } from '../../../src/coding/git/worktree-files.ts';
import { withScratchWorktree } from '../../../src/coding/git/worktree.ts';
import { Shop } from '../../support/executor/shop.ts';

interface Case {
  readonly config?: string;
  readonly setup?: string;
  readonly tool: string;
  /** The lines of a raw diff as `mode status path`, with the size of the new content. */
  readonly diff: readonly string[];
}

const cases: Record<string, Case> = {
  'leaves out a link that the setup has made': { setup: 'ln -s "$ROOT" node_modules', tool: 'echo > new', diff: ['100644 A new 1'] },
  'leaves out what only the setup has written, changed or removed': {
    setup: String.raw`echo > lock; echo > "$(printf '\344 x')"; echo 22 > price.txt; rm dos.txt; git init -q vendor`,
    tool: 'git add lock',
    diff: [],
  },
  'leaves out a nested repository, whatever its name is': {
    tool: String.raw`git init -q "$(printf '\344 "*')"; rm dos.txt; git clone -q "$ROOT/remote.git" dos.txt`,
    diff: ['000000 D dos.txt'],
  },
  'keeps a file of the setup that the tool has changed too': { setup: 'echo > lock', tool: 'echo >> lock', diff: ['100644 A lock 2'] },
  "leaves out the setup's files if the tool stops ignoring them": {
    setup: 'mkdir node_modules; touch node_modules/a',
    tool: 'rm .gitignore',
    diff: ['000000 D .gitignore'],
  },
  'keeps the blobs of untouched files under newer attributes': {
    tool: 'touch build.bat; echo "* text" > .gitattributes',
    diff: ['100644 M .gitattributes 7'],
  },
  'has a mode without core.fileMode': { config: 'core.fileMode false', tool: 'chmod +x build.bat', diff: ['100755 M build.bat 3'] },
  'has the line ends that the tool wrote with core.autocrlf': {
    config: 'core.autocrlf true',
    tool: String.raw`printf 'a\r\n' > new; echo >> price.txt`,
    diff: ['100644 A new 3', '100644 M price.txt 3'],
  },
  'has a change of case with core.ignoreCase': {
    config: 'core.ignoreCase true',
    tool: 'mv price.txt Price.txt',
    diff: ['100644 A Price.txt 2', '000000 D price.txt'],
  },
  'drops a newly ignored file only if the tool has untracked it': {
    tool: 'git rm -q --cached dos.txt; echo "*.txt" > .gitignore',
    diff: ['100644 M .gitignore 6', '000000 D dos.txt'],
  },
  'has an ignored file only if the tool has forced it in': {
    tool: 'mkdir node_modules; touch node_modules/a node_modules/b; git add -f node_modules/a',
    diff: ['100644 A node_modules/a 0'],
  },
};

describe("a commit of a worktree is the tool's work @slow", () => {
  let shop: Shop;
  let base: string;
  beforeEach(() => {
    shop = new Shop({ 'price.txt': '1\n', 'build.bat': 'a\r\n', 'dos.txt': 'a\r\n', '.gitignore': 'node_modules/\n' });
    // Not `add --all`, which would convert `build.bat`.
    execSync('echo "*.bat text eol=crlf" > .gitattributes; git add .gitattributes', { cwd: shop.first, env: shop.env });
    shop.git(shop.first, 'commit', '-m', 'Add attributes');
    base = shop.git(shop.first, 'rev-parse', 'HEAD');
  });
  afterEach(() => shop.remove());

  for (const [what, { config, setup = 'true', tool, diff }] of Object.entries(cases))
    it(`${what}, also in a worktree that is built again`, async () => {
      if (config !== undefined) shop.git(shop.first, 'config', ...config.split(' '));
      const repository = await openRepository(shop.first, {}, shop.env);
      const treeAfter = (saved?: string) =>
        withScratchWorktree(repository, base, async (worktree) => {
          const place = { cwd: worktree.folder, env: shop.env };
          const { files } = worktree.snapshots(base, 1, bareBaseline);
          if (saved !== undefined) await files.restore(saved);
          execSync(setup, place);
          const baseline = await files.baselineFrom(saved ?? base);
          if (saved === undefined) execSync(tool, place);
          return await worktree.snapshots(base, 1, baseline).files.tree();
        });

      const tree = await treeAfter();

      const found = Array.from(
        shop.git(shop.first, 'diff-tree', '-r', base, tree).matchAll(/(\d+) \w+ (\w+) (\w)\t(.*)/g),
        ([, mode, id = '', status, path]) =>
          `${mode} ${status} ${path}${status === 'D' ? '' : ` ${shop.git(shop.first, 'cat-file', '-s', id)}`}`,
      );
      expect(found).to.deep.equal(diff);
      expect(await treeAfter(tree)).to.equal(tree);
    });
});
