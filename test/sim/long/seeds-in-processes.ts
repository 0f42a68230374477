import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

export const quorate = fileURLToPath(new URL('../../../../bin/quorate.js', import.meta.url));

/**
 * Runs `quorate sim …` for this many seconds, and passes on each line of JSON that it prints. The limit
 * is a time and not a number of seeds, so a slow machine simulates less instead of failing. It never ends
 * before the first line.
 */
export async function simulateFor(seconds: number, args: readonly string[], onLine: (line: string) => void): Promise<void> {
  const endMs = performance.now() + seconds * 1000;
  // A short run shares the cores with other tests, and each process would spend it on warming up.
  const jobs = ['--seeds', '1000000', '--jobs', `${seconds < 60 ? 1 : availableParallelism()}`, '--output', 'json'];
  const child = spawn(process.execPath, [quorate, 'sim', ...args, ...jobs], { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(child, 'exit');
  let timer: NodeJS.Timeout | undefined;
  try {
    for await (const line of createInterface(child.stdout)) {
      timer ??= setTimeout(() => child.kill('SIGINT'), Math.max(0, endMs - performance.now()));
      onLine(line);
    }
  } finally {
    clearTimeout(timer);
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
