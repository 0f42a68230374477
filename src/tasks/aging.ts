import { maxPriority } from './limits.ts';
import type { PendingGroup } from './pending-tasks.ts';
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

  /** A task with the priority `by` has started while these groups were ready. */
  onOvertaken(groups: readonly PendingGroup[], by: number, ts: number): void {
    if (this.#overtakenTs.size > maxLanes) this.#overtakenTs.clear();
    for (const { signature, lanes } of groups)
      for (const [priority, tasks] of lanes) {
        const first = priority < by ? tasks.first() : undefined;
        if (first === undefined) continue;
        const lane = laneOf({ priority, signature });
        if ((this.#overtakenTs.get(lane) ?? -1) < first.notBeforeTs) this.#overtakenTs.set(lane, ts);
      }
  }
}
