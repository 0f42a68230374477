import { failure, QuorateError } from '../core/errors.ts';
import { byText } from '../core/text.ts';
import type { EndTally, HistoryStats } from './history-stats.ts';

export const noEnds: Readonly<EndTally> = {
  succeeded: 0,
  dead: 0,
  cancelled: 0,
  expired: 0,
  ran: 0,
  waitedMs: 0,
  durationMs: 0,
  usage: {},
};

function plus<T extends EndTally>(a: T, b: T): T {
  const usage = new Map(Object.entries(a.usage));
  for (const [unit, amount] of Object.entries(b.usage)) usage.set(unit, Math.round(1e6 * (amount + (usage.get(unit) ?? 0))) / 1e6);
  return {
    ...a,
    succeeded: a.succeeded + b.succeeded,
    dead: a.dead + b.dead,
    cancelled: a.cancelled + b.cancelled,
    expired: a.expired + b.expired,
    ran: a.ran + b.ran,
    waitedMs: a.waitedMs + b.waitedMs,
    durationMs: a.durationMs + b.durationMs,
    usage: Object.fromEntries(usage),
  };
}

/** One item for each key, in the order of the keys. */
function joined<T>(items: readonly T[], keyOf: (item: T) => string, join: (a: T, b: T) => T): T[] {
  const byKey = new Map<string, T>();
  for (const item of items) {
    const before = byKey.get(keyOf(item));
    byKey.set(keyOf(item), before === undefined ? item : join(before, item));
  }
  return [...byKey.values()].toSorted((a, b) => byText(keyOf(a), keyOf(b)));
}

/** Adds up the answers for several pages, or of several cells. The sum has no cursor. */
export function sumOfStats(parts: readonly HistoryStats[], maxCauses = 100): HistoryStats {
  const groups = parts.flatMap((part) => part.groups);
  const buckets = parts.flatMap((part) => part.buckets);
  const gaps = new Map(parts.flatMap((part) => part.gaps ?? []).map((gap) => [gap.from + gap.to, gap]));
  const causes = joined(
    parts.flatMap((part) => part.causes),
    ({ cause }) => cause,
    (a, b) => ({ ...(a.lastAt < b.lastAt ? b : a), count: a.count + b.count }),
  );
  return {
    total: parts.reduce((sum, { total }) => plus(sum, total), noEnds),
    groups: joined(groups, ({ key }) => key, plus),
    buckets: joined(buckets, ({ at }) => at, plus),
    causes: causes.toSorted((a, b) => b.count - a.count).slice(0, maxCauses),
    ...(gaps.size > 0 && { gaps: [...gaps.values()] }),
  };
}

/** Reads all pages, and adds them up. @throws QuorateError `unavailable` if a cell doesn't answer. */
export async function summedStats(pageAt: (cursor: string | undefined) => Promise<HistoryStats>): Promise<HistoryStats> {
  let sum = sumOfStats([]);
  let cursor: string | undefined;
  do {
    const page = await pageAt(cursor);
    const [missing] = page.missingCells ?? [];
    if (missing !== undefined) throw new QuorateError(failure('unavailable', `the sums lack cell ${missing.cell}: ${missing.detail}`));
    sum = sumOfStats([sum, page]);
    cursor = page.cursor;
  } while (cursor !== undefined);
  return sum;
}
