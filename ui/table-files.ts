import type { PayloadList } from '../src/client/calls/row-feed.ts';
import { csvRows } from '../src/table/csv-rows.ts';
import { ListError, type Remark } from '../src/table/list-error.ts';
import { readList } from '../src/table/read-list.ts';
import { columnsOfTable, type TableBatch, type TableRow } from '../src/table/result-columns.ts';
import type { LayoutFlags } from '../src/table/table-layout.ts';
import { csvText } from '../src/table/write-csv.ts';

// Reads and writes tables with the code of the CLI. Pages load this file on demand, because its libraries are large.

/** Reads and checks a workbook, or a table in CSV or TSV. @throws ListError */
export function readDroppedFile(file: File, flags: LayoutFlags, note: Remark): Promise<PayloadList> {
  const { name, size } = file;
  const read = async (position: number, length: number) => new Uint8Array(await file.slice(position, position + length).arrayBuffer());
  return readList({ name, size, read }, flags, note, (text) => {
    if (/\.(json|jsonl|ndjson|md|markdown|ya?ml)$/i.test(name) || (/\.txt$/i.test(name) && !text.head.includes('\t')))
      throw new ListError(`${name} is no table in xlsx, CSV or TSV`, 'submit other lists with `quorate task submit --from`');
    return csvRows(text, flags, note);
  });
}

/** The file that `task results` prints in this format. CSV has the byte-order mark that Excel needs. */
export async function resultsFile(
  format: 'csv' | 'xlsx',
  batch: TableBatch,
  pages: () => AsyncIterable<readonly TableRow[]>,
  { expand, note, share }: { readonly expand?: boolean; readonly note: Remark; readonly share?: string | undefined },
): Promise<Blob> {
  const columns = await columnsOfTable(batch, pages, expand);
  const parts: BlobPart[] = [];
  if (format === 'csv') {
    for await (const rows of pages()) parts.push(csvText(rows.map((row) => columns.map(({ valueOf }) => valueOf(row)))));
    return new Blob(['\uFEFF', csvText([columns.map(({ name }) => name)]), ...parts], { type: 'text/csv' });
  }
  const { workbookBytes } = await import('../src/table/write-workbook.ts');
  for await (const bytes of workbookBytes(columns, pages(), note, share)) parts.push(bytes.slice());
  return new Blob(parts, { type: 'application/vnd.openxmlformats-officedocument.spreadsheetml.sheet' });
}
