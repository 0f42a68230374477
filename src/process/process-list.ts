import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { uptime } from 'node:os';
import { setImmediate as nextTurn } from 'node:timers/promises';

// All that Quorate knows about other processes. It comes from `/proc` if there is one, and otherwise from `ps`.

/** A process that has not ended. */
export interface ListedProcess {
  readonly pid: number;
  /** The name of its program. Its arguments may have secrets. */
  readonly name: string;
  readonly parent: number;
  readonly group: number;
  /** Its session. `ps` has no portable column for that, so there it is its group. */
  readonly session: number;
  /** Its soft `RLIMIT_RSS`, if that is known and not unlimited. */
  readonly residentLimitKiB?: number | undefined;
}

/** Empty if the process has ended meanwhile. */
function procFile(pid: number | string, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8');
  } catch {
    return '';
  }
}

/** The `/proc` of another PID namespace has other numbers, and would mislead `ps` too. */
function source(): 'proc' | 'ps' | 'none' {
  const own = procFile('self', 'stat');
  if (own === '') return 'ps';
  return own.startsWith(`${process.pid} `) ? 'proc' : 'none';
}

/** The fields of proc_pid_stat(5) from the state to the start time. Undefined if the process has ended. */
function liveFieldsIn(stat: string): readonly string[] | undefined {
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ', 20);
  return stat === '' || fields[0] === 'Z' || fields[0] === 'X' ? undefined : fields;
}

const printable = (name: string): string => name.replaceAll(/\p{Cc}/gu, '?');

/** The most to which this process can raise its `RLIMIT_RSS`. */
export const hardResidentLimitKiB = (): number =>
  Number(/^Max resident set +\S+ +(\d+)/m.exec(procFile('self', 'limits'))?.[1] ?? Infinity) / 1024;

/** The number of processes and threads that the machine has made; NaN if it doesn't tell. */
const forkCount = (): number => Number(/^processes (\d+)/m.exec(procFile('.', 'stat'))?.[1]);

/** The count is read at most so often, because its file is long on a machine with many cores. */
const forkCountMs = 1000;
let lastForkCount = { count: 0, atMs: -Infinity };

/** A count of the machine's forks from the last second. */
export function recentForkCount(): number {
  const atMs = performance.now();
  if (atMs - lastForkCount.atMs > forkCountMs) lastForkCount = { count: forkCount(), atMs };
  return lastForkCount.count;
}

/** A process, and the count of forks at some time before it began. */
export interface Since {
  readonly pid: number;
  readonly forksBefore: number;
}

/** The pids up to this one are not given out again when the numbers go round. */
const reservedPids = 300;

/**
 * Of these pids, at least all that Linux has given out since one of the processes began. It gives them out in a circle,
 * and skips those in use. So they are known unless there were enough forks to go round.
 */
function pidsSince(pids: readonly number[], readers: readonly (Since | undefined)[]): readonly number[] {
  const [, tasks, lastPid = 0] = /\/(\d+) (\d+)/.exec(procFile('.', 'loadavg'))?.map(Number) ?? [];
  const maxPid = Number(procFile('sys', 'kernel/pid_max'));
  const forks = forkCount();
  // A task keeps up to three pids in use: its own, its group's and its session's.
  const forksOfCircle = maxPid - reservedPids - 3 * Number(tasks);
  const ageOf = (pid: number): number => (lastPid - pid + maxPid) % maxPid;
  let oldest = 0;
  for (const since of readers) {
    if (since === undefined || !(lastPid > 0 && forks > since.forksBefore && forks - since.forksBefore < forksOfCircle)) return pids;
    oldest = Math.max(oldest, ageOf(since.pid));
  }
  return pids.filter((pid) => ageOf(pid) <= oldest);
}

const allPids = (): number[] => readdirSync('/proc').map(Number).filter(Number.isInteger);

const listByProc = (readers: readonly (Since | undefined)[]): ListedProcess[] =>
  pidsSince(allPids(), readers).flatMap((pid) => {
    const stat = procFile(pid, 'stat');
    const [, parent, group, session] = liveFieldsIn(stat) ?? [];
    if (session === undefined) return [];
    const name = printable(stat.slice(stat.indexOf('(') + 1, stat.lastIndexOf(')')));
    const bytes = /^Max resident set +(\d+)/m.exec(procFile(pid, 'limits'))?.[1];
    const residentLimitKiB = bytes === undefined ? undefined : Number(bytes) / 1024;
    return { pid, name, parent: Number(parent), group: Number(group), session: Number(session), residentLimitKiB };
  });

export function listByPs(): ListedProcess[] {
  const table = execFileSync('ps', ['-A', '-o', 'pid,ppid,pgid,stat,comm'], { encoding: 'latin1', stdio: 'pipe' });
  return [...table.matchAll(/^ *(\d+) +(\d+) +(\d+) +[^Z ]\S* *(.*)/gm)].map(([, pid, parent, group, name = '']) => ({
    pid: Number(pid),
    name: printable(name),
    parent: Number(parent),
    group: Number(group),
    session: Number(group),
  }));
}

/** Commands that end together share one reading, because it blocks the worker. */
let nextReading: { readonly readers: (Since | undefined)[]; readonly list: Promise<readonly ListedProcess[] | undefined> } | undefined;

/** The processes of this machine; undefined if they can't be read. With `since`, older ones may be left out. */
export function listProcesses(since?: Since): Promise<readonly ListedProcess[] | undefined> {
  nextReading ??= {
    readers: [],
    list: nextTurn()
      .then(read)
      .catch(() => undefined),
  };
  nextReading.readers.push(since);
  return nextReading.list;
}

function read(): readonly ListedProcess[] | undefined {
  const readers = nextReading?.readers ?? [];
  nextReading = undefined;
  return { proc: () => listByProc(readers), ps: listByPs, none: () => undefined }[source()]();
}

/** Facts about a process that has not ended. All are missing on a system with neither `/proc` nor `ps`. */
export interface ProcessFacts {
  /** A text that tells the process from all others that had its pid. */
  readonly start?: string;
  /** Its arguments, each followed by a space. Empty while the process dies. */
  readonly commandLine?: string;
  readonly group?: number;
  /** It has a controlling terminal. */
  readonly hasTerminal?: boolean;
  /** It is stopped, as by SIGSTOP. */
  readonly isFrozen?: boolean;
  /** It has a terminal, which another job is using. */
  readonly isInBackground?: boolean;
}

/** Undefined if the process has ended. */
export const factsOf = (pid: number): ProcessFacts | undefined =>
  pid > 0 ? { proc: factsByProc, ps: factsByPs, none: factsBySignal }[source()](pid) : undefined;

function factsByProc(pid: number): ProcessFacts | undefined {
  const fields = liveFieldsIn(procFile(pid, 'stat'));
  if (fields === undefined) return undefined;
  const [state, , group, , , foreground] = fields;
  return {
    start: `${procFile('sys', 'kernel/random/boot_id').trim()} ${fields[19]}`,
    commandLine: procFile(pid, 'cmdline').replaceAll('\0', ' '),
    group: Number(group),
    hasTerminal: foreground !== '-1',
    isFrozen: state === 'T',
    isInBackground: foreground !== '-1' && group !== foreground,
  };
}

export function factsByPs(pid: number): ProcessFacts | undefined {
  const columns = ['stat', 'pgid', 'tpgid', 'lstart', 'args'].flatMap((name) => ['-o', `${name}=`]);
  // The start must read the same in every language and time zone. Without UTF-8, `ps` escapes the letters of a path.
  const env = { PATH: process.env['PATH'], TZ: 'UTC', LC_CTYPE: process.platform === 'darwin' ? 'UTF-8' : 'C.UTF-8' };
  const { stdout, status } = spawnSync('ps', ['-ww', ...columns, '-p', `${pid}`], { encoding: 'utf8', env });
  const [, state, group, foreground, start, args] = /^ *(\S)\S* +(\d+) +(-?\d+) +(.+? \d{4}) +(.*)/.exec(status === 0 ? stdout : '') ?? [];
  if (start === undefined) return factsBySignal(pid);
  if (state === 'Z') return undefined;
  // Of a dying process, `ps` prints the name in brackets.
  const commandLine = /^[[(].*[\])]$/.test(args ?? '') ? '' : `${args} `;
  const hasTerminal = Number(foreground) > 0;
  return {
    start,
    commandLine,
    group: Number(group),
    hasTerminal,
    isFrozen: state === 'T',
    isInBackground: hasTerminal && group !== foreground,
  };
}

function factsBySignal(pid: number): ProcessFacts | undefined {
  try {
    process.kill(pid, 0);
    return {};
  } catch {
    return undefined;
  }
}

/** Undefined if the process has ended, or if the system doesn't tell. */
export const startOf = (pid: number): string | undefined => factsOf(pid)?.start;

/** After a reboot, the pids in an older file are those of strangers. */
export const isOfThisBoot = (file: string): boolean =>
  (statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0) > Date.now() - 1000 * uptime();

/** Whether the process that a file names still runs. If its start is unknown, any process with its pid counts. */
export function stillRuns({ pid, start }: { readonly pid: number; readonly start?: string | undefined }, file: string): boolean {
  const facts = factsOf(pid);
  if (facts === undefined) return false;
  return start === undefined || facts.start === undefined ? isOfThisBoot(file) : facts.start === start;
}

/**
 * Whether a process may still hold ports and the lock of its store. On Linux, any thread of a dying process can be the
 * one that closes its files. That may take long, while the process is a zombie.
 */
export const holdsFiles = (pid: number): boolean =>
  factsOf(pid) !== undefined || (source() === 'proc' && Number(/^Threads:\s*(\d+)/m.exec(procFile(pid, 'status'))?.[1]) > 1);

export function signalIfThere(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // The process has already ended.
  }
}
