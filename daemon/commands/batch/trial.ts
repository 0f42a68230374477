import * as z from 'zod';
import type { PayloadList } from '../../../src/client/calls/row-feed.ts';
import { taskAnswer } from '../../../src/contract/answers/tasks.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { counted } from '../../../src/core/text.ts';
import { columnsOfTable, type TableRow } from '../../../src/table/result-columns.ts';
import { estimatedTime, estimatedUsage, hasMeasuredTime, maxTimedRows } from '../../../src/table/trial.ts';
import { spanText } from '../../../src/tasks/gates/gate.ts';
import { type BatchAnswer, readBatch } from '../../cli/answers/batches.ts';
import { taskPath } from '../../cli/answers/tasks.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { pairsText } from '../../cli/facts.ts';
import { HistoryPages } from '../../cli/history-pages.ts';
import type { Session } from '../../cli/session.ts';
import { summaryOf } from './progress.ts';
import { printTable, rowPages } from './results.ts';

// `--limit`. A trial is a batch of the list's first rows. The whole list then adds its other rows at the end.

const runSchema = pickFields(taskAnswer, 'agent', 'durationMs', 'runners');
const slotsSchema = z.object({ concurrency: z.number(), labels: z.record(z.string(), z.string()).optional() });

function unlessMissing(error: unknown): undefined {
  if (error instanceof CliError && error.exitCode === exitCodes.notFound) return undefined;
  throw error;
}

/** The first rows of a list. If the batch has more rows already, they are all sent, so that the node compares them. */
export async function firstRows(list: PayloadList, limit: number, id: string, session: Session): Promise<PayloadList> {
  const batch = await readBatch(id, session).catch(unlessMissing);
  const total = Math.min(list.total, Math.max(limit, batch?.submitted ?? 0));
  async function* payloads(): AsyncGenerator {
    let left = total;
    for await (const payload of list.payloads) {
      yield payload;
      if (--left === 0) return;
    }
  }
  return { ...list, total, trialOf: total < list.total ? list.total : undefined, payloads: payloads() };
}

export interface Trial {
  readonly limit: number;
  /** The rows of the whole list, and how many of them are neither submitted nor reusable. */
  readonly total: number;
  readonly unpaid: number;
}

/** Prints the answers of a trial that has ended, and what the whole list would take. */
export async function reportTrial(batch: BatchAnswer, trial: Trial, session: Session): Promise<void> {
  const { printer } = session;
  const pages = () => rowPages(batch.id, new HistoryPages(session), { limit: trial.limit });
  await printTable(await columnsOfTable(batch, pages), pages(), printer.format, session);
  printer.note(summaryOf(batch));
  if (batch.submitted >= trial.total) return printer.note(`The file has no further rows`);
  const timed: TableRow[] = [];
  for await (const rows of pages()) timed.push(...rows.filter(hasMeasuredTime).slice(0, maxTimedRows - timed.length));
  if (trial.unpaid === 0) printer.note('All other rows can be reused, and cost nothing');
  else if (timed.length === 0)
    printer.note(`No estimate for the ${counted(trial.unpaid, 'row')} left to run, because none of these rows has run and succeeded`);
  else printer.note(`Estimate for all ${trial.total} rows: ${costText(batch, trial)}; ${await timeText(timed, trial.unpaid, session)}`);
  printer.note('To go on, run the same command without --limit; no row runs twice');
}

function costText(batch: BatchAnswer, { unpaid }: Trial): string {
  const all = estimatedUsage(batch, unpaid);
  return Object.keys(all).length === 0 ? 'no worker has reported a cost' : `cost about ${pairsText(all)}`;
}

async function timeText(rows: readonly TableRow[], unpaid: number, { http }: Session): Promise<string> {
  const read = async <T>(schema: z.ZodType<T>, path: string): Promise<T | undefined> =>
    schema.optional().parse(await http.persistent('GET', path, {}).catch(unlessMissing));
  const { ms, slots } = await estimatedTime(rows, unpaid, {
    task: (id) => read(runSchema, taskPath(id)),
    agent: (id) => read(slotsSchema, `/v1/agents/${encodeURIComponent(id)}`),
  });
  return `about ${spanText(ms)} for the ${unpaid} left to run, ${slots} at a time`;
}
