import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { FatalTaskError, WorkerUnavailableError } from '../../client/index.ts';
import { shortenedText } from '../../client/worker/outcome.ts';
import { type Change, changeFiles, type Revision } from '../../contract/coding/change.ts';
import { plainTextOf } from '../../contract/prompt.ts';
import { messageOf, QuorateError } from '../../core/errors.ts';
import { isTemporary } from '../../core/retry.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import { makePlainFolder } from '../../process/untrusted-files.ts';
import { changedPaths, type Diff, diffOf, someOf } from '../git/diff.ts';
import { keepIgnored, type KeptFiles, keptFolderOf, keptIn } from '../git/kept-files.ts';
import { baseAfterTurn } from '../git/moved-base.ts';
import { branchOf, branchRef, saveRef } from '../git/refs.ts';
import type { CodingWorkspace } from '../sandbox/coding-driver.ts';
import { openVote } from './approval.ts';
import { reportIfBaseFails } from './base-faults.ts';
import type { ChangeWorkspace } from './change-workspace.ts';
import { checkCommit } from './check.ts';
import { type CommandEnd, reasonOf } from './flag-command.ts';
import { runFreshCheck, type CheckOutcome, tryBase, undisturbed } from './fresh-check.ts';
import { checkFeedback, commitMessage, earlierWorkText, wholeSummary } from './messages.ts';
import type { ChangeParts } from './options.ts';
import { requirePushed, revisionOf } from './origin.ts';
import { type ChangeProgress, ProgressKeeper } from './progress.ts';
import { resolutionOf } from './resolution.ts';
import { stepOf } from './run-step.ts';

/** The value of a check's step. Its fence names the branch, so a run that repeats the end makes no second one. */
interface Verdict extends CheckOutcome {
  /** The worker that ends the task may have another `--check`. */
  readonly command: string | undefined;
  readonly commit: string;
  readonly round: number;
  readonly fence: number;
}

/** The first turn, and three in which a failed check goes back to the tool. `task retry` grants as many again. */
const roundsOfTry = 4;
/** The summary is in the checkpoint, the commit and the result. The task's output has all of it. */
const maxSummaryLength = 16_384;
/** Lists show the answer of a tool that has changed nothing. */
const maxAnswerLength = 1000;

/**
 * One run of a task in its worktree. It begins in the phase that the checkpoint names.
 *
 *     working ⇄ checking → a branch, or a dead task
 */
export class ChangeRun {
  readonly #parts: ChangeParts;
  readonly #execution: Execution;
  readonly #opened: ChangeWorkspace;
  readonly #keeper: ProgressKeeper;
  readonly #revision: Revision | undefined;
  #verdict: Verdict | undefined;

  constructor(parts: ChangeParts, execution: Execution, opened: ChangeWorkspace) {
    const { progress } = opened;
    this.#parts = parts;
    this.#execution = execution;
    this.#opened = opened;
    this.#revision = revisionOf(execution.task);
    const ref = saveRef(opened.origin.worktree, execution.context.fence);
    this.#keeper = new ProgressKeeper({ execution, snapshots: opened.snapshots, remote: parts.repository.target, ref }, progress);
  }

  /** Returns the task's result. */
  async carryOut(): Promise<unknown> {
    try {
      await this.#keeper.save();
      return await this.#rounds();
    } catch (thrown) {
      // The error of a tool that was stopped doesn't say why.
      const error: unknown = this.#execution.ended.reason ?? thrown;
      await this.#leave(error).catch(this.#noteUnsaved);
      throw error;
    }
  }

  async #rounds(): Promise<unknown> {
    for (;;) {
      const { phase, round } = this.#keeper.progress;
      const summary = phase.is === 'working' ? await this.#work(phase) : phase.summary;
      const verdict = (this.#verdict = await this.#check());
      if (verdict.failure === undefined) return await this.#finish(summary, verdict);
      this.#execution.note(`the check has failed: ${verdict.failure}`);
      if (await this.#isOnRedTarget(verdict)) return await this.#finish(summary, verdict);
      const death =
        round % ((this.#isResolution && this.#revision?.landing?.rounds) || roundsOfTry) === 0 ? await this.#deathBy(verdict) : undefined;
      // A retry by hand also grants another `--budget`.
      if (death !== undefined) this.#execution.checkpoint.amend({ spent: undefined });
      const wasFresh = this.#parts.options.checkIn === 'fresh-checkout' && verdict.failedAt !== undefined;
      await this.#keeper.becomeWorking(checkFeedback(verdict, wasFresh ? await this.#opened.snapshots.files.leftOut() : []));
      if (death !== undefined) throw death;
    }
  }

  /** No further turn can make such a resolution pass. Its landing checks it once the target is mended. */
  async #isOnRedTarget({ failedAt }: Verdict): Promise<boolean> {
    if (!this.#isResolution || failedAt !== 'check') return false;
    const isRed = (await tryBase(this.#parts, this.#execution, this.#base, 'check')).failedAt === 'check';
    if (isRed) this.#execution.note('the target fails the check without this change too, so the landing will check it later');
    return isRed;
  }

  async #deathBy(verdict: Verdict): Promise<FatalTaskError> {
    if (this.#isResolution) return new FatalTaskError(`the tool has no round left to fit the change to its target: ${reasonOf(verdict)}`);
    const base = this.#base;
    const isRed = verdict.failedAt === 'check' && (await reportIfBaseFails(this.#parts, this.#execution, base));
    const hint = isRed ? `the base fails too (${base.slice(0, 12)}), and ` : '';
    return new FatalTaskError(`${hint}the check still fails after ${roundsOfTry - 1} rounds of mending: ${reasonOf(verdict)}`);
  }

  /** Gives the tool its turn, and returns the summary of the whole change. */
  async #work({ request: asked, summary: earlier }: ChangeProgress['phase'] & { is: 'working' }): Promise<string> {
    const request = asked && `${asked}${await this.#failureOnTarget()}`;
    const { options, repository, driver } = this.#parts;
    const { stop } = this.#execution.host;
    const { worktree, snapshots } = this.#opened;
    const workspace = await this.#workspaceFor(request);
    const { round, commit } = this.#keeper.progress;
    const earlierWork = earlierWorkText(this.#base, await changedPaths(repository.git, this.#base, commit));
    const save = (): Promise<void> => this.#saveInTurn().catch(this.#noteUnsaved);
    const timer = setTimeout(() => void save().then(() => timer.refresh()), options.saveEveryMs).unref();
    // After the grace, the time may be too short for a push.
    const onStop = (): void => void save();
    stop.addEventListener('abort', onStop);
    const answer = await driver.takeTurn(this.#execution, { workspace, round, request, earlierWork }).finally(() => {
      clearTimeout(timer);
      stop.removeEventListener('abort', onStop);
    });
    // A command that was killed may still exit with 0.
    this.#execution.ended.throwIfAborted();
    const summary = shortenedText(wholeSummary(earlier, plainTextOf(answer ?? '').trim()), maxSummaryLength);
    const findBase = async (): Promise<string> => {
      const base = await baseAfterTurn(
        repository,
        worktree,
        this.#base,
        await snapshots.files.tree(),
        workspace.sandbox?.forGit('finding-base'),
      );
      if (base !== this.#base) await requirePushed(this.#execution.task, repository, base, 'all');
      return base;
    };
    await this.#keeper.becomeChecking(
      summary,
      commitMessage(this.#execution.task, summary, repository.secrets),
      this.#revision && findBase,
    );
    return summary;
  }

  /** A landing only says that a change fails the check on its target. The output comes from this worker. */
  async #failureOnTarget(): Promise<string> {
    const { replayed: commit, commit: base, conflicts = [] } = this.#opened.origin;
    if (this.#revision?.landing?.cause !== 'check' || this.#keeper.progress.round > 1 || commit === undefined || conflicts.length > 0)
      return '';
    const subject = { commit, base, shownFolder: this.#opened.worktree.folder, upTo: 'check' } as const;
    const outcome = await stepOf(this.#execution, `check-0-${commit.slice(0, 12)}`, () =>
      undisturbed(this.#parts, this.#execution, () => runFreshCheck(this.#parts, this.#execution, subject)),
    );
    return outcome.failure === undefined ? '' : `\n\n${checkFeedback(outcome, [])}`;
  }

  async #workspaceFor(request: string | undefined): Promise<CodingWorkspace> {
    const { workspace, worktree } = this.#opened;
    const { round } = this.#keeper.progress;
    const file = join(worktree.lock.scratch, 'feedback.txt');
    // The tool may have removed the folder of `--dir` in an earlier round.
    await makePlainFolder(worktree.folder, this.#parts.subfolder);
    if (request !== undefined) await writeFile(file, `${request.trimEnd()}\n`);
    const env = { ...workspace.env, QUORATE_ROUND: `${round}`, QUORATE_FEEDBACK_FILE: request && file };
    return { ...workspace, env, saveFiles: () => this.#saveInTurn() };
  }

  #saveInTurn(): Promise<void> {
    return this.#keeper.save(this.#opened.workspace.sandbox?.forGit('saving'));
  }

  async #check(): Promise<Verdict> {
    const { options, repository } = this.#parts;
    // The tool's answer is saved by now, so a key that is locked costs no second turn.
    const unsigned = this.#keeper.progress.commit;
    if (unsigned !== this.#base) await this.#keeper.replaceCommit(await repository.signed(unsigned));
    const { round, commit } = this.#keeper.progress;
    return await stepOf(this.#execution, `check-${round}-${commit.slice(0, 12)}`, async () => {
      if (options.check !== undefined) this.#execution.note(`check ${round}: ${options.check}`);
      const end = await checkCommit(
        this.#parts,
        this.#execution,
        { ...this.#opened, origin: { ...this.#opened.origin, commit: this.#base } },
        commit,
      );
      return { command: options.check, commit, round, fence: this.#execution.context.fence, ...end };
    });
  }

  async #finish(summary: string, verdict: Verdict): Promise<unknown> {
    const { repository, options } = this.#parts;
    const { origin, worktree } = this.#opened;
    const { note, ended } = this.#execution;
    ended.throwIfAborted();
    const revised = this.#revision?.commit;
    const start = revised && (await repository.resolve(revised));
    const isUnchanged = (await changedPaths(repository.git, start ?? origin.commit, verdict.commit)).length === 0;
    const answer = isUnchanged ? shortenedText(summary, maxAnswerLength) : undefined;
    // A tool that refuses the task is the fastest, and would stop the tool that does it.
    if (isUnchanged && origin.race !== undefined) throw new FatalTaskError(`no changes, which wins no race: ${answer}`);
    const branch = branchOf(repository.branchPrefix, origin.worktree, verdict.fence);
    await repository.publish(verdict.commit, branchRef(branch));
    const { facts, patch } = await this.#changeOf(verdict.commit, verdict);
    const change = { ...facts, branch, pushed: repository.target && true };
    // Without a changed file the commit is the base, which no judge is shown.
    const vote =
      (options.vote || this.#revision?.landing?.vote === true) && change.files > 0 ? await openVote(this.#execution, change) : undefined;
    await this.#handIn({ ...change, vote, answer }, patch, verdict);
    const { base, commit, files, added, removed } = change;
    const kept = await this.#keepIgnored(verdict);
    if (kept !== undefined)
      note(`git ignores these files, so the commit lacks them, and they are kept in ${kept.folder}: ${someOf(kept.files)}`);
    for (const caveat of this.#parts.caveats) this.#execution.context.output(`quorate: warning: ${caveat}\n`);
    note(files === 0 ? `no file has changed, so ${branch} is the base` : `${branch} has the change`);
    await this.#keepSession();
    if (kept?.folder !== worktree.folder)
      await worktree.remove().catch((error: unknown) => note(`the worktree stays: ${messageOf(error)}`));
    return { summary, branch, base, commit, files, added, removed, vote, kept };
  }

  /** If a file can't be moved, the whole worktree stays. */
  async #keepIgnored({ fence }: Verdict): Promise<KeptFiles | undefined> {
    const { origin, worktree, snapshots } = this.#opened;
    const folder = keptFolderOf(this.#parts.repository, origin.worktree, fence);
    try {
      return await keepIgnored(worktree.folder, await snapshots.files.ignoredWork(), folder);
    } catch (error) {
      this.#execution.note(`not all ignored files have moved to ${folder}: ${messageOf(error)}`);
      return keptIn(worktree.folder, await snapshots.files.leftOut());
    }
  }

  /** Saves the work of a run that has not succeeded. It may be the task's last, so it shows its diff. */
  async #leave(error: unknown): Promise<void> {
    await this.#keepSession();
    await this.#keeper.save();
    if (this.#execution.context.signal.aborted || error instanceof WorkerUnavailableError) return;
    const { git } = this.#parts.repository;
    const { commit } = this.#keeper.progress;
    const last = this.#verdict;
    const verdict = last !== undefined && (await changedPaths(git, last.commit, commit)).length === 0 ? last : undefined;
    const { facts, patch } = await this.#changeOf(verdict?.commit ?? commit, verdict);
    await this.#handIn(facts, patch, verdict);
  }

  async #changeOf(commit: string, verdict: Verdict | undefined): Promise<{ readonly facts: Change } & Pick<Diff, 'patch'>> {
    const { repository } = this.#parts;
    const { worktree } = this.#opened.origin;
    const base = this.#base;
    const check =
      verdict?.command === undefined
        ? undefined
        : { command: verdict.command, passed: verdict.failure === undefined, rounds: verdict.round };
    const { size, patch } = await diffOf(repository.git, base, commit);
    return { facts: { repository: repository.name, worktree, base, commit, ...size, check }, patch };
  }

  async #handIn(change: Change, patch: Diff['patch'], verdict: Verdict | undefined): Promise<void> {
    const { repository } = this.#parts;
    const earlier = this.#isResolution ? this.#revision : undefined;
    const hasEarlier = earlier !== undefined && (await repository.find(earlier.commit, earlier.worktree)) !== undefined;
    const { size, patch: ownPatch } = hasEarlier ? await resolutionOf(repository, earlier, change) : {};
    const resolution = earlier && size && { of: earlier.of, rounds: this.#keeper.progress.round, ...size };
    await handIn(this.#execution, { ...change, resolution }, patch, verdict, ownPatch);
  }

  get #isResolution(): boolean {
    return this.#revision?.landing !== undefined && this.#revision.newBase !== undefined;
  }

  get #base(): string {
    return this.#keeper.progress.base ?? this.#opened.origin.commit;
  }

  /** Keeps the tool's session for a revision. */
  #keepSession(): Promise<void> {
    return this.#opened.worktree.update({ session: this.#execution.checkpoint.read('session', z.unknown()) });
  }

  readonly #noteUnsaved = (error: unknown): void => {
    if (error !== this.#execution.context.signal.reason) this.#execution.note(`a save has failed: ${messageOf(error)}`);
  };
}

/** Attaches the files of a change. If its queue keeps none, the task still ends, because git has the work. */
async function handIn(
  { context, note }: Execution,
  change: Change,
  patch: Uint8Array | undefined,
  check: CommandEnd | undefined,
  resolution?: Uint8Array,
): Promise<void> {
  const inGit = `only git has it, in ${change.branch ?? change.commit}`;
  if (patch === undefined) note(`the diff is over 8 MiB, so ${inGit}`);
  const log = [check?.output.trimEnd(), check?.failure].filter(Boolean).join('\n');
  try {
    if (patch !== undefined) await context.attach(changeFiles.patch, patch);
    if (resolution !== undefined) await context.attach(changeFiles.resolution, resolution);
    if (log !== '') await context.attach(changeFiles.check, `${log}\n`);
    // Last, because readers take it as the sign that the others are there.
    await context.attach(changeFiles.facts, JSON.stringify(change));
  } catch (error) {
    if (!(error instanceof QuorateError) || isTemporary(error) || context.signal.aborted) throw error;
    note(`the diff is not attached, so ${inGit}: ${error.message}`);
  }
}
