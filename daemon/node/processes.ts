import { readdirSync, readFileSync } from 'node:fs';

// Facts about another process, from Linux. Elsewhere the answers are false.

/** `T` if it is stopped, `Z` if its first thread has ended. */
function stateOf(pid: number): string | undefined {
  try {
    return /\) (\S) [^)]*$/.exec(readFileSync(`/proc/${pid}/stat`, 'utf8'))?.[1];
  } catch {
    return undefined;
  }
}

/** Whether a process is stopped by SIGSTOP. */
export const isFrozen = (pid: number): boolean => stateOf(pid) === 'T';

/**
 * Whether a process may still hold ports and the lock of its store. Any thread of a dying process can be the one that
 * closes its files. That may take long, while the process is a zombie and its children have another parent already.
 */
export function holdsFiles(pid: number): boolean {
  try {
    return readdirSync(`/proc/${pid}/task`).length > 1 || (stateOf(pid) ?? 'Z') !== 'Z';
  } catch {
    return false;
  }
}
