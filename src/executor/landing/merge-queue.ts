import * as z from 'zod';
import { asWork } from '../../client/worker/handler-call.ts';
import { type LandingItem, type LandingOrder, mayLand, type ReadyItem } from '../../contract/landing.ts';
import { briefReasonOf } from '../change/flag-command.ts';
import type { ChangeParts } from '../change/options.ts';
import { runTrial, type TrialOutcome, undisturbed } from '../change/trial.ts';
import type { Execution } from '../execution/execution.ts';
import { changedPaths, someOf } from '../git/diff.ts';
import { candidateOn } from './candidate.ts';
import type { LandingLink } from './landing-link.ts';
import { type LandingTarget, targetOf } from './target.ts';
import { isHeldUp, type LandingWay, type PassEnd } from './way.ts';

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
  readonly #parts: ChangeParts;
  readonly #execution: Execution;
  readonly #link: LandingLink;
  readonly #order: LandingOrder;
  readonly #target: LandingTarget;

  constructor(parts: ChangeParts, execution: Execution, link: LandingLink, order: LandingOrder) {
    [this.#parts, this.#execution, this.#link, this.#order] = [parts, execution, link, order];
    this.#target = targetOf(parts.repository, order.onto);
  }

  /** Lands all that can land now. The misfits go back to their tools last, so that they get the newest tip. */
  async pass(items: readonly LandingItem[], memory: unknown): Promise<PassEnd> {
    this.#tipVerdict = tipVerdictSchema.safeParse(memory).data;
    const misfits: Misfit[] = [];
    for (const listed of items.filter(mayLand)) {
      const outcome = await this.#land(listed);
      if (outcome === 'target-red') return { memory: this.#tipVerdict };
      if (outcome !== 'next') misfits.push(outcome);
    }
    if (misfits.length > 0) await this.#giveBack(misfits, items);
    return { memory: this.#tipVerdict };
  }

  async #land(listed: ReadyItem): Promise<Misfit | 'next' | 'target-red'> {
    const [{ repository }, { onto }, { ownBranch }, link] = [this.#parts, this.#order, this.#target, this.#link];
    for (let item = await link.confirmed(listed); item !== undefined; item = await link.confirmed(listed)) {
      const tip = await this.#target.tip();
      if (await isHeldUp(repository, link, item, tip)) return 'next';
      if (item.state === 'blocked' && (await this.#isRed(item, tip))) return 'target-red';
      const candidate = await candidateOn(repository, item.change, tip);
      if (candidate.is === 'conflicting') {
        const { paths } = candidate;
        return (await this.#isRed(item, tip))
          ? 'target-red'
          : { item, cause: 'conflict', paths, request: `The change conflicts with ${onto}, in ${someOf(paths)}.` };
      }
      if (candidate.is === 'new') {
        await link.report(item, { state: 'checking' });
        const { failure, output } = await this.#trial(candidate.commit, tip);
        if (failure !== undefined) return await this.#blame({ ...item, state: 'checking' }, tip, `${failure}\n\n${output}`.trim());
        if ((await link.confirmed(item)) === undefined || !(await this.#advance(tip, candidate.commit))) continue;
        this.#tipVerdict = { tree: await this.#treeOf(candidate.commit), atMs: Date.now() };
      }
      const detail = `${candidate.is === 'new' ? 'as' : 'already in'} ${candidate.commit.slice(0, 12)}`;
      await link.report(item, { state: 'merged', detail, landedAs: candidate.commit, ownBranch });
      break;
    }
    return 'next';
  }

  /** A failed check is the change's fault only if the bare target passes now. */
  async #blame(item: ReadyItem, tip: string, failure: string): Promise<Misfit | 'target-red'> {
    this.#tipVerdict = undefined;
    if (await this.#isRed(item, tip)) return 'target-red';
    const { onto } = this.#order;
    await this.#link.report(item, { state: 'queued', detail: `it fails the check on ${onto}` });
    return {
      item,
      cause: 'check',
      paths: [],
      request: `The change passes by itself, but fails the check on ${onto}.\nMend the cause: ${failure}`,
    };
  }

  /** Checks the bare target unless that is known, and reports a failure on the change that waits for it. */
  async #isRed(item: ReadyItem, tip: string): Promise<boolean> {
    const [tree, known] = [await this.#treeOf(tip), this.#tipVerdict];
    if (known?.tree !== tree || (known.failure !== undefined && Date.now() - known.atMs > redForMs)) {
      const outcome = await this.#trial(tip, tip);
      this.#tipVerdict = { tree, atMs: Date.now(), failure: outcome.failure && briefReasonOf(outcome) };
    }
    const failure = this.#tipVerdict?.failure;
    if (failure === undefined) return false;
    const detail = `${this.#order.onto} is red: it fails the check without any change, so the queue waits for a fix. ${failure}`;
    await this.#link.report(item, { state: 'blocked', detail });
    return true;
  }

  async #giveBack(misfits: readonly Misfit[], items: readonly LandingItem[]): Promise<void> {
    const newBase = await this.#target.tip();
    const away = items.filter(({ state }) => state === 'revising');
    for (const { item, cause, request, paths } of misfits) {
      // Each resolution that lands would void the others in the same file, and use up their rounds.
      const rival = this.#order.acceptResolutions ? await this.#firstTouching(paths, away) : undefined;
      if (rival === undefined) {
        await this.#link.giveBack(item, { cause, request, newBase });
        away.push(item);
      } else {
        await this.#link.report(item, { state: 'queued', detail: `it conflicts in a file of ${rival.id}, which is resolved first` });
      }
    }
  }

  async #firstTouching(paths: readonly string[], items: readonly LandingItem[]): Promise<LandingItem | undefined> {
    const { repository } = this.#parts;
    for (const item of items) {
      const { change } = item;
      if (change === undefined || (await repository.find(change.commit, change.worktree)) === undefined) continue;
      if ((await changedPaths(repository.git, change.base, change.commit)).some((path) => paths.includes(path))) return item;
    }
    return undefined;
  }

  /** Waits for a valid lease, because the landing may have been cancelled while a patient worker was cut off. */
  #advance(tip: string, commit: string): Promise<boolean> {
    const { context, ended } = this.#execution;
    return asWork(context, () => {
      ended.throwIfAborted();
      return this.#target.advance(tip, commit);
    });
  }

  #trial(commit: string, base: string): Promise<TrialOutcome> {
    const [parts, execution] = [this.#parts, this.#execution];
    return undisturbed(parts, execution, () => runTrial(parts, execution, { commit, base, shownFolder: '.', upTo: 'check' }));
  }

  #treeOf(commit: string): Promise<string> {
    return this.#parts.repository.git.run(['rev-parse', `${commit}^{tree}`]);
  }
}
