import { basename, join } from 'node:path';
import { messageOf } from '../../client/answers.ts';
import type { Environment } from '../../core/environment.ts';
import { SetupError } from '../setup-error.ts';
import { Git, noGitPlace, withoutCredentials } from './git.ts';
import { oneAtATime } from './one-at-a-time.ts';
import { branchRef, saveRef } from './refs.ts';
import { Remote, RemoteDownError } from './remote.ts';

/** The first release in which `rev-parse` knows `--end-of-options`. */
const leastGit = '2.30';

interface RepositoryParts {
  readonly git: Git;
  readonly root: string;
  readonly gitFolder: string;
  readonly name: string;
  /** The remote of `--push`. */
  readonly target: Remote | undefined;
  /** The remote that is asked for unknown commits: that one, or else `origin`. */
  readonly source: Remote | undefined;
}

/** The user's clone. Only objects, worktrees and the refs of `refs.ts` are added to it. */
export class Repository {
  readonly git: Git;
  /** The top of the user's checkout. */
  readonly root: string;
  readonly gitFolder: string;
  /** The remote's URL without credentials, or else the folder's name. */
  readonly name: string;
  readonly target: Remote | undefined;
  /** For calls that read the list of worktrees. Git fails on one that is half made. */
  readonly exclusively = oneAtATime();
  readonly #source: Remote | undefined;

  constructor({ git, root, gitFolder, name, target, source }: RepositoryParts) {
    [this.git, this.root, this.gitFolder, this.name, this.target, this.#source] = [git, root, gitFolder, name, target, source];
  }

  /** The folder of the worktrees. */
  get workFolder(): string {
    return `${this.root}.work`;
  }

  /** The folder of their records and locks. */
  get recordsFolder(): string {
    return join(this.gitFolder, 'quorate');
  }

  /** The commit with this name in the clone. */
  resolve(name: string): Promise<string | undefined> {
    return this.git.ask(['rev-parse', '--verify', '--quiet', '--end-of-options', `${name}^{commit}`]);
  }

  /** The same, or else after a fetch of branches, tags and the saves of this worktree. @throws RemoteDownError */
  async find(name: string, slug: string): Promise<string | undefined> {
    const [known, source] = [await this.resolve(name), this.#source];
    if (known !== undefined || source === undefined) return known;
    try {
      const refs = await source.refs(['refs/heads/*', 'refs/tags/*', saveRef(slug, '*')]);
      const named = source.named(name, refs);
      await this.exclusively(() => source.fetch(named === undefined ? refs.values() : [named]));
      return await this.resolve(named ?? name);
    } catch (error) {
      // Without `--push`, this machine may never have had access.
      if (error instanceof RemoteDownError && this.target === undefined) return undefined;
      throw error;
    }
  }

  /** Whether a worktree with this name has left refs here or at the remote. @throws RemoteDownError */
  async hasRefsOf(slug: string): Promise<boolean> {
    const patterns = [saveRef(slug, '*'), branchRef(slug, '*')];
    if ((await this.git.run(['for-each-ref', '--count=1', ...patterns])) !== '') return true;
    return this.target !== undefined && (await this.target.refs(patterns)).size > 0;
  }

  commit(tree: string, parents: readonly string[], message: string): Promise<string> {
    return this.git.run(['commit-tree', '--no-gpg-sign', ...parents.flatMap((each) => ['-p', each]), tree], `${message}\n`);
  }

  /** Creates a branch, and pushes it. A repeat has no effect, and no branch is ever moved. */
  async publish(commit: string, ref: string): Promise<void> {
    if ((await this.resolve(ref)) !== commit) await this.git.run(['update-ref', ref, commit, '']);
    await this.target?.push(commit, ref);
  }
}

const refusal = (why: string, next: string): SetupError => new SetupError(`--worktree can't start: ${why}`, next);

/** The repository around a folder. @throws SetupError if git, a commit or the remote of `--push` is missing. */
export async function openRepository(folder: string, push: string | undefined, env: Environment): Promise<Repository> {
  const here = new Git(folder, { ...env, ...noGitPlace });
  const version = /\d+\.\d+/.exec((await here.ask(['version'])) ?? '')?.[0];
  if (version === undefined || version.localeCompare(leastGit, 'en', { numeric: true }) < 0)
    throw refusal(version === undefined ? 'there is no git on the PATH' : `git is version ${version}`, `install git ${leastGit} or later`);
  const [root = '', gitFolder = ''] = await here.lines(['rev-parse', '--show-toplevel', '--absolute-git-dir']).catch((error: unknown) => {
    throw refusal(messageOf(error), 'start the worker in the checkout of a git repository');
  });
  const git = here.in(root, await identityFor(here, env));
  const remoteName = push ?? 'origin';
  const url = (await git.ask(['config', '--get', `remote.${remoteName}.url`])) ?? push;
  const source = url === undefined ? undefined : new Remote(git, remoteName);
  const name = url === undefined ? basename(root) : withoutCredentials(url);
  const repository = new Repository({ git, root, gitFolder, name, source, target: push === undefined ? undefined : source });
  const head = await repository.resolve('HEAD');
  if (head === undefined) throw refusal(`the repository ${root} has no commit`, 'commit the files from which tasks start');
  await checkPush(repository, head);
  return repository;
}

async function checkPush({ git, target, name }: Repository, head: string): Promise<void> {
  if (target === undefined) return;
  await target.push(head, saveRef('trial', 0), '--dry-run').catch((error: unknown) => {
    throw refusal(`the remote ${name} takes no push: ${messageOf(error)}`, 'give --push a remote that git can push to without asking');
  });
  // A hook uploads their contents, and no hook runs.
  if ((await git.run(['ls-files', ':(attr:filter=lfs)'])) !== '')
    throw refusal("--push can't send the files of Git LFS", 'leave out --push, and push the branches yourself');
}

/** Commits carry the user's name. A machine that has none gets one, because git would refuse to commit. */
async function identityFor(git: Git, env: Environment): Promise<Environment> {
  const name = (await git.ask(['config', '--get', 'user.name'])) || 'Quorate';
  const email = (await git.ask(['config', '--get', 'user.email'])) || 'quorate@localhost';
  const identity = { GIT_AUTHOR_NAME: name, GIT_AUTHOR_EMAIL: email, GIT_COMMITTER_NAME: name, GIT_COMMITTER_EMAIL: email };
  return Object.fromEntries(Object.entries(identity).filter(([variable]) => !env[variable]));
}
