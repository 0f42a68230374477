import type { ClaimedTask } from '../types.ts';
import { Attempt, type HeldRun } from './attempt.ts';

/** The attempts of a worker that are not done, in the runs in which they came. Pure. */
export class Runs {
  /** Each run with its highest fence. Fences rise, so a new answer seldom has to be compared with any run. */
  readonly #runs = new Map<HeldRun, number>();
  #size = 0;

  /** Number of attempts. */
  get size(): number {
    return this.#size;
  }

  /**
   * Makes the attempts for the answer to a claim, in its order, and leaves out assignments that are held already.
   * A task may come again under a new fence while its old attempt is still ending.
   */
  add(tasks: readonly ClaimedTask[], arrivedMs: number, holdMs?: number): readonly Attempt[] {
    const byLease = new Map<number, HeldRun>();
    const added: Attempt[] = [];
    for (const task of this.#newAmong(tasks)) {
      const { leaseMs, fence } = task;
      const run = byLease.get(leaseMs) ?? { arrivedMs, leaseMs, holdMs, attempts: new Map<number, Attempt>() };
      const attempt = new Attempt(task, run);
      byLease.set(leaseMs, run);
      run.attempts.set(fence, attempt);
      added.push(attempt);
    }
    for (const run of byLease.values()) this.#runs.set(run, Math.max(...run.attempts.keys()));
    this.#size += added.length;
    return added;
  }

  delete({ run, task }: Attempt): void {
    if (run.attempts.delete(task.fence)) this.#size--;
    if (run.attempts.size === 0) this.#runs.delete(run);
  }

  /** The attempts of all runs, or of those that match. */
  attempts(matches: (run: HeldRun) => boolean = () => true): Attempt[] {
    const found: Attempt[] = [];
    for (const run of this.#runs.keys()) if (matches(run)) found.push(...run.attempts.values());
    return found;
  }

  #newAmong(tasks: readonly ClaimedTask[]): readonly ClaimedTask[] {
    let lowest = Infinity;
    for (const { fence } of tasks) lowest = Math.min(lowest, fence);
    let left = tasks;
    // Each cell counts its own fences, so the id has to match too.
    for (const [{ attempts }, highest] of this.#runs)
      if (highest >= lowest) left = left.filter(({ fence, taskId }) => attempts.get(fence)?.task.taskId !== taskId);
    return left;
  }
}
