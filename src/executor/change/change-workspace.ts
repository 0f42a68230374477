import { randomInt } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import * as z from 'zod';
import type { Workspace } from '../drivers/driver.ts';
import type { Execution } from '../execution/execution.ts';
import { changedPaths, someOf } from '../git/diff.ts';
import { noGitPlace } from '../git/git.ts';
import type { Repository } from '../git/repository.ts';
import type { WorktreeSnapshots } from '../git/snapshots.ts';
import type { LockHolder } from '../git/worktree-lock.ts';
import { Worktree } from '../git/worktree.ts';
import { flagCommandsIn, reasonOf, type RunFlagCommand } from './flag-command.ts';
import { type Origin, revisionOf } from './origin.ts';
import { type ChangeProgress, progressSchema } from './progress.ts';

const setupTimeoutMs = 3_600_000;

/** The worktree as one run uses it. `enter` gives it the newest files of the task that this machine can get. */
export class ChangeWorkspace {
  readonly origin: Origin;
  readonly worktree: Worktree;
  readonly snapshots: WorktreeSnapshots;
  readonly place: Workspace;
  readonly runCommand: RunFlagCommand;
  readonly #repository: Repository;
  readonly #execution: Execution;
  readonly #holder: LockHolder;

  constructor(repository: Repository, execution: Execution, origin: Origin) {
    const { task, context } = execution;
    [this.#repository, this.#execution, this.origin] = [repository, execution, origin];
    this.#holder = { task: `${task.id}/${task.createdIndex}`, fence: context.fence };
    const { folder, lock } = (this.worktree = new Worktree(repository, origin.worktree, this.#holder));
    this.snapshots = this.worktree.snapshots(origin.commit, context.fence);
    const env = { ...noGitPlace, PWD: folder, QUORATE_CHECKOUT: repository.root, QUORATE_BASE: origin.commit };
    this.place = { folder, env, onStart: lock.onStart, leftovers: 'end' };
    this.runCommand = flagCommandsIn(this.place, execution);
  }

  /** Takes the lock, and returns the point from which the run goes on. */
  async enter(setup: string | undefined): Promise<ChangeProgress> {
    const { checkpoint, note } = this.#execution;
    await this.#lock();
    const saved = checkpoint.read('change', progressSchema);
    const { user, session } = (await this.worktree.record()) ?? {};
    const found = saved && (await this.#reachable(saved));
    const progress = { ...(found ?? (await this.#beginning())), fence: this.#holder.fence };
    // A later fence has worked on another machine.
    if (user?.task === this.#holder.task && user.fence >= (found?.fence ?? 0)) {
      note(`going on in ${this.worktree.folder}`);
      await this.worktree.unlockIndex();
    } else {
      note(`${startText(saved, found)} ${progress.commit.slice(0, 12)}, in ${this.worktree.folder}`);
      await this.#build(progress.commit, setup);
      // The task's own session remembers edits that these files lack. A revision takes that of the task before it.
      await checkpoint.save({ session: saved === undefined ? session : undefined });
    }
    if (progress.phase.is === 'checking') await this.snapshots.restore(progress.commit);
    await this.worktree.update({ user: { ...this.#holder, base: this.origin.commit } });
    return progress;
  }

  /** Keeps the tool's session for a revision. */
  keepSession(): Promise<void> {
    return this.worktree.update({ session: this.#execution.checkpoint.read('session', z.unknown()) });
  }

  async #lock(): Promise<void> {
    const { lock, folder } = this.worktree;
    if (await lock.take()) return;
    this.#execution.note(`waiting for another task to leave ${folder}`);
    do await pause(randomInt(200, 1000), undefined, { signal: this.#execution.ended });
    while (!(await lock.take()));
  }

  async #has(commit: string): Promise<boolean> {
    return (await this.#repository.find(commit, this.origin.worktree)) !== undefined;
  }

  /** The newest save that this machine has, or can fetch. */
  async #reachable(saved: ChangeProgress): Promise<ChangeProgress | undefined> {
    const { commit, pushed, phase } = saved;
    if (await this.#has(commit)) return saved;
    if (pushed === undefined || !(await this.#has(pushed))) return undefined;
    return { ...saved, commit: pushed, phase: phase.is === 'working' ? phase : { is: 'working' } };
  }

  async #beginning(): Promise<Omit<ChangeProgress, 'fence'>> {
    const revision = revisionOf(this.#execution.task);
    const { commit } = revision ?? this.origin;
    if (!(await this.#has(commit)))
      throw new Error(`${this.#repository.root} lacks the commit ${commit}; workers in several clones need --push`);
    const request = revision && `A reviewer has read the change, and asks for this:\n\n${revision.request}`;
    return { commit, round: 1, phase: { is: 'working', request } };
  }

  async #build(commit: string, setup: string | undefined): Promise<void> {
    const base = this.origin.commit;
    await this.worktree.create(base);
    if (commit !== base) await this.snapshots.restore(commit);
    if (setup === undefined) return;
    this.#execution.note(`setup: ${setup}`);
    const end = await this.runCommand(setup, setupTimeoutMs);
    if (end.failure === undefined) return await this.#noteFilesOfSetup(commit);
    if (commit === base) throw new Error(`--setup has failed: ${reasonOf(end)}`);
    // A save may have caught a manifest in mid-edit. Only the tool can mend that.
    this.#execution.note('the setup fails on the saved files, so it runs on the base');
    await this.#build(base, setup);
    await this.snapshots.restore(commit);
  }

  async #noteFilesOfSetup(commit: string): Promise<void> {
    const left = await changedPaths(this.#repository.git, commit, await this.snapshots.tree());
    if (left.length > 0)
      this.#execution.note(`git doesn't ignore these files of the setup, so they are part of the change: ${someOf(left)}`);
  }
}

function startText(saved: ChangeProgress | undefined, found: ChangeProgress | undefined): string {
  if (saved === undefined) return 'starting from';
  return found === undefined
    ? 'the saved work is in another clone, and was not pushed; starting again from the base'
    : 'going on from the save';
}
