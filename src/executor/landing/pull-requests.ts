import * as z from 'zod';
import { FatalTaskError } from '../../client/index.ts';
import { commitSchema } from '../../contract/change.ts';
import { type LandingItem, type LandingOrder, mayLand, type ReadyItem } from '../../contract/landing.ts';
import { landingLimits } from '../../core/landing.ts';
import type { ChangeParts } from '../change/options.ts';
import type { Execution } from '../execution/execution.ts';
import { ForgeBusyError, ForgeError } from '../forge/forge-http.ts';
import { type Forge, type ForgeFeedback, isPullOf, type Pull } from '../forge/forge.ts';
import { someOf } from '../git/diff.ts';
import { branchRef } from '../git/refs.ts';
import type { Repository } from '../git/repository.ts';
import { candidateOn, type LandingCandidate, successorOn } from './candidate.ts';
import type { LandingLink } from './landing-link.ts';
import { pullBodyOf, pullBranchOf } from './pull-text.ts';
import { targetOf } from './target.ts';
import { isHeldUp, type LandingWay, type PassEnd } from './way.ts';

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
  readonly #repository: Repository;
  readonly #forge: Forge;
  readonly #execution: Execution;
  readonly #link: LandingLink;
  readonly #onto: string;

  constructor({ repository, forge }: ChangeParts, execution: Execution, link: LandingLink, { onto }: LandingOrder) {
    if (forge === undefined) throw new FatalTaskError('pull requests need a worker with --forge');
    [this.#repository, this.#forge, this.#execution, this.#link, this.#onto] = [repository, forge, execution, link, onto];
  }

  async pass(items: readonly LandingItem[], kept: unknown): Promise<PassEnd> {
    const memory = memorySchema.parse(kept ?? {});
    if (Date.now() < memory.restsUntilMs) return { memory, restMs: Math.max(1, memory.restsUntilMs - Date.now()) };
    try {
      const watched = items.filter(mayLand);
      const turns = Math.ceil(watched.length / statusesPerPass);
      const inTurn = watched.filter((_, at) => at % turns === memory.passes % turns);
      // The tip first. A pull request that is merged after the list was read would seem to conflict with itself.
      const tip = await targetOf(this.#repository, this.#onto).tip();
      const poll = { tip, fitting: new Set(tip === memory.tip ? memory.fitting : []), open: await this.#forge.openPulls(), inTurn };
      for (const { change, ...item } of items)
        if (change !== undefined && item.state !== 'merged') await this.#tend({ ...item, change }, poll);
      return { memory: { passes: memory.passes + 1, tip, fitting: [...poll.fitting] }, restMs: pollMs };
    } catch (error) {
      if (error instanceof ForgeError) throw new FatalTaskError(`the forge refuses: ${error.message}`);
      if (!(error instanceof ForgeBusyError)) throw error;
      const [first] = (await this.#link.items()).filter(mayLand);
      if (first !== undefined) await this.#link.report(first, { state: 'blocked', detail: error.message });
      return { memory: { ...memory, restsUntilMs: error.untilMs }, restMs: Math.max(pollMs, error.untilMs - Date.now()) };
    }
  }

  async #tend(item: ReadyItem, poll: Poll): Promise<void> {
    const pull = await this.#pullOf(item, poll);
    // A person may merge a pull request also while its change is being revised.
    if (pull?.state === 'closed') return await this.#conclude(item, pull);
    const isReopened = pull !== undefined && item.detail === this.#closedText(pull.html_url);
    if (isReopened) return await this.#link.report(item, { state: 'open', detail: pull.html_url });
    if (!mayLand(item) || (await isHeldUp(this.#repository, this.#link, item, poll.tip))) return;
    if (pull !== undefined && item.pullRequest?.number !== undefined && item.pullRequest.of === item.change.commit)
      await this.#listen(item, pull, poll);
    else await this.#publish(item, pull, poll.tip);
  }

  async #pullOf({ pullRequest }: LandingItem, { open }: Poll): Promise<Pull | undefined> {
    if (pullRequest === undefined) return undefined;
    const { branch, number } = pullRequest;
    return (
      open.find((pull) => isPullOf(pull, branch)) ??
      (await (number === undefined ? this.#forge.pullOfBranch(branch) : this.#forge.pull(number)))
    );
  }

  /** Pushes the newest version, and opens the pull request if there is none. Each step may be repeated. */
  async #publish(item: ReadyItem, known: Pull | undefined, tip: string): Promise<void> {
    const [repository, link, { commit }] = [this.#repository, this.#link, item.change];
    const { message } = await repository.read(commit);
    const [title = ''] = message.split('\n');
    const branch = item.pullRequest?.branch ?? pullBranchOf(repository.branchPrefix, item, title, this.#onto);
    const head = await repository.remoteTip(branch);
    const next = await this.#nextCommit(item, head, tip);
    if (next.is === 'conflicting' && head === undefined) return await this.#resolve(item, next.paths, tip);
    if (next.is === 'conflicting')
      return await link.report(item, {
        state: 'failed',
        detail: `its revision conflicts with other commits on ${branch}, in ${someOf(next.paths)}; finish ${known?.html_url ?? 'that branch'} by hand`,
      });
    if (next.is === 'there' && head === undefined)
      return await link.report(item, { state: 'merged', detail: `already in ${this.#onto}`, landedAs: next.commit });
    if (next.is === 'new') await repository.target?.push(next.commit, branchRef(branch));
    const pushed = { branch, of: commit, head: next.commit };
    // With the branch on record, a successor looks for the pull request before it opens one.
    if (known === undefined) await link.report(item, { state: 'queued', pullRequest: pushed });
    const { number, html_url: url } =
      known ?? (await this.#forge.open({ head: branch, base: this.#onto, title, body: await this.#bodyOf(item, message) }));
    return await link.report(item, { state: 'open', detail: url, pullRequest: { ...pushed, number, url } });
  }

  async #nextCommit({ change, pullRequest }: ReadyItem, head: string | undefined, tip: string): Promise<LandingCandidate> {
    const repository = this.#repository;
    if (head !== undefined)
      return await successorOn(repository, change, (await repository.find(pullRequest?.of ?? head, change.worktree)) ?? head, head);
    const candidate = await candidateOn(repository, change, tip);
    // The commit that has passed its check is best, unless it would bring along commits that the target lacks.
    return candidate.is !== 'there' && (await repository.isAncestor(change.base, tip)) ? { is: 'new', commit: change.commit } : candidate;
  }

  async #bodyOf(item: ReadyItem, message: string): Promise<string> {
    const { host, ended: signal } = this.#execution;
    return pullBodyOf(
      item,
      await Promise.all([...new Set([item.id, item.task])].map((id) => host.client.tasks.get(id, { signal }))),
      message,
    );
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
        ? await candidateOn(this.#repository, item.change, tip)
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
      await this.#repository.target?.delete([branchRef(branch)]).catch(() => this.#execution.note(`the branch ${branch} stays`));
    return await this.#link.report(
      { ...item, change: { ...item.change, commit } },
      { state: 'merged', detail: url, landedAs: commitSchema.safeParse(sha).data },
    );
  }
}
