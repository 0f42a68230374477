import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { firstSeed } from '../../support/seeds.ts';

export const quorate = fileURLToPath(new URL('../../../../bin/quorate.js', import.meta.url));

/** The number of random worlds, and the measure for the other kinds of runs. `npm run test:seeds` takes 1,000. */
export const worlds = Number(process.env['SEEDS'] ?? 3);
/** Only a run that hangs takes so long. */
export const timeoutMs = worlds * 200_000;

/** Runs `quorate sim …` with this many seeds, and passes on each line of JSON that it prints. */
export async function simulateSeeds(seeds: number, args: readonly string[], onLine: (line: string) => void): Promise<void> {
  // A short run shares the cores with other tests, and each process would spend it on warming up.
  const jobs = worlds < 10 ? 1 : availableParallelism();
  const flags = ['--seed', `${firstSeed}`, '--seeds', `${seeds}`, '--jobs', `${jobs}`, '--output', 'json'];
  const child = spawn(process.execPath, [quorate, 'sim', ...args, ...flags], { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(child, 'exit');
  try {
    for await (const line of createInterface(child.stdout)) onLine(line);
  } finally {
    child.kill('SIGINT');
    await ended;
  }
}

/**
 * Compares the counts with their minimums, which are given for a number of seeds. With too few seeds it only reports
 * that.
 */
export function belowFloor(
  totals: ReadonlyMap<string, number>,
  floors: Readonly<Record<string, number>>,
  { seeds, of }: { readonly seeds: number; readonly of: number },
): string[] {
  process.stdout.write(`\n  ${seeds} seeds were simulated${seeds < of / 5 ? `, too few to judge how much happened in them` : ''}\n`);
  if (seeds < of / 5) return [];
  return Object.entries(floors)
    .map(([name, floor]) => ({ name, found: totals.get(name) ?? 0, least: Math.floor((floor * seeds) / of) }))
    .filter(({ found, least }) => found < least)
    .map(({ name, found, least }) => `${name}: ${found}, expected at least ${least}`);
}
