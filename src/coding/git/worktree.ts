import { randomUUID } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { commitSchema } from '../../contract/source.ts';
import { jsonIn } from '../../core/parse-json.ts';
import { removeFolder } from '../../process/untrusted-files.ts';
import { isThere, readIfThere, writeDurably } from '../../storage/files.ts';
import { ownGitFolderOf } from './own-git-folder.ts';
import { saveRef } from './refs.ts';
import type { Repository } from './repository.ts';
import { WorktreeSnapshots } from './snapshots.ts';
import { type Baseline, baselineSchema } from './worktree-files.ts';
import { type LockHolder, WorktreeLock } from './worktree-lock.ts';

const recordSchema = z.object({
  /** The last run that worked in the folder. Absent while that is made or removed, and has no work to lose. */
  user: z.object({ task: z.string(), fence: z.number(), base: commitSchema, baseline: baselineSchema.optional() }).optional(),
  /** The tool's session, for a revision. It outlasts the folder. */
  session: z.unknown().optional(),
});
type WorktreeRecord = z.infer<typeof recordSchema>;

/**
 * The folder `../REPO.work/SLUG`, and this machine's record of it. A folder without a record is never touched, and one
 * with work is removed only after a commit of its files. All changes need the lock.
 */
export class Worktree {
  readonly folder: string;
  readonly lock: WorktreeLock;
  readonly #repository: Repository;
  readonly #slug: string;

  constructor(repository: Repository, slug: string, holder: LockHolder) {
    this.#repository = repository;
    this.#slug = slug;
    this.folder = join(repository.workFolder, slug);
    this.lock = new WorktreeLock(join(repository.recordsFolder, slug, 'locks'), holder);
  }

  /** The home of the sandboxed commands. It goes with the folder. */
  get home(): string {
    return `${this.folder}.home`;
  }

  /** The sessions and other state of a sandboxed coding tool. They stay with the record, for a revision. */
  get toolHome(): string {
    return join(dirname(this.recordFile), 'tool');
  }

  /** The repository in which sandboxed commands stage and commit. It goes with the folder. */
  get privateGit(): string {
    return join(dirname(this.recordFile), 'git');
  }

  /** The `/etc/passwd` of sandboxed commands. */
  get passwdFile(): string {
    return join(dirname(this.recordFile), 'passwd');
  }

  get recordFile(): string {
    return join(this.#repository.recordsFolder, this.#slug, 'record.json');
  }

  /** It has no `user` if a person has deleted the folder. */
  async record(): Promise<WorktreeRecord | undefined> {
    const record = recordSchema.safeParse(jsonIn((await readIfThere(this.recordFile)) ?? '')).data;
    return record === undefined || (await isThere(this.folder)) ? record : { session: record.session };
  }

  async update(changes: WorktreeRecord): Promise<void> {
    this.lock.confirm();
    await writeDurably(this.recordFile, JSON.stringify({ ...(await this.record()), ...changes }));
  }

  snapshots(base: string, fence: number, baseline: Baseline | undefined): WorktreeSnapshots {
    const index = join(this.lock.scratch, 'index');
    return new WorktreeSnapshots({
      repository: this.#repository,
      folder: this.folder,
      index,
      privateGit: this.privateGit,
      base,
      baseline,
      ref: saveRef(this.#slug, fence),
    });
  }

  /** Replaces the folder by a checkout of the base. It is on no branch, so a commit of the tool moves none. */
  async create(base: string): Promise<void> {
    const { exactGit: git, exclusively } = this.#repository;
    await this.remove();
    await exclusively(() => git.run(['worktree', 'add', '--quiet', '--detach', '--no-checkout', this.folder, base]));
    await git.in(this.folder).run(['read-tree', '--reset', '-u', base]);
  }

  /** Removes the lock on the worktree's index that a killed `git` of the tool has left. */
  async unlockIndex(): Promise<void> {
    const own = await ownGitFolderOf(this.#repository, this.folder);
    if (own !== undefined) await rm(join(own, 'index.lock'), { force: true });
    await removeFolder(join(this.privateGit, 'index.lock'));
  }

  /** Removes the folder, and then its record and its locks. */
  async erase(): Promise<void> {
    await this.remove();
    await removeFolder(dirname(this.recordFile));
  }

  async remove(): Promise<void> {
    const { git, exclusively } = this.#repository;
    const record = await this.record();
    if (record === undefined && (await isThere(this.folder)))
      throw new Error(`${this.folder} exists, and no worker of this repository has made it; move it away`);
    if (record?.user !== undefined) await this.snapshots(record.user.base, record.user.fence, record.user.baseline).save();
    await this.update({ user: undefined });
    if (record === undefined) return;
    await removeFolder(this.folder);
    await removeFolder(this.home);
    await removeFolder(this.privateGit);
    // Not `prune`, which would also forget a worktree of the user on a disk that is unplugged.
    await exclusively(() => git.ask(['worktree', 'remove', '--force', '--force', this.folder]));
  }
}

/** The slug of a task ends with a digit. */
const scratchSuffix = '-scratch';
export const isScratch = (slug: string): boolean => slug.endsWith(scratchSuffix);

/** Runs `use` in a new checkout of a commit, and removes the checkout. After a crash, the next sweep does. */
export async function withScratchWorktree<Value>(
  repository: Repository,
  commit: string,
  use: (worktree: Worktree) => Promise<Value>,
): Promise<Value> {
  const worktree = new Worktree(repository, `${randomUUID().slice(-12)}${scratchSuffix}`, { task: '', fence: 0 });
  await worktree.lock.take();
  try {
    await worktree.create(commit);
    return await use(worktree);
  } finally {
    await worktree.erase().catch(() => worktree.lock.release());
  }
}
