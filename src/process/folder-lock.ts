import { randomInt, randomUUID } from 'node:crypto';
import { mkdir, readdir, rm, stat, truncate, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { codeOf } from '../core/errors.ts';

// A reader-writer lock among the processes of a machine. Each holder writes a file `PID.UUID.MODE` before it
// looks for others, so of two that come together at least one sees the other. A file that isn't empty has had company.

export type LockMode = 'shared' | 'alone';

// A holder touches its file, so that a frozen process, or a pid from before a reboot, holds up no other process.
const touchMs = 2000;
const staleMs = 20_000;

/** Runs `use` under the lock in `folder`, and tells whether it had another holder at the same time. */
export async function withFolderLock<Value>(
  folder: string,
  mode: LockMode,
  signal: AbortSignal | undefined,
  use: () => Promise<Value>,
): Promise<{ readonly value: Value; readonly hadCompany: boolean }> {
  const own = join(folder, `${process.pid}.${randomUUID()}.${mode}`);
  await mkdir(folder, { recursive: true });
  const timer = setInterval(() => void utimes(own, new Date(), new Date()).catch(() => {}), touchMs).unref();
  try {
    while (!(await tryToEnter(folder, own, mode))) await pause(randomInt(50, 250), undefined, { signal });
    const value = await use();
    return { value, hadCompany: (await stat(own).catch(() => undefined))?.size !== 0 };
  } finally {
    clearInterval(timer);
    await rm(own, { force: true });
  }
}

async function tryToEnter(folder: string, own: string, mode: LockMode): Promise<boolean> {
  await writeFile(own, '');
  const others = (await holdersIn(folder)).filter((file) => file !== own);
  if (others.length === 0) return true;
  if (others.some((file) => file.endsWith('.alone'))) {
    await rm(own, { force: true });
    return false;
  }
  // Its file stays, so no further holder enters while it waits.
  if (mode === 'alone') return false;
  // Another holder may have left meanwhile.
  await Promise.allSettled([own, ...others].map((file) => truncate(file, 1)));
  return true;
}

/** Lists the files of living holders, and removes the others. */
async function holdersIn(folder: string): Promise<string[]> {
  const holders: string[] = [];
  for (const name of await readdir(folder)) {
    const file = join(folder, name);
    const pid = Number.parseInt(name, 10);
    // After a pause of the whole machine every file is old, so its holder gets time to touch it again.
    if (exists(pid) && ((await ageMsOf(file)) ?? 0) >= staleMs) await pause(2 * touchMs);
    const ageMs = await ageMsOf(file);
    if (ageMs === undefined) continue;
    if (exists(pid) && ageMs < staleMs) holders.push(file);
    else await rm(file, { force: true });
  }
  return holders;
}

/** Undefined if the file is gone. */
async function ageMsOf(file: string): Promise<number | undefined> {
  const touched = await stat(file).catch(() => undefined);
  return touched && Date.now() - touched.mtimeMs;
}

function exists(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return codeOf(error) === 'EPERM';
  }
}
