import { defined } from '../core/assert.ts';
import { SortedList } from '../registry/sorted-list.ts';
import { otherTextOf, type StoredTask } from './task.ts';

/** Finished tasks that are kept for queries, in the order in which they ended. `retention.ts` limits them. */
export class EndedTasks {
  readonly #tasks = new SortedList<StoredTask>((a, b) => endOf(a) - endOf(b) || (a.id < b.id ? -1 : a.id > b.id ? 1 : 0));
  #text = 0;
  #otherText = 0;

  get size(): number {
    return this.#tasks.size;
  }

  /** Total length of payloads and results. */
  get text(): number {
    return this.#text;
  }

  /** Total length of what they required, and of their errors. */
  get otherText(): number {
    return this.#otherText;
  }

  get first(): StoredTask | undefined {
    return this.#tasks.first();
  }

  newestFirst(): Iterable<StoredTask> {
    return this.#tasks.backwards(() => true);
  }

  add(task: StoredTask): void {
    this.#tasks.add(task);
    this.#text += textOf(task);
    this.#otherText += otherTextOf(task);
  }

  delete(task: StoredTask): void {
    this.#tasks.delete(task);
    this.#text -= textOf(task);
    this.#otherText -= otherTextOf(task);
  }
}

export const endOf = (task: StoredTask): number => defined(task.endedTs, 'an ended task has its time');

const textOf = (task: StoredTask): number => task.payload.length + (task.result?.length ?? 0);
