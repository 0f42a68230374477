import * as z from 'zod';
import { FatalTaskError } from '../../client/index.ts';
import { type LandingItem, mayLand, type ReadyItem } from '../../contract/coding/landing.ts';
import { commitSchema } from '../../contract/source.ts';
import { landingLimits } from '../../core/landing.ts';
import { ForgeBusyError, ForgeError } from '../forge/forge-http.ts';
import { type Forge, type ForgeFeedback, isPullOf, type Pull } from '../forge/forge.ts';
import { someOf } from '../git/diff.ts';
import { GitError } from '../git/git.ts';
import { branchRef } from '../git/refs.ts';
import type { Repository } from '../git/repository.ts';
import { candidateOn, type LandingCandidate, successorOn } from './candidate.ts';
import type { AdmittedChange } from './gate.ts';
import type { LandingLink } from './landing-link.ts';
import { undoneText } from './note-reconciler.ts';
import { findCopies } from './presence.ts';
import { isPullBranchOf, pullBodyOf, pullBranchOf } from './pull-text.ts';
import { UnfitChangeError } from './shown-change.ts';
import type { LandingRun, LandingWay, PassEnd } from './way.ts';

const memorySchema = z.object({
  passes: z.int().default(0),
  /** The target's tip and the changes' commits that the last pass has found free of conflicts. */
  tip: z.string().optional(),
  fitting: z.array(z.string()).default([]),
  restsUntilMs: z.number().default(0),
});

const pollMs = 3000;
/** No forge lists the CI results of a whole repository. So each pass reads those of a few pull requests, in turn. */
const statusesPerPass = 5;

/** The facts of one pass. */
interface Poll {
  readonly open: readonly Pull[];
  readonly tip: string;
  /** The commits that are known to fit on that tip. */
  readonly fitting: Set<string>;
  /** The changes whose CI results are read in this pass. */
  readonly inTurn: readonly LandingItem[];
}

/** Keeps one pull request for each change, until a person merges or closes it. */
export class PullRequests implements LandingWay {
  readonly #run: LandingRun;
  readonly #repository: Repository;
  readonly #forge: Forge;
  readonly #link: LandingLink;
  readonly #onto: string;

  constructor(run: LandingRun) {
    const { repository, forge } = run.parts;
    if (forge === undefined) throw new FatalTaskError('pull requests need a worker with --forge');
    this.#run = run;
    this.#repository = repository;
    this.#forge = forge;
    this.#link = run.link;
    this.#onto = run.order.onto;
  }

  async pass(items: readonly LandingItem[], kept: unknown): Promise<PassEnd> {
    const memory = memorySchema.parse(kept ?? {});
    if (Date.now() < memory.restsUntilMs) return { memory, restMs: Math.max(1, memory.restsUntilMs - Date.now()) };
    try {
      const watched = items.filter(mayLand);
      const turns = Math.ceil(watched.length / statusesPerPass);
      const inTurn = watched.filter((_, at) => at % turns === memory.passes % turns);
      // The tip first. A pull request that is merged after the list was read would seem to conflict with itself.
      const tip = await this.#run.target.tip();
      const poll = { tip, fitting: new Set(tip === memory.tip ? memory.fitting : []), open: await this.#forge.openPulls(), inTurn };
      for (const { change, ...item } of items)
        if (change !== undefined && item.state !== 'merged') await this.#tendAlone({ ...item, change }, poll);
      return { memory: { passes: memory.passes + 1, tip, fitting: [...poll.fitting] }, restMs: pollMs };
    } catch (error) {
      if (error instanceof ForgeError) throw new FatalTaskError(`the forge refuses: ${error.message}`);
      if (!(error instanceof ForgeBusyError)) throw error;
      const [first] = (await this.#link.items()).filter(mayLand);
      if (first !== undefined) await this.#link.report(first, { state: 'blocked', detail: error.message });
      return { memory: { ...memory, restsUntilMs: error.untilMs }, restMs: Math.max(pollMs, error.untilMs - Date.now()) };
    }
  }

  /** A refusal of one branch or pull request fails only its change. */
  async #tendAlone(item: ReadyItem, poll: Poll): Promise<void> {
    try {
      await this.#tend(item, poll);
    } catch (error) {
      if (!(error instanceof UnfitChangeError)) throw error;
      await this.#link.report(item, { state: 'failed', detail: error.message });
    }
  }

  async #tend(item: ReadyItem, poll: Poll): Promise<void> {
    const pull = await this.#pullOf(item, poll);
    // A person may merge a pull request also while its change is being revised.
    if (pull?.state === 'closed') return await this.#conclude(item, pull);
    const isReopened = pull !== undefined && item.detail === this.#closedText(pull.html_url);
    if (isReopened) return await this.#link.report(item, { state: 'open', detail: pull.html_url });
    if (!mayLand(item)) return;
    const { base, head } = item.pullRequest ?? {};
    // A person who has pushed to the branch may have rebased it.
    if (base !== undefined && pull !== undefined && pull.head.sha === head && !(await this.#repository.isAncestor(base, poll.tip)))
      throw new UnfitChangeError(`${this.#onto} has dropped commits that ${pull.html_url} would bring back; rebase or close it`);
    if (pull !== undefined && item.pullRequest?.number !== undefined && item.pullRequest.of === item.change.commit)
      await this.#listen(item, pull, poll);
    else await this.#publish(item, pull, poll.tip);
  }

  /** Any earlier holder of the landing may have written the record of the pull request, so it is checked first. */
  async #pullOf({ id, pullRequest }: LandingItem, { open }: Poll): Promise<Pull | undefined> {
    if (pullRequest === undefined) return undefined;
    const { branch, number, of } = pullRequest;
    const versions = await this.#link.versions(id);
    const foreign = new UnfitChangeError(`a holder of the landing has recorded a pull request from ${branch}, which is not this change's`);
    if (!isPullBranchOf(branch, versions, this.#onto) || (of !== undefined && !versions.includes(of))) throw foreign;
    const pull =
      open.find((each) => isPullOf(each, branch)) ??
      (await (number === undefined ? this.#forge.pullOfBranch(branch) : this.#forge.pull(number)));
    if (pull !== undefined && !isPullOf(pull, branch)) throw foreign;
    return pull;
  }

  /** Pushes the newest version, and opens the pull request if there is none. Each step may be repeated. */
  async #publish(item: ReadyItem, known: Pull | undefined, tip: string): Promise<void> {
    const repository = this.#repository;
    const link = this.#link;
    const change = await this.#run.gate.admit(item, tip);
    if (change === undefined) return;
    const [title = ''] = change.message.split('\n');
    const branch = item.pullRequest?.branch ?? pullBranchOf(repository.branchPrefix, item, title, this.#onto);
    const head = await repository.remoteTip(branch);
    const next = await this.#nextCommit(item, change, head, tip);
    if (next.is === 'conflicting' && head === undefined) return await this.#resolve(item, next.paths, tip);
    if (next.is === 'conflicting')
      throw new UnfitChangeError(
        `its revision conflicts with other commits on ${branch}, in ${someOf(next.paths)}; finish ${known?.html_url ?? 'that branch'} by hand`,
      );
    if (next.is === 'undone') throw new UnfitChangeError(undoneText(this.#onto, next.commit));
    if (next.is === 'there' && head === undefined)
      return await link.report(item, { state: 'merged', detail: `already in ${this.#onto}`, landedAs: next.commit });
    const push = await change.whileApproved(() => this.#push(next, branch));
    if (push === 'locked')
      return await link.report(item, {
        state: 'queued',
        detail: `${known?.html_url ?? branch} is in the forge's merge queue; its revision is pushed if it leaves the queue without a merge`,
      });
    if (push === undefined) return;
    const pushed = { branch, of: change.id, head: next.commit, base: await repository.git.ask(['merge-base', next.commit, tip]) };
    // With the branch on record, a successor looks for the pull request before it opens one.
    if (known === undefined) await link.report(item, { state: 'queued', pullRequest: pushed });
    const body = async (): Promise<string> =>
      pullBodyOf(item, await Promise.all([...new Set([item.id, item.task])].map((id) => link.task(id))), change.message);
    const { number, html_url: url } =
      known ??
      (await this.#forge.open({ head: branch, base: this.#onto, title, body: await body() }).catch(unlessRefused('its pull request')));
    return await link.report(item, { state: 'open', detail: url, pullRequest: { ...pushed, number, url } });
  }

  /** GitHub locks the branch of a pull request while that waits in its merge queue. */
  async #push(next: Extract<LandingCandidate, { commit: string }>, branch: string): Promise<'done' | 'locked'> {
    try {
      if (next.is === 'new') await this.#repository.target?.push(next.commit, branchRef(branch));
      return 'done';
    } catch (error) {
      if (error instanceof GitError && /^remote:.*(merge queue|queued for merging)/m.test(error.message)) return 'locked';
      return unlessRefused(`the branch ${branch}`)(error);
    }
  }

  async #nextCommit(
    { pullRequest, change: { worktree } }: ReadyItem,
    change: AdmittedChange,
    head: string | undefined,
    tip: string,
  ): Promise<LandingCandidate> {
    const repository = this.#repository;
    const hasBase = await repository.isAncestor(change.base, tip);
    if (head === undefined) {
      const candidate = await candidateOn(repository, change, tip, this.#run.execution.task.id);
      // The commit that has passed its check is best, unless it would bring along commits that the target lacks.
      if (!hasBase || candidate.is === 'there' || candidate.is === 'undone') return candidate;
      return await candidateOn(repository, change, change.base, this.#run.execution.task.id);
    }
    const earlier = (await repository.find(pullRequest?.of ?? head, worktree)) ?? head;
    const isRepeat = (await findCopies(repository, change, head)).length > 0;
    if (!hasBase && !isRepeat && (await repository.resolve(`${earlier}^`)) !== change.base)
      throw new UnfitChangeError(`its new base ${change.base.slice(0, 12)} is not in ${this.#onto}, and would bring other commits along`);
    return await successorOn(repository, change, earlier, head);
  }

  /** Turns new feedback or a new conflict into a revision. */
  async #listen(item: ReadyItem, pull: Pull, { tip, fitting, inTurn }: Poll): Promise<void> {
    const { html_url: url } = pull;
    if (item.roundsLeft === 0)
      return await this.#link.report(item, { state: 'open', detail: `${url} is left to you after ${landingLimits.rounds} rounds` });
    const failures = inTurn.some(({ id }) => id === item.id) ? await this.#failuresOf(pull) : [];
    const feedback = [...(await this.#forge.commentsOn(pull)), ...failures].filter(({ id }) => !item.answered.includes(id));
    if (feedback.length > 0) {
      const request = [`The pull request ${url} has feedback.`, ...feedback.map(({ text }) => text)].join('\n\n');
      return await this.#link.giveBack(item, { cause: 'feedback', request, answers: feedback.map(({ id }) => id) });
    }
    // A person who has pushed to the branch may have resolved the conflict there.
    const candidate =
      !fitting.has(item.change.commit) && pull.head.sha === item.pullRequest?.head
        ? await this.#run.reconciler.presenceOf(item, tip, undefined)
        : undefined;
    if (candidate?.is === 'conflicting') return await this.#resolve(item, candidate.paths, tip);
    if (candidate !== undefined) fitting.add(item.change.commit);
    return await this.#link.report(item, { state: 'open', detail: url });
  }

  /** Only the branch's newest commit counts. A push cancels the runs of earlier ones, which Gitea shows as failures. */
  async #failuresOf({ head }: Pull): Promise<ForgeFeedback[]> {
    const failures = await this.#forge.failuresOf(head.sha);
    return failures.length > 0 && (await this.#repository.remoteTip(head.ref)) === head.sha ? failures : [];
  }

  #resolve(item: ReadyItem, paths: readonly string[], newBase: string): Promise<void> {
    return this.#link.giveBack(item, {
      cause: 'conflict',
      request: `The change conflicts with ${this.#onto}, in ${someOf(paths)}.`,
      newBase,
    });
  }

  #closedText(url: string): string {
    return `${url} was closed without a merge into ${this.#onto}`;
  }

  async #conclude(item: ReadyItem, { html_url: url, merged_at: mergedAt, merge_commit_sha: sha, base, head }: Pull): Promise<void> {
    if (!mergedAt || base.ref !== this.#onto) return await this.#link.report(item, { state: 'failed', detail: this.#closedText(url) });
    const { of: commit = item.change.commit, branch = '' } = item.pullRequest ?? {};
    const tip = await this.#repository.remoteTip(branch);
    if (tip !== undefined && tip !== head.sha && tip === item.pullRequest?.head)
      return await this.#link.report(item, {
        state: 'failed',
        detail: `${url} was merged just before its last revision, which is on ${branch}`,
      });
    if (tip === head.sha)
      await this.#repository.target?.delete([branchRef(branch)]).catch(() => this.#run.execution.note(`the branch ${branch} stays`));
    // The branch's version may be older than the newest.
    const merged = { ...item, change: { ...item.change, commit } };
    const landedAs = commitSchema.safeParse(sha).data;
    if (commit === item.change.commit && !(await this.#isInTarget(item, url, landedAs))) return;
    const detail = commit === item.change.commit ? url : `${url}, without the revision ${item.task}`;
    return await this.#link.report(merged, { state: 'merged', detail, landedAs });
  }

  /** The forge remembers a merge also after a reset of the target. A later landing then opens another pull request. */
  async #isInTarget(item: ReadyItem, url: string, landedAs: string | undefined): Promise<boolean> {
    const { target, reconciler } = this.#run;
    const tip = await target.tip();
    const presence = await reconciler.presenceOf(item, tip, landedAs === undefined ? undefined : { commit: landedAs, by: 'forge' });
    if (presence?.is === 'there') return true;
    if (presence?.is === 'undone') throw new UnfitChangeError(undoneText(this.#onto, presence.commit));
    if (item.state === 'open')
      throw new UnfitChangeError(
        `${url} was merged, but ${this.#onto} doesn't have it; repeat \`quorate land\` to open another, or reject it`,
      );
    if (mayLand(item)) await this.#publish(item, undefined, tip);
    return false;
  }
}

/** For `catch`: a remote or a forge that refuses something for one change may take the next. */
const unlessRefused =
  (what: string) =>
  (error: unknown): never => {
    if (!(error instanceof GitError || error instanceof ForgeError)) throw error;
    throw new UnfitChangeError(`${what} is refused: ${error.message.replaceAll(/\s+/g, ' ')}`);
  };
