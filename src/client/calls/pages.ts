import { failure, QuorateError } from '../../core/errors.ts';
import type { HistoryGap } from '../types.ts';

const pageSize = 1000;

/** The gaps of several pages, each once. */
export const joinedGaps = (known: readonly HistoryGap[], more: readonly HistoryGap[] = []): readonly HistoryGap[] => [
  ...new Map([...known, ...more].map((gap) => [gap.from + gap.to, gap])).values(),
];

export const gapsText = (gaps: readonly HistoryGap[]): string =>
  `the history lacks records ${gaps.map(({ from, to }) => `from ${from} to ${to}`).join(', ')}`;

interface Page<T> {
  readonly gaps?: readonly HistoryGap[];
  readonly items: readonly T[];
  readonly cursor?: string;
  readonly missingCells?: readonly { readonly cell: number; readonly detail: string }[];
}

/** All items of a listing. @throws QuorateError `unavailable` after the last one, if it has gaps or lacks a cell. */
export async function* itemsOf<T>(pageOf: (query: { limit: number; cursor: string | undefined }) => Promise<Page<T>>): AsyncGenerator<T> {
  const missing = new Map<number, string>();
  let gaps: readonly HistoryGap[] = [];
  let cursor: string | undefined;
  do {
    const page = await pageOf({ limit: pageSize, cursor });
    yield* page.items;
    for (const { cell, detail } of page.missingCells ?? []) missing.set(cell, detail);
    gaps = joinedGaps(gaps, page.gaps);
    cursor = page.cursor;
  } while (cursor !== undefined);
  if (missing.size === 0 && gaps.length > 0) throw new QuorateError(failure('unavailable', gapsText(gaps), { gaps }));
  if (missing.size === 0) return;
  const missingCells = [...missing].map(([cell, detail]) => ({ cell, detail }));
  const detail = `the list lacks the items of cell ${[...missing.keys()].join(', ')}: ${missingCells[0]?.detail}`;
  throw new QuorateError(failure('unavailable', detail, { missingCells }));
}
