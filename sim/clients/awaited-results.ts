import type { QuorateClient } from '../../src/client/client.ts';
import { QuorateError } from '../../src/core/errors.ts';
import type { LogIndex, TaskId } from '../../src/core/ids.ts';
import type { Replica } from '../../src/replica/replica.ts';
import { isTerminal } from '../../src/tasks/task.ts';
import { evaluated, Violation } from '../violation.ts';
import type { Watcher } from './watcher.ts';

const invariant = 'results-are-told';

/**
 * Waits for the ends of acknowledged tasks with `tasks.result`, through all faults. A wait must end with its task's
 * record, and no node may deny a task that it has yet to apply. As a `Watcher`, it must have all ends after the faults.
 */
export class AwaitedResults implements Watcher {
  readonly subject = 'results';
  readonly #fail: (violation: Violation) => void;
  readonly #isUnfinished: (id: TaskId) => boolean;
  /** The awaited tasks, with the index of their submission. */
  readonly #open = new Map<TaskId, LogIndex>();

  /** @param isUnfinished by the newest state of the running nodes. */
  constructor(fail: (violation: Violation) => void, isUnfinished: (id: TaskId) => boolean) {
    this.#fail = fail;
    this.#isUnfinished = isUnfinished;
  }

  /** All awaited tasks that were submitted up to this index are told, or still unfinished. */
  get heard(): LogIndex {
    return Math.min(...[...this.#open].map(([id, index]) => (this.#isUnfinished(id) ? Infinity : index - 1)));
  }

  readonly newestAt = ({ appliedIndex }: Replica): LogIndex => appliedIndex;

  async await(client: QuorateClient, id: TaskId, index: LogIndex): Promise<void> {
    this.#open.set(id, index);
    try {
      const task = await client.tasks.result(id);
      this.#check(task.id === id && task.payload === id && isTerminal(task.state), `the wait for ${id} got ${task.id}, ${task.state}`);
    } catch (error) {
      // The log's time may jump by hours, which removes ended tasks.
      const isRemoved = error instanceof QuorateError && error.code === 'unknown_task' && !this.#isUnfinished(id);
      this.#check(isRemoved, `the wait for ${id} failed: ${String(error)}`);
    }
    this.#open.delete(id);
  }

  #check(holds: boolean, detail: string): void {
    evaluated(invariant);
    if (!holds) this.#fail(new Violation(invariant, detail));
  }
}
