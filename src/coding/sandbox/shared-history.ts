import { hash } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { withFolderLock } from '../../process/folder-lock.ts';
import { readIfThere, writeDurably } from '../../storage/files.ts';
import type { Git } from '../git/git.ts';
import type { Repository } from '../git/repository.ts';

/** The refs that sandboxed commands see. */
export const sharedRefs = ['refs/heads', 'refs/tags', 'refs/remotes', 'refs/notes'];

/** Git opens the index of each pack, so more packs are joined into one. */
const maxPacks = 50;

/**
 * A copy of the objects that branches, tags and Quorate's saves lead to. Sandboxed commands get it in place of the
 * repository's own store, which also has stashes, staged files and dropped commits. All workers of a clone share it.
 */
export class SharedHistory {
  readonly objects: string;
  readonly #repository: Repository;
  /** A bare repository without refs. */
  readonly #folder: string;
  readonly #shallowFile: string;

  /** `commonFolder` is the git folder that all worktrees of the repository share. */
  constructor(repository: Repository, commonFolder: string) {
    this.#shallowFile = join(commonFolder, 'shallow');
    this.#repository = repository;
    this.#folder = join(repository.recordsFolder, '.history');
    this.objects = join(this.#folder, 'objects');
  }

  /** Copies what is new in the shared refs, and in the commit that a worktree has checked out. */
  async update(head: string): Promise<void> {
    await withFolderLock(join(this.#folder, 'locks'), 'alone', undefined, async () => {
      await this.#copyCommits(head);
      await this.#copyFetchedFiles(head);
      if ((await readdir(join(this.objects, 'pack'))).filter((name) => name.endsWith('.pack')).length > maxPacks)
        await this.#store.run(['repack', '-q', '-a', '-d', '-n', '--keep-unreachable', '--no-write-bitmap-index']);
    });
  }

  get #store(): Git {
    return this.#repository.git.in(this.#folder, { GIT_DIR: this.#folder });
  }

  async #copyCommits(head: string): Promise<void> {
    const { git } = this.#repository;
    // Once a shallow clone is deepened, the copy lacks commits below its tips.
    const tipsFile = join(this.#folder, `tips-${hash('sha256', (await readIfThere(this.#shallowFile)) ?? '').slice(0, 12)}`);
    const copied = (await readIfThere(tipsFile))?.split('\n');
    if (copied === undefined) {
      const format = await git.run(['rev-parse', '--show-object-format']);
      await this.#store.run(['init', '--quiet', '--bare', '--template=', `--object-format=${format}`]);
    }
    const tips = new Set([head, ...(await git.lines(['for-each-ref', '--format=%(objectname)', ...sharedRefs, 'refs/quorate']))]);
    const added = tips.difference(new Set(copied));
    if (added.size === 0) return;
    // The user's `git gc` may have removed a former tip.
    const known = await git.lines(['cat-file', '--batch-check=^%(objectname)'], `${(copied ?? []).join('\n')}\n`);
    await this.#pack([...added, ...known.filter((line) => line.startsWith('^'))]);
    await writeDurably(tipsFile, [...tips].join('\n'));
  }

  /** A partial clone fetches the files of a commit at its checkout, which may be after the commit was copied. */
  async #copyFetchedFiles(head: string): Promise<void> {
    const { git } = this.#repository;
    if ((await git.ask(['config', '--get-regexp', String.raw`^remote\..*\.promisor$`])) === undefined) return;
    await this.#pack([await this.#repository.treeOf(head)]);
  }

  /** Copies these objects, with all that they lead to, except what those with a `^` lead to. */
  async #pack(range: readonly string[]): Promise<void> {
    const flags = ['--quiet', '--revs', '--non-empty', '--delta-base-offset', '--missing=allow-promisor'];
    await this.#repository.git.run(['pack-objects', ...flags, join(this.objects, 'pack/pack')], `${range.join('\n')}\n`);
  }
}
