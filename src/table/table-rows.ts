import { fitAsColumns, type PayloadList } from '../client/calls/row-feed.ts';
import { inputBounds } from '../state/bounds.ts';
import { ListError, type Remark } from './list-error.ts';
import { isFilled, type LineCells, looksLikeNames, type TableLayout } from './table-layout.ts';

/** A payload, and the line of the file on which it begins. */
export interface ListRow {
  readonly line: number;
  readonly value: unknown;
}

export interface ListRows {
  /** Undefined unless the list is a table. */
  readonly columns?: readonly string[];
  readonly read: () => AsyncIterable<ListRow> | Iterable<ListRow>;
  /** Called after the first reading, for what only the whole list shows. */
  readonly finish?: () => Pick<PayloadList, 'formats'>;
}

/** The position and the name of each column. Empty columns are left out, and an unnamed index has the empty name. */
export const namedColumns = ({ header, indexAt }: TableLayout): readonly (readonly [at: number, name: string])[] =>
  [...header.cells.map((cell) => cell.trim()).entries()].filter(([at, name]) => name !== '' || at === indexAt);

/**
 * Makes an object with the header's names of each row below the header. `isGuess`: the file may be no table at all.
 *
 * @throws ListError if the names can't be a payload's, and later for a row that doesn't fit them.
 */
export function tableRows(
  { name, isGuess = false }: { readonly name: string; readonly isGuess?: boolean },
  layout: TableLayout,
  rows: () => AsyncIterable<LineCells>,
  note: Remark,
): ListRows {
  const { header, title } = layout;
  const columns = namedColumns(layout).map(([, column]) => column);
  if (!fitAsColumns(columns))
    throw new ListError(
      `${name}: the header is beyond the limit of ${inputBounds.columns} columns and ${inputBounds.columnText} characters`,
    );
  const twice = columns.find((column, at) => columns.indexOf(column) < at);
  if (twice !== undefined)
    throw new ListError(`${name}: line ${header.line}: the header has the column ${JSON.stringify(twice)} twice`, 'rename one of them');
  if (title !== undefined) note(`${name}: the header is line ${header.line}, and the title above it is left out`);
  if (layout.indexAt !== undefined) note(`${name}: the first column has no name in line ${header.line}, and is kept as an index`);
  if (isGuess || columns.length === 1 || !looksLikeNames(header)) note(`${name} is read as a table with the header ${columns.join(', ')}`);
  return { columns, read: () => objectsOf(name, layout, rows()) };
}

async function* objectsOf(file: string, layout: TableLayout, rows: AsyncIterable<LineCells>): AsyncGenerator<ListRow> {
  const named = namedColumns(layout);
  const positions = new Set(named.map(([at]) => at));
  for await (const { line, cells } of rows) {
    const unnamed = cells.findIndex((cell, at) => !positions.has(at) && isFilled(cell));
    if (unnamed >= 0)
      throw new ListError(
        `${file}: column ${unnamed + 1} has a value in line ${line}, but no name in the header`,
        `give it a name in line ${layout.header.line}, or name another line with --header-line`,
      );
    if (named.length > 1 && named.every(([at, name]) => cells[at]?.trim() === name))
      throw new ListError(`${file}: line ${line} repeats the header`, 'delete that line');
    yield { line, value: Object.fromEntries(named.map(([at, name]) => [name, cells[at] ?? ''])) };
  }
}
