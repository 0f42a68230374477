import type { TaskId } from '../../core/ids.ts';
import { SortedList } from '../../registry/sorted-list.ts';

/** Tasks that are held under the fences `fence`, `fence + 1` and so on. */
export interface FenceRange {
  readonly fence: number;
  tasks: readonly TaskId[];
}

const endOf = ({ fence, tasks }: FenceRange): number => fence + tasks.length;

/** Records of held tasks, one for each run. A record is split when something concerns only a part of it. */
export class FenceRanges<Range extends FenceRange> {
  /** No two overlap. */
  readonly #ranges = new SortedList<Range>((a, b) => a.fence - b.fence);

  get size(): number {
    return this.#ranges.size;
  }

  /** In the order of their fences. */
  [Symbol.iterator](): Iterator<Range> {
    return this.#ranges[Symbol.iterator]();
  }

  /** Replaces what is known of these fences. */
  set(range: Range): void {
    this.delete(range.fence, range.tasks.length);
    this.#ranges.add(range);
  }

  delete(fence: number, count: number): void {
    this.#ranges.deleteAll(this.cut(fence, count));
  }

  /** The records of so many fences from this one on. They cover no others. */
  cut(fence: number, count: number): readonly Range[] {
    const end = fence + count;
    const touched: Range[] = [];
    for (const range of this.#ranges.from((each) => endOf(each) <= fence)) {
      if (range.fence >= end) break;
      touched.push(range);
    }
    return touched.map((range) => {
      if (endOf(range) > end) this.#split(range, end);
      return range.fence < fence ? this.#split(range, fence) : range;
    });
  }

  /** Ends the record before this fence, and returns a copy for the rest. */
  #split(range: Range, fence: number): Range {
    const rest = { ...range, fence, tasks: range.tasks.slice(fence - range.fence) };
    range.tasks = range.tasks.slice(0, fence - range.fence);
    this.#ranges.add(rest);
    return rest;
  }
}
