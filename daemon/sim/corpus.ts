import { hash } from 'node:crypto';
import { mkdir, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { whyUnchangeable } from '../../sim/explore/change-plan.ts';
import type { Trial } from '../../sim/explore/explorer.ts';
import { parsePlan } from '../../sim/plan/plan-text.ts';
import { messageOf } from '../../src/core/errors.ts';
import { usageError } from '../cli/errors.ts';
import { readSettings } from '../cli/user-file.ts';
import { save } from './save.ts';

const maxFiles = 10_000;
const maxFileBytes = 1_000_000;

/** Makes the folder if it is missing, and reads its scenarios. A file without a line `# seed N` has seed 1. */
export async function readCorpus(directory: string): Promise<readonly Trial[]> {
  let path = directory;
  try {
    await mkdir(directory, { recursive: true });
    const names = (await readdir(directory)).filter((name) => name.endsWith('.txt')).toSorted();
    if (names.length > maxFiles) throw new Error(`it has ${names.length} scenarios; the limit is ${maxFiles}`);
    const trials: Trial[] = [];
    for (const name of names) {
      path = join(directory, name);
      if ((await stat(path)).size > maxFileBytes) throw new Error(`it has more than ${maxFileBytes} bytes`);
      const text = await readSettings(path);
      const plan = parsePlan(text);
      const why = whyUnchangeable(plan);
      if (why !== undefined) throw new Error(why);
      trials.push({ seed: Number(/^# seed (\d{1,10})$/m.exec(text)?.[1] ?? 1) % 2 ** 32, plan });
    }
    return trials;
  } catch (error) {
    throw usageError(`${path} can't be used for the corpus: ${messageOf(error)}`, 'name a folder that holds only scenarios, or a new one');
  }
}

/** The text of a scenario with its seed and remarks. */
export const corpusFile = (seed: number, text: string, remarks: readonly string[]): string =>
  `${[`seed ${seed}`, ...remarks].map((remark) => `# ${remark.split('\n')[0]}\n`).join('')}${text}`;

/** Saves a run under a name that only the same run has. Returns the path. */
export async function keep(directory: string, seed: number, text: string, remarks: readonly string[]): Promise<string> {
  const path = join(directory, `${seed}-${hash('sha256', text).slice(0, 8)}.txt`);
  // If it fails, `save` says so.
  await mkdir(directory, { recursive: true }).catch(() => {});
  await save(path, corpusFile(seed, text, remarks));
  return path;
}
