import { InvariantError } from '../src/core/assert.ts';
import { QuorateError } from '../src/core/errors.ts';

/** Thrown when a run violates an invariant. */
export class Violation extends Error {
  override readonly name = 'Violation';
  readonly invariant: string;

  constructor(invariant: string, detail: string) {
    super(`${invariant}: ${detail}`);
    this.invariant = invariant;
  }
}

/** Invariants which promise that something happens within some time. */
const deadlines: ReadonlySet<string> = new Set([
  'a-lost-region-is-replaced',
  'answered-in-time',
  'attempts-are-tried',
  'heals-in-time',
  'majorities-serve',
  'relays-bridge',
  'starts-in-time',
  'the-dead-go-down',
  'upgrades-are-finished',
  'waits-end-in-time',
  'watchers-catch-up',
  'watchers-move-on',
  'winners-are-followed',
]);

/** True if a violation of the invariant means that something was late, and not that it was wrong. */
export const isDeadline = (invariant: string): boolean => deadlines.has(invariant);

/** The bug that a caught error is or wraps, if any. No fault of a disk or a network throws these. */
export function bugIn(error: unknown): Error | undefined {
  if (error instanceof Violation || error instanceof InvariantError || error instanceof TypeError) return error;
  return error instanceof Error ? bugIn(error.cause) : undefined;
}

/** Turns an expected failure into a value. @throws any other error, and the bug that a failure wraps. */
export function refusalOf(error: unknown): QuorateError {
  if (error instanceof QuorateError && bugIn(error) === undefined) return error;
  throw bugIn(error) ?? error;
}

/** How often each invariant was evaluated. With 0 it proves nothing. */
export type Evaluations = Readonly<Record<string, number>>;

/** Evaluations by invariant. Runs are synchronous, so a process counts for one at a time. */
let evaluations = new Map<string, { count: number }>();

/** Counts an evaluation of the invariant. A check that never ran would look like one that passed. */
export function evaluated(invariant: string): void {
  const known = evaluations.get(invariant);
  if (known === undefined) evaluations.set(invariant, { count: 1 });
  else known.count++;
}

/** Begins a new count, with these invariants at 0. The returned function reads it, sorted by name. */
export function countEvaluations(invariants: readonly string[]): () => Evaluations {
  const own = new Map(invariants.map((name) => [name, { count: 0 }]));
  evaluations = own;
  return () => Object.fromEntries([...own].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([name, { count }]) => [name, count]));
}

/** Adds up the evaluations of these runs. */
export function sumEvaluations(runs: readonly { readonly evaluations: Evaluations }[]): Evaluations {
  const totals: Record<string, number> = {};
  for (const run of runs) for (const [name, count] of Object.entries(run.evaluations)) totals[name] = (totals[name] ?? 0) + count;
  return totals;
}

/** Throws a `Violation` of the named invariant unless the condition holds. */
export function hold(condition: boolean, invariant: string, detail: () => string): asserts condition {
  evaluated(invariant);
  if (!condition) throw new Violation(invariant, detail());
}
