/** A summary of measured times, in milliseconds. A figure is null if there are too few samples for it. */
export interface Spread {
  readonly samples: number;
  readonly median: number | null;
  readonly p99: number | null;
  readonly worst: number | null;
}

/** With fewer samples the 99th percentile is the worst one, and says nothing more. */
const leastForP99 = 100;

/** Percentiles by nearest rank. */
export function spreadOf(values: readonly number[]): Spread {
  const sorted = values.toSorted((a, b) => a - b);
  const at = (percent: number): number | null => {
    const value = sorted[Math.ceil((percent * sorted.length) / 100) - 1];
    return value === undefined ? null : Math.round(value);
  };
  return { samples: sorted.length, median: at(50), p99: sorted.length < leastForP99 ? null : at(99), worst: at(100) };
}

/**
 * The mean that a count of independent events stays below with 95 % confidence. For none it is -ln 0.05, the "rule of
 * three". Otherwise it is Wilson and Hilferty's approximation of the Poisson limit, which is within 1 %.
 */
export function upperMean(count: number): number {
  const n = count + 1;
  return count === 0 ? -Math.log(0.05) : n * (1 - 1 / (9 * n) + 1.645 / (3 * Math.sqrt(n))) ** 3;
}
