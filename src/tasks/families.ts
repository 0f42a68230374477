import type { TaskId } from '../core/ids.ts';
import type { StoredTask } from './stored-task.ts';
import { byCreation, isTerminal, millionthsOf, type Task } from './task.ts';

/** The first unit of a task's budget that is used up, or can't be counted. */
export const exhaustedUnitOf = (payer: Task | undefined): string | undefined =>
  payer &&
  (Object.entries(payer.extras?.budget ?? {}).find(
    ([unit, limit]) => (payer.extras?.charged?.get(unit) ?? 0) >= millionthsOf(limit),
  )?.[0] ??
    payer.extras?.unreported);

/**
 * The unfinished tasks under each budget. A *family* is a task with a budget, its *payer*, and all its descendants. It
 * is derived from the tasks.
 */
export class Families {
  readonly #members = new Map<TaskId, Set<StoredTask>>();
  /** Pending members whose budget is used up. Each command ends by blocking them. */
  readonly #overdrawn = new Set<StoredTask>();
  readonly #exhausted = new Set<TaskId>();

  /** The payers that have unfinished members, in any order. */
  payers(): Iterable<TaskId> {
    return this.#members.keys();
  }

  /** Those of them whose budget is used up. */
  exhausted(): Iterable<TaskId> {
    return this.#exhausted;
  }

  sizeOf({ id }: Task): number {
    return this.#members.get(id)?.size ?? 0;
  }

  /** Oldest first. */
  membersOf({ id }: Task): readonly StoredTask[] {
    return [...(this.#members.get(id) ?? [])].toSorted(byCreation);
  }

  /** Oldest first. */
  overdrawn(): readonly StoredTask[] {
    return this.#overdrawn.size === 0 ? [] : [...this.#overdrawn].toSorted(byCreation);
  }

  /** Called with each task of a family that is new or has changed. */
  review(task: StoredTask, payer: StoredTask): void {
    const members = this.#members.get(payer.id) ?? new Set();
    if (isTerminal(task.state)) members.delete(task);
    else members.add(task);
    if (members.size === 0) this.#members.delete(payer.id);
    else this.#members.set(payer.id, members);
    this.#overdrawn.delete(task);
    if (members.size === 0 || exhaustedUnitOf(payer) === undefined) {
      this.#exhausted.delete(payer.id);
      return;
    }
    this.#exhausted.add(payer.id);
    for (const member of task === payer ? members : [task]) if (member.state === 'pending') this.#overdrawn.add(member);
  }
}
