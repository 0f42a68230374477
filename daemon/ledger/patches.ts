import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Mutant } from '../../sim/mutants/mutant.ts';
import { patchOf } from '../../sim/mutants/patch.ts';
import { readLedger } from './ledger.ts';

/** Writes each bug as a patch, below what the ledger has measured. @throws MutantError if one doesn't fit. */
export function writePatches(root: string, mutants: readonly Mutant[], directory: string): void {
  const read = (file: string): string => readFileSync(join(root, file), 'utf8');
  const ledger = readLedger(root);
  mkdirSync(directory, { recursive: true });
  for (const mutant of mutants) {
    const { name, title, source, scenario } = mutant;
    const { symptom, seeds, seconds } = ledger.get(name) ?? {};
    const facts = { Bug: name, Effect: title, Source: source, Scenario: scenario, Symptom: symptom, Seeds: seeds, 'CPU-Seconds': seconds };
    const head = Object.entries(facts).flatMap(([key, value]) => (value === undefined ? [] : `${key}: ${value}\n`));
    writeFileSync(join(directory, `${name}.patch`), `${head.join('')}\n${patchOf(mutant, read)}`);
  }
}
