import { FatalTaskError } from '../../client/index.ts';
import { leakText } from '../../process/secret-values.ts';
import { variableInDiff } from './diff.ts';
import type { Confine, Git } from './git.ts';
import { WorktreeFiles, type WorktreeFilesOptions } from './worktree-files.ts';

export interface SnapshotsOptions extends WorktreeFilesOptions {
  /** The ref of the saves. It only moves forward, so no push needs force. */
  readonly ref: string;
}

/** The commit of a whole change. `tip` is the new commit of the saves' ref, which keeps the change reachable. */
export interface Squashed {
  readonly commit: string;
  readonly tip: string;
}

/** Commits the tool's work in a worktree. Calls must not overlap. */
export class WorktreeSnapshots {
  readonly files: WorktreeFiles;
  readonly #options: SnapshotsOptions;
  readonly #git: Git;

  constructor(options: SnapshotsOptions) {
    this.files = new WorktreeFiles(options);
    this.#options = options;
    this.#git = options.repository.git;
  }

  /**
   * Commits the files to the ref if they have changed, and returns the ref's commit. A running command could replace a
   * file by a link after git has looked at it. So beside a sandboxed command, git reads in the sandbox of `confine`.
   */
  async save(confine?: Confine): Promise<string> {
    const tip = await this.#tip();
    const files =
      confine === undefined ? this.files : new WorktreeFiles({ ...this.#options, index: `${this.#options.index}.live`, confine });
    return await this.#moveTo(await this.#commitOn(tip, await files.tree(), 'Save work in progress'));
  }

  /** Makes the whole change one commit on this base. */
  async squash(message: string, base = this.#options.base): Promise<Squashed> {
    return await this.keep(await this.#commitOn(base, await this.files.tree(), message));
  }

  /** Makes a commit on the base reachable from the ref. */
  async keep(commit: string): Promise<Squashed> {
    const { repository, base } = this.#options;
    const tip = await this.#tip();
    return {
      commit,
      tip: await this.#moveTo(tip === base ? commit : await repository.commit(`${commit}^{tree}`, [tip, commit], 'Save the change')),
    };
  }

  async #tip(): Promise<string> {
    const { repository, ref, base } = this.#options;
    return (await repository.resolve(ref)) ?? base;
  }

  /** @throws FatalTaskError if the edits have a secret. Saves are checked too, because they are pushed. */
  async #commitOn(parent: string, tree: string, message: string): Promise<string> {
    const { repository, folder } = this.#options;
    if ((await this.#git.run(['rev-parse', `${parent}^{tree}`])) === tree) return parent;
    const variable = await variableInDiff(this.#git, repository.secrets, parent, tree);
    if (variable !== undefined) throw new FatalTaskError(leakText(`the diff of ${folder}`, variable));
    return await repository.commit(tree, [parent], message);
  }

  async #moveTo(commit: string): Promise<string> {
    await this.#git.run(['update-ref', this.#options.ref, commit]);
    return commit;
  }
}
