import { defined } from '../core/assert.ts';
import { SortedList } from '../registry/sorted-list.ts';
import { type Run, sumOver, runText } from './runs.ts';
import type { StoredTask } from './stored-task.ts';
import { otherTextOf } from './task.ts';

const byId = (a: StoredTask, b: StoredTask): number => (a.id < b.id ? -1 : a.id > b.id ? 1 : 0);

/** Finished tasks that are kept for queries, in the order in which they ended. `retention.ts` limits them. */
export class EndedTasks {
  readonly #tasks = new SortedList<StoredTask>((a, b) => endOf(a) - endOf(b) || byId(a, b));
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

  oldest(count: number): readonly StoredTask[] {
    return this.#tasks.leading(count);
  }

  /** Adds a run to each of the lists, or takes it out of them. */
  static change(lists: readonly EndedTasks[], run: Run, change: 1 | -1): void {
    const sorted = run.length === 1 ? run : run.toSorted(byId);
    const text = runText(run);
    const otherText = sumOver(run, otherTextOf);
    for (const list of lists) {
      if (change > 0) list.#tasks.addAll(sorted);
      else list.#tasks.deleteAll(sorted);
      list.#text += change * text;
      list.#otherText += change * otherText;
    }
  }
}

export const endOf = (task: StoredTask): number => defined(task.endedTs, 'an ended task has its time');
