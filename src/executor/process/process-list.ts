import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';

/** A process that has not ended. */
export interface ListedProcess {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** Its session. `ps` has no portable column for that, so there it is its group. */
  readonly session: number;
  /** Its soft `RLIMIT_RSS`, if that is known and not unlimited. */
  readonly residentLimitKiB?: number | undefined;
}

/** Empty if the process has ended meanwhile. */
function procFile(pid: string, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'latin1');
  } catch {
    return '';
  }
}

/** The fields of proc_pid_stat(5) from the state to the start time. Undefined if the process has ended. */
function liveFieldsOf(pid: string): readonly string[] | undefined {
  const stat = procFile(pid, 'stat');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ', 20);
  return stat === '' || fields[0] === 'Z' || fields[0] === 'X' ? undefined : fields;
}

const listByProc = (): ListedProcess[] =>
  readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .flatMap((pid) => {
      const [, parent, group, session] = liveFieldsOf(pid) ?? [];
      if (session === undefined) return [];
      const bytes = /^Max resident set +(\d+)/m.exec(procFile(pid, 'limits'))?.[1];
      const residentLimitKiB = bytes === undefined ? undefined : Number(bytes) / 1024;
      return { pid: Number(pid), parent: Number(parent), group: Number(group), session: Number(session), residentLimitKiB };
    });

export function listByPs(): ListedProcess[] {
  const table = execFileSync('ps', ['-A', '-o', 'pid,ppid,pgid,stat'], { encoding: 'latin1', stdio: 'pipe' });
  return [...table.matchAll(/^ *(\d+) +(\d+) +(\d+) +[^Z ]/gm)].map(([, pid, parent, group]) => ({
    pid: Number(pid),
    parent: Number(parent),
    group: Number(group),
    session: Number(group),
  }));
}

/** Commands that end together share one reading, because it blocks the worker. */
let nextReading: Promise<readonly ListedProcess[] | undefined> | undefined;

/** The processes of this machine; undefined if they can't be read. */
export const listProcesses = (): Promise<readonly ListedProcess[] | undefined> =>
  (nextReading ??= nextTurn()
    .then(() => {
      nextReading = undefined;
      if (process.platform !== 'linux') return listByPs();
      // The `/proc` of another PID namespace has other numbers.
      return procFile('self', 'stat').startsWith(`${process.pid} `) ? listByProc() : undefined;
    })
    .catch(() => undefined));

/** A text that tells a process from all others that had its pid. Undefined if it has ended. */
export function startOf(pid: number): string | undefined {
  if (process.platform !== 'linux')
    return spawnSync('ps', ['-o', 'lstart=', '-p', `${pid}`], { encoding: 'latin1', env: { TZ: 'UTC' } }).stdout.trim() || undefined;
  const fields = liveFieldsOf(`${pid}`);
  return fields && `${procFile('sys', 'kernel/random/boot_id').trim()} ${fields[19]}`;
}
