import { join } from 'node:path';
import { familyOf, idInFamily } from '../../contract/coding/repository.ts';
import { commitSchema } from '../../contract/source.ts';
import { messageOf } from '../../core/errors.ts';
import type { TaskSource } from '../../core/source.ts';
import { withFolderLock } from '../../process/folder-lock.ts';
import type { SecretValues } from '../../process/secret-values.ts';
import type { Git } from './git.ts';
import { oneAtATime } from './one-at-a-time.ts';
import { branchOf, branchRef, refuseIfAmbiguous, saveRef } from './refs.ts';
import { type Remote, RemoteDownError } from './remote.ts';
import { recordsFolderIn } from './source.ts';

/** Whether `commit.gpgsign` is set, and whether git could sign without a terminal when the worker started. */
export type CommitSigning = { readonly is: 'off' | 'on' } | { readonly is: 'impossible'; readonly why: string };

/** Git can't sign for now, for example because the key is locked again. No task is at fault. */
export class SigningError extends Error {}

interface RepositoryParts
  extends Pick<Repository, 'git' | 'exactGit' | 'root' | 'gitFolder' | 'workFolder' | 'branchPrefix' | 'name' | 'signing' | 'target'> {
  readonly source: TaskSource;
  readonly secrets: SecretValues;
  readonly isSandboxed: boolean;
  /** The remote that is asked for unknown commits: that of `--push`, or else `origin`. */
  readonly upstream: Remote | undefined;
}

/** The user's clone. Only objects, worktrees and the refs of `refs.ts` are added to it. */
export class Repository {
  readonly git: Git;
  /** For the files of worktrees: it ignores the user's settings for line ends, modes, links and case. */
  readonly exactGit: Git;
  /** The top of the user's checkout. */
  readonly root: string;
  readonly gitFolder: string;
  /** The files of its worktrees come from commands that have fewer rights than the worker. */
  readonly isSandboxed: boolean;
  /** The folder of the worktrees. */
  readonly workFolder: string;
  readonly branchPrefix: string;
  /** The remote's URL without credentials, or else the folder's name. */
  readonly name: string;
  readonly signing: CommitSigning;
  /** No commit that the worker makes has one of them. */
  readonly secrets: SecretValues;
  /** The remote of `--push`. */
  readonly target: Remote | undefined;
  readonly #inOrder = oneAtATime();
  readonly #source: TaskSource;
  readonly #upstream: Remote | undefined;

  constructor(parts: RepositoryParts) {
    this.git = parts.git;
    this.exactGit = parts.exactGit;
    this.root = parts.root;
    this.gitFolder = parts.gitFolder;
    this.isSandboxed = parts.isSandboxed;
    this.workFolder = parts.workFolder;
    this.branchPrefix = parts.branchPrefix;
    this.name = parts.name;
    this.signing = parts.signing;
    this.secrets = parts.secrets;
    this.target = parts.target;
    this.#source = parts.source;
    this.#upstream = parts.upstream;
  }

  /** For calls that read the list of worktrees. Git fails on a worktree that any worker has half made. */
  readonly exclusively = <Value>(call: () => Promise<Value>): Promise<Value> =>
    this.#inOrder(async () => (await withFolderLock(join(this.recordsFolder, '.worktrees'), 'alone', undefined, call)).value);

  /** This repository, with the commit that the user has checked out now. */
  async head(): Promise<TaskSource> {
    const { repository, name, commit } = this.#source;
    return { repository, name, commit: (await this.resolve('HEAD')) ?? commit };
  }

  /**
   * The ids under which tasks may ask for this repository: its own, that of its family, and that of the place where its
   * changes land. A clone of this checkout has the last one too.
   */
  get ids(): readonly string[] {
    const { repository } = this.#source;
    return [...new Set([repository, familyOf(repository), idInFamily(repository, this.#upstream === undefined ? this.root : this.name)])];
  }

  get recordsFolder(): string {
    return recordsFolderIn(this.gitFolder);
  }

  /** The commit with this name in the clone. */
  resolve(name: string): Promise<string | undefined> {
    return this.git.ask(['rev-parse', '--verify', '--quiet', '--end-of-options', `${name}^{commit}`]);
  }

  treeOf(commit: string): Promise<string> {
    return this.git.run(['rev-parse', `${commit}^{tree}`]);
  }

  async isAncestor(ancestor: string, commit: string): Promise<boolean> {
    return (await this.git.ask(['merge-base', '--is-ancestor', ancestor, commit])) !== undefined;
  }

  /** The tip of a branch at the remote of `--push`, fetched. Undefined without one. @throws RemoteDownError */
  async remoteTip(branch: string): Promise<string | undefined> {
    const { target } = this;
    const tip = (await target?.refs([branchRef(branch)]))?.get(branchRef(branch));
    // Also if the commit is here: a fetch that was killed may have left it without its files.
    if (tip !== undefined) await this.exclusively(async () => await target?.fetch([tip]));
    return tip;
  }

  /** The refs of the branches that are checked out, in the user's checkout or in any worktree. */
  async checkedOut(): Promise<string[]> {
    const listed = await this.exclusively(() => this.git.run(['worktree', 'list', '--porcelain']));
    return listed.match(/(?<=^branch ).+/gm) ?? [];
  }

  /**
   * The commit with this name, also after a fetch of branches, tags and this worktree's saves. @throws RemoteDownError
   */
  async find(name: string, slug: string): Promise<string | undefined> {
    const known = await this.resolve(name);
    const upstream = this.#upstream;
    if (known !== undefined || upstream === undefined) return known;
    try {
      const refs = await upstream.refs(['refs/heads/*', 'refs/tags/*', saveRef(slug, '*')]);
      const named = upstream.named(name, refs);
      await this.exclusively(() => upstream.fetch(named === undefined ? refs.values() : [named]));
      // A base that the user hasn't pushed may lie below the saves of another task.
      if (named === undefined && commitSchema.safeParse(name).success && (await this.resolve(name)) === undefined)
        await this.exclusively(() => upstream.fetch([name])).catch(() => {});
      return await this.resolve(named ?? name);
    } catch (error) {
      // Without `--push`, this machine may never have had access.
      if (error instanceof RemoteDownError && this.target === undefined) return undefined;
      throw error;
    }
  }

  /** Like `find`, for a name that a person has written, such as `main~2`. @throws AmbiguousNameError */
  async findNamed(name: string, slug: string): Promise<string | undefined> {
    const short = name.replace(/[~^].*|@\{.*/, '');
    const candidates = ['refs', 'refs/tags', 'refs/heads', 'refs/remotes'].map((folder) => `${folder}/${short}`);
    const refs = new Map<string, string>();
    for (const ref of candidates) {
      const commit = await this.resolve(ref);
      if (commit !== undefined) refs.set(ref, commit);
    }
    refuseIfAmbiguous(short, refs, candidates);
    return await this.find(name, slug);
  }

  /**
   * The commits up to this one that the remote of `--push` lacks, the newest first. With `whose` set to `of-people`,
   * the commits that Quorate has made are left out. @throws RemoteDownError
   */
  async unpushed(commit: string, whose: 'all' | 'of-people'): Promise<string[]> {
    const { git, target } = this;
    if (target === undefined) return [];
    const tips = [...(await target.refs(['refs/heads/*', 'refs/tags/*', saveRef('*', '*')])).values()];
    const filter = whose === 'all' ? [] : ['-E', '--invert-grep', '--grep=^(Quorate-(Task|Change): |Merge the predecessors of )'];
    const list = (): Promise<string[]> =>
      git.lines(
        ['rev-list', '--ignore-missing', '--max-count=1000', ...filter, commit, '--stdin'],
        tips.map((tip) => `^${tip}\n`).join(''),
      );
    if ((await list()).length === 0) return [];
    // The remote may have them below commits that this clone lacks.
    await this.exclusively(() => target.fetch(tips));
    return await list();
  }

  /** Whether a worktree with this name has left refs here or at the remote. @throws RemoteDownError */
  async hasRefsOf(slug: string): Promise<boolean> {
    const patterns = [saveRef(slug, '*'), branchRef(branchOf(this.branchPrefix, slug, '*'))];
    if ((await this.git.run(['for-each-ref', '--count=1', ...patterns])) !== '') return true;
    return this.target !== undefined && (await this.target.refs(patterns)).size > 0;
  }

  commit(tree: string, parents: readonly string[], message: string): Promise<string> {
    return this.git.run(
      ['commit-tree', '--no-gpg-sign', ...parents.flatMap((each) => ['-p', each]), tree],
      `${this.secrets.mask(message)}\n`,
    );
  }

  /** The parts of a commit. It has its parents also where a shallow clone ends. */
  async read(commit: string): Promise<{ readonly header: string; readonly parents: readonly string[]; readonly message: string }> {
    const [header = '', ...paragraphs] = (await this.git.run(['cat-file', 'commit', commit])).split('\n\n');
    // Git ignores a `parent` line that doesn't follow the tree or another parent.
    const parents = /^tree \w+((?:\nparent \w+)*)/.exec(header)?.[1]?.split('\nparent ').slice(1) ?? [];
    return { header, parents, message: paragraphs.join('\n\n') };
  }

  /** Returns a signed copy of a commit if the user signs commits, and else the commit itself. @throws SigningError */
  async signed(commit: string): Promise<string> {
    if (this.signing.is === 'off') return commit;
    const { header, parents, message } = await this.read(commit);
    if (/^gpgsig/m.test(header)) return commit;
    const flags = parents.flatMap((each) => ['-p', each]);
    return await this.git.run(['commit-tree', '-S', ...flags, `${commit}^{tree}`], `${message}\n`).catch((error: unknown) => {
      throw new SigningError(`the commit can't be signed: ${messageOf(error)}`, { cause: error });
    });
  }

  /** Creates a branch, and pushes it. A repeat has no effect, and no branch is ever moved. */
  async publish(commit: string, ref: string): Promise<void> {
    if ((await this.resolve(ref)) !== commit) await this.git.run(['update-ref', ref, commit, '']);
    await this.target?.push(commit, ref);
  }
}
