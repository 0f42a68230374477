import { messageOf } from '../../src/core/errors.ts';
import { shareText } from '../../src/table/trial.ts';
import type { Batch, Rows } from './answers.ts';
import { batchPath } from './changes.ts';
import { download } from './download.ts';
import { get, type Query, Refusal } from './request.ts';

/** A node's page of rows ends with each 256th at the latest, so this size divides that. */
const pageSize = 64;

/**
 * The next rows that meet a filter. A node looks at only so many rows for one request, so this asks until the page is
 * full or the batch ends. `goesOn` gets the page so far after each request, and can stop the search.
 */
export async function findRows(id: string, filter: Query, cursor: string, goesOn: (found: Rows) => boolean): Promise<Rows> {
  let found: Rows = { items: [], cursor };
  do {
    const query = { ...filter, cursor: found.cursor, limit: pageSize - found.items.length, changes: 'true' };
    const page = await get<Rows>(`${batchPath(id)}/rows`, query);
    found = { ...page, items: [...found.items, ...page.items], gaps: found.gaps ?? page.gaps };
  } while (found.cursor !== undefined && found.items.length < pageSize && goesOn(found));
  return found;
}

async function* pagesOf(id: string): AsyncGenerator<Rows['items']> {
  for (let cursor: string | undefined = '0'; cursor !== undefined;) {
    const page: Rows = await get(`${batchPath(id)}/rows`, { cursor, limit: 1000 });
    yield page.items;
    cursor = page.cursor;
  }
}

/** Saves all rows as a file, like `quorate task results`. Returns the remarks about the file. */
export async function downloadRows(batch: Batch, format: 'csv' | 'xlsx'): Promise<readonly string[]> {
  const share = shareText(batch);
  const notes = share === undefined ? [] : [`The file has only the first ${share}`];
  try {
    const { resultsFile } = await import('../table-files.ts');
    const file = await resultsFile(format, batch, () => pagesOf(batch.id), { expand: true, share, note: (text) => void notes.push(text) });
    download(`${batch.id}.${format}`, file);
  } catch (error) {
    throw new Refusal(400, `No file was saved: ${messageOf(error)}`);
  }
  return notes;
}
