import { gapsText } from '../../../src/client/calls/pages.ts';
import { rowAnswer } from '../../../src/contract/answers/batches.ts';
import { lenient } from '../../../src/contract/lenient.ts';
import { columnsOfTable, type ResultColumn, type TableRow } from '../../../src/table/result-columns.ts';
import { shareText } from '../../../src/table/trial.ts';
import { type BatchAnswer, batchPath, readBatch } from '../../cli/answers/batches.ts';
import { CliError, exitCodes, usageError } from '../../cli/errors.ts';
import { HistoryPages } from '../../cli/history-pages.ts';
import { visible } from '../../cli/output.ts';
import type { Session } from '../../cli/session.ts';
import { endedIn, summaryOf } from './progress.ts';
import { tableFormats } from './result-formats.ts';

const rowSchema = lenient(rowAnswer);

export type ResultFormat = keyof typeof tableFormats | 'xlsx';
type Pages = AsyncIterable<readonly TableRow[]>;

export interface ResultFlags {
  readonly batch: string;
  readonly state?: string;
  readonly bom?: boolean;
  readonly expand?: boolean;
}

/** The rows of a batch, page by page. */
export async function* rowPages(
  batch: string,
  pages: HistoryPages,
  { state, limit }: { readonly state?: string | undefined; readonly limit?: number } = {},
): Pages {
  for await (const items of pages.read(batchPath(batch, '/rows'), { state }, limit)) yield items.map((item) => rowSchema.parse(item));
}

export async function printTable(
  columns: readonly ResultColumn[],
  pages: Pages,
  format: ResultFormat,
  { context }: Session,
  share?: string,
): Promise<void> {
  if (format === 'xlsx') {
    const { workbookBytes } = await import('../../../src/table/write-workbook.ts');
    const losses: string[] = [];
    for await (const bytes of workbookBytes(columns, pages, (text) => losses.push(text), share)) context.outBytes(bytes);
    if (losses.length > 0) throw new CliError(exitCodes.error, losses.join('; '), 'use -o csv or -o json');
    return;
  }
  const table = tableFormats[format](columns.map(({ name }) => name));
  const write = (text: string): void => context.out(context.stdoutIsTerminal ? visible(text, '\n') : text);
  let printed = 0;
  for await (const rows of pages) {
    const values = rows.map((row) => columns.map(({ valueOf }) => valueOf(row)));
    if (printed++ === 0) write(table.start(values));
    write(table.rows(values));
  }
  write((printed === 0 ? table.start([]) : '') + table.end);
}

/** Prints the rows of a batch in constant memory. @throws CliError after the last one, if some are missing. */
export async function printResults({ batch: id, state, bom, expand }: ResultFlags, format: ResultFormat, session: Session): Promise<void> {
  const { context, printer } = session;
  if (format === 'xlsx' && context.stdoutIsTerminal)
    throw usageError("a workbook can't be shown in a terminal", 'send it to a file: add `> results.xlsx`');
  const batch = await readBatch(id, session);
  const columns = await columnsOfTable(batch, () => rowPages(id, new HistoryPages(session), { state }), expand);
  const pages = new HistoryPages(session);
  let printed = 0;
  let missing = 0;
  async function* counted(): Pages {
    for await (const rows of rowPages(id, pages, { state })) {
      printed += rows.length;
      missing += rows.filter((row) => row.state === 'missing').length;
      yield rows;
    }
  }
  if (bom === true && format !== 'xlsx') context.out('\uFEFF');
  const share = shareText(batch);
  await printTable(columns, counted(), format, session, share);
  if (share !== undefined)
    printer.note(`The batch has only the first ${share} of its list; to add the others, submit it again without --limit`);
  if (endedIn(batch) < batch.total) printer.note(`Not all rows have ended; ${summaryOf(batch)}`);
  if (state !== undefined && batch.state === 'ended') missing += lackOf(state, printed, batch, await readBatch(id, session));
  if (missing === 0) return pages.failOnGaps();
  const why = pages.gaps.length > 0 ? gapsText(pages.gaps) : "they were erased, or the history doesn't keep them";
  throw new CliError(exitCodes.unavailable, `${missing} of ${batch.submitted} rows are missing: ${why}`, 'see `quorate history status`');
}

/** A missing row has no state by which a filter could find it, but its batch has counted it. */
function lackOf(state: string, printed: number, before: BatchAnswer, after: BatchAnswer): number {
  const counted = new Map(Object.entries(before.counts)).get(state) ?? 0;
  return before.endedAt === after.endedAt ? Math.max(0, counted - printed) : 0;
}
