import { EndedTasks } from './ended-tasks.ts';
import { isHeld, isWaiting, type TaskState } from './task.ts';

/** The tasks of one queue in numbers, and those that may be removed. Derived from the task table. */
export class QueueTally {
  readonly byState = new Map<TaskState, number>();
  readonly ended = new EndedTasks();
  readonly dead = new EndedTasks();
  waiting = 0;
  held = 0;

  get isEmpty(): boolean {
    for (const count of this.byState.values()) if (count > 0) return false;
    return true;
  }

  count(state: TaskState, change: number): void {
    this.byState.set(state, (this.byState.get(state) ?? 0) + change);
    if (isWaiting(state)) this.waiting += change;
    else if (isHeld(state)) this.held += change;
  }
}
