import * as z from 'zod';
import type { PayloadList } from '../../../src/client/calls/row-feed.ts';
import { taskAnswer } from '../../../src/contract/answers/tasks.ts';
import { pickFields } from '../../../src/contract/lenient.ts';
import { addToCount } from '../../../src/core/counts.ts';
import { columnsOfTable, type TableRow } from '../../../src/table/result-columns.ts';
import { spanText } from '../../../src/tasks/gates/gate.ts';
import { type BatchAnswer, readBatch } from '../../cli/answers/batches.ts';
import { taskPath } from '../../cli/answers/tasks.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { pairsText } from '../../cli/facts.ts';
import { HistoryPages } from '../../cli/history-pages.ts';
import type { Session } from '../../cli/session.ts';
import { count } from '../explain/explanations.ts';
import { summaryOf } from './progress.ts';
import { printTable, rowPages } from './results.ts';

// `--limit`. A trial is a batch of the list's first rows. The whole list then adds its other rows at the end.

/** The time is estimated from at most so many rows. */
const maxTimedRows = 50;
const runSchema = pickFields(taskAnswer, 'agent', 'durationMs', 'runners');
const slotsSchema = z
  .object({ concurrency: z.number(), labels: z.object({ requests: z.coerce.number().int().positive() }).optional().catch(undefined) })
  .transform(({ concurrency, labels }) => labels?.requests ?? concurrency);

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
  return { ...list, total, payloads: payloads() };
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
  for await (const rows of pages())
    timed.push(
      ...rows
        .filter(({ state, disputed, reusedFrom }) => (state === 'succeeded' || disputed === true) && reusedFrom === undefined)
        .slice(0, maxTimedRows - timed.length),
    );
  if (trial.unpaid === 0) printer.note('All other rows can be reused, and cost nothing');
  else if (timed.length === 0)
    printer.note(`No estimate for the ${count(trial.unpaid, 'row')} left to run, because none of these rows has run and succeeded`);
  else printer.note(`Estimate for all ${trial.total} rows: ${costText(batch, trial)}; ${await timeText(timed, trial.unpaid, session)}`);
  printer.note('To go on, run the same command without --limit; no row runs twice');
}

/** Failed rows count with their cost, but don't lower the mean. */
function costText({ usage, counts, reused = 0, disputed = 0 }: BatchAnswer, { unpaid }: Trial): string {
  const factor = 1 + unpaid / (counts.succeeded + disputed - reused);
  const all = Object.fromEntries(Object.entries(usage).map(([unit, amount]) => [unit, Number((amount * factor).toPrecision(3))]));
  return Object.keys(all).length === 0 ? 'no worker has reported a cost' : `cost about ${pairsText(all)}`;
}

/** Assumes that the workers of the trial use all their slots. Each place in a race has its own workers. */
async function timeText(rows: readonly TableRow[], unpaid: number, { http }: Session): Promise<string> {
  const read = async <T>(schema: z.ZodType<T>, path: string): Promise<T | undefined> =>
    schema.optional().parse(await http.persistent('GET', path, {}).catch(unlessMissing));
  const busyMs = new Map<number, number>();
  const agents = new Map<number, Set<string>>();
  for (const { id = '' } of rows) {
    const row = await read(runSchema, taskPath(id));
    const runs = row?.runners === undefined ? [row] : await Promise.all(row.runners.map((runner) => read(runSchema, taskPath(runner))));
    for (const [place, run] of runs.entries()) {
      if (run?.agent === undefined) continue;
      addToCount(busyMs, place, run.durationMs ?? 0);
      agents.set(place, (agents.get(place) ?? new Set<string>()).add(run.agent));
    }
  }
  let slowest = { ms: 0, slots: 1 };
  for (const [place, ids] of agents) {
    let slots = 0;
    for (const id of ids) slots += (await read(slotsSchema, `/v1/agents/${encodeURIComponent(id)}`)) ?? 1;
    const ms = ((busyMs.get(place) ?? 0) / rows.length) * Math.ceil(unpaid / slots);
    if (ms >= slowest.ms) slowest = { ms, slots };
  }
  return `about ${spanText(Math.max(1000, slowest.ms))} for the ${unpaid} left to run, ${slowest.slots} at a time`;
}
