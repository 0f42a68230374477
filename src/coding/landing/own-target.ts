import { FatalTaskError } from '../../client/index.ts';
import { briefReasonOf } from '../change/flag-command.ts';
import type { CheckOutcome } from '../change/fresh-check.ts';
import { changedPaths, someOf } from '../git/diff.ts';
import { mergeCommits, replayChange } from '../git/merge.ts';
import { branchRef, landedBranchOf } from '../git/refs.ts';
import type { Repository } from '../git/repository.ts';
import { trailerOf } from './presence.ts';
import type { LandingTarget } from './target.ts';

type CommitCheck = (commit: string, base: string) => Promise<CheckOutcome>;

/** A commit that joins the tips of the user's branch and of Quorate's, and fails the check. */
interface RedJoin {
  readonly users: string;
  readonly own: string;
  readonly commit: string;
  readonly refusal: string;
}

/**
 * The target of a worker without `--push`. Quorate's branch is the user's branch, and on top the landed changes that
 * the user has not taken yet. So the user can fast-forward to it, and gets nothing else. A commit that the user has
 * dropped leaves it too: the reflog of the user's branch tells such a commit from one that was never taken.
 *
 * If the user's branch has moved, both are joined. Quorate's branch follows only if that commit passes the check.
 */
export class OwnTarget implements LandingTarget {
  readonly onto: string;
  readonly ownBranch: string;
  readonly #repository: Repository;
  readonly #check: CommitCheck;
  #red: RedJoin | undefined;

  constructor(repository: Repository, onto: string, check: CommitCheck) {
    this.#check = check;
    this.onto = onto;
    this.ownBranch = landedBranchOf(repository.branchPrefix, onto);
    this.#repository = repository;
  }

  get refusal(): string | undefined {
    return this.#red?.refusal;
  }

  /** A join that fails the check is a tip too, because the next change may fix it. */
  async tip(): Promise<string> {
    const repository = this.#repository;
    const users = await repository.resolve(branchRef(this.onto));
    if (users === undefined) throw new FatalTaskError(`${repository.root} has no branch ${this.onto}`);
    const own = await repository.resolve(branchRef(this.ownBranch));
    if (this.#red?.users === users && this.#red.own === own) return this.#red.commit;
    this.#red = undefined;
    if (own === undefined) return users;
    const commit = await this.#joined(users, own);
    if (commit === own) return own;
    const outcome = commit === users ? undefined : await this.#check(commit, users);
    if (outcome?.failure === undefined) await this.#move(own, commit);
    else this.#red = { users, own, commit, refusal: this.#refusalOf(outcome) };
    // The user may have gone on during the check.
    return await this.tip();
  }

  #refusalOf(outcome: CheckOutcome): string {
    const { onto, ownBranch } = this;
    return `${onto} with the changes on ${ownBranch} fails the check, so don't merge that branch; fix ${onto} or delete ${ownBranch}, and land again. ${briefReasonOf(outcome)}`;
  }

  /** A commit that the user has dropped would leave the branch again at once. */
  async takes(commit: string): Promise<boolean> {
    return (await this.#neverTaken(commit)).length > 0;
  }

  async advance(tip: string, commit: string): Promise<boolean> {
    if ((await this.tip()) !== tip) return false;
    const own = await this.#repository.resolve(branchRef(this.ownBranch));
    if ((own ?? tip) !== (this.#red?.own ?? tip)) return false;
    await this.#move(own, commit);
    return true;
  }

  async #move(from: string | undefined, to: string): Promise<void> {
    const ref = branchRef(this.ownBranch);
    if ((await this.#repository.checkedOut()).includes(ref))
      throw new FatalTaskError(`${this.ownBranch} is checked out, so Quorate doesn't move it; switch to another branch, and land again`);
    await this.#repository.git.run(['update-ref', ref, to, from ?? '']);
  }

  /** The commits up to this one that the user's branch has never had, the oldest first. Merges are left out. */
  async #neverTaken(commit: string): Promise<string[]> {
    const { git } = this.#repository;
    const ref = branchRef(this.onto);
    const past = new Set([ref, ...(await git.lines(['rev-list', '--walk-reflogs', ref, '--']))]);
    return await git.lines(
      ['rev-list', '--reverse', '--topo-order', '--no-merges', commit, '--stdin'],
      [...past].map((each) => `^${each}\n`).join(''),
    );
  }

  async #joined(users: string, own: string): Promise<string> {
    const { onto, ownBranch } = this;
    const repository = this.#repository;
    const ahead = await repository.git.lines(['rev-list', '--no-merges', `${users}..${own}`, '--']);
    if (ahead.length === 0) return users;
    const landed = await this.#neverTaken(own);
    // Unlike `git log`, `rev-list` has no setting that adds lines.
    const marked = await repository.git.lines(['rev-list', '-E', '--grep=^Quorate-(Task|Change): ', `${users}..${own}`, '--']);
    const foreign = landed.find((commit) => !marked.includes(commit));
    if (foreign !== undefined)
      throw new FatalTaskError(
        `${ownBranch} has the commit ${foreign.slice(0, 12)}, which is no landed change and is not on ${onto}; merge or delete that branch, and land again`,
      );
    if (landed.length < ahead.length) return await this.#replayed(landed, users);
    const { commit, conflicts } = await mergeCommits(repository, [users, own], `Merge ${ownBranch} into ${onto}`);
    if (conflicts.length > 0)
      throw new FatalTaskError(
        `${onto} conflicts with the changes on ${ownBranch}, in ${someOf(conflicts)}; merge that branch, and land again`,
      );
    return commit;
  }

  async #replayed(landed: readonly string[], users: string): Promise<string> {
    const repository = this.#repository;
    let tip = users;
    for (const commit of landed) {
      const base = await repository.git.run(['rev-parse', `${commit}^`]);
      const { commit: replayed, conflicts } = await replayChange(repository, { base, commit }, tip);
      if (conflicts.length > 0)
        throw new FatalTaskError(
          `${this.onto} has dropped commits on which ${this.ownBranch} builds, in ${someOf(conflicts)}; delete ${this.ownBranch}, and land again`,
        );
      if ((await changedPaths(repository.git, tip, replayed)).length === 0) continue;
      const message = (await repository.read(commit)).message.trimEnd();
      const text = /\nQuorate-Change: \w+$/.test(message) ? message : `${message}\n${trailerOf(commit)}`;
      tip = base === tip ? commit : await repository.signed(await repository.commit(`${replayed}^{tree}`, [tip], text));
    }
    return tip;
  }
}
