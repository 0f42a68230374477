import type { TaskId } from '../core/ids.ts';
import { SortedList } from '../registry/sorted-list.ts';
import type { StoredTask } from './stored-task.ts';
import { byCreation, isTerminal, type Task } from './task.ts';

/** `task` waits for `before`. */
export interface Edge {
  readonly before: StoredTask;
  readonly task: StoredTask;
}

/** 1 for a task that goes on waiting if a predecessor fails. */
const patienceOf = ({ extras }: Task): number => Number((extras?.afterFailure ?? 'wait') === 'wait');

/** Whether a task no longer has to wait for a predecessor, because that has succeeded or a failure decides too. */
export const isDecidedBy = (task: Task, before: Task): boolean =>
  before.state === 'succeeded' || (isTerminal(before.state) && patienceOf(task) === 0);

/**
 * Which unfinished tasks name which others in `after`. It is derived from the tasks, so a restored node finds the same
 * edges due, in the same order.
 */
export class TaskGraph {
  readonly #edges = new SortedList<Edge>(
    (a, b) => byCreation(a.before, b.before) || patienceOf(a.task) - patienceOf(b.task) || byCreation(a.task, b.task),
  );
  /** Ended tasks whose end has yet to reach a successor. */
  readonly #due = new SortedList<StoredTask>(byCreation);
  /**
   * How many unfinished tasks name each task, also those that no longer wait for it. A count of 0 stays until its task
   * is removed: a key that is deleted and set again and again makes a large map slow (`SteadyMap`).
   */
  readonly #names = new Map<TaskId, number>();
  #size = 0;

  /** Number of names in all unfinished tasks. */
  get size(): number {
    return this.#size;
  }

  isNamed(task: Task): boolean {
    return this.#size > 0 && this.namesOf(task) > 0;
  }

  namesOf({ id }: Task): number {
    return this.#names.get(id) ?? 0;
  }

  /** The edges of the tasks that wait for this one. */
  *after(before: Task): Generator<Edge, void, undefined> {
    for (const edge of this.#edges.from((each) => byCreation(each.before, before) < 0)) {
      if (edge.before !== before) return;
      yield edge;
    }
  }

  /** The next edge whose predecessor has decided it. */
  get due(): Edge | undefined {
    const before = this.#due.first();
    return before && (this.after(before).next().value ?? undefined);
  }

  isDue(before: Task): boolean {
    const first = isTerminal(before.state) ? this.after(before).next().value : undefined;
    return first !== undefined && isDecidedBy(first.task, before);
  }

  countName(task: Task, change: 1 | -1): void {
    this.#names.set(task.id, this.namesOf(task) + change);
    this.#size += change;
  }

  /** Called when a task is removed. */
  forget({ id }: Task): void {
    this.#names.delete(id);
  }

  add(edge: Edge): void {
    this.#edges.add(edge);
    this.review(edge.before);
  }

  delete(edge: Edge): void {
    this.#edges.delete(edge);
    this.review(edge.before);
  }

  /** Called when the state of a predecessor has changed. */
  review(before: StoredTask): void {
    this.#due.delete(before);
    if (this.isDue(before)) this.#due.add(before);
  }
}
