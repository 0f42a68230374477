import { promptLineOf } from '../../src/core/prompt-line.ts';
import type { ClosedGate } from './answers/tasks.ts';
import { visible } from './output.ts';

/** A name and its value. One without a value is not shown. */
export type Fact = readonly [name: string, value: string | undefined];

/** Formats a line for each fact, with the values below each other. */
export function factLines(facts: readonly Fact[]): string[] {
  const known = facts.flatMap(([name, value]) => (value === undefined || value === '' ? [] : [{ name, value }]));
  const width = Math.max(0, ...known.map(({ name }) => name.length)) + 2;
  return known.map(({ name, value }) => `${name.padEnd(width)}${visible(value)}`);
}

/** Returns for example `usd=0.12,tokens=4000`, as flags take it. */
export const pairsText = (pairs: Readonly<Record<string, string | number>> = {}): string =>
  Object.entries(pairs)
    .map(([name, value]) => `${name}=${value}`)
    .join(',');

/** Returns for example `2 blocked, 1 pending`. */
export function tallyText(names: readonly string[]): string {
  const counts = new Map<string, number>();
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
  return [...counts].map(([name, count]) => `${count} ${name}`).join(', ');
}

/** Returns a line for each closed gate, and below it the command that helps. */
export const gateLines = (gates: readonly ClosedGate[] = []): string[] =>
  gates.flatMap(({ gate, detail, next, or }) => [
    `gate ${gate}: ${visible(detail)}`,
    ...(next === undefined ? [] : [`  next: ${visible(next)}`]),
    ...(or === undefined ? [] : [`  or:   ${visible(or)}`]),
  ]);

/** Characters of an error in a table. */
const maxErrorShown = 60;

export function shortError(error: string): string {
  const line = error.replaceAll(/[\n\r]+/g, ' ');
  return line.length > maxErrorShown ? `${line.slice(0, maxErrorShown - 1)}…` : line;
}

const maxPromptShown = 80;

/** The prompt of a payload for a table, if it has one. */
export const shortPrompt = (payload: unknown): string | undefined => promptLineOf(payload, maxPromptShown);
