import { FatalTaskError } from '../../client/index.ts';
import { someOf } from '../git/diff.ts';
import { GitError } from '../git/git.ts';
import { mergeCommits } from '../git/merge.ts';
import { branchRef, landedBranchOf } from '../git/refs.ts';
import type { Remote } from '../git/remote.ts';
import type { Repository } from '../git/repository.ts';

/** The branch on which changes land. It only moves forward. */
export interface LandingTarget {
  /** Set if Quorate's own branch stands in for the user's. */
  readonly ownBranch?: string;
  /** The commit on which the next change goes. @throws FatalTaskError if only a person can help. */
  tip(): Promise<string>;
  /** Moves the branch to a descendant of `tip`. Returns false if someone else has moved it meanwhile. */
  advance(tip: string, commit: string): Promise<boolean>;
}

export const targetOf = (repository: Repository, onto: string): LandingTarget =>
  repository.target === undefined ? ownTarget(repository, onto) : remoteTarget(repository, repository.target, onto);

function remoteTarget(repository: Repository, remote: Remote, onto: string): LandingTarget {
  const tipNow = async (): Promise<string> => {
    const tip = await repository.remoteTip(onto);
    if (tip === undefined) throw new FatalTaskError(`${repository.name} has no branch ${onto}`);
    return tip;
  };
  return {
    tip: tipNow,
    async advance(tip, commit) {
      // Git refuses the push if the branch has moved on, but not if a person has taken commits off it.
      if ((await tipNow()) !== tip) return false;
      try {
        await remote.push(commit, branchRef(onto));
        return true;
      } catch (error) {
        if ((await tipNow()) !== tip) return false;
        if (!(error instanceof GitError)) throw error;
        throw new FatalTaskError(`the remote refuses the push to ${onto}; if that is protected, use --pull-request. ${error.message}`);
      }
    },
  };
}

/** Quorate's branch takes in the user's new commits, so that the user can always fast-forward to it. */
function ownTarget(repository: Repository, onto: string): LandingTarget {
  const ownBranch = landedBranchOf(repository.branchPrefix, onto);
  const ref = branchRef(ownBranch);
  /** The last merge of the two branches. Another one would have another hash, and look like a new tip. */
  let last: { readonly of: string; readonly tip: string } | undefined;
  const tipNow = async (): Promise<string> => {
    const users = await repository.resolve(branchRef(onto));
    if (users === undefined) throw new FatalTaskError(`${repository.root} has no branch ${onto}`);
    const own = (await repository.resolve(ref)) ?? users;
    if (last?.of === users + own) return last.tip;
    const { commit, conflicts } = await mergeCommits(repository, [users, own], `Merge ${ownBranch} into ${onto}`);
    if (conflicts.length > 0)
      throw new FatalTaskError(
        `${onto} conflicts with the changes on ${ownBranch}, in ${someOf(conflicts)}; merge that branch, and land again`,
      );
    last = { of: users + own, tip: commit };
    return commit;
  };
  return {
    ownBranch,
    tip: tipNow,
    async advance(tip, commit) {
      const before = await repository.resolve(ref);
      if ((await tipNow()) !== tip) return false;
      if ((await repository.checkedOut()).includes(ref))
        throw new FatalTaskError(`${ownBranch} is checked out, so Quorate doesn't move it; switch to another branch, and land again`);
      await repository.git.run(['update-ref', ref, commit, before ?? '']);
      return true;
    },
  };
}
