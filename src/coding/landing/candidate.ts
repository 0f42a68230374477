import { replayChange } from '../git/merge.ts';
import type { Repository } from '../git/repository.ts';
import { type ChangeEdits, type ChangePresence, findCopies, presenceIn, trailerOf } from './presence.ts';

export interface LandableChange extends ChangeEdits {
  /** The message of a copy. */
  readonly message: string;
  /**
   * The form in which the target gets it. `signed`: the approved commit itself, by a merge if need be, because a
   * certificate names it. `own`: that commit if its base is the tip. `copy`: never that commit.
   */
  readonly form: 'signed' | 'own' | 'copy';
}

/** A change on a tip of its target. `new` has the commit to check, and to which the target may then move. */
export type LandingCandidate = Exclude<ChangePresence, { is: 'absent' }> | { readonly is: 'new'; readonly commit: string };

/** `landing` is the id of the landing's task. */
export async function candidateOn(repository: Repository, change: LandableChange, tip: string, landing: string): Promise<LandingCandidate> {
  const { id, base, message, form } = change;
  const presence = await presenceIn(repository, change, tip);
  if (presence.is !== 'absent') return presence;
  if (tip === base && form !== 'copy') return { is: 'new', commit: id };
  const isMerge = form === 'signed' && (await repository.isAncestor(base, tip));
  const text = `${isMerge ? `Merge: ${message.split('\n')[0]}\n` : message}\nQuorate-Landing: ${landing}\n${trailerOf(id)}`;
  const commit = await repository.commit(`${presence.replayed}^{tree}`, isMerge ? [tip, id] : [tip], text);
  return { is: 'new', commit: await repository.signed(commit) };
}

/**
 * The commit that takes the branch of a pull request from an earlier version of a change to this one. It keeps what
 * people have pushed to that branch.
 */
export async function successorOn(
  repository: Repository,
  change: LandableChange,
  earlier: string,
  head: string,
): Promise<LandingCandidate> {
  const [pushed] = await findCopies(repository, change, head);
  if (pushed !== undefined) return { is: 'there', commit: pushed };
  const step = await repository.commit(`${change.commit}^{tree}`, [earlier], 'The revision');
  const { commit: replayed, conflicts } = await replayChange(repository, { base: earlier, commit: step }, head);
  if (conflicts.length > 0) return { is: 'conflicting', paths: conflicts };
  // Otherwise the pull request would show a newer base as its own work.
  const parents = (await repository.isAncestor(change.base, earlier)) ? [head] : [head, change.base];
  const text = `Revise: ${change.message}\n${trailerOf(change.id)}`;
  return { is: 'new', commit: await repository.signed(await repository.commit(`${replayed}^{tree}`, parents, text)) };
}
