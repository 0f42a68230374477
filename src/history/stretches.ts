import type { Block, RecordStretch, TimedStretch } from '../wire/history-block.ts';

export const byPosition = (a: RecordStretch, b: RecordStretch): number => a.from - b.from;

export const positionsIn = (stretches: readonly RecordStretch[]): number => stretches.reduce((sum, { from, to }) => sum + to - from, 0);

/** The same positions in as few stretches as possible, in order. */
export function unionOf(stretches: readonly TimedStretch[]): readonly TimedStretch[] {
  const union: { from: number; to: number; firstTs: number; lastTs: number }[] = [];
  for (const { from, to, firstTs, lastTs } of stretches.toSorted(byPosition)) {
    const last = union.at(-1);
    if (last === undefined || last.to < from) union.push({ from, to, firstTs, lastTs });
    else if (last.to < to) {
      last.to = to;
      last.lastTs = lastTs;
    }
  }
  return union;
}

/** The parts of `whole` that are not in a union. Their times are bounded by those of their neighbours. */
export function uncovered(whole: TimedStretch, union: readonly TimedStretch[]): readonly TimedStretch[] {
  const parts: TimedStretch[] = [];
  let { from, firstTs } = whole;
  for (const next of union) {
    if (next.to <= from || next.from >= whole.to) continue;
    if (next.from > from) parts.push({ from, to: next.from, firstTs, lastTs: next.firstTs });
    from = next.to;
    firstTs = next.lastTs;
  }
  return from < whole.to ? [...parts, { from, to: whole.to, firstTs, lastTs: whole.lastTs }] : parts;
}

/** The positions that are in both lists. */
export const overlapsOf = (some: readonly RecordStretch[], others: readonly RecordStretch[]): readonly RecordStretch[] =>
  some.flatMap((a) =>
    others.filter((b) => a.from < b.to && b.from < a.to).map((b) => ({ from: Math.max(a.from, b.from), to: Math.min(a.to, b.to) })),
  );

/** The part of a block within a stretch that overlaps it. */
export function clipped(block: Block, within: RecordStretch): Block {
  const from = Math.max(block.from, within.from);
  const to = Math.min(block.to, within.to);
  const records = block.records.filter(({ position }) => position >= from && position < to);
  const first = records[0];
  const last = records.at(-1);
  const firstTs = first?.position === from ? first.ts : block.firstTs;
  return { from, to, firstTs, lastTs: last?.position === to - 1 ? last.ts : block.lastTs, records };
}
