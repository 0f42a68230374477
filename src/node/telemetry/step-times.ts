import type { TaskId } from '../../core/ids.ts';
import { TransientMap } from '../../core/transient-map.ts';
import type { StateEvent } from '../../tasks/events.ts';
import { logbookOf, type Task } from '../../tasks/task.ts';

/** The part of a saved step that its span shows. */
export type StepTime = Pick<StateEvent & { readonly kind: 'step' }, 'name' | 'type' | 'fence' | 'startedTs' | 'ts' | 'failed'>;

/** Limit of the tasks whose steps are remembered. The oldest are forgotten. */
const maxTasks = 10_000;

const timesOf = (task: Task): readonly StepTime[] =>
  logbookOf(task).steps.map(({ name, kind, fence, startedTs, endedTs, error }) => ({
    name,
    type: kind,
    fence,
    startedTs,
    ts: endedTs,
    failed: error !== undefined,
  }));

/** Remembers the steps of tasks that run. A success removes them from the state before its event arrives. */
export class StepTimes {
  readonly #byTask = new TransientMap<TaskId, Map<string, StepTime>>();

  /** The task may have steps from before this node's start. */
  onAssigned(task: Task): void {
    if (task.extras?.logbook !== undefined) for (const time of timesOf(task)) this.note(task.id, time);
  }

  note(task: TaskId, time: StepTime): void {
    this.#byTask.set(task, (this.#byTask.get(task) ?? new Map<string, StepTime>()).set(time.name, time));
    if (this.#byTask.size > maxTasks) this.#byTask.delete(this.#byTask.oldest ?? task);
  }

  /** Returns the steps of a task that has ended, and forgets them. */
  take(task: Task): readonly StepTime[] {
    const noted = this.#byTask.get(task.id);
    if (noted !== undefined) this.#byTask.delete(task.id);
    return task.state === 'succeeded' ? [...(noted?.values() ?? [])] : timesOf(task);
  }
}
