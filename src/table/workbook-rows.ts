import { damagedWorkbook, type FileBytes } from './file-bytes.ts';
import type { LineCells } from './line-cells.ts';
import { ListError, type Remark } from './list-error.ts';
import { layoutAmong, type LayoutFlags, sampledRows } from './table-layout.ts';
import { type ListRows, tableRows } from './table-rows.ts';
import { headLength } from './text-file.ts';
import type { WorkbookPart } from './workbook/archive.ts';
import { exactCellsOf } from './workbook/exact-cells.ts';
import { WorkbookFlaw } from './workbook/flaws.ts';
import { HiddenParts } from './workbook/hidden-parts.ts';
import { type MergedCells, mergedCellsOf, withMergedCells } from './workbook/merged-cells.ts';
import { SheetSurvey } from './workbook/sheet-survey.ts';
import { type ShownRow, shownRows } from './workbook/shown-rows.ts';
import { type StoredRow, storedRows } from './workbook/stored-rows.ts';
import { openWorkbook, type Workbook, type Worksheet } from './workbook/workbook.ts';

/** The lines above the one that the user names that may be a part of the header. */
const linesAbove = 3;
/** The same for the lines below it. */
const linesBelow = 1000;

/** The rows of one sheet of a workbook, with the texts that its cells show. @throws ListError */
export async function workbookRows(file: FileBytes, flags: LayoutFlags, note: Remark): Promise<ListRows> {
  try {
    const workbook = await openWorkbook(file);
    const sheet = await chosenSheet(file.name, workbook, flags.sheet);
    if (flags.sheet === undefined && workbook.sheets.length > 1)
      note(`${file.name}: the sheet ${JSON.stringify(sheet.name)} is read, because the others are empty or hidden`);
    return await rowsOfSheet(file.name, workbook, sheet, flags, note);
  } catch (error) {
    throw explained(file.name, error);
  }
}

async function rowsOfSheet(
  name: string,
  workbook: Workbook,
  sheet: Worksheet,
  { headerLine, hidden: readsHidden = false }: LayoutFlags,
  note: Remark,
): Promise<ListRows> {
  const part = sheet.part();
  const firstLine = (headerLine ?? 1) - linesAbove;
  const { down, across } = await mergedCellsOf(part, (line) => line >= firstLine && line < firstLine + linesBelow);
  const stored = () => (down.size === 0 ? storedRows(part) : withMergedCells(storedRows(part), down));
  const hidden = readsHidden ? undefined : await HiddenParts.of(part, workbook, headerLine);
  const allHidden = () => new ListError(`${name}: the sheet ${JSON.stringify(sheet.name)} hides all its rows`, '--hidden includes them');
  // Headings may span hidden columns, so the header is found among all columns.
  const sample = await sampleOf(shownRows(hidden?.withoutRows(stored()) ?? stored(), workbook), firstLine, across);
  if (sample.length === 0 && headerLine === undefined)
    throw hidden?.isEmpty === false ? allHidden() : new ListError(`${name}: the sheet ${JSON.stringify(sheet.name)} is empty`);
  const whole = layoutAmong(sample, { name, kind: 'sheet' }, headerLine);
  const layout = hidden?.layoutWithoutColumns(whole) ?? whole;
  const visible = (): AsyncIterable<StoredRow> => hidden?.withoutColumns(hidden.withoutRows(stored())) ?? stored();
  const survey = new SheetSurvey();
  let readings = 0;
  async function* below(): AsyncGenerator<ShownRow> {
    const isFirst = readings++ === 0;
    let count = 0;
    try {
      for await (const row of shownRows(visible(), workbook)) {
        if (row.line <= layout.header.line) continue;
        if (isFirst) survey.add(row);
        count++;
        yield row;
      }
      survey.checkFormulas(workbook);
    } catch (error) {
      throw explained(name, error);
    }
    if (count === 0 && hidden?.isEmpty === false) throw allHidden();
  }
  const table = tableRows({ name }, layout, below, note, {
    formats(columns) {
      const formats = columns.map(({ at }) => survey.formatOf(at));
      return formats.some((format) => format !== '') ? formats : undefined;
    },
    exactCells: (row, columns) => exactCellsOf(row, columns, (at) => survey.formatOf(at)),
  });
  const finish = () => {
    if (hidden?.isEmpty === false)
      note(`${name}: what the sheet hides is left out: ${hidden.textUnder(whole.header)}; --hidden includes it`);
    for (const remark of survey.remarks) note(`${name}: ${remark}`);
    return table.finish();
  };
  return { ...table, finish };
}

async function sampleOf(rows: AsyncIterable<ShownRow>, firstLine: number, across: MergedCells['across']): Promise<readonly LineCells[]> {
  const sample: LineCells[] = [];
  let length = 0;
  for await (const { line, cells, stored } of rows) {
    if (line < firstLine) continue;
    // Hidden rows leave no gap, which would set a title apart from its table.
    const height = 1 + (stored.hiddenBelow ?? 0);
    sample.push({ line, cells, height, spans: across.get(line) ?? new Map(), continued: new Set(stored.continued) });
    if (sample.length >= sampledRows || (length += cells.join().length) > headLength) break;
  }
  return sample;
}

/** The named sheet, or else the only visible sheet with content. */
async function chosenSheet(file: string, { sheets }: Workbook, wanted: string | undefined): Promise<Worksheet> {
  const choice = (why: string, among: readonly Worksheet[]): ListError => {
    const list = among.map(({ name, isHidden }) => JSON.stringify(name) + (isHidden ? ' (hidden)' : '')).join(', ');
    return new ListError(
      `${file} ${why} ${list}`,
      'name one with --sheet',
      among.map(({ name }) => name),
    );
  };
  if (wanted !== undefined) {
    const named =
      sheets.find(({ name }) => name === wanted) ??
      sheets.find(({ name }) => loosely(name) === loosely(wanted)) ??
      sheets.filter(({ isHidden }) => !isHidden)[Number(wanted) - 1];
    if (named === undefined) throw choice(`has no sheet ${JSON.stringify(wanted)}; its sheets are`, sheets);
    return named;
  }
  const filled: Worksheet[] = [];
  // All parts count against the file's limit before the first is unpacked.
  const visible = sheets.filter(({ isHidden }) => !isHidden).map((sheet) => ({ sheet, part: sheet.part() }));
  for (const { sheet, part } of visible) if (await hasContent(part)) filled.push(sheet);
  if (filled.length > 1) throw choice('is ambiguous: it has the sheets', filled);
  if (filled[0] !== undefined) return filled[0];
  if (sheets.some(({ isHidden }) => isHidden)) throw choice('has no visible sheet with rows; its sheets are', sheets);
  throw new ListError(`${file} is empty: it has no rows`);
}

const loosely = (name: string): string => name.normalize().trim().toLowerCase();

async function hasContent(part: WorkbookPart): Promise<boolean> {
  const rows = storedRows(part);
  const { done } = await rows.next();
  await rows.return(undefined);
  return done !== true;
}

const refusals: Readonly<Record<WorkbookFlaw['kind'], (name: string, why: string) => ListError>> = {
  damaged: damagedWorkbook,
  oversized: (name, why) => new ListError(`${name} is too large a workbook: ${why}`, 'split it, or save the sheet as CSV'),
  encrypted: (name, why) => new ListError(`${name} is encrypted: ${why}`, 'save a copy without a password'),
  foreign: (name, why) => new ListError(`${name} is ${why}`, 'save the table as xlsx or CSV, and name that file'),
  uncalculated: (name, why) =>
    new ListError(`${name} was saved without calculating it: ${why}`, 'open it in a spreadsheet program, recalculate it, and save it'),
};

const explained = (name: string, error: unknown): unknown =>
  error instanceof WorkbookFlaw ? refusals[error.kind](name, error.message) : error;
