import { realpath } from 'node:fs/promises';
import { join, relative, resolve } from 'node:path';
import { messageOf } from '../../core/errors.ts';
import type { ExecutorHost } from '../../executor/execution/host.ts';
import { SetupError } from '../../process/setup-error.ts';
import { openForge } from '../forge/open-forge.ts';
import { pathspecsOf } from '../git/diff.ts';
import { isBelow } from '../git/file-system.ts';
import { openRepository } from '../git/open-repository.ts';
import type { Repository } from '../git/repository.ts';
import { sweep } from '../git/sweep.ts';
import type { CodingDriver } from '../sandbox/coding-driver.ts';
import { openSandbox } from '../sandbox/sandbox.ts';
import { environmentWarnings, refuseCheckoutsCode } from './environment-warnings.ts';
import { briefReasonOf, changeEnv, reasonOf } from './flag-command.ts';
import { tryBase } from './fresh-check.ts';
import type { ChangeOptions, ChangeParts } from './options.ts';
import { withPort } from './ports.ts';

// A worker looks for the faults of its environment at its start, while its user is still there to read about them.

const sweepEveryMs = 3_600_000;

/**
 * Opens the repository around a folder. In the background it then tries setup and check, and sweeps old worktrees.
 * `ownEnv` has the forge's token, which git may need too, and which no task's command gets.
 *
 * @throws SetupError if no task could succeed.
 */
export async function prepareChanges(
  folder: string,
  options: ChangeOptions,
  driver: CodingDriver,
  host: ExecutorHost,
  ownEnv = host.env,
): Promise<ChangeParts> {
  const { env, log } = host;
  const start = await realpath(folder);
  const repository = await openRepository(folder, options, ownEnv, host.secrets);
  const subfolder = await subfolderOf(repository, start, options.dir);
  await refuseCheckoutsCode({ options, repository }, env);
  const sandbox = options.sandbox && (await openSandbox(options.sandbox, repository, env, driver.tool));
  const forge = options.forge && (await openForge(options.forge, repository, ownEnv, log));
  const parts = {
    options,
    repository,
    subfolder,
    driver,
    sandbox,
    forge,
    caveats: await environmentWarnings({ options, repository }, env),
  };
  log(`each task runs ${subfolder === '' ? 'at the top' : `in ${subfolder}`} of a worktree of its own, in ${repository.workFolder}`);
  if (sandbox !== undefined)
    log('git in the sandbox has your history and branches, but not your remotes, hooks, aliases and other settings');
  for await (const warning of warningsOf(parts, start)) log(`warning: ${warning}`);
  for (const warning of parts.caveats) log(`warning: ${warning}`);
  const sweepNow = (): void => void sweep(repository, Date.now(), log).then(() => setTimeout(sweepNow, sweepEveryMs).unref());
  sweepNow();
  void tryHead(parts, host).catch((error: unknown) => {
    if (!host.stop.aborted) log(`warning: setup and check can't be tried: ${messageOf(error)}`);
  });
  return parts;
}

async function subfolderOf({ git, root }: Repository, start: string, dir: string | undefined): Promise<string> {
  if (dir === undefined) return '';
  for (const path of [resolve(start, dir), resolve(root, dir)])
    if (isBelow(root, path) && (await git.ask(['cat-file', '-t', `HEAD:${relative(root, path)}`])) === 'tree') return relative(root, path);
  throw new SetupError(`--dir ${dir} is no committed folder of ${root}`, 'name a folder of the repository, such as --dir packages/web');
}

async function* warningsOf({ options, repository, subfolder, driver, sandbox }: ChangeParts, start: string): AsyncGenerator<string> {
  const { git, root, signing } = repository;
  if (options.sandbox !== undefined && process.platform === 'darwin')
    yield 'on macOS the sandbox holds no hostile code: it stops mistakes, but the keychain and services that start programs stay open';
  else if (options.sandbox?.confinesTool === false && driver.tool !== undefined)
    yield `${driver.tool.name} and the commands that it starts run outside the sandbox, with all your files; --sandbox-tool confines them too`;
  if (sandbox !== undefined) yield* sandbox.warnings();
  if (options.dir === undefined && start !== root)
    yield `setup, tool and check run at the top of the repository; to run them in this folder, add --dir ${relative(root, start)}`;
  if ((await git.run(['status', '--porcelain', '--untracked-files=no'])) !== '')
    yield `${root} has changes that are not committed, so no task sees them`;
  const named = new Set(
    [driver.script, options.setup, options.check]
      .join(' ')
      .split(/[\s"';&|()]+/)
      .filter((word) => !word.startsWith('/'))
      .map((word) => join(subfolder, word)),
  );
  for (const path of await git.untracked())
    if (named.has(path)) yield `${path} is not committed, so no worktree has it; commit it, or write "$QUORATE_CHECKOUT/${path}"`;
  for (const glob of options.protect)
    if ((await git.run(['ls-files', '--', ...pathspecsOf([glob])])) === '') yield `--protect ${glob} matches no file in ${root}`;
  if (signing.is === 'impossible')
    yield `commit.gpgsign is set, but this worker can't sign, so finished changes wait until you unlock the key. ${signing.why}`;
}

async function tryHead(parts: ChangeParts, host: ExecutorHost): Promise<void> {
  const { setup, check } = parts.options;
  if ((setup ?? check) === undefined) return;
  const { commit } = await parts.repository.head();
  const commands = [setup && '--setup', check && '--check'].filter(Boolean).join(' and ');
  const base = `the base ${commit.slice(0, 12)}`;
  host.log(`trying ${commands} on ${base}`);
  await host.prepareAccess?.();
  const outcome = await withPort((port) => tryBase(parts, { host, env: changeEnv(host.env, port), ended: host.stop }, commit, 'check'));
  if (outcome.failedAt === undefined)
    host.log(`${base} passes ${commands}${parts.caveats.length === 0 ? '' : ', but see the warnings above'}`);
  else if (outcome.failedAt === 'setup')
    host.log(`warning: --setup fails on ${base}, so tasks wait until it passes: ${briefReasonOf(outcome)}`);
  else host.log(`warning: --check fails on ${base}, so a change passes only if it mends that: ${reasonOf(outcome)}`);
  if (outcome.failedAt !== undefined && parts.sandbox !== undefined) host.log(`warning: ${await parts.sandbox.adviceOn(outcome.output)}`);
}
