import type { LogIndex, Term } from '../core/ids.ts';
import type { TermRun } from '../raft/term-runs.ts';

// The comparison of the nodes' logs, for `quorate log --compare` and for the picture of the logs. Two entries with the
// same index and term are equal, and so are all before them (Log Matching, §5.3). So terms are enough to compare logs.

/** A log without its commands. */
export interface LogOutline {
  readonly commitIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly terms: readonly TermRun[];
  readonly replaced: readonly TermRun[];
}

/** Consecutive indices, `from` and `to` included. */
export interface IndexRange {
  readonly from: LogIndex;
  readonly to: LogIndex;
}

export const termIn = (runs: readonly TermRun[], index: LogIndex): Term | undefined =>
  runs.find(({ from, to }) => from <= index && index <= to)?.term;

/** The different terms that the logs have at an index, in rising order. */
export const termsAt = (logs: readonly LogOutline[], index: LogIndex): readonly Term[] =>
  [...new Set(logs.flatMap(({ terms }) => termIn(terms, index) ?? []))].toSorted((a, b) => a - b);

/** The first index at which two logs have different terms. That is the beginning of a run in one of them. */
export const firstDifference = (logs: readonly LogOutline[]): LogIndex | undefined =>
  logs
    .flatMap(({ terms }) => terms.map(({ from }) => from))
    .toSorted((a, b) => a - b)
    .find((index) => termsAt(logs, index).length > 1);

/**
 * The indices that are worth showing, in ranges of about `length`: the end of the longest log, the uncommitted entries
 * and the end of each other log, and the first difference. Where no logs differ, the newest replacement.
 */
export function rangesToShow(logs: readonly LogOutline[], length: number): readonly IndexRange[] {
  const first = Math.min(...logs.map(({ terms, lastIndex }) => terms[0]?.from ?? Math.max(1, lastIndex)));
  const last = Math.max(0, ...logs.map(({ lastIndex }) => lastIndex));
  const around = (from: LogIndex, to: LogIndex): IndexRange => ({ from: from - 1, to: Math.min(to + 1, from + length - 1) });
  const ends = logs.map(({ commitIndex, lastIndex }) => around(commitIndex + 1, lastIndex));
  const difference = firstDifference(logs);
  const event = difference === undefined ? newestReplacement(logs) : { from: difference, to: difference };
  const wanted = [{ from: last - length + 1, to: last }, ...ends, ...(event === undefined ? [] : [around(event.from, event.to)])];
  return joined(wanted.map(({ from, to }) => ({ from: Math.max(first, from), to: Math.min(last, to) })));
}

function newestReplacement(logs: readonly LogOutline[]): IndexRange | undefined {
  const ranges = logs.flatMap(({ replaced }) => replaced.slice(0, 1).map(({ from }) => ({ from, to: replaced.at(-1)?.to ?? from })));
  return ranges.toSorted((a, b) => a.from - b.from || a.to - b.to).at(-1);
}

function joined(ranges: readonly IndexRange[]): readonly IndexRange[] {
  const apart: IndexRange[] = [];
  for (const range of ranges.filter(({ from, to }) => from <= to).toSorted((a, b) => a.from - b.from)) {
    const before = apart.at(-1);
    if (before === undefined || before.to + 1 < range.from) apart.push(range);
    else apart[apart.length - 1] = { from: before.from, to: Math.max(before.to, range.to) };
  }
  return apart;
}

export const indicesOf = ({ from, to }: IndexRange): readonly LogIndex[] => Array.from({ length: to - from + 1 }, (_, i) => from + i);
