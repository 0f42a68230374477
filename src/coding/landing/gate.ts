import { asWork } from '../../client/worker/handler-call.ts';
import type { ReadyItem } from '../../contract/coding/landing.ts';
import { isSamePlace } from '../../contract/coding/repository.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import { commitMessage, inertMessage } from '../change/messages.ts';
import type { Repository } from '../git/repository.ts';
import type { LandableChange } from './candidate.ts';
import type { LandingLink } from './landing-link.ts';
import { ShownChanges, UnfitChangeError } from './shown-change.ts';

/** A change that has passed the gate. */
export interface AdmittedChange extends LandableChange {
  /** Runs `push`, if the approval still stands and this worker still holds the landing. Otherwise returns undefined. */
  whileApproved<Value>(push: () => Promise<Value>): Promise<Value | undefined>;
}

/** The number of the target's newest commits among which the base of a resolution may have a twin. */
const maxTwins = 2000;

/**
 * The one way by which a change reaches a target or a pull request (docs/security.md). An approval names a diff, so the
 * gate computes that diff again from git. It believes nothing that the change's worker has written.
 */
export class LandingGate {
  readonly #repository: Repository;
  readonly #execution: Execution;
  readonly #link: LandingLink;

  constructor(repository: Repository, execution: Execution, link: LandingLink) {
    this.#repository = repository;
    this.#execution = execution;
    this.#link = link;
  }

  /** Returns undefined, and reports why, if the change can't go on this tip. */
  async admit(item: ReadyItem, tip: string): Promise<AdmittedChange | undefined> {
    try {
      const change = await this.#landable(item, tip);
      if (await this.#waitsForPredecessors(item, tip)) return undefined;
      return { ...change, whileApproved: (push) => this.#whileApproved(item, push) };
    } catch (error) {
      if (!(error instanceof UnfitChangeError)) throw error;
      await this.#link.report(item, { state: 'failed', detail: error.message });
      return undefined;
    }
  }

  async #landable(item: ReadyItem, tip: string): Promise<LandableChange> {
    const repository = this.#repository;
    const shown = await this.#link.change(item.task);
    if (!isSamePlace(shown.repository, repository.name))
      throw new UnfitChangeError(`it was made for ${shown.repository}, and this worker lands on ${repository.name}`);
    const { base, commit, dropped } = await new ShownChanges(repository, this.#link).verified(shown, item.hasLanded === true);
    // The node holds such a resolution back only if its worker has declared that.
    if (dropped !== undefined && shown.verdict !== 'approved')
      throw new UnfitChangeError(
        `its resolution drops edits of this change or of a landed one; read \`quorate task diff ${item.task}\`, and approve it before you land again`,
      );
    // On another base, the same small diff of a resolution may hide other edits than the approved ones.
    if (shown.resolutionBytes !== undefined && !(await this.#hasFilesOf(base, tip)))
      throw new UnfitChangeError(
        `its resolution began at ${base.slice(0, 12)}, which the target doesn't have; move it with \`quorate task review ${item.task} --base BRANCH\``,
      );
    const task = { ...(await this.#link.submitted(item.id)), id: item.task };
    const isIntact = commit === shown.commit;
    const written = isIntact ? (await repository.read(commit)).message.trimEnd() : commitMessage(task, '', repository.secrets);
    const message = inertMessage(task, written);
    // A vote has signed the commit with its message.
    const isSigned = isIntact && shown.vote !== undefined;
    return { id: shown.commit, base, commit, message, form: isSigned ? 'signed' : isIntact && message === written ? 'own' : 'copy' };
  }

  /** A change that lands again after a reset gets another hash, so equal files count too. */
  async #hasFilesOf(commit: string, tip: string): Promise<boolean> {
    const { git } = this.#repository;
    if (await this.#repository.isAncestor(commit, tip)) return true;
    const trees = await git.lines(['rev-list', `--max-count=${maxTwins}`, '--format=%T', tip, '--']);
    return trees.includes(await this.#repository.treeOf(commit));
  }

  async #waitsForPredecessors(item: ReadyItem, tip: string): Promise<boolean> {
    if (item.after.length === 0 || (await this.#repository.isAncestor(item.change.base, tip))) return false;
    const coming = (await this.#link.items()).filter(({ state }) => state !== 'failed' && state !== 'rejected').map(({ id }) => id);
    const state = item.after.every((id) => coming.includes(id)) ? 'queued' : 'failed';
    await this.#link.report(item, { state, detail: `it builds on ${item.after.join(' and ')}, which must land first` });
    return true;
  }

  /** Waits for a valid lease first, because the landing may have been cancelled while a patient worker was cut off. */
  #whileApproved<Value>(item: ReadyItem, push: () => Promise<Value>): Promise<Value | undefined> {
    const { context, ended } = this.#execution;
    return asWork(context, async () => {
      if ((await this.#link.confirmed(item)) === undefined) return undefined;
      ended.throwIfAborted();
      return await push();
    });
  }
}
