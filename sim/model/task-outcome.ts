import type { TaskState } from '../../src/tasks/task.ts';
import type { Sums } from './task-cost.ts';

/** The end of a task, as a join must show it. */
export interface End {
  readonly state: TaskState;
  /** A race may have the result of any of its runners. Its own invariants say which. */
  readonly results: readonly (string | undefined)[];
  /** The beginning of the error. */
  readonly error: string | undefined;
  /** Why its parent no longer needed it. */
  readonly dismissal: string | undefined;
  /** The cost of the row that the history has. */
  readonly cost: Sums;
}

/** The result or the error of one task, and its newest end. */
export class TaskOutcome {
  result: string | undefined;
  /** The language model that gave the result. */
  model: string | undefined;
  /** The beginning of its error. */
  error: string | undefined;
  /** The attempts that were lost with their agent or lease, since its last step or retry. */
  losses = 0;
  end: End | undefined;

  onAnswer(result: string | undefined, model: string | undefined): void {
    this.result = result;
    this.model = model;
    this.error = undefined;
  }

  onRetried(): void {
    this.error = undefined;
    this.losses = 0;
  }
}
