import { fitAsColumns, type PayloadList } from '../client/calls/row-feed.ts';
import type { ExactCells } from '../contract/exact-cells.ts';
import { inputBounds } from '../state/bounds.ts';
import { ColumnNames, type NamedColumn } from './column-names.ts';
import type { LineCells } from './line-cells.ts';
import { ListError, type Remark } from './list-error.ts';
import { looksLikeNames, type TableLayout } from './table-layout.ts';

/** A payload, and the line of the file on which it begins. */
export interface ListRow {
  readonly line: number;
  readonly value: unknown;
  /** Finds its exact cells. It works only after `finish`. */
  readonly exactCells?: () => ExactCells | undefined;
}

export interface ListRows {
  readonly read: () => AsyncIterable<ListRow> | Iterable<ListRow>;
  /** Set for a table. It is called after the first reading, for what only the whole list shows. */
  readonly finish?: () => Pick<PayloadList, 'columns' | 'formats'>;
}

/** The further facts that a sheet has about its cells. */
export interface CellFacts<Row> {
  formats(columns: readonly NamedColumn[]): PayloadList['formats'];
  exactCells(row: Row, columns: readonly NamedColumn[]): ExactCells | undefined;
}

/** A table with many renamed columns gets no note for each. */
const maxRemarks = 5;

/**
 * Makes an object with the header's names of each row below the header. `isGuess`: the file may be no table at all.
 *
 * @throws ListError if the names can't be a payload's, and later for a row that doesn't fit them.
 */
export function tableRows<Row extends LineCells>(
  { name, isGuess = false }: { readonly name: string; readonly isGuess?: boolean },
  layout: TableLayout,
  rows: () => AsyncIterable<Row>,
  note: Remark,
  facts?: CellFacts<Row>,
): Required<ListRows> {
  const { header } = layout;
  const named = new ColumnNames(layout);
  const names = (): readonly string[] => named.all.map((column) => column.name);
  const checkSize = (): void => {
    if (!fitAsColumns(names()))
      throw new ListError(
        `${name}: the header is beyond the limit of ${inputBounds.columns} columns and ${inputBounds.columnText} characters`,
      );
  };
  checkSize();
  noteLayout(name, layout, note);
  async function* read(): AsyncGenerator<ListRow> {
    for await (const row of rows()) {
      const { line, cells } = row;
      if (named.admit(cells)) checkSize();
      if (named.all.length > 1 && named.all.every(({ at }) => (cells[at] ?? '').trim() === (header.cells[at] ?? '').trim()))
        throw new ListError(`${name}: line ${line} repeats the header`, 'delete that line');
      const value = Object.fromEntries(named.all.map((column) => [column.name, cells[column.at] ?? '']));
      yield { line, value, exactCells: () => facts?.exactCells(row, named.all) };
    }
  }
  function finish(): Pick<PayloadList, 'columns' | 'formats'> {
    const { remarks } = named;
    const columns = names();
    for (const remark of remarks.slice(0, maxRemarks)) note(`${name}: ${remark}`);
    if (isGuess || columns.length === 1 || remarks.length > maxRemarks || header.firstLine < header.line || !looksLikeNames(header))
      note(`${name} is read as a table with the header ${columns.join(', ').replaceAll(/\s+/g, ' ')}`);
    const formats = facts?.formats(named.all);
    return { columns, ...(formats && { formats }) };
  }
  return { read, finish };
}

function noteLayout(name: string, { header: { firstLine, line }, title, indexAt, oddLine }: TableLayout, note: Remark): void {
  if (title !== undefined) note(`${name}: the header is line ${firstLine}, and the title above it is left out`);
  if (firstLine < line) note(`${name}: the headings of lines ${firstLine} to ${line} are joined`);
  if (indexAt !== undefined) note(`${name}: the first column has no name in line ${line}, and is kept as an index`);
  if (oddLine !== undefined)
    note(`${name}: line ${oddLine} looks like headings, but is a row like the others; --header-line ${oddLine} makes it the header`);
}
