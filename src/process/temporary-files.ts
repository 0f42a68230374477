import { hash, randomUUID } from 'node:crypto';
import { readlinkSync } from 'node:fs';
import { lstat, readdir } from 'node:fs/promises';
import { hostname, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { removeFolder } from './untrusted-files.ts';

// A worker's files in the system's folder for temporary files. Their names say when another worker may remove them.

/** The time for which a person can fetch what a failed task has left. */
const keptMs = 7 * 86_400_000;

const temporaryName = /^quorate-[a-z]+-(?<space>[\da-f]{6})\.(?<pid>\d+)-/;
const keptName = /^quorate-(files|output)-[\da-f-]{36}$/;

let ownSpace: string | undefined;

/** Names the processes whose pids this one sees. Containers and machines may share the folder, but not their pids. */
function pidSpace(): string {
  try {
    ownSpace ??= hash('sha256', `${hostname()} ${readlinkSync('/proc/self/ns/pid')}`).slice(0, 6);
  } catch {
    // A Mac has one space of pids, and changes its name with the network.
    ownSpace = '000000';
  }
  return ownSpace;
}

/** The beginning of a name that is of no use once this process has ended. */
export const temporaryPrefix = (kind: string): string => `quorate-${kind}-${pidSpace()}.${process.pid}-`;

/** A new path with such a name. */
export const temporaryPath = (kind: string, folder = tmpdir()): string => resolve(folder, temporaryPrefix(kind) + randomUUID());

/** A new path for what an error names, so that a person can fetch it. */
export const keptPath = (kind: 'files' | 'output'): string => resolve(tmpdir(), `quorate-${kind}-${randomUUID()}`);

/** Removes the temporary files of this user's ended processes, and the kept files whose time is over. */
export async function removeLeftovers(folder = tmpdir()): Promise<void> {
  for (const name of await readdir(folder).catch((): string[] => [])) {
    const path = join(folder, name);
    // Another worker may remove it at the same time.
    if (await isLeftover(name, path).catch(() => false)) await removeFolder(path).catch(() => {});
  }
}

async function isLeftover(name: string, path: string): Promise<boolean> {
  const owner = temporaryName.exec(name)?.groups;
  if (owner === undefined && !keptName.test(name)) return false;
  const { uid, mtimeMs } = await lstat(path);
  if (uid !== process.getuid?.()) return false;
  if (owner === undefined) return Date.now() - mtimeMs > keptMs;
  return owner['space'] === pidSpace() && !isThere(Number(owner['pid']));
}

/** A process of another user has taken over the pid of an ended one, so a refused signal counts as an end too. */
function isThere(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
