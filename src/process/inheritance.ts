import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { basename } from 'node:path';
import { factsOf } from './process-list.ts';

// Node.js changes or hides parts of what a process has got from its caller. This file recovers them, so that a command
// can get them too. Most of it needs `/proc`.

/** Empty if the system doesn't tell. */
function orEmpty(read: () => string): string {
  try {
    return read();
  } catch {
    return '';
  }
}

/** Each character of the result is one byte. */
const procBytes = (path: string): string => orEmpty(() => readFileSync(`/proc/${path}`, 'latin1'));

/**
 * The bytes of arguments, or of variables as `NAME=VALUE`, one to a character. Node.js has replaced the bytes that are
 * no UTF-8, as in the name of an old file.
 */
export function originalBytes(list: 'cmdline' | 'environ', texts: readonly string[]): string[] {
  const originals = procBytes(`self/${list}`).split('\0').slice(0, -1);
  const byText = new Map<string, string[]>();
  for (const bytes of originals) {
    const text = Buffer.from(bytes, 'latin1').toString();
    if (text.includes('\uFFFD')) byText.getOrInsert(text, []).push(bytes);
  }
  // From the end, because a command's arguments are the last ones, and several may read the same.
  return texts
    .toReversed()
    .map((text) => byText.get(text)?.pop() ?? Buffer.from(text).toString('latin1'))
    .toReversed();
}

/**
 * The descriptors above 2 that the caller has passed, as by `3>log`. Call it before this process opens a socket.
 *
 * Node.js marks them to be closed in its children, like its own. At its start it fills the lowest free numbers with
 * event queues and pipes, of which it has both ends. Inherited descriptors beyond those have no such mark.
 */
export function inheritedDescriptors(): number[] {
  const open = orEmpty(() => readdirSync('/proc/self/fd').join())
    .split(',')
    .map((name) => ({ fd: Number(name), target: orEmpty(() => readlinkSync(`/proc/self/fd/${name}`)) }))
    .filter(({ fd, target }) => fd > 2 && target !== '');
  const queues = open.filter(({ target }) => target.startsWith('anon_inode:')).map(({ fd }) => fd);
  const first = Math.min(...queues);
  const last = Math.max(...queues);
  const isOwnPipe = (fd: number, target: string): boolean =>
    fd > first && target.startsWith('pipe:') && open.some((other) => other.target === target && modeOf(other.fd) !== modeOf(fd));
  return open.filter(({ fd, target }) => fd < last && !queues.includes(fd) && !isOwnPipe(fd, target)).map(({ fd }) => fd);
}

const writeOnly = 1;

/** The access mode of open(2). */
const modeOf = (fd: number): number => Number.parseInt(/^flags:\s*(\d+)/m.exec(procBytes(`self/fdinfo/${fd}`))?.[1] ?? '0', 8) & 3;

/**
 * Whether the caller has set SIGHUP to be ignored, as `nohup` does. Node.js undoes that before any code runs, so only
 * its traces are left. `isRedirected`: stdin is no terminal, and stdout and stderr go to files.
 */
export function isUnderNohup(isRedirected: boolean): boolean {
  // The lowest bit is SIGHUP.
  const parentIgnores = /^SigIgn:\s*\w*[13579bdf]$/m.test(procBytes(`${process.ppid}/status`));
  // In `_`, bash and zsh name the program that they have started.
  const started = basename(process.env['_'] ?? '');
  // `nohup` replaces a terminal on stdin by a descriptor that can't be read.
  if (parentIgnores || started === 'nohup' || modeOf(0) === writeOnly) return true;
  // A service has no terminal, and so no logout to survive.
  return started !== 'quorate' && isRedirected && factsOf(process.pid)?.hasTerminal === true;
}
