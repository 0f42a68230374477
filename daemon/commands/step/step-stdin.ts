import { spawnSync } from 'node:child_process';
import { fstatSync } from 'node:fs';

// A replayed step must leave its stdin as its command did. If the command read all of it, the writer of the pipe must
// get no SIGPIPE. If it read nothing, the rest may be the list of a `while read` loop.

/** The `ioctl` that counts unread bytes. */
const fionread = process.platform === 'linux' ? 0x54_1b : 0x40_04_66_7f;

/** Node.js can't look at a pipe without reading from it. A file that is readable and has no bytes is at its end. */
const probe = `vec($in, 0, 1) = 1; $ready = select($in, undef, undef, 0); $n = pack("i", 0);
  ioctl(STDIN, ${fionread}, $n) or exit 1; $n = unpack("i", $n); print $ready > 0 && $n <= 0 ? "ended" : $n`;

/** The number of bytes that wait in stdin, or that it has ended. Undefined for a terminal, and without Perl. */
export function unreadStdin(): number | 'ended' | undefined {
  if (fstatSync(0).isCharacterDevice()) return undefined;
  const { status, stdout } = spawnSync('perl', ['-e', probe], { stdio: ['inherit', 'pipe', 'ignore'], encoding: 'utf8' });
  if (status !== 0) return undefined;
  return stdout === 'ended' ? stdout : Number(stdout);
}

/** A script's own stdin is a pipe or socket. The shell gives `/dev/null` to a command with `&` (POSIX, 2.9.3). */
export const hasNoStdin = (): boolean => fstatSync(0).isCharacterDevice();

/** Uses `cat`, because Node.js would make a pipe non-blocking for the script too. */
export const drainStdin = (): void => void spawnSync('cat', { stdio: ['inherit', 'ignore', 'ignore'] });
