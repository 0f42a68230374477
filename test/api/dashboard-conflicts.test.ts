import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { buildSync } from 'esbuild';
import type * as Conflicts from '../../ui/data/conflicts.ts';

/** The build has the dashboard only as a whole. */
function loadConflicts(): Promise<typeof Conflicts> {
  const entryPoints = [fileURLToPath(new URL('../../../ui/data/conflicts.ts', import.meta.url))];
  const [bundle] = buildSync({ entryPoints, bundle: true, format: 'esm', write: false }).outputFiles;
  return import(`data:text/javascript,${encodeURIComponent(bundle?.text ?? '')}`);
}

const sed = (script: string): string => `sed '${script}' a > new; mv new a`;
const newBase = `(seq 101 110; cat a) > new; mv new a; git commit -qam Base`;

describe('dashboard: conflicts between patches, compared with git', () => {
  let cwd = '';
  let conflicts: typeof Conflicts;
  const env = { PATH: process.env['PATH'], GIT_CONFIG_NOSYSTEM: '1' };
  const sh = (script: string) => spawnSync('sh', ['-ec', script], { cwd, env, encoding: 'utf8' });
  const footprint = (branch: string, edit: string) =>
    conflicts.footprintOf(
      sh(`git checkout -qfB ${branch} main; ${edit}; git add -A; git commit -qm ${branch}; git diff --binary HEAD^ HEAD`).stdout,
    );

  before(async () => {
    conflicts = await loadConflicts();
    cwd = mkdtempSync(join(tmpdir(), 'quorate-conflicts-'));
    sh('git init -b main; git config user.name Test; git config user.email test@example.com');
    sh("seq 1 30 > a; printf '\\0a' > logo; git add .; git commit -m Begin");
  });

  after(() => rmSync(cwd, { recursive: true }));

  for (const [name, ours, theirs, paths] of [
    ['the same line', sed('5s/$/x/'), sed('5d'), ['a']],
    ['adjacent lines', sed('5s/$/x/'), sed('6s/$/y/'), ['a']],
    ['lines with one between them', sed('5s/$/x/'), sed('7s/$/y/'), []],
    ['the same edit', sed('5d'), sed('5d;20d'), []],
    ['two additions at the end', 'echo x >> a', 'printf y >> a', ['a']],
    ['two new files with one name', "echo x > 'ä b'", "echo y > 'ä b'", ['ä b']],
    ['a deletion and an edit', 'rm a', sed('5d'), ['a']],
    ['two deletions', 'rm a', 'rm a', []],
    ['a binary file', 'echo x >> logo', 'echo y >> logo', ['logo']],
    ['a new name and an edit', 'mv a b', sed('5d'), []],
    ['two new names', 'mv a b', 'mv a c', ['a']],
    ['the same line on two bases', sed('15d'), `${newBase}; ${sed('25s/$/y/')}`, ['a']],
    ['the same number on two bases', sed('15d'), `${newBase}; ${sed('15s/$/y/')}`, []],
    ['a change that builds on the other', sed('5s/$/x/'), `git merge -q ours; ${sed('5s/$/y/')}`, []],
  ] as const)
    it(`judges ${name}`, () => {
      const a = footprint('ours', ours);
      const b = footprint('theirs', theirs);

      expect([a.size, b.size, sh('git merge --no-edit ours').status]).to.deep.equal([1, 1, paths.length]);
      expect([conflicts.conflictingPaths(a, b), conflicts.conflictingPaths(b, a)]).to.deep.equal([paths, paths]);
    });
});
