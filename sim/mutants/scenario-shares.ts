import type { Mutant } from './mutant.ts';

/** The scenarios in which a bug is hunted, each with its share of the time. */
export type ScenarioShares = ReadonlyMap<string, number>;

/**
 * A bug that names no scenario is hunted where the ledger's bugs near it are found. The nearer they are, the more they
 * count. `random` gets a quarter of the time besides, because it runs most of the program.
 */
export function scenarioSharesOf(bug: Mutant, ledger: readonly Mutant[]): ScenarioShares {
  if (bug.scenario !== undefined) return new Map([[bug.scenario, 1]]);
  const shares = new Map<string, number>();
  let sum = 0;
  for (const { scenario, changes } of ledger) {
    const share = Math.max(...changes.flatMap((known) => bug.changes.map(({ file }) => nearness(known.file, file))));
    if (scenario === undefined || share === 0) continue;
    shares.set(scenario, (shares.get(scenario) ?? 0) + share);
    sum += share;
  }
  return shares.set('random', (shares.get('random') ?? 0) + Math.max(1, sum / 3));
}

const folderOf = (file: string): string => file.slice(0, file.lastIndexOf('/'));

/** The part of the program, such as `src/raft`. */
const partOf = (file: string): string => file.split('/', 2).join('/');

const nearness = (a: string, b: string): number => (a === b ? 16 : folderOf(a) === folderOf(b) ? 4 : partOf(a) === partOf(b) ? 1 : 0);
