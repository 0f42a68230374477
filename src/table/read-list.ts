import { ColumnFinder, type PayloadList } from '../client/calls/row-feed.ts';
import type { ExactCells } from '../contract/exact-cells.ts';
import { isObject } from '../core/object-of.ts';
import { maxPayloadLength } from '../state/bounds.ts';
import { compoundFileError, containerOf, type FileBytes, filePieceBytes } from './file-bytes.ts';
import { isFilled } from './line-cells.ts';
import { ListError, type Remark } from './list-error.ts';
import type { LayoutFlags } from './table-layout.ts';
import type { ListRow, ListRows } from './table-rows.ts';
import { decodedFile, type ListFile } from './text-file.ts';

/**
 * Reads a workbook, or a file of text by `rowsOfText`. It checks the whole list, so that a bad list submits nothing.
 * Each iteration of the payloads reads the file again.
 *
 * @throws ListError that names the first flaw.
 */
export async function readList(
  file: FileBytes,
  flags: LayoutFlags,
  note: Remark,
  rowsOfText: (text: ListFile) => ListRows,
): Promise<PayloadList> {
  const { name } = file;
  const container = containerOf(name, await file.read(0, filePieceBytes), flags.encoding);
  if (container === 'compound') throw await compoundFileError(file);
  if (container === 'zip') {
    const { workbookRows } = await import('./workbook-rows.ts');
    return await checked(name, await workbookRows(file, flags, note), note);
  }
  if (flags.sheet !== undefined) throw new ListError(`${name} is text, so it has no sheets`, 'leave out --sheet');
  const text = await decodedFile(file, flags.encoding);
  if (!isFilled(text.head)) throw new ListError(`${name} is empty: it has no rows`);
  return await checked(name, rowsOfText(text), note);
}

async function checked(name: string, { read, finish }: ListRows, note: Remark): Promise<PayloadList> {
  const isTable = finish !== undefined;
  const found = new ColumnFinder();
  let total = 0;
  let last: ListRow | undefined;
  for await (const row of read()) {
    checkSize(name, row);
    if (!isTable) found.add(row.value);
    else if (total === 0 && hasOnlyUnits(row.value)) note(`${name}: line ${row.line} looks like units, but is a row like the others`);
    last = row;
    total++;
  }
  for (const [kind, pattern] of Object.entries(footers))
    if (isTable && pattern.test(cellsIn(last?.value)[0] ?? ''))
      note(`${name}: line ${last?.line} looks like a ${kind}, but is a row like the others`);
  if (total === 0) throw new ListError(`${name} has no rows${isTable ? ' below its header' : ''}`);
  const table = finish?.() ?? { columns: found.columns };
  const exact = new WeakMap<object, ExactCells>();
  const payloads = {
    async *[Symbol.asyncIterator]() {
      for await (const row of read()) {
        const cells = row.exactCells?.();
        if (cells !== undefined && isObject(row.value)) exact.set(row.value, cells);
        yield row.value;
      }
    },
  };
  return { ...table, total, payloads, cellsOf: (payload) => (isObject(payload) ? exact.get(payload) : undefined) };
}

function checkSize(name: string, { line, value }: ListRow): void {
  const { length } = JSON.stringify(value);
  if (length > maxPayloadLength)
    throw new ListError(
      `${name}: the payload of line ${line} is ${Math.ceil(length / 1024)} KiB; the limit is ${maxPayloadLength / 1024} KiB`,
      'hand over a path or URL in place of large data',
    );
}

const footers = { total: /^((grand )?totals?|sum):?$/i, footnote: /^((sources?|notes?):|\*+ )/i };
const cellsIn = (row: unknown): readonly string[] => (isObject(row) ? Object.values(row).map(String).filter(isFilled) : []);
const hasOnlyUnits = (row: unknown): boolean => cellsIn(row).every((cell) => /^([\p{Sc}%]|[[(]\D{1,8}[)\]])$/u.test(cell));
