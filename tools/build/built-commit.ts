import { execFile } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import * as z from 'zod';
import { CliError, exitCodes, interrupted } from '../../daemon/cli/errors.ts';
import { messageOf } from '../../src/core/errors.ts';

const execute = promisify(execFile);
const root = fileURLToPath(new URL('../../..', import.meta.url));

const lockFile = z.object({ packages: z.record(z.string(), z.object({ version: z.string() })) });

/** The path and version of each dependency in the lock file of a checkout. */
async function lockedIn(checkout: string): Promise<readonly string[]> {
  const { packages } = lockFile.parse(JSON.parse(await readFile(join(checkout, 'package-lock.json'), 'utf8')));
  return Object.entries(packages).flatMap(([path, { version }]) => (path === '' ? [] : `${path}@${version}`));
}

/**
 * Builds a commit in a temporary directory, and calls `use` with the path of its executable. In place of a commit it
 * takes the `bin/quorate.js` of a built checkout.
 */
export async function withCommit<T>(commit: string, signal: AbortSignal, use: (executable: string) => Promise<T>): Promise<T> {
  if (commit.endsWith('.js')) return await use(resolve(commit));
  const { tree, remove } = await buildCommit(commit, signal);
  try {
    return await use(join(tree, 'bin', 'quorate.js'));
  } finally {
    await remove();
  }
}

/** Builds a commit in a temporary directory, which the caller removes. */
export async function buildCommit(
  commit: string,
  signal: AbortSignal,
): Promise<{ readonly tree: string; readonly remove: () => Promise<void> }> {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-commit-'));
  const tree = join(directory, 'tree');
  const run = (cwd: string, file: string, ...args: readonly string[]): Promise<unknown> =>
    execute(file, args, { signal, cwd, maxBuffer: 2 ** 26 }).catch((error: unknown) => {
      throw signal.aborted ? interrupted() : new CliError(exitCodes.error, `${commit} can't be built: ${messageOf(error).trim()}`);
    });
  const remove = async (): Promise<void> => {
    await execute('git', ['worktree', 'remove', '--force', tree], { cwd: root }).catch(() => {});
    await rm(directory, { recursive: true, force: true });
  };
  try {
    await run(root, 'git', 'worktree', 'add', '--detach', tree, commit);
    const [own, other] = await Promise.all([lockedIn(root), lockedIn(tree)]);
    if (other.every((locked) => own.includes(locked))) await symlink(join(root, 'node_modules'), join(tree, 'node_modules'));
    else await run(tree, 'npm', 'ci', '--ignore-scripts', '--no-audit', '--no-fund');
    // No caller runs the commit's tests, which are slow to compile. Its tools import `test/support`.
    for (const name of await readdir(join(tree, 'test'))) if (name !== 'support') await rm(join(tree, 'test', name), { recursive: true });
    await run(tree, 'npm', 'run', 'build');
    return { tree, remove };
  } catch (error) {
    await remove();
    throw error;
  }
}
