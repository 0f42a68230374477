import { failure, QuorateError } from '../../core/errors.ts';

const pageSize = 1000;

interface Page<T> {
  readonly items: readonly T[];
  readonly cursor?: string;
  readonly missingCells?: readonly { readonly cell: number; readonly detail: string }[];
}

/** All items of a listing. @throws QuorateError `unavailable` after the last one, if those of a cell lack. */
export async function* itemsOf<T>(pageOf: (query: { limit: number; cursor: string | undefined }) => Promise<Page<T>>): AsyncGenerator<T> {
  const missing = new Map<number, string>();
  let cursor: string | undefined;
  do {
    const page = await pageOf({ limit: pageSize, cursor });
    yield* page.items;
    for (const { cell, detail } of page.missingCells ?? []) missing.set(cell, detail);
    cursor = page.cursor;
  } while (cursor !== undefined);
  if (missing.size === 0) return;
  const missingCells = [...missing].map(([cell, detail]) => ({ cell, detail }));
  const detail = `the list lacks the items of cell ${[...missing.keys()].join(', ')}: ${missingCells[0]?.detail}`;
  throw new QuorateError(failure('unavailable', detail, { missingCells }));
}
