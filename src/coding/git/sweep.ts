import { readdir, stat } from 'node:fs/promises';
import { messageOf } from '../../core/errors.ts';
import { dayMs } from '../../core/time.ts';
import { isThere } from '../../storage/files.ts';
import { removeKeptBefore } from './kept-files.ts';
import type { Repository } from './repository.ts';
import { isScratch, Worktree } from './worktree.ts';

/** The time after its last run for which a worktree stays. */
const folderMs = 7 * dayMs;
/** A worktree's record stays for a revision, as long as the history does. */
const recordMs = 30 * dayMs;

/** Removes the worktrees of failed tasks that have not come back, abandoned checkouts, old records and kept files. */
export async function sweep(repository: Repository, nowMs: number, log: (text: string) => void): Promise<void> {
  for (const slug of await readdir(repository.recordsFolder).catch((): string[] => [])) {
    const worktree = new Worktree(repository, slug, { task: '', fence: 0 });
    await (isScratch(slug) ? removeIfUnused(worktree) : removeIfOld(worktree, nowMs)).catch((error: unknown) =>
      log(`the old worktree ${worktree.folder} stays: ${messageOf(error)}`),
    );
  }
  await removeKeptBefore(repository, nowMs - recordMs).catch((error: unknown) => log(`old ignored files stay: ${messageOf(error)}`));
}

async function removeIfOld(worktree: Worktree, nowMs: number): Promise<void> {
  const { folder, recordFile, lock } = worktree;
  if (!(await isThere(recordFile))) return;
  const hasFolder = await isThere(folder);
  const { mtimeMs } = await stat(recordFile);
  if (nowMs - mtimeMs < (hasFolder ? folderMs : recordMs) || !(await lock.take())) return;
  try {
    await (hasFolder ? worktree.remove() : worktree.erase());
  } finally {
    await lock.release();
  }
}

async function removeIfUnused(worktree: Worktree): Promise<void> {
  if (!(await isThere(worktree.recordFile)) || !(await worktree.lock.take())) return;
  try {
    await worktree.erase();
  } finally {
    await worktree.lock.release();
  }
}
