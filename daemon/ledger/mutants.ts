import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Mutant, parseMutant, plant } from '../../sim/mutants/mutant.ts';

/** Result for one planted bug. */
export interface MutantResult {
  readonly mutant: string;
  readonly title: string;
  readonly source: string;
  readonly scenario: string;
  readonly caught: boolean;
  /** Number of runs, including the one that found the bug. */
  readonly seeds: number;
  /** Processor time of these runs. The first bug of a process also pays for its start. */
  readonly seconds: number;
  /** Invariant that broke first, if the bug was found. */
  readonly invariant?: string;
  /** Run that found the bug. */
  readonly seed?: number;
  /** Run that failed, but fails without the bug too. So it has found something else. */
  readonly failsWithout?: number;
  /** Command that repeats that run with the bug, if the program with the bug was kept. */
  readonly again?: string;
  /** Faults after shrinking and the seconds that it took, if requested. */
  readonly faults?: number;
  readonly shrinkSeconds?: number;
}

/** Returns all planted bugs of `sim/mutants`, by name. */
export function readMutants(root: string): Mutant[] {
  const directory = join(root, 'sim/mutants');
  const names = readdirSync(directory).filter((name) => name.endsWith('.txt'));
  return names.toSorted().map((name) => parseMutant(name.slice(0, -'.txt'.length), readFileSync(join(directory, name), 'utf8')));
}

/** Returns the changed files of a bug by path. @throws MutantError if the bug doesn't fit the sources. */
export function plantIn(root: string, { name, changes }: Mutant): Map<string, string> {
  const texts = new Map<string, string>();
  for (const change of changes) {
    const text = texts.get(change.file) ?? readFileSync(join(root, change.file), 'utf8');
    texts.set(change.file, plant(name, text, change));
  }
  return texts;
}
