import type { Git } from './git.ts';
import type { Repository } from './repository.ts';

export interface SnapshotsOptions {
  readonly repository: Repository;
  readonly folder: string;
  /** The path of an index that nothing else uses. */
  readonly index: string;
  readonly base: string;
  /** The ref of the saves. It only moves forward, so no push needs force. */
  readonly ref: string;
}

/**
 * Turns the files of a worktree into commits, and back. It ignores the worktree's own index and `HEAD`, which belong to
 * the tool. Calls must not overlap.
 */
export class WorktreeSnapshots {
  readonly #options: SnapshotsOptions;
  readonly #git: Git;

  constructor(options: SnapshotsOptions) {
    const { repository, folder, index } = (this.#options = options);
    this.#git = repository.git.in(folder, { GIT_DIR: repository.gitFolder, GIT_WORK_TREE: folder, GIT_INDEX_FILE: index });
  }

  /** The tree of the files that the base tracks, or that git doesn't ignore. */
  async tree(): Promise<string> {
    // From the base each time, so that a file drops out once the tool has added it to `.gitignore`.
    await this.#git.run(['read-tree', '--reset', this.#options.base]);
    // Git would add no file at all if one of them has no commit.
    const excluded = (await this.#nestedRepositories()).map((path) => `:(exclude,literal)${path}`);
    await this.#git.run(['add', '--all', '--', ...excluded]);
    return await this.#git.run(['write-tree']);
  }

  /** Commits the files to the ref if they have changed, and returns the ref's commit. */
  async save(): Promise<string> {
    const tip = await this.#tip();
    return await this.#moveTo(await this.#commitOn(tip, await this.tree(), 'Save work in progress'));
  }

  /** Makes the whole change one commit on the base. `tip` is the ref's new commit, which keeps that one reachable. */
  async squash(message: string): Promise<{ readonly commit: string; readonly tip: string }> {
    const { repository, base } = this.#options;
    const [tip, tree] = [await this.#tip(), await this.tree()];
    const commit = await this.#commitOn(base, tree, message);
    return { commit, tip: await this.#moveTo(tip === base ? commit : await repository.commit(tree, [tip, commit], 'Save the change')) };
  }

  /** Gives the folder the files of a commit, and leaves ignored ones. Returns the tree that it had before. */
  async restore(commit: string): Promise<string> {
    const before = await this.tree();
    await this.#git.run(['read-tree', '--reset', '-u', commit]);
    return before;
  }

  /** The submodules and nested repositories with changes that no tree has. It follows one of the other calls. */
  async unsaved(): Promise<string[]> {
    const changed = await this.#git.lines(['diff-files', '--raw', '--ignore-submodules=untracked']);
    return [...submodulesIn(changed), ...(await this.#nestedRepositories())];
  }

  async #nestedRepositories(): Promise<string[]> {
    return (await this.#git.untracked()).filter((path) => path.endsWith('/')).map((path) => path.slice(0, -1));
  }

  async #tip(): Promise<string> {
    const { repository, ref, base } = this.#options;
    return (await repository.resolve(ref)) ?? base;
  }

  async #commitOn(parent: string, tree: string, message: string): Promise<string> {
    const isSame = (await this.#git.run(['rev-parse', `${parent}^{tree}`])) === tree;
    return isSame ? parent : await this.#options.repository.commit(tree, [parent], message);
  }

  async #moveTo(commit: string): Promise<string> {
    await this.#git.run(['update-ref', this.#options.ref, commit]);
    return commit;
  }
}

/** The paths in the lines of a raw diff that now are submodules, or repositories of their own. */
export const submodulesIn = (lines: readonly string[]): string[] => lines.flatMap((line) => /^:\d+ 160000 .*?\t(.*)/.exec(line)?.[1] ?? []);
