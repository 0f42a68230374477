import type { TaskId } from '../../../src/core/ids.ts';
import { isHeld, isTerminal, type TaskState } from '../../../src/tasks/task.ts';
import type { Diary } from '../steps/diaries.ts';
import type { BookedTask } from '../work/book.ts';

/** Millionths by unit. */
export type Sums = Map<string, number>;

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

/** The facts of one task that neither the book nor its diary has. It outlasts the task's removal and revival. */
export class Dossier {
  readonly id: TaskId;
  readonly diary: Diary;
  /** The task as it was first submitted. */
  readonly original: Pick<BookedTask, 'terms' | 'submission' | 'options' | 'last'>;
  task: BookedTask;
  /** The task that has spawned it, its race, or the task that it cleans up after. */
  parent: Dossier | undefined;
  /** The number of ancestors that may cancel it. */
  level = 0;
  /** The batch of which it or one of those ancestors is a row. */
  batch: string | undefined;
  /** False once the state has removed it. */
  isKept = true;
  /** The time of its submission, or of its last retry. */
  sinceTs: number;
  result: string | undefined;
  model: string | undefined;
  /** The beginning of its error. */
  error: string | undefined;
  losses = 0;
  /** The usage of its newest attempt. */
  readonly used: Sums = new Map();
  /** Its usage since its last retry. That of a race is its runners'. */
  readonly spent: Sums = new Map();
  /** All that it and its descendants have ever used. */
  cost: Sums = new Map();
  end: End | undefined;

  constructor(task: BookedTask) {
    this.id = task.id;
    this.diary = task.diary;
    this.original = { ...task };
    this.task = task;
    this.sinceTs = task.last.ts;
  }

  get state(): TaskState {
    return this.diary.last.state;
  }

  get isQuestion(): boolean {
    return this.task.terms.requires.includes('person');
  }

  /** The race of a runner, while the state has that. */
  get race(): Dossier | undefined {
    return this.parent?.isKept === true && this.parent.task.options.race !== undefined ? this.parent : undefined;
  }

  /** The task, and the ancestors that may wait for it, up to the first that was removed. */
  get line(): readonly Dossier[] {
    return this.level > 0 && this.parent?.isKept === true ? [this, ...this.parent.line] : [this];
  }

  get correlation(): string | undefined {
    return this.original.options.correlation ?? this.parent?.correlation;
  }

  /** True for a race whose runners have all ended, and that has not. */
  get isDisputed(): boolean {
    const { runners } = this.diary;
    const hasAskedAll = runners.length === this.task.options.race?.length;
    return hasAskedAll && !isTerminal(this.state) && runners.every(({ last }) => isTerminal(last.state));
  }

  isHeldUnder(fence: number): boolean {
    return this.isKept && isHeld(this.state) && this.diary.last.fence === fence;
  }
}
