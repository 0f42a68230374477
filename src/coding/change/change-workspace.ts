import { randomInt } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { FatalTaskError } from '../../client/index.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import { isThere } from '../../storage/files.ts';
import { someOf } from '../git/diff.ts';
import type { WorktreeSnapshots } from '../git/snapshots.ts';
import { bareBaseline, type Baseline } from '../git/worktree-files.ts';
import type { LockHolder } from '../git/worktree-lock.ts';
import { Worktree } from '../git/worktree.ts';
import type { CodingWorkspace } from '../sandbox/coding-driver.ts';
import { ruleOutSetupFault, setupFault } from './base-faults.ts';
import { briefReasonOf, type CommandEnd, despitePauses, runFlagCommand, workspaceIn } from './flag-command.ts';
import { conflictRequest, lacksCommit, revisionRequest, summaryIn } from './messages.ts';
import type { ChangeParts } from './options.ts';
import { type Origin, revisionOf } from './origin.ts';
import { type ChangeProgress, progressSchema } from './progress.ts';

/** The worktree of a change, as one execution uses it. */
export interface ChangeWorkspace {
  readonly origin: Origin;
  readonly worktree: Worktree;
  readonly workspace: CodingWorkspace;
  readonly snapshots: WorktreeSnapshots;
  /** The point from which the execution goes on. */
  readonly progress: ChangeProgress;
}

/** Gives a change's worktree the newest files of its task that this machine can get. */
export class WorkspaceOpener {
  readonly worktree: Worktree;
  readonly #parts: ChangeParts;
  readonly #execution: Execution;
  readonly #origin: Origin;
  readonly #holder: LockHolder;
  readonly #workspace: CodingWorkspace;

  constructor(parts: ChangeParts, execution: Execution, origin: Origin) {
    const { task, context } = execution;
    this.#parts = parts;
    this.#execution = execution;
    this.#origin = origin;
    this.#holder = { task: `${task.id}/${task.createdIndex}`, fence: context.fence };
    this.worktree = new Worktree(parts.repository, origin.worktree, this.#holder);
    this.#workspace = workspaceIn(parts, this.worktree, origin.commit);
  }

  /** Takes the worktree's lock. The caller releases it, also after an error. */
  async open(): Promise<ChangeWorkspace> {
    const { checkpoint, note } = this.#execution;
    const { worktree } = this;
    const origin = this.#origin;
    await this.#lock();
    const saved = checkpoint.read('change', progressSchema);
    const { user, session } = (await worktree.record()) ?? {};
    const found = saved && (await this.#reachable(saved));
    const progress = { ...(found ?? (await this.#beginning())), fence: this.#holder.fence };
    let baseline = user?.baseline;
    // A later fence has worked on another machine.
    const isContinued = user?.task === this.#holder.task && user.fence >= (found?.fence ?? 0);
    if (isContinued) {
      note(`going on in ${worktree.folder}`);
      await worktree.unlockIndex();
    } else {
      note(`${startText(saved, found)} ${progress.commit.slice(0, 12)}, in ${worktree.folder}`);
      baseline = await this.#build(progress.commit);
      // The task's own session remembers edits that these files lack. A revision takes that of the task before it.
      await checkpoint.save({ session: saved === undefined ? session : undefined });
    }
    const snapshots = this.#snapshots(baseline);
    if (isContinued) await snapshots.files.removePlaceholders();
    if (progress.phase.is === 'checking') await snapshots.files.restore(progress.commit);
    await worktree.update({ user: { ...this.#holder, base: origin.commit, baseline } });
    return { origin, worktree, workspace: this.#workspace, snapshots, progress };
  }

  #snapshots(baseline: Baseline | undefined): WorktreeSnapshots {
    return this.worktree.snapshots(this.#origin.commit, this.#holder.fence, baseline);
  }

  async #lock(): Promise<void> {
    const { lock, folder } = this.worktree;
    if (await lock.take()) return;
    this.#execution.note(`waiting for another task to leave ${folder}`);
    do await pause(randomInt(200, 1000), undefined, { signal: this.#execution.ended });
    while (!(await lock.take()));
  }

  async #has(commit: string): Promise<boolean> {
    return (await this.#parts.repository.find(commit, this.#origin.worktree)) !== undefined;
  }

  /** The newest save that this machine has, or can fetch. */
  async #reachable(saved: ChangeProgress): Promise<ChangeProgress | undefined> {
    const { commit, pushed, phase } = saved;
    if (await this.#has(commit)) return saved;
    if (pushed === undefined || !(await this.#has(pushed))) return undefined;
    return { ...saved, commit: pushed, phase: phase.is === 'working' ? phase : { is: 'working' } };
  }

  async #beginning(): Promise<Omit<ChangeProgress, 'fence'>> {
    const { repository } = this.#parts;
    const revision = revisionOf(this.#execution.task);
    const commit = this.#origin.replayed ?? (revision ?? this.#origin).commit;
    if (!(await this.#has(commit))) throw new Error(lacksCommit(repository, commit));
    if (revision === undefined) return { commit, round: 1, phase: { is: 'working', request: conflictRequest(this.#origin.conflicts) } };
    const request = revisionRequest(revision, this.#origin.conflicts);
    const summary = revision.commit === revision.base ? undefined : summaryIn((await repository.read(commit)).message);
    return { commit, round: 1, phase: { is: 'working', request, summary } };
  }

  /** Makes the worktree with the files of a commit, and runs the setup. */
  async #build(commit: string): Promise<Baseline> {
    const { setup, setupFiles } = this.#parts.options;
    const { note } = this.#execution;
    const base = this.#origin.commit;
    const { files } = this.#snapshots(bareBaseline);
    const end = await despitePauses<CommandEnd>(this.#execution, async () => {
      await this.worktree.create(base);
      if (!(await isThere(this.#workspace.folder)))
        throw new FatalTaskError(`the base ${base.slice(0, 12)} has no folder ${this.#parts.subfolder}, which --dir names`);
      if (commit !== base) await files.restore(commit);
      if (setup === undefined) return { output: '' };
      note(`setup: ${setup}`);
      return await runFlagCommand('setup', setup, this.#execution, this.#workspace, this.#parts.options.checkTimeoutMs);
    });
    if (setup === undefined) return bareBaseline;
    if (end.failure !== undefined && commit !== base) {
      // A save may have caught a manifest in mid-edit. Only the tool can mend that.
      note('the setup fails on the saved files, so it runs on the base');
      const baseline = await this.#build(base);
      await this.#snapshots(baseline).files.restore(commit);
      return baseline;
    }
    if (end.failure !== undefined) await this.#onFailedSetup(end);
    const baseline = await files.baselineFrom(commit);
    if (setupFiles === 'committed') return { ...baseline, edits: [] };
    const paths = baseline.edits.map(([path]) => path);
    if (paths.length > 0)
      note(`after the setup these files differ, and are left out unless the tool changes them further: ${someOf(paths)}`);
    return baseline;
  }

  /** Returns only if the tool may be able to mend the cause. */
  async #onFailedSetup(end: CommandEnd): Promise<void> {
    const { commit, sourceCommit = commit, conflicts } = this.#origin;
    if (commit === sourceCommit) throw setupFault(this.#execution, commit, end);
    await ruleOutSetupFault(this.#parts, this.#execution, this.#origin);
    if (conflicts === undefined) throw new Error(`--setup has failed on the task's base ${commit.slice(0, 12)}: ${briefReasonOf(end)}`);
    this.#execution.note('the setup fails on the merge of the predecessors, so the tool begins without it');
  }
}

function startText(saved: ChangeProgress | undefined, found: ChangeProgress | undefined): string {
  if (saved === undefined) return 'starting from';
  return found === undefined
    ? 'the saved work is in another clone, and was not pushed; starting again from the base'
    : 'going on from the save';
}
