import type { EndTally, HistoryStats } from '../../src/contract/history-stats.ts';
import { sumOfStats } from '../../src/contract/stats-sums.ts';
import { type Steps, stepsBetween, timeOf } from './periods.ts';
import { type Read, useRead } from './reading.ts';
import { get, type Query } from './request.ts';
import { nodeMs } from './stream.ts';

/** Each page counts up to 100,000 ends. More would keep the node busy for one open tab. */
const maxPages = 10;

const occasions = { on: ['task'], gapMs: 2000, againMs: () => 60_000 } as const;

export const failedStates = 'dead,expired';
export const failuresIn = ({ dead, expired }: Pick<EndTally, 'dead' | 'expired'>): number => dead + expired;

/** A failure that was retried since counts only with its cost. `cursor` says that there are older ends. */
async function readStats(query: Query, maxCauses?: number): Promise<HistoryStats> {
  const pages: HistoryStats[] = [];
  do pages.push(await get<HistoryStats>('/v1/history/stats', { ...query, count: 'tasks', maxCauses, cursor: pages.at(-1)?.cursor }));
  while (pages.at(-1)?.cursor !== undefined && pages.length < maxPages);
  return { ...sumOfStats(pages, maxCauses), cursor: pages.at(-1)?.cursor };
}

/** The ends since a date, or in the period of that name. */
export const useStats = (filter: Query, since: string, maxCauses?: number): Read<HistoryStats> =>
  useRead(JSON.stringify([filter, since, maxCauses]), () => readStats({ ...filter, since: timeOf(since) }, maxCauses), occasions);

export type Trend = HistoryStats & { readonly steps: Steps };

/** The same with buckets for charts. `lastAt`: the date of the last end, if no more will come. */
export function useTrend(filter: Query, since: string, lastAt?: string): Read<Trend> {
  const load = async (): Promise<Trend> => {
    const steps = stepsBetween(timeOf(since), lastAt === undefined ? nodeMs() : Date.parse(lastAt));
    const until = lastAt === undefined ? undefined : Date.parse(lastAt) + 1;
    return { ...(await readStats({ ...filter, since: steps.since, until, stepMs: steps.stepMs })), steps };
  };
  return useRead(JSON.stringify([filter, since, lastAt]), load, occasions);
}
