import { messageOf } from '../../src/core/errors.ts';
import { shareText } from '../../src/table/trial.ts';
import type { Batch, Rows } from './answers.ts';
import { batchPath } from './changes.ts';
import { download } from './download.ts';
import { get, Refusal } from './request.ts';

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
