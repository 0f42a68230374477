import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Mutant } from '../../sim/mutants/mutant.ts';
import type { MutantResult } from './mutants.ts';

/** The ledger has a row for each planted bug, with what it took to find it. The bug's own file says what it does. */
export const ledgerFile = 'sim/mutants/ledger.tsv';

const columns = ['bug', 'symptom', 'seeds', 'cpu_seconds'];

export interface Finding extends Pick<MutantResult, 'seeds' | 'seconds'> {
  /** The invariant that broke first, or `not found`. */
  readonly symptom: string;
}

export const findingOf = ({ invariant = 'not found', seeds, seconds }: MutantResult): Finding => ({ symptom: invariant, seeds, seconds });

/** Returns the findings of a checkout by the name of their bug. */
export function readLedger(root: string): Map<string, Finding> {
  const [, ...rows] = readFileSync(join(root, ledgerFile), 'utf8').trimEnd().split('\n');
  return new Map(
    rows.map((row) => {
      const [bug = '', symptom = '', seeds, seconds] = row.split('\t');
      return [bug, { symptom, seeds: Number(seeds), seconds: Number(seconds) }];
    }),
  );
}

/** Replaces the rows of the bugs that were hunted, and keeps those of the others that still exist. */
export function updateLedger(root: string, results: readonly MutantResult[], all: readonly Pick<Mutant, 'name'>[]): void {
  const findings = readLedger(root);
  for (const result of results) findings.set(result.mutant, findingOf(result));
  const rows = all.flatMap(({ name }) => {
    const finding = findings.get(name);
    return finding === undefined ? [] : [[name, finding.symptom, finding.seeds, finding.seconds]];
  });
  writeFileSync(join(root, ledgerFile), [columns, ...rows].map((cells) => `${cells.join('\t')}\n`).join(''));
}
