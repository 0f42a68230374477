// Merges the approved changes of these tasks into a branch of `origin`, one by one. See README.md.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

const text = { type: 'string' };
const { values, positionals: tasks } = parseArgs({
  options: { genesis: text, chain: text, repository: text, check: text, into: { ...text, default: 'main' } },
  allowPositionals: true,
});
const { genesis, chain, repository, check, into } = values;
if (genesis === undefined || repository === undefined || tasks.length === 0) {
  process.stderr.write('usage: node merge.js --genesis FILE --repository URL [--chain FILE] [--check COMMAND] [--into BRANCH] TASK...\n');
  process.exit(2);
}

const run = (program, args, cwd) => execFileSync(program, args, { cwd, encoding: 'utf8', stdio: 'pipe', maxBuffer: 2 ** 28 }).trim();
const say = (line) => process.stdout.write(`${line}\n`);
const quorate = (...args) => run('quorate', args);
const git = (...args) => run('git', args);

/** The cluster only says where to look. The certificate and the genesis decide. */
function approvedCommit(task, certificate) {
  const { commit, vote, revision } = JSON.parse(quorate('task', 'review', '-o', 'json', '--', task));
  // Asking for changes revokes no certificate.
  if (revision !== undefined && JSON.parse(quorate('task', 'get', '-o', 'json', '--', revision)).state !== 'cancelled')
    throw new Error(`a reviewer has asked for changes; name ${revision} instead`);
  if (vote === undefined) throw new Error('it has no vote');
  quorate('vote', 'cert', '--', vote, certificate);
  const trust = [`--genesis=${genesis}`, ...(chain === undefined ? [] : [`--chain=${chain}`])];
  quorate('vote', 'verify', certificate, ...trust, `--repository=${repository}`, `--approves=${commit}`);
  return commit;
}

function merge(task, commit, worktree) {
  git('fetch', 'origin');
  const incoming = git('rev-list', `refs/remotes/origin/${into}..${commit}`);
  if (incoming === '') return 'merged before';
  // The judges have seen the diff of this commit, and not those of its ancestors.
  if (incoming !== commit) throw new Error(`it builds on commits that ${into} lacks; merge those first`);
  if (git('rev-parse', `${commit}^@`).includes('\n')) throw new Error('it has several parents');
  git('worktree', 'add', '--detach', worktree, `refs/remotes/origin/${into}`);
  try {
    git('-C', worktree, 'merge', '--no-ff', '-m', `Merge ${task}`, commit);
    const merged = git('-C', worktree, 'rev-parse', 'HEAD');
    // Two changes that pass alone may fail together.
    if (check !== undefined) run('sh', ['-c', check], worktree);
    // If the branch has moved meanwhile, git refuses this.
    git('push', 'origin', `${merged}:refs/heads/${into}`);
    return 'merged';
  } finally {
    git('worktree', 'remove', '--force', worktree);
  }
}

for (const task of tasks) {
  const scratch = mkdtempSync(join(tmpdir(), 'merge-queue-'));
  try {
    say(`${task}: ${merge(task, approvedCommit(task, join(scratch, 'cert.json')), join(scratch, 'worktree'))}`);
  } catch (error) {
    const said = [error.stdout, error.stderr].join('').trim() || error.message;
    say(`${task}: not merged: ${said.replaceAll(/[^\P{Cc}\n]/gu, ' ').replaceAll('\n', '\n  ')}`);
    process.exitCode = 1;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}
