import { median } from '../cli/median.ts';
import type { Span } from './scrapes.ts';

/** Observations at a similar load. */
export interface Level {
  /** Commands a second. */
  readonly load: number;
  readonly meanMs: number;
  /** Null with too few writes. */
  readonly p99Ms: number | null;
  /** Its weight in the fit: the number of its spans, up to `fullWeight`. */
  readonly weight: number;
}

/** A single span may hold the start or the end of a burst. Beyond a few, more time at one load says nothing new. */
export const fullWeight = 5;
const leastWrites = 10;
const leastWritesForP99 = 100;

/** Groups the spans with writes by their load, in steps of a factor of 1.4. */
export function levelsOf(spans: readonly Span[]): readonly Level[] {
  const groups = new Map<number, Span[]>();
  for (const span of spans.filter(({ load, meanMs }) => load > 0 && meanMs > 0 && meanMs < Infinity)) {
    const step = Math.round(2 * Math.log2(span.load));
    groups.getOrInsert(step, []).push(span);
  }
  return [...groups.values()].flatMap((group): Level[] => {
    const writes = group.reduce((sum, span) => sum + span.writes, 0);
    if (writes < leastWrites) return [];
    const load = median(group.map((span) => span.load));
    const meanMs = median(group.map((span) => span.meanMs));
    return [{ load, meanMs, p99Ms: writes < leastWritesForP99 ? null : p99Of(group, writes), weight: Math.min(fullWeight, group.length) }];
  });
}

/** Interpolates within the bucket, as Prometheus does. */
function p99Of(spans: readonly Span[], writes: number): number {
  const counts = new Map<number, number>();
  for (const [boundMs, count] of spans.flatMap(({ buckets }) => buckets)) counts.set(boundMs, (counts.get(boundMs) ?? 0) + count);
  let lowMs = 0;
  let below = 0;
  for (const [boundMs, count] of [...counts].toSorted(([a], [b]) => a - b)) {
    if (count >= 0.99 * writes && boundMs < Infinity) return lowMs + ((boundMs - lowMs) * (0.99 * writes - below)) / (count - below);
    if (boundMs < Infinity) {
      lowMs = boundMs;
      below = count;
    }
  }
  return lowMs;
}

/** A turn takes T = a + c·b for b commands. At a load of λ, b = λ·T, so T = a / (1 - c·λ). */
export interface Model {
  readonly aMs: number;
  readonly cMs: number;
  /** Root mean square of the levels' relative errors, and the largest one. */
  readonly error: number;
  readonly largestError: number;
}

/** By Little's law. */
export const inFlightAt = ({ load, meanMs }: Level): number => (load * meanMs) / 1000;

/** The commands a second that the model gives with as many in flight as this level had: N / (a + c·N). */
export const predicted = ({ aMs, cMs }: Pick<Model, 'aMs' | 'cMs'>, level: Level): number =>
  (1000 * inFlightAt(level)) / (aMs + cMs * inFlightAt(level));

/**
 * Fits the line 1/T = 1/a - (c/a)·λ by least squares, or says why it can't. A fit of T to b would take noise for
 * saturation, because b is computed from T.
 */
export function fit(levels: readonly Level[]): Model | string {
  const loads = levels.map(({ load }) => load);
  if (levels.length === 0) return 'no writes were observed';
  if (Math.max(...loads) < 2 * Math.min(...loads)) return 'the load has varied by less than a factor of 2';
  const weights = levels.reduce((sum, { weight }) => sum + weight, 0);
  const mean = (of: (level: Level) => number): number => levels.reduce((sum, level) => sum + level.weight * of(level), 0) / weights;
  const x = mean(({ load }) => load);
  const y = mean(({ meanMs }) => 1 / meanMs);
  const slope = mean(({ load, meanMs }) => (load - x) * (1 / meanMs - y)) / mean(({ load }) => (load - x) ** 2);
  if (!(slope < 0)) return 'writes were no slower at the higher loads, so the limit is far above them';
  const aMs = 1 / (y - slope * x);
  const line = { aMs, cMs: -1000 * slope * aMs };
  const errorOf = (level: Level): number => predicted(line, level) / level.load - 1;
  const largestError = Math.max(...levels.map((level) => Math.abs(errorOf(level))));
  return { ...line, error: Math.sqrt(mean((level) => errorOf(level) ** 2)), largestError };
}
