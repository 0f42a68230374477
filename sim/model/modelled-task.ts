import type { TaskId } from '../../src/core/ids.ts';
import { isHeld, isTerminal, type TaskState } from '../../src/tasks/task.ts';
import type { QueuedTask } from './queue-model.ts';
import type { StepState } from './step-model.ts';
import { TaskCost } from './task-cost.ts';
import { TaskOutcome } from './task-outcome.ts';

/**
 * One task, from its submission through all retries, removals and revivals: a part for each subject, and its place in
 * its family and batch.
 */
export class ModelledTask {
  readonly id: TaskId;
  /** Its terms, gates and attempts. A revival replaces this part. */
  queued: QueuedTask;
  /** Its steps, waits, children and budget. */
  readonly stepState: StepState;
  readonly outcome = new TaskOutcome();
  readonly cost = new TaskCost();
  /** The task as it was first submitted. */
  readonly original: Pick<QueuedTask, 'terms' | 'submission' | 'options' | 'last'>;
  /** The task that has spawned it, its race, or the task that it cleans up after. */
  parent: ModelledTask | undefined;
  /** The number of ancestors that may cancel it. */
  level = 0;
  /** The batch of which it or one of those ancestors is a row. */
  batch: string | undefined;
  /** False once the state has removed it. */
  isKept = true;
  /** The time of its submission, or of its last retry. */
  sinceTs: number;

  constructor(queued: QueuedTask) {
    this.id = queued.id;
    this.queued = queued;
    this.stepState = queued.stepState;
    this.original = { ...queued };
    this.sinceTs = queued.last.ts;
  }

  get state(): TaskState {
    return this.stepState.last.state;
  }

  get isQuestion(): boolean {
    return this.queued.terms.requires.includes('person');
  }

  /** The race of a runner, while the state has that. */
  get race(): ModelledTask | undefined {
    return this.parent?.isKept === true && this.parent.queued.options.race !== undefined ? this.parent : undefined;
  }

  /** The task, and the ancestors that may wait for it, up to the first that was removed. */
  get lineage(): readonly ModelledTask[] {
    return this.level > 0 && this.parent?.isKept === true ? [this, ...this.parent.lineage] : [this];
  }

  get correlation(): string | undefined {
    return this.original.options.correlation ?? this.parent?.correlation;
  }

  /** True for a race whose runners have all ended, and that has not. */
  get isDisputed(): boolean {
    const { runners } = this.stepState;
    const hasAskedAll = runners.length === this.queued.options.race?.length;
    return hasAskedAll && !isTerminal(this.state) && runners.every(({ last }) => isTerminal(last.state));
  }

  isHeldUnder(fence: number): boolean {
    return this.isKept && isHeld(this.state) && this.stepState.last.fence === fence;
  }

  /** The task was retried or revived at `ts`. */
  onRetried(ts: number): void {
    this.sinceTs = ts;
    this.outcome.onRetried();
    this.cost.onRetried();
  }
}
