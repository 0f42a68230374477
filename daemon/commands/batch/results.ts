import type * as z from 'zod';
import { gapsText } from '../../../src/client/calls/pages.ts';
import { rowAnswer } from '../../../src/contract/answers/batches.ts';
import { lenient } from '../../../src/contract/lenient.ts';
import { isObject } from '../../../src/core/object-of.ts';
import { type BatchAnswer, batchPath, readBatch } from '../../cli/answers/batches.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { pairsText } from '../../cli/facts.ts';
import { HistoryPages } from '../../cli/history-pages.ts';
import { visible } from '../../cli/output.ts';
import type { Session } from '../../cli/session.ts';
import { endedIn, summaryOf } from './progress.ts';
import { tableFormats, type Values } from './result-formats.ts';

const rowSchema = lenient(rowAnswer);
type Row = z.infer<typeof rowSchema>;

const outcomeColumns = ['state', 'result', 'error', 'attempts', 'duration', 'cost'];

export interface ResultFlags {
  readonly batch: string;
  readonly state?: string;
  readonly bom?: boolean;
}

/** The fields of a row that stand for its input, if that was no table. */
const plainColumns = ({ columns, wholeTasks }: BatchAnswer): readonly (keyof Row)[] =>
  wholeTasks === true ? ['id', 'payload'] : columns.length === 0 ? ['payload'] : [];

/** The input keeps its names. If it has one of ours, such as `state`, ours is `task_state`. */
function namesOf(batch: BatchAnswer): readonly string[] {
  const taken = new Set(batch.columns.map((name) => name.toLowerCase()));
  const free = (name: string): string => (taken.has(name) ? free(`task_${name}`) : name);
  return [...plainColumns(batch), ...batch.columns, ...outcomeColumns.map(free)];
}

/** Dollars are a number, so that a spreadsheet can add them up. */
const costOf = (usage: Row['usage'] = {}): number | string | undefined =>
  Object.entries(usage).find(([unit]) => unit.toLowerCase() === 'usd')?.[1] ?? (pairsText(usage) || undefined);

function valuesOf(row: Row, batch: BatchAnswer): Values {
  const { payload, state, result, error, attempts, durationMs, usage } = row;
  const plain = plainColumns(batch).map((name) => row[name]);
  const input = batch.columns.map((name) => (isObject(payload) && Object.hasOwn(payload, name) ? payload[name] : undefined));
  return [...plain, ...input, state, result, error, attempts, durationMs && durationMs / 1000, costOf(usage)];
}

/** Prints the rows of a batch in constant memory. @throws CliError after the last one, if some are missing. */
export async function printResults(
  { batch: id, state, bom }: ResultFlags,
  format: keyof typeof tableFormats,
  session: Session,
): Promise<void> {
  const { context, printer } = session;
  const batch = await readBatch(id, session);
  const table = tableFormats[format](namesOf(batch));
  const write = (text: string): void => context.out(context.stdoutIsTerminal ? visible(text, '\n') : text);
  const start = (first: readonly Values[]): void => write((bom === true ? '\uFEFF' : '') + table.start(first));
  const pages = new HistoryPages(session);
  let [printed, missing] = [0, 0];
  for await (const items of pages.read(batchPath(id, '/rows'), { state })) {
    const rows = items.map((item) => rowSchema.parse(item));
    const values = rows.map((row) => valuesOf(row, batch));
    if (printed === 0) start(values);
    write(table.rows(values));
    printed += rows.length;
    missing += rows.filter((row) => row.state === 'missing').length;
  }
  if (printed === 0) start([]);
  write(table.end);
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
