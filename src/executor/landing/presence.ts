import { changedPaths } from '../git/diff.ts';
import { replayChange } from '../git/merge.ts';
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
  const claims = await claimsIn(repository, change, tip);
  if (await hasSameFiles(repository, change, tip)) return { is: 'there', commit: claims[0] ?? tip };
  const commit = (await genuineAmong(repository, change, claims)) ?? (await confirmed(repository, change, tip, noted));
  if (commit !== undefined) {
    const reverse = { base: change.commit, commit: await repository.commit(`${change.base}^{tree}`, [change.commit], 'The revert') };
    return { is: (await addsNothing(repository, reverse, tip)) ? 'undone' : 'there', commit };
  }
  const { commit: replayed, conflicts } = await replayChange(repository, change, tip);
  if (conflicts.length > 0) return { is: 'conflicting', paths: conflicts };
  return (await changedPaths(repository.git, tip, replayed)).length === 0 ? { is: 'there', commit: tip } : { is: 'absent', replayed };
}

/** The commits below the tip that are the approved commit, or say that they are its copy. The newest comes first. */
export async function claimsIn(repository: Repository, { id, base }: Omit<ChangeEdits, 'commit'>, tip: string): Promise<string[]> {
  const line = trailerOf(id);
  const range = (await repository.resolve(base)) === undefined ? tip : `${base}..${tip}`;
  const claims: string[] = [];
  for (const copy of await repository.git.lines(['rev-list', '--fixed-strings', `--grep=${line}`, range, '--']))
    if ((await repository.read(copy)).message.trimEnd().endsWith(`\n${line}`)) claims.push(copy);
  return (await repository.isAncestor(id, tip)) ? [id, ...claims] : claims;
}

async function hasSameFiles({ git }: Repository, { base, commit }: ChangeEdits, other: string): Promise<boolean> {
  const differing = new Set(await changedPaths(git, commit, other));
  return (await changedPaths(git, base, commit)).every((path) => !differing.has(path));
}

async function addsNothing(repository: Repository, change: Omit<ChangeEdits, 'id'>, onto: string): Promise<boolean> {
  const { commit, conflicts } = await replayChange(repository, change, onto);
  return conflicts.length === 0 && (await changedPaths(repository.git, onto, commit)).length === 0;
}

/** Anyone can write a trailer. A true copy is its parent with the change on top. */
async function genuineAmong(repository: Repository, change: ChangeEdits, claims: readonly string[]): Promise<string | undefined> {
  for (const claim of claims) {
    if (claim === change.id || (await hasSameFiles(repository, change, claim))) return claim;
    const parent = await repository.resolve(`${claim}^`);
    const replayed = parent === undefined ? undefined : await replayChange(repository, change, parent);
    if (replayed?.conflicts.length === 0 && (await changedPaths(repository.git, replayed.commit, claim)).length === 0) return claim;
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
