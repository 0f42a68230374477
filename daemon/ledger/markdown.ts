import { readFileSync, writeFileSync } from 'node:fs';
import type { Mutant } from '../../sim/mutants/mutant.ts';
import { usageError } from '../cli/errors.ts';
import type { MutantResult } from './mutants.ts';
import { findingOf } from './ledger.ts';

/** Returns the results as a Markdown table. */
export const markdownOf = (results: readonly MutantResult[]): string => tableOf(new Map(results.map(rowOf)));

/** Replaces the rows of the hunted bugs in the table of a page, and keeps those of the others that still exist. */
export function updatePage(file: string, results: readonly MutantResult[], all: readonly Mutant[]): void {
  const text = readFileSync(file, 'utf8');
  const between = /(?<=<!-- ledger -->\n)[\s\S]*(?=<!-- \/ledger -->)/;
  const [before] = between.exec(text) ?? [];
  if (before === undefined)
    throw usageError(`${file} has no place for a ledger`, 'it needs the lines <!-- ledger --> and <!-- /ledger -->');
  const lines = before.split('\n');
  const kept = all.flatMap(({ name }) => lines.filter((line) => line.startsWith(`| ${name} |`)).map((line) => [name, line] as const));
  writeFileSync(
    file,
    text.replace(between, () => tableOf(new Map([...kept, ...results.map(rowOf)]))),
  );
}

function rowOf(result: MutantResult): readonly [bug: string, row: string] {
  const { mutant, title, source, faults, shrinkSeconds } = result;
  const { symptom, seeds, seconds } = findingOf(result);
  const small = faults === undefined ? '' : `${faults} in ${shrinkSeconds} s`;
  return [mutant, `| ${mutant} | ${title} | ${source} | ${symptom} | ${seeds} | ${seconds} | ${small} |`];
}

function tableOf(rows: ReadonlyMap<string, string>): string {
  const head = ['| bug | what it does | known from | found by | seeds | seconds | faults left |', '|---|---|---|---|--:|--:|--:|'];
  return [...head, ...[...rows].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, row]) => row), ''].join('\n');
}
