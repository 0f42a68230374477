import { firstIndex } from '../core/collections.ts';
import type { LogIndex, Term } from '../core/ids.ts';
import type { Entry } from './messages.ts';

/** Consecutive indices of a log that have one term, `from` and `to` included. */
export interface TermRun {
  readonly term: Term;
  readonly from: LogIndex;
  readonly to: LogIndex;
}

/** Limit of the runs in one list. The oldest are left out. */
export const maxTermRuns = 100;

/** The terms of consecutive entries, the oldest first. Terms never fall along a log, so each takes a binary search. */
export function termRunsOf(entries: readonly Entry[]): readonly TermRun[] {
  const runs: TermRun[] = [];
  for (let last = entries.at(-1); last !== undefined && runs.length < maxTermRuns;) {
    const { term, index: to } = last;
    const at = firstIndex(entries.length, (place) => (entries[place]?.term ?? 0) >= term);
    const { index, count } = entries[at] ?? last;
    runs.unshift({ term, from: index - count + 1, to });
    last = entries[at - 1];
  }
  return runs;
}
