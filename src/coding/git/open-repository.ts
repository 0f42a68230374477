import { access, constants, mkdir, realpath } from 'node:fs/promises';
import { basename, resolve } from 'node:path';
import type { Environment } from '../../core/environment.ts';
import { messageOf } from '../../core/errors.ts';
import { SecretValues } from '../../process/secret-values.ts';
import { SetupError } from '../../process/setup-error.ts';
import { exactSettingsFor, isBelow } from './file-system.ts';
import { Git, noGitPlace } from './git.ts';
import { tryRemote } from './known-remote.ts';
import { branchOf, branchRef, saveRef } from './refs.ts';
import { Remote } from './remote.ts';
import { type CommitSigning, Repository } from './repository.ts';
import { remoteNameOf, sourceAt } from './source.ts';
import { driversElsewhere } from './user-drivers.ts';

/** The first release in which `rev-parse` knows `--end-of-options`. */
const leastGit = '2.30';

export interface RepositoryOptions {
  /** The remote that gets saves and branches. */
  readonly push?: string | undefined;
  /** The folder of the worktrees. Default: `REPO.work` beside the checkout. */
  readonly worktreeDir?: string | undefined;
  /** The beginning of the branches' names. Default: `quorate/`. */
  readonly branchPrefix?: string | undefined;
  /** Set if commands run in a sandbox. */
  readonly sandbox?: object | undefined;
}

const refusal = (why: string, next: string): SetupError => new SetupError(`--worktree can't start: ${why}`, next);

/** The repository around a folder. @throws SetupError if it could take no change. */
export async function openRepository(
  folder: string,
  options: RepositoryOptions,
  env: Environment,
  secrets = new SecretValues(env),
): Promise<Repository> {
  const { push, branchPrefix = 'quorate/' } = options;
  const here = new Git(folder, { ...env, ...noGitPlace });
  const version = /\d+\.\d+/.exec((await here.ask(['version'])) ?? '')?.[0];
  if (version === undefined || version.localeCompare(leastGit, 'en', { numeric: true }) < 0)
    throw refusal(version === undefined ? 'there is no git on the PATH' : `git is version ${version}`, `install git ${leastGit} or later`);
  const [root = '', gitFolder = ''] = await here.lines(['rev-parse', '--show-toplevel', '--absolute-git-dir']).catch((error: unknown) => {
    throw refusal(messageOf(error), 'start the worker in the checkout of a git repository');
  });
  const isSandboxed = options.sandbox !== undefined;
  const git = here.in(root, await identityFor(here, env)).with(isSandboxed ? await driversElsewhere(here, root, gitFolder) : []);
  const remoteName = push ?? 'origin';
  const url = (await git.ask(['config', '--get', `remote.${remoteName}.url`])) ?? push;
  const upstream = url === undefined ? undefined : new Remote(git, remoteName);
  const name = url === undefined ? basename(root) : remoteNameOf(url, root);
  const source = await sourceAt(git);
  if (source === undefined) throw refusal(`the repository ${root} has no commit`, 'commit the files from which tasks start');
  const { workFolder, settings } = await openWorkFolder(resolve(folder, options.worktreeDir ?? `${root}.work`), root);
  const target = push === undefined ? undefined : upstream;
  const signing = await signingOf(git);
  const repository = new Repository({
    git,
    exactGit: git.with(settings),
    root,
    gitFolder,
    isSandboxed,
    workFolder,
    branchPrefix,
    name,
    source,
    signing,
    secrets,
    upstream,
    target,
  });
  await mkdir(repository.recordsFolder, { recursive: true, mode: 0o700 })
    .then(() => access(repository.recordsFolder, constants.W_OK))
    .catch((error: unknown) => {
      throw refusal(`${gitFolder} can't be written: ${messageOf(error)}`, 'start the worker as the owner of the repository');
    });
  await checkPush(repository, source.commit);
  await checkBranchPrefix(repository);
  return repository;
}

async function openWorkFolder(given: string, root: string): Promise<{ readonly workFolder: string; readonly settings: string[] }> {
  const next = 'name another folder for the worktrees with --worktree-dir';
  const refuseUnwritable = (error: unknown): never => {
    throw refusal(`${given} can't be written: ${messageOf(error)}`, next);
  };
  const workFolder = await mkdir(given, { recursive: true, mode: 0o700 })
    .then(() => realpath(given))
    .catch(refuseUnwritable);
  // Node.js and many tools look for packages and settings in parent folders.
  if (isBelow(root, workFolder)) throw refusal(`${given} is inside the checkout, so a check could pass with the checkout's files`, next);
  return { workFolder, settings: await exactSettingsFor(workFolder).catch(refuseUnwritable) };
}

/** Git can't have both a branch `quorate` and a branch `quorate/fix`. */
async function checkBranchPrefix({ git, target, name, root, branchPrefix }: Repository): Promise<void> {
  const next = 'choose another beginning for the branches, such as --branch-prefix agents/';
  if (branchPrefix.startsWith('-') || (await git.ask(['check-ref-format', branchRef(branchOf(branchPrefix, 'task', 1))])) === undefined)
    throw refusal(`no branch can begin with ${branchPrefix}`, next);
  for (const { index } of branchPrefix.matchAll(/\//g)) {
    const branch = branchPrefix.slice(0, index);
    const ref = branchRef(branch);
    const isLocal = (await git.ask(['show-ref', '--verify', ref])) !== undefined;
    if (isLocal || (await target?.refs([ref]))?.has(ref) === true)
      throw refusal(`${isLocal ? root : name} has a branch ${branch}, so git can create no branch below ${branch}/`, next);
  }
}

async function signingOf(git: Git): Promise<CommitSigning> {
  if ((await git.ask(['config', '--type=bool', '--get', 'commit.gpgsign'])) !== 'true') return { is: 'off' };
  return await git.run(['commit-tree', '-S', '-m', 'Try a signature', 'HEAD^{tree}']).then(
    (): CommitSigning => ({ is: 'on' }),
    (error: unknown): CommitSigning => ({ is: 'impossible', why: messageOf(error) }),
  );
}

async function checkPush(repository: Repository, head: string): Promise<void> {
  const { target, name } = repository;
  if (target === undefined) return;
  await tryRemote(repository, () => target.push(head, saveRef('trial', 0), '--dry-run')).catch((error: unknown) => {
    if (error instanceof SetupError) throw error;
    throw refusal(`the remote ${name} takes no push: ${messageOf(error)}`, 'give --push a remote that git can push to without asking');
  });
}

/** Commits carry the user's name. A machine that has none gets one, because git would refuse to commit. */
async function identityFor(git: Git, env: Environment): Promise<Environment> {
  const name = (await git.ask(['config', '--get', 'user.name'])) || 'Quorate';
  const email = (await git.ask(['config', '--get', 'user.email'])) || 'quorate@localhost';
  const identity = { GIT_AUTHOR_NAME: name, GIT_AUTHOR_EMAIL: email, GIT_COMMITTER_NAME: name, GIT_COMMITTER_EMAIL: email };
  return Object.fromEntries(Object.entries(identity).filter(([variable]) => !env[variable]));
}
