import type * as z from 'zod';
import type { batchAnswer } from '../contract/answers/batches.ts';
import type { taskAnswer } from '../contract/answers/tasks.ts';
import { addToCount } from '../core/collections.ts';
import type { TableRow } from './result-columns.ts';

// A trial is a batch of a list's first rows. The CLI and the dashboard describe it alike.

type Batch = z.infer<typeof batchAnswer>;
type SizedBatch = Pick<Batch, 'total' | 'submitted' | 'trialOf'>;

/** Returns for example `5 of 2,371 rows`, or undefined if the batch has all rows of its list. */
export function shareText({ submitted, total, trialOf = total }: SizedBatch): string | undefined {
  return submitted < trialOf ? `${submitted.toLocaleString('en-US')} of ${trialOf.toLocaleString('en-US')} rows` : undefined;
}

/** The usage after so many further rows. Failed rows count with their cost, but don't lower the mean. */
export function estimatedUsage(
  { usage, counts, reused = 0, disputed = 0 }: Pick<Batch, 'usage' | 'counts' | 'reused' | 'disputed'>,
  further: number,
): Readonly<Record<string, number>> {
  const factor = 1 + further / (counts.succeeded + disputed - reused);
  return Object.fromEntries(Object.entries(usage).map(([unit, amount]) => [unit, Number((amount * factor).toPrecision(3))]));
}

/** The time is estimated from at most so many rows. */
export const maxTimedRows = 50;

/** True for a row that has run to its answer in this batch, so that its time counts for the estimate. */
export const hasMeasuredTime = ({ state, disputed, reusedFrom }: TableRow): boolean =>
  (state === 'succeeded' || disputed === true) && reusedFrom === undefined;

/** Each reader returns undefined for what the cluster doesn't have. */
export interface TrialReaders {
  task(id: string): Promise<Pick<z.infer<typeof taskAnswer>, 'agent' | 'durationMs' | 'runners'> | undefined>;
  agent(id: string): Promise<{ readonly concurrency: number; readonly labels?: Readonly<Record<string, string>> | undefined } | undefined>;
}

/**
 * The time for so many further rows, if the workers of these rows use all their slots. Each place in a race has its own
 * workers.
 */
export async function estimatedTime(
  rows: readonly TableRow[],
  further: number,
  read: TrialReaders,
): Promise<{ readonly ms: number; readonly slots: number }> {
  const busyMs = new Map<number, number>();
  const agents = new Map<number, Set<string>>();
  for (const { id = '' } of rows) {
    const row = await read.task(id);
    const runs = row?.runners === undefined ? [row] : await Promise.all(row.runners.map((runner) => read.task(runner)));
    for (const [place, run] of runs.entries()) {
      if (run?.agent === undefined) continue;
      addToCount(busyMs, place, run.durationMs ?? 0);
      agents.set(place, (agents.get(place) ?? new Set<string>()).add(run.agent));
    }
  }
  let slowest = { ms: 0, slots: 1 };
  for (const [place, ids] of agents) {
    let slots = 0;
    for (const id of ids) {
      const { concurrency = 1, labels } = (await read.agent(id)) ?? {};
      // A model's worker may hold more tasks than it sends requests.
      slots += Number(labels?.['requests']) > 0 ? Number(labels?.['requests']) : concurrency;
    }
    const ms = ((busyMs.get(place) ?? 0) / rows.length) * Math.ceil(further / slots);
    if (ms >= slowest.ms) slowest = { ms, slots };
  }
  return { ...slowest, ms: Math.max(1000, slowest.ms) };
}
