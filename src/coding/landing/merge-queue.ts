import * as z from 'zod';
import { FatalTaskError } from '../../client/index.ts';
import { type LandingItem, mayLand, type ReadyItem } from '../../contract/coding/landing.ts';
import { briefReasonOf } from '../change/flag-command.ts';
import { changedPaths, someOf } from '../git/diff.ts';
import { GitError } from '../git/git.ts';
import { branchRef } from '../git/refs.ts';
import { candidateOn } from './candidate.ts';
import type { AdmittedChange } from './gate.ts';
import { undoneText } from './note-reconciler.ts';
import { repeatedCheck } from './repeated-check.ts';
import type { LandingRun, LandingWay, PassEnd } from './way.ts';

/**
 * The last check of the bare target. It outlasts the waits of a landing, so that a red target isn't checked all day.
 */
const tipVerdictSchema = z.object({ tree: z.string(), atMs: z.number(), failure: z.string().optional() });
type TipVerdict = z.infer<typeof tipVerdictSchema>;

/** A target may be red for a reason outside git, such as a registry that is down. */
const redForMs = 600_000;

/** A change that doesn't fit the target. */
interface Misfit {
  readonly item: ReadyItem;
  readonly cause: 'conflict' | 'check';
  readonly request: string;
  /** The paths that conflict. */
  readonly paths: readonly string[];
}

/** Puts approved changes on a target, one after the other. Only git and the cluster remember how far it has come. */
export class MergeQueue implements LandingWay {
  #tipVerdict: TipVerdict | undefined;
  /** The pushes in a row that the remote has refused. */
  #refusals = 0;
  readonly #run: LandingRun;

  constructor(run: LandingRun) {
    this.#run = run;
  }

  /** Lands all that can land now. The misfits go back to their tools last, so that they get the newest tip. */
  async pass(items: readonly LandingItem[], memory: unknown): Promise<PassEnd> {
    this.#tipVerdict = tipVerdictSchema.safeParse(memory).data;
    const redTree = this.#tipVerdict?.failure && this.#tipVerdict.tree;
    const misfits: Misfit[] = [];
    for (const listed of items.filter(mayLand)) {
      const misfit = await this.#land(listed, redTree);
      if (misfit !== undefined) misfits.push(misfit);
    }
    if (misfits.length > 0) await this.#giveBack(misfits, items);
    return { memory: this.#tipVerdict };
  }

  /** Any change may mend a red target, so each is tried once on it. Blocked changes have been tried on `redTree`. */
  async #land(listed: ReadyItem, redTree: string | undefined): Promise<Misfit | undefined> {
    const { parts, execution, link, target, gate } = this.#run;
    const { onto, ownBranch } = target;
    for (let item = await link.confirmed(listed); item !== undefined; item = await link.confirmed(listed)) {
      const tip = await target.tip();
      if (item.state === 'blocked' && (await parts.repository.treeOf(tip)) === redTree && (await this.#isRed(item, tip))) break;
      const change = await gate.admit(item, tip);
      if (change === undefined) break;
      const form = (await target.takes(change.commit)) ? change.form : 'copy';
      const candidate = await candidateOn(parts.repository, { ...change, form }, tip, execution.task.id);
      if (candidate.is === 'conflicting') {
        const { paths } = candidate;
        return { item, cause: 'conflict', paths, request: `The change conflicts with ${onto}, in ${someOf(paths)}.` };
      }
      if (candidate.is === 'undone') {
        await link.report(item, { state: 'failed', detail: undoneText(onto, candidate.commit) });
        break;
      }
      const short = candidate.commit.slice(0, 12);
      let detail = `already in ${short}`;
      if (candidate.is === 'new') {
        await link.report(item, { state: 'checking' });
        const { failure, output, flake } = await repeatedCheck(parts, execution, candidate.commit, tip);
        if (failure !== undefined) return await this.#blame({ ...item, state: 'checking' }, tip, `${failure}\n\n${output}`.trim());
        if (!(await this.#advance(item, change, tip, candidate.commit))) continue;
        this.#tipVerdict = { tree: await parts.repository.treeOf(candidate.commit), atMs: Date.now() };
        detail = `as ${short}${flake === undefined ? '' : `; its check is flaky: it failed once, and passed when repeated. ${flake}`}`;
      }
      // If the user's branch had the change already, there may be no branch to merge.
      const hasOwnBranch = ownBranch !== undefined && (await parts.repository.resolve(branchRef(ownBranch))) !== undefined;
      await link.report(item, { state: 'merged', detail, landedAs: candidate.commit, ...(hasOwnBranch && { ownBranch }) });
      break;
    }
    return undefined;
  }

  /** A remote may refuse one change for its content. If it refuses two in a row, it refuses the branch. */
  async #advance(item: ReadyItem, change: AdmittedChange, tip: string, commit: string): Promise<boolean> {
    const { link, target } = this.#run;
    try {
      const hasMoved = (await change.whileApproved(() => target.advance(tip, commit))) === true;
      if (hasMoved) this.#refusals = 0;
      return hasMoved;
    } catch (error) {
      if (!(error instanceof GitError) || target.ownBranch !== undefined) throw error;
      const why = error.message.replaceAll(/\s+/g, ' ');
      const detail = `the remote refuses the push to ${target.onto}; if that is protected, use --pull-request. ${why}`;
      await link.report(item, { state: 'failed', detail });
      if (++this.#refusals > 1) throw new FatalTaskError(detail);
      return false;
    }
  }

  /** A failed check is the change's fault only if the bare target passes now. */
  async #blame(item: ReadyItem, tip: string, failure: string): Promise<Misfit | undefined> {
    const { link, target } = this.#run;
    if (this.#tipVerdict?.failure === undefined) this.#tipVerdict = undefined;
    if (await this.#isRed(item, tip)) return undefined;
    await link.report(item, { state: 'queued', detail: `it fails the check on ${target.onto}` });
    return {
      item,
      cause: 'check',
      paths: [],
      request: `The change passes by itself, but fails the check on ${target.onto}.\nMend the cause: ${failure}`,
    };
  }

  /** Checks the bare target unless that is known, and reports a failure on the change that waits for it. */
  async #isRed(item: ReadyItem, tip: string): Promise<boolean> {
    const { parts, execution, link, target } = this.#run;
    const tree = await parts.repository.treeOf(tip);
    const known = this.#tipVerdict;
    if (known?.tree !== tree || (known.failure !== undefined && Date.now() - known.atMs > redForMs)) {
      const outcome = await repeatedCheck(parts, execution, tip, tip);
      this.#tipVerdict = { tree, atMs: Date.now(), failure: outcome.failure && briefReasonOf(outcome) };
    }
    const failure = this.#tipVerdict?.failure;
    if (failure === undefined) return false;
    const detail =
      target.refusal ?? `${target.onto} is red: it fails the check without any change, so the queue waits for a fix. ${failure}`;
    await link.report(item, { state: 'blocked', detail });
    return true;
  }

  async #giveBack(misfits: readonly Misfit[], items: readonly LandingItem[]): Promise<void> {
    const { order, link, target } = this.#run;
    const newBase = await target.tip();
    const away = items.filter(({ state }) => state === 'revising');
    for (const { item, cause, request, paths } of misfits) {
      // Each resolution that lands would void the others in the same file, and use up their rounds.
      const rival = order.acceptResolutions ? await this.#firstTouching(paths, away) : undefined;
      if (rival === undefined) {
        await link.giveBack(item, { cause, request, newBase });
        away.push(item);
      } else {
        await link.report(item, { state: 'queued', detail: `it conflicts in a file of ${rival.id}, which is resolved first` });
      }
    }
  }

  async #firstTouching(paths: readonly string[], items: readonly LandingItem[]): Promise<LandingItem | undefined> {
    const { repository } = this.#run.parts;
    for (const item of items) {
      const { change } = item;
      if (change === undefined || (await repository.find(change.commit, change.worktree)) === undefined) continue;
      if ((await changedPaths(repository.git, change.base, change.commit)).some((path) => paths.includes(path))) return item;
    }
    return undefined;
  }
}
