import { maxPriority } from './limits.ts';
import type { PendingGroup } from './open-groups.ts';
import type { StoredTask } from './stored-task.ts';
import type { Task } from './task.ts';

/** The default of a queue's `agingMs`. */
export const defaultAgingMs = 30_000;

/** Limit of remembered lanes of a queue. Beyond it, all begin to age again. */
const maxLanes = 10_000;

type Laned = Pick<Task, 'priority'> & Pick<PendingGroup, 'signature'>;

const laneOf = ({ priority, signature }: Laned): string => `${priority}${signature}`;

/**
 * Keeps urgent tasks of a queue from starving the others. The first task of a lane gains priority from when it was
 * overtaken. Mere waiting gains nothing: otherwise a long list would soon be as urgent as anything that follows it.
 */
export class Aging {
  readonly #overtakenTs = new Map<string, number>();

  /** The task's priority with what it has gained. An `agingMs` of 0 lets it gain nothing. */
  urgencyOf(task: Laned & Pick<Task, 'notBeforeTs'>, ts: number, agingMs = defaultAgingMs): number {
    const overtakenTs = agingMs === 0 || this.#overtakenTs.size === 0 ? undefined : this.#overtakenTs.get(laneOf(task));
    if (overtakenTs === undefined || overtakenTs < task.notBeforeTs) return task.priority;
    return Math.min(maxPriority, task.priority + Math.floor(Math.max(0, ts - overtakenTs) / agingMs));
  }

  onStarted(task: Laned): void {
    if (this.#overtakenTs.size > 0) this.#overtakenTs.delete(laneOf(task));
  }

  /**
   * Tasks with priorities up to `by` have started while these groups were ready. `hasLost` says whether one of them was
   * more urgent than a lane, and took something that the lane needs.
   */
  onOvertaken(groups: readonly PendingGroup[], by: number, ts: number, hasLost: (group: PendingGroup, first: StoredTask) => boolean): void {
    if (this.#overtakenTs.size > maxLanes) this.#overtakenTs.clear();
    for (const group of groups)
      for (const [priority, tasks] of group.lanes) {
        const first = priority < by ? tasks.first() : undefined;
        if (first === undefined) continue;
        const lane = laneOf(first);
        if ((this.#overtakenTs.get(lane) ?? -1) < first.notBeforeTs && hasLost(group, first)) this.#overtakenTs.set(lane, ts);
      }
  }
}
