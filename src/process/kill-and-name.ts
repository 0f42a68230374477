import { writeSync } from 'node:fs';
import type { ProcessFamily } from './process-family.ts';

/** The descriptor under which the watchdog's programs have the stderr of the process that they watch. */
const watchedStderr = 3;

/** Kills families for a program of the watchdog, and names their processes. Returns false if one has survived. */
export async function killAndName(families: readonly ProcessFamily[], why: string): Promise<boolean> {
  await Promise.all(families.map((family) => family.kill()));
  try {
    for (const line of families.flatMap((family) => family.endings(why))) writeSync(watchedStderr, `quorate: ${line}\n`);
  } catch {
    // The terminal, or the reader of the pipe, is gone too.
  }
  return !(await Promise.all(families.map((family) => family.isAlive()))).includes(true);
}
