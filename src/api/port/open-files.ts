import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';

/** Assumed if the limit can't be read; common defaults aren't lower. */
const usualFiles = 1024;

/** The number of files that this process may have open. */
export function openFilesLimit(): number {
  const file = '/proc/self/limits';
  if (existsSync(file)) return Number(/^Max open files +(\d+)/m.exec(readFileSync(file, 'utf8'))?.[1] ?? usualFiles);
  // A child inherits the limit, which Node.js has raised at its start. The kernel of macOS has a second limit.
  const { stdout, error } = spawnSync('/bin/sh', ['-c', 'ulimit -n; /usr/sbin/sysctl -n kern.maxfilesperproc'], { encoding: 'utf8' });
  const limits = error === undefined ? stdout.match(/^(\d+|unlimited)$/gm) : null;
  return limits === null ? usualFiles : Math.min(...limits.map((limit) => (limit === 'unlimited' ? Infinity : Number(limit))));
}
