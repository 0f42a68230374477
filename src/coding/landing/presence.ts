import { changedPaths, sizedLike } from '../git/diff.ts';
import { replayChange } from '../git/merge.ts';
import { readablePath } from '../git/quoted-path.ts';
import type { Repository } from '../git/repository.ts';

// Whether a target has a change is a question to git. Notes and trailers only say where to look.

/** The edits of an approved commit, as this clone has them. */
export interface ChangeEdits {
  /** The approved commit. */
  readonly id: string;
  readonly base: string;
  /** The approved commit, or one with its edits if that is gone. */
  readonly commit: string;
}

export type ChangePresence =
  /** The target has it, since this commit at the latest. Later commits may have edited its lines. */
  | { readonly is: 'there'; readonly commit: string }
  /** This commit of the target has brought it, and later ones have taken all of it back. */
  | { readonly is: 'undone'; readonly commit: string }
  | { readonly is: 'conflicting'; readonly paths: readonly string[] }
  /** `replayed` is the tip with the change on top. */
  | { readonly is: 'absent'; readonly replayed: string };

/** Names the approved commit in its copy. So the target itself tells whether a push has happened before a crash. */
export const trailerOf = (id: string): string => `Quorate-Change: ${id}`;

/** A commit that is said to have brought the change. A forge's merge may have people's edits, so it isn't compared. */
export interface NotedLanding {
  readonly commit: string;
  readonly by: 'worker' | 'forge';
}

export async function presenceIn(repository: Repository, change: ChangeEdits, tip: string, noted?: NotedLanding): Promise<ChangePresence> {
  const copies = await findCopies(repository, change, tip);
  if (await hasSameFiles(repository, change, tip)) return { is: 'there', commit: copies[0] ?? tip };
  const commit = (await genuineAmong(repository, change, copies)) ?? (await confirmed(repository, change, tip, noted));
  if (commit !== undefined) return { is: (await isUndone(repository, change, commit, tip)) ? 'undone' : 'there', commit };
  const { commit: replayed, conflicts } = await replayChange(repository, change, tip);
  if (conflicts.length > 0) return { is: 'conflicting', paths: conflicts };
  return (await changedPaths(repository.git, tip, replayed)).length === 0 ? { is: 'there', commit: tip } : { is: 'absent', replayed };
}

/** The commits below the tip that are the approved commit, or say that they are its copy. The newest comes first. */
export async function findCopies(repository: Repository, { id, base }: Omit<ChangeEdits, 'commit'>, tip: string): Promise<string[]> {
  const line = trailerOf(id);
  const range = (await repository.resolve(base)) === undefined ? tip : `${base}..${tip}`;
  const copies: string[] = [];
  for (const copy of await repository.git.lines(['rev-list', '--fixed-strings', `--grep=${line}`, range, '--']))
    if ((await repository.read(copy)).message.trimEnd().endsWith(`\n${line}`)) copies.push(copy);
  return (await repository.isAncestor(id, tip)) ? [id, ...copies] : copies;
}

async function hasSameFiles({ git }: Repository, { base, commit }: ChangeEdits, other: string): Promise<boolean> {
  const differing = new Set(await changedPaths(git, commit, other));
  return (await changedPaths(git, base, commit)).every((path) => !differing.has(path));
}

async function addsNothing(repository: Repository, change: Omit<ChangeEdits, 'id'>, onto: string): Promise<boolean> {
  const { commit, conflicts } = await replayChange(repository, change, onto);
  return conflicts.length === 0 && (await changedPaths(repository.git, onto, commit)).length === 0;
}

/** Limit of the files in which a revert is looked for. */
const maxPaths = 100;
/** Limit of the commits that are tried as a revert. */
const maxSuspects = 10;

/** Whether the commits after `since` have taken the whole change back. */
async function isUndone(repository: Repository, change: ChangeEdits, since: string, tip: string): Promise<boolean> {
  const { git } = repository;
  const reverse = { base: change.commit, commit: await repository.commit(`${change.base}^{tree}`, [change.commit], 'The revert') };
  const { commit: replayed, conflicts } = await replayChange(repository, reverse, tip);
  if (conflicts.length === 0) return (await changedPaths(git, tip, replayed)).length === 0;
  // Later commits have edited the change's lines, before or after a revert. Only the history tells which.
  const paths = conflicts.slice(0, maxPaths).map((path) => `:(literal)${readablePath(path)}`);
  const editsAfter = (commit: string): Promise<string[]> =>
    git.lines(['rev-list', '--ancestry-path', '--no-merges', '--topo-order', '--reverse', `${commit}..${tip}`, '--', ...paths]);
  const suspects = await sizedLike(git, reverse.commit, await editsAfter(since), paths);
  for (const suspect of suspects.slice(0, maxSuspects)) {
    if (!(await addsNothing(repository, reverse, suspect))) continue;
    const redone = await sizedLike(git, change.commit, await editsAfter(suspect), paths);
    if (!(await isWholeInAny(repository, change, redone.slice(0, maxSuspects)))) return true;
  }
  return false;
}

async function isWholeInAny(repository: Repository, change: ChangeEdits, commits: readonly string[]): Promise<boolean> {
  for (const commit of commits) if (await addsNothing(repository, change, commit)) return true;
  return false;
}

/** Anyone can write a trailer. A true copy is its parent with the change on top. */
async function genuineAmong(repository: Repository, change: ChangeEdits, copies: readonly string[]): Promise<string | undefined> {
  for (const copy of copies) {
    if (copy === change.id || (await hasSameFiles(repository, change, copy))) return copy;
    const parent = await repository.resolve(`${copy}^`);
    const replayed = parent === undefined ? undefined : await replayChange(repository, change, parent);
    if (replayed?.conflicts.length === 0 && (await changedPaths(repository.git, replayed.commit, copy)).length === 0) return copy;
  }
  return undefined;
}

async function confirmed(
  repository: Repository,
  change: ChangeEdits,
  tip: string,
  noted: NotedLanding | undefined,
): Promise<string | undefined> {
  if (noted === undefined || !(await repository.isAncestor(noted.commit, tip))) return undefined;
  return noted.by === 'forge' || (await addsNothing(repository, change, noted.commit)) ? noted.commit : undefined;
}
