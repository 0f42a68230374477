import { FatalTaskError } from '../../client/index.ts';
import { assert } from '../../core/assert.ts';
import { GitError } from '../git/git.ts';
import { branchRef } from '../git/refs.ts';
import type { Remote } from '../git/remote.ts';
import type { Repository } from '../git/repository.ts';

/** The branch on which changes land. */
export interface LandingTarget {
  /** The branch that the person has named. */
  readonly onto: string;
  /** Set if Quorate's own branch stands in for that one. */
  readonly ownBranch?: string;
  /** The commit on which the next change goes. @throws FatalTaskError if only a person can help. */
  tip(): Promise<string>;
  /** Set if Quorate's own branch couldn't move to the last tip, because that fails the check. Says what to do. */
  readonly refusal?: string | undefined;
  /** Whether this very commit may join the branch. Otherwise a copy of it does. */
  takes(commit: string): Promise<boolean>;
  /**
   * Moves the branch from `tip` to a descendant. Returns false if someone else has moved it meanwhile.
   *
   * @throws GitError if the remote refuses the commit.
   */
  advance(tip: string, commit: string): Promise<boolean>;
}

export function remoteTarget(repository: Repository, remote: Remote, onto: string): LandingTarget {
  const tipNow = async (): Promise<string> => {
    const tip = await repository.remoteTip(onto);
    if (tip === undefined) throw new FatalTaskError(`${repository.name} has no branch ${onto}`);
    return tip;
  };
  return {
    onto,
    tip: tipNow,
    takes: () => Promise.resolve(true),
    async advance(tip, commit) {
      assert(await repository.isAncestor(tip, commit), 'a target only moves forward');
      try {
        await remote.advance(branchRef(onto), tip, commit);
        return true;
      } catch (error) {
        // A branch that has moved away and back is at `tip` again.
        if ((error instanceof GitError && error.message.includes('(stale info)')) || (await tipNow()) !== tip) return false;
        throw error;
      }
    },
  };
}
