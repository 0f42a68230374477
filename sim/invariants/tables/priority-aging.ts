import type { ClusterState } from '../../../src/state/state.ts';
import type { StoredTask } from '../../../src/tasks/stored-task.ts';

interface Start extends Pick<StoredTask, 'queue' | 'signature' | 'priority'> {
  readonly ts: number;
  /** The tasks that could have started in its place. */
  readonly rivals: readonly string[];
}

/** A release may move a task to another lane. */
const placeOf = ({ id, signature }: StoredTask): string => id + signature;

/** Says by the starts so far how urgent a task has become (docs/guide/queues.md, "Which task is next"). */
export class PriorityAging {
  readonly #starts: Start[] = [];
  readonly #returnedTs = new Map<string, number>();

  /** Lanes age, and not tasks. While a budget held this task back, a younger one may have reset its lane's clock. */
  onReturn(id: string, ts: number): void {
    this.#returnedTs.set(id, ts);
  }

  onStart({ queue, signature, priority }: StoredTask, rivals: readonly StoredTask[], ts: number): void {
    this.#starts.push({ queue, signature, priority, ts, rivals: rivals.map(placeOf) });
  }

  /** Bounds, because the scheduler notes an overtaking once a round, and only for the tasks that it sees. */
  urgencyOf({ queues, ts }: ClusterState, task: StoredTask): { readonly least: number; readonly most: number } {
    const { agingMs = 30_000 } = queues.of(task).settings;
    const own = this.#starts.findLast(({ signature, priority }) => signature === task.signature && priority === task.priority);
    const sinceTs = Math.max(task.notBeforeTs, own?.ts ?? 0);
    const higher = this.#starts.filter((start) => start.queue === task.queue && start.priority > task.priority && start.ts >= sinceTs);
    const presentTs = Math.max(sinceTs, this.#returnedTs.get(task.id) ?? 0);
    const certain =
      task.extras?.key === undefined ? higher.find((start) => start.ts > presentTs && start.rivals.includes(placeOf(task))) : undefined;
    const since = (start: Start | undefined): number =>
      start === undefined || agingMs === 0 ? task.priority : Math.min(9, task.priority + Math.floor((ts - start.ts) / agingMs));
    return { least: since(certain), most: since(higher[0]) };
  }
}
