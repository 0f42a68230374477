import { copyFileSync, statSync, truncateSync } from 'node:fs';

/**
 * Tells a background process the path of the log that its output goes to. The name doesn't begin with `QUORATE_`,
 * because a node of an earlier release takes each such variable for a setting, and refuses unknown ones.
 */
export const logVariable = '_QUORATE_BACKGROUND_LOG';

/** A longer log is moved to `log.1`. */
const maxLogBytes = 16 * 2 ** 20;
const lookMs = 5000;

/**
 * Copies a long log aside, and empties it. A renamed file would still get the output. No line is lost between the two
 * steps, because they block the only process that writes.
 */
export function limitLog(path: string): void {
  try {
    if (statSync(path).size <= maxLogBytes) return;
    try {
      copyFileSync(path, `${path}.1`);
    } finally {
      // Also on a disk that has no room for the copy.
      truncateSync(path);
    }
  } catch {
    // The log is not there yet, or has been removed.
  }
}

/** In a background process, keeps its log within the limit. The commands that it starts don't get the variable. */
export function limitOwnLog(): void {
  const path = process.env[logVariable];
  delete process.env[logVariable];
  if (path !== undefined) setInterval(() => limitLog(path), lookMs).unref();
}
