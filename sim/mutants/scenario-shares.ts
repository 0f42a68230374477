import type { Change, Mutant } from './mutant.ts';

/** The scenarios in which a bug is hunted, each with its share of the time. */
export type ScenarioShares = ReadonlyMap<string, number>;

const folderOf = ({ file }: Change): string => file.slice(0, file.lastIndexOf('/'));

/** The part of the program, such as `src/raft`. */
const partOf = ({ file }: Change): string => file.split('/', 2).join('/');

const contains = (a: Change, b: Change): boolean => a.before.join('\n').includes(b.before.join('\n'));

/** The ways in which two changes can be near each other: in one line, file, folder or part. */
const neighbourhoods: readonly ((a: Change, b: Change) => boolean)[] = [
  (a, b) => a.file === b.file && (contains(a, b) || contains(b, a)),
  (a, b) => a.file === b.file,
  (a, b) => folderOf(a) === folderOf(b),
  (a, b) => partOf(a) === partOf(b),
];

/**
 * A bug that names no scenario is hunted where the ledger's bugs near it are found. Each neighbourhood gets the same
 * time, so that many far bugs don't outweigh a near one. `random` gets half as much: it runs most of the program.
 */
export function scenarioSharesOf(bug: Mutant, ledger: readonly Mutant[]): ScenarioShares {
  if (bug.scenario !== undefined) return new Map([[bug.scenario, 1]]);
  const shares = new Map([['random', 0.5]]);
  for (const isNear of neighbourhoods) {
    const near = ledger.filter(({ changes }) => changes.some((known) => bug.changes.some((own) => isNear(known, own))));
    const scenarios = near.flatMap(({ scenario }) => scenario ?? []);
    for (const scenario of scenarios) shares.set(scenario, (shares.get(scenario) ?? 0) + 1 / scenarios.length);
  }
  return shares;
}
