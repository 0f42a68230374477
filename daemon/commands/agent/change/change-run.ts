import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { FatalTaskError, type QuorateClient, WorkerUnavailableError } from '../../../../src/client/index.ts';
import { shortenedText } from '../../../../src/client/worker/outcome.ts';
import type { Change } from '../../../../src/contract/change.ts';
import { messageOf } from '../../../cli/errors.ts';
import type { JobRunner, Run } from '../job-runner.ts';
import { type Job, type Performer, plainTextOf, type TakeTurn } from '../job.ts';
import { openVote } from './approval.ts';
import { checkCommit } from './check.ts';
import { changedPaths, sizeOf } from './diff.ts';
import { type CommandEnd, reasonOf } from './flag-command.ts';
import type { ChangeChoice } from './flags.ts';
import { handIn } from './hand-in.ts';
import { checkRequest, commitMessage, earlierWorkText } from './messages.ts';
import { type Progress, ProgressKeeper } from './progress.ts';
import { branchOf, branchRef, saveRef } from './refs.ts';
import type { Repository } from './repository.ts';
import { stepOf } from './run-step.ts';
import type { Workplace } from './workplace.ts';

export interface ChangeParts {
  readonly choice: ChangeChoice;
  readonly repository: Repository;
  readonly client: QuorateClient;
  readonly performer: Performer;
  readonly jobs: JobRunner;
  /** Aborted once the worker is told to stop. */
  readonly stop: AbortSignal;
}

/** The value of a check's step. Its fence names the branch, so a run that repeats the end makes no second one. */
interface Verdict extends CommandEnd {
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

/**
 * One run of a task in its worktree. It begins in the phase that the checkpoint names.
 *
 *     working ⇄ checking → a branch, or a dead task
 */
export class ChangeRun {
  readonly #parts: ChangeParts;
  readonly #run: Run;
  readonly #workplace: Workplace;
  readonly #keeper: ProgressKeeper;
  #takeTurn: TakeTurn | undefined;
  #verdict: Verdict | undefined;

  constructor(parts: ChangeParts, run: Run, workplace: Workplace, progress: Progress) {
    [this.#parts, this.#run, this.#workplace] = [parts, run, workplace];
    const ref = saveRef(workplace.origin.worktree, run.context.fence);
    this.#keeper = new ProgressKeeper({ run, snapshots: workplace.snapshots, remote: parts.repository.target, ref }, progress);
  }

  /** Returns the task's result. */
  async carryOut(): Promise<unknown> {
    try {
      await this.#keeper.save();
      return await this.#rounds();
    } catch (thrown) {
      // The error of a tool that was stopped doesn't say why.
      const error: unknown = this.#run.ended.reason ?? thrown;
      await this.#leave(error).catch(this.#noteUnsaved);
      throw error;
    }
  }

  async #rounds(): Promise<unknown> {
    for (;;) {
      const { phase, round } = this.#keeper.progress;
      const summary = phase.is === 'working' ? await this.#work(phase.request) : phase.summary;
      const verdict = (this.#verdict = await this.#check());
      if (verdict.failure === undefined) return await this.#finish(summary, verdict);
      this.#run.note(`the check has failed: ${verdict.failure}`);
      const isLast = round % roundsOfTry === 0;
      // A retry by hand also grants another `--budget`.
      if (isLast) this.#run.checkpoint.amend({ spent: undefined });
      await this.#keeper.becomeWorking(checkRequest(verdict));
      if (isLast) throw new FatalTaskError(`the check still fails after ${roundsOfTry - 1} rounds of mending: ${reasonOf(verdict)}`);
    }
  }

  /** Gives the tool its turn, and returns its summary. */
  async #work(request: string | undefined): Promise<string> {
    const { choice, repository, performer, stop } = this.#parts;
    const { origin, place } = this.#workplace;
    const { round, commit } = this.#keeper.progress;
    this.#takeTurn ??= await performer({ ...this.#run, folder: place.folder, run: (job) => this.#runJob(job) });
    const earlierWork = earlierWorkText(origin.commit, await changedPaths(repository.git, origin.commit, commit));
    const save = (): Promise<void> => this.#keeper.save().catch(this.#noteUnsaved);
    const timer = setTimeout(() => void save().then(() => timer.refresh()), choice.saveEveryMs).unref();
    // After the grace, the time may be too short for a push.
    const onStop = (): void => void save();
    stop.addEventListener('abort', onStop);
    const answer = await this.#takeTurn({ round, request, earlierWork }).finally(() => {
      clearTimeout(timer);
      stop.removeEventListener('abort', onStop);
    });
    // A command that was killed may still exit with 0.
    this.#run.ended.throwIfAborted();
    const summary = shortenedText(plainTextOf(answer ?? '').trim(), maxSummaryLength);
    await this.#keeper.becomeChecking(summary, commitMessage(this.#run.task, summary));
    return summary;
  }

  async #runJob(job: Job): Promise<unknown> {
    const { place, worktree } = this.#workplace;
    const { round, phase } = this.#keeper.progress;
    const [request, file] = [phase.is === 'working' ? phase.request : undefined, join(worktree.lock.scratch, 'feedback.txt')];
    if (request !== undefined) await writeFile(file, `${request.trimEnd()}\n`);
    const env = { ...place.env, QUORATE_ROUND: `${round}`, QUORATE_FEEDBACK_FILE: request && file };
    return await this.#parts.jobs.run(job, this.#run, { ...place, env, saveFiles: () => this.#keeper.save() });
  }

  #check(): Promise<Verdict> {
    const { choice, repository } = this.#parts;
    const { snapshots, runCommand, origin } = this.#workplace;
    const { round, commit } = this.#keeper.progress;
    return stepOf(this.#run, `check-${round}-${commit.slice(0, 12)}`, async () => {
      if (choice.check !== undefined) this.#run.note(`check ${round}: ${choice.check}`);
      const end = await checkCommit({ choice, git: repository.git, snapshots, runCommand }, origin.commit, commit);
      return { command: choice.check, commit, round, fence: this.#run.context.fence, ...end };
    });
  }

  async #finish(summary: string, verdict: Verdict): Promise<unknown> {
    const { repository, choice, client } = this.#parts;
    const { origin, worktree } = this.#workplace;
    const { note, ended } = this.#run;
    ended.throwIfAborted();
    await repository.publish(verdict.commit, branchRef(origin.worktree, verdict.fence));
    const change = { ...(await this.#changeOf(verdict.commit, verdict)), branch: branchOf(origin.worktree, verdict.fence) };
    // Without a changed file the commit is the base, which no judge is shown.
    const vote = choice.vote && change.files > 0 ? await openVote(client, this.#run, change) : undefined;
    await handIn(this.#run, repository.git, { ...change, vote }, verdict);
    const { branch, base, commit, files, added, removed } = change;
    note(files === 0 ? `no file has changed, so ${branch} is the base` : `${branch} has the change`);
    await this.#workplace.keepSession();
    await worktree.remove().catch((error: unknown) => note(`the worktree stays: ${messageOf(error)}`));
    return { summary, branch, base, commit, files, added, removed, vote };
  }

  /** Saves the work of a run that has not succeeded. It may be the task's last, so it shows its diff. */
  async #leave(error: unknown): Promise<void> {
    await this.#workplace.keepSession();
    await this.#keeper.save();
    if (this.#run.context.signal.aborted || error instanceof WorkerUnavailableError) return;
    const { git } = this.#parts.repository;
    const [{ commit }, last] = [this.#keeper.progress, this.#verdict];
    const verdict = last !== undefined && (await changedPaths(git, last.commit, commit)).length === 0 ? last : undefined;
    await handIn(this.#run, git, await this.#changeOf(verdict?.commit ?? commit, verdict), verdict);
  }

  async #changeOf(commit: string, verdict: Verdict | undefined): Promise<Change> {
    const { repository } = this.#parts;
    const { worktree, commit: base } = this.#workplace.origin;
    const check =
      verdict?.command === undefined
        ? undefined
        : { command: verdict.command, passed: verdict.failure === undefined, rounds: verdict.round };
    return { repository: repository.name, worktree, base, commit, ...(await sizeOf(repository.git, base, commit)), check };
  }

  readonly #noteUnsaved = (error: unknown): void => {
    if (error !== this.#run.context.signal.reason) this.#run.note(`a save has failed: ${messageOf(error)}`);
  };
}
