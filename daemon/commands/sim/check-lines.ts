import type { RunResult } from '../../../sim/run.ts';

/** Lines of a summary: how often each invariant was evaluated in these runs, and how long they took to heal. */
export function checkLines(results: readonly RunResult[]): string[] {
  const totals = new Map<string, number>();
  for (const { evaluations } of results)
    for (const [name, count] of Object.entries(evaluations)) totals.set(name, (totals.get(name) ?? 0) + count);
  const names = [...totals.keys()].toSorted();
  const evaluated = names.filter((name) => totals.get(name) !== 0).map((name) => `${name} ${totals.get(name)}`);
  const idle = names.filter((name) => totals.get(name) === 0);
  const led = spreadOf(results.flatMap(({ leaderMs }) => leaderMs ?? []));
  const whole = spreadOf(results.flatMap(({ healMs }) => healMs ?? []));
  return [
    ...(evaluated.length === 0 ? [] : [`invariants evaluated: ${evaluated.join(', ')}`]),
    ...(idle.length === 0 ? [] : [`never evaluated: ${idle.join(', ')}`]),
    ...(led === undefined ? [] : [`time to heal: one leader after ${led}; whole after ${whole}`]),
  ];
}

function spreadOf(timesMs: readonly number[]): string | undefined {
  const sorted = timesMs.toSorted((a, b) => a - b);
  if (sorted.length === 0) return undefined;
  return sorted.length === 1 ? `${sorted[0]} ms` : `${sorted[sorted.length >> 1]} ms at the median, ${sorted.at(-1)} ms at worst`;
}
