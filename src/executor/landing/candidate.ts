import type { Change } from '../../contract/change.ts';
import { changedPaths } from '../git/diff.ts';
import { replayChange } from '../git/merge.ts';
import type { Repository } from '../git/repository.ts';

/** A change on a tip of its target. */
export type LandingCandidate =
  /** The target has it, since this commit at the latest. */
  | { readonly is: 'there'; readonly commit: string }
  | { readonly is: 'conflicting'; readonly paths: readonly string[] }
  /** The commit to check, and to which the target may then move. */
  | { readonly is: 'new'; readonly commit: string };

/** Names the approved commit in its copy. So the target itself tells whether a push has happened before a crash. */
const trailer = 'Quorate-Change';

export async function candidateOn(repository: Repository, change: Change, tip: string): Promise<LandingCandidate> {
  const { base, commit, vote } = change;
  const landed = await landedAs(repository, change, tip);
  if (landed !== undefined) return { is: 'there', commit: landed };
  if (tip === base) return { is: 'new', commit };
  const { commit: replayed, conflicts } = await replayChange(repository, change, tip);
  if (conflicts.length > 0) return { is: 'conflicting', paths: conflicts };
  if ((await changedPaths(repository.git, tip, replayed)).length === 0) return { is: 'there', commit: tip };
  // A certificate names one commit, so that commit itself joins the target's history.
  const isMerge = vote !== undefined && (await repository.isAncestor(base, tip));
  const { message } = await repository.read(commit);
  const text = `${isMerge ? `Merge: ${message.split('\n')[0]}\n` : message.trimEnd()}\n${trailer}: ${commit}`;
  return {
    is: 'new',
    commit: await repository.signed(await repository.commit(`${replayed}^{tree}`, isMerge ? [tip, commit] : [tip], text)),
  };
}

/**
 * The commit that takes the branch of a pull request from an earlier version of a change to this one. It keeps what
 * people have pushed to that branch.
 */
export async function successorOn(repository: Repository, change: Change, earlier: string, head: string): Promise<LandingCandidate> {
  const landed = await landedAs(repository, change, head);
  if (landed !== undefined) return { is: 'there', commit: landed };
  const step = await repository.commit(`${change.commit}^{tree}`, [earlier], 'The revision');
  const { commit: replayed, conflicts } = await replayChange(repository, { base: earlier, commit: step }, head);
  if (conflicts.length > 0) return { is: 'conflicting', paths: conflicts };
  // Otherwise the pull request would show a newer base as its own work.
  const parents = (await repository.isAncestor(change.base, earlier)) ? [head] : [head, change.base];
  const text = `Revise: ${(await repository.read(change.commit)).message.trimEnd()}\n${trailer}: ${change.commit}`;
  return { is: 'new', commit: await repository.signed(await repository.commit(`${replayed}^{tree}`, parents, text)) };
}

/** The commit of the target that is this change, or its copy. */
async function landedAs(repository: Repository, { base, commit }: Change, tip: string): Promise<string | undefined> {
  if (await repository.isAncestor(commit, tip)) return commit;
  const line = `${trailer}: ${commit}`;
  // Any other line may be a tool's own words.
  for (const copy of await repository.git.lines(['rev-list', '--fixed-strings', `--grep=${line}`, `${base}..${tip}`, '--']))
    if ((await repository.read(copy)).message.trimEnd().endsWith(`\n${line}`)) return copy;
  return undefined;
}
