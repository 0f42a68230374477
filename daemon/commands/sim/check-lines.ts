import { neverMet, pairs } from '../../../sim/drill/mix/features.ts';
import type { RunResult } from '../../../sim/run.ts';
import { type Evaluations, sumEvaluations } from '../../../sim/violation.ts';
import { counted } from '../../../src/core/text.ts';

/** Lines of a summary: how often each invariant was evaluated, and which never were. */
export function evaluationLines(totals: Evaluations): string[] {
  const names = Object.keys(totals).toSorted();
  const evaluated = names.filter((name) => totals[name] !== 0).map((name) => `${name} ${totals[name]}`);
  const idle = names.filter((name) => totals[name] === 0);
  return [
    ...(evaluated.length === 0 ? [] : [`invariants evaluated: ${evaluated.join(', ')}`]),
    ...(idle.length === 0 ? [] : [`never evaluated: ${idle.join(', ')}`]),
  ];
}

/** The same for these runs, and how long they took to recover when their faults had ended. */
export function checkLines(results: readonly RunResult[]): string[] {
  const led = spreadOf(results.flatMap(({ leaderMs }) => leaderMs ?? []));
  const whole = spreadOf(results.flatMap(({ healMs }) => healMs ?? []));
  return [
    ...evaluationLines(sumEvaluations(results)),
    ...(led === undefined ? [] : [`after the scenario's end: one leader after ${led}; all tasks done and all states equal after ${whole}`]),
  ];
}

/** Pairs that a summary names. */
const maxNamedPairs = 30;

/** After a drill: how many pairs of features have met. */
export function meetingsLines(results: readonly RunResult[]): string[] {
  if (results.every(({ meetings }) => meetings === undefined)) return [];
  const unmet = neverMet(results);
  const more = unmet.length > maxNamedPairs ? `, and ${unmet.length - maxNamedPairs} more` : '';
  const named = unmet.length === 0 ? '' : `; never met: ${unmet.slice(0, maxNamedPairs).join(', ')}${more}`;
  return [`pairs of features that met: ${pairs.length - unmet.length} of ${pairs.length}${named}`];
}

function spreadOf(timesMs: readonly number[]): string | undefined {
  const sorted = timesMs.toSorted((a, b) => a - b);
  if (sorted.length === 0) return undefined;
  return sorted.length === 1 ? `${sorted[0]} ms` : `${sorted[sorted.length >> 1]} ms at the median, ${sorted.at(-1)} ms at worst`;
}

/** For each `expect` line: in how many runs it held, and what happened in the slowest of them. */
export function heldLines(results: readonly RunResult[]): string[] {
  const all = results.flatMap(({ seed, held }) => held.map((each) => ({ ...each, seed })));
  return [...new Set(all.map(({ line }) => line))].map((line) => {
    const own = all.filter((each) => each.line === line).toSorted((a, b) => (b.afterMs ?? 0) - (a.afterMs ?? 0));
    const [slowest] = own;
    const runs = new Set(own.map(({ seed }) => seed)).size;
    const detail = slowest?.happened === undefined ? '' : `; the latest: ${slowest.happened} (seed ${slowest.seed})`;
    return `${line}: held in ${counted(runs, 'run')}${detail}`;
  });
}
