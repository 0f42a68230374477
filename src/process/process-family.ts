import { randomInt } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAwake } from '../core/awake-timer.ts';
import { backgroundTime } from '../core/system-time.ts';
import { hardResidentLimitKiB, type ListedProcess, listProcesses } from './process-list.ts';

/** Time that processes have to end after each signal. */
const patienceMs = 2_000;
/** Time between two looks at them. */
const lookMs = 20;
const leastMark = 2 ** 40;
/** Below this hard limit, there are too few numbers for marks that differ. */
const leastHardLimitKiB = 2 ** 17;

/**
 * A number by which the descendants of one command are recognised on Linux. It is their `RLIMIT_RSS` in KiB, which
 * Linux ignores (getrlimit(2)). Unlike a session, a parent or a variable, a limit survives `setsid`, a double fork and
 * `env -i`. Unlike a cgroup, it needs no privilege. It is at least a pebibyte, in case a program obeys it.
 *
 * Under a hard limit, as in a job of Slurm, the mark is an odd number below that. Limits that people set are round.
 */
export function newMark(): number {
  const mostKiB = hardResidentLimitKiB();
  if (mostKiB >= 2 ** 43 || mostKiB < leastHardLimitKiB) return randomInt(leastMark, 2 ** 43);
  return 2 * randomInt(Math.floor(mostKiB / 4), Math.floor(mostKiB / 2) - 1) + 1;
}

/** A watchdog is in no family. If an outer command is killed, it must still return a lock or report a worker. */
export const watchdogMark = leastMark - 1;

/** A shell command that gives its shell this mark, or fails. */
export const marking = (mark: number): string => (process.platform === 'linux' ? `ulimit -S -m ${mark} 2>/dev/null` : ':');

/**
 * A command line that runs a script or a program with the mark, in the same process. It first waits for a line on
 * stdin, so that it never runs if the worker dies before the watchdog knows of it.
 */
export function withMark(mark: number, command: string | readonly string[]): readonly string[] {
  const gate = `${marking(mark)}; read -r quorate_go || exit; unset quorate_go;`;
  // A script goes on in the same line, so that its lines keep their numbers.
  return typeof command === 'string'
    ? ['/bin/sh', '-c', `${gate} ${command}`, 'sh']
    : ['/bin/sh', '-c', `${gate} exec "$@"`, 'sh', ...command];
}

/**
 * - `own`: the command leads a session. All processes of the family's sessions belong to it, and get signals by group.
 * - `shared`: the command is in its caller's session and group, beside the user's shell. Each process gets its signals
 *   by pid.
 */
export type SessionUse = 'own' | 'shared';

/** A command and its descendants: all that have a mark, a parent or a session of their own among them. */
export class ProcessFamily {
  readonly leader: number;
  readonly mark: number;
  readonly #use: SessionUse;
  readonly #forksBefore: number | undefined;
  /** Sessions, or pids in a shared session. The first signal may end the parent by which one was found. */
  #known: Set<number>;
  /** A descendant that is a worker or holds a lock gives its own commands further marks. */
  readonly #marks: Set<number>;
  /** The processes that a signal was meant for, by pid. */
  readonly #signalled = new Map<number, { readonly name: string; readonly isReached: boolean }>();

  /** `forksBefore` is a `recentForkCount` from before the leader began. With it, older processes are not read. */
  constructor(leader: number, mark: number, use: SessionUse = 'own', forksBefore?: number) {
    this.leader = leader;
    this.mark = mark;
    this.#use = use;
    this.#forksBefore = forksBefore;
    this.#known = new Set([leader]);
    this.#marks = new Set([mark]);
  }

  /** Reads what `toString` has written. */
  static parse(text: string): ProcessFamily | undefined {
    const [, leader, mark, shared] = /^([1-9]\d*):(\d+)(:shared)?$/.exec(text) ?? [];
    return leader === undefined ? undefined : new ProcessFamily(Number(leader), Number(mark), shared === undefined ? 'own' : 'shared');
  }

  toString(): string {
    return `${this.leader}:${this.mark}${this.#use === 'shared' ? ':shared' : ''}`;
  }

  /** Sends the signal, and terminates those that are left 2 s later. */
  async interrupt(signal: NodeJS.Signals): Promise<void> {
    if (await this.#signal(signal)) await this.#repeat(0);
    await this.terminate();
  }

  /** Sends SIGTERM, and 2 s later SIGKILL. Resolves when all have ended. */
  async terminate(): Promise<void> {
    if (!(await this.#signal('SIGTERM'))) return;
    await this.#repeat(0);
    await this.kill();
  }

  /** Sends SIGKILL, also to those that are started meanwhile. */
  kill(): Promise<void> {
    return this.#repeat('SIGKILL');
  }

  /** Whether any of its processes is left. */
  isAlive(): Promise<boolean> {
    return this.#signal(0);
  }

  /** Lines for people that name the processes which signals have ended, and those which no signal could reach. */
  endings(why: string): string[] {
    const named = (isReached: boolean): string =>
      [...this.#signalled].flatMap(([pid, each]) => (each.isReached === isReached ? `${each.name} (pid ${pid})` : [])).join(', ');
    const ended = named(true);
    const left = named(false);
    return [...(ended === '' ? [] : [`ended ${ended}: ${why}`]), ...(left === '' ? [] : [`not permitted to end ${left}: ${why}`])];
  }

  async #repeat(signal: 'SIGKILL' | 0): Promise<void> {
    const late = new AbortController();
    const cancel = afterAwake(backgroundTime, patienceMs, () => late.abort());
    while ((await this.#signal(signal)) && !late.signal.aborted) await pause(lookMs);
    cancel();
  }

  /** False if no process got it. */
  async #signal(signal: NodeJS.Signals | 0): Promise<boolean> {
    const targetOf = ({ pid, group }: Pick<ListedProcess, 'pid' | 'group'>): number => (this.#use === 'own' ? -group : pid);
    const members = (await this.members()) ?? [{ pid: this.leader, group: this.leader, name: 'the command' }];
    const outcomes = new Map([...new Set(members.map(targetOf))].map((target) => [target, send(target, signal)]));
    for (const member of members) {
      const outcome = outcomes.get(targetOf(member));
      if (signal !== 0 && outcome !== 'gone') this.#signalled.set(member.pid, { name: member.name, isReached: outcome === 'sent' });
    }
    return [...outcomes.values()].includes('sent');
  }

  /** Whether a process is left in the group that the command leads. It costs far less than `members`. */
  get hasGroup(): boolean {
    return send(-this.leader, 0) === 'sent';
  }

  /** Undefined if the processes of this machine can't be read. */
  async members(): Promise<readonly ListedProcess[] | undefined> {
    const since = this.#forksBefore === undefined ? undefined : { pid: this.leader, forksBefore: this.#forksBefore };
    const all = (await listProcesses(since))?.filter(({ residentLimitKiB }) => residentLimitKiB !== watchdogMark);
    if (all === undefined) return undefined;
    const keyOf = ({ pid, session }: ListedProcess): number => (this.#use === 'own' ? session : pid);
    const isKnown = (each: ListedProcess): boolean => this.#marks.has(each.residentLimitKiB ?? -1) || this.#known.has(keyOf(each));
    const found = new Set(all.filter(isKnown));
    // The loop also visits those that it adds.
    for (const member of found) {
      const { pid, residentLimitKiB = 0 } = member;
      this.#known.add(keyOf(member));
      // A leader that has just started still has the mark of its parent.
      if (residentLimitKiB >= leastMark && pid !== this.leader) this.#marks.add(residentLimitKiB);
      for (const other of all) if (other.parent === pid || isKnown(other)) found.add(other);
    }
    // The pid of a process that has ended may go to a stranger.
    if (this.#use === 'shared') this.#known = new Set([...found].map(keyOf));
    return [...found];
  }
}

/** A negative target is a group. A process of another user is `forbidden`. */
function send(target: number, signal: NodeJS.Signals | 0): 'sent' | 'gone' | 'forbidden' {
  try {
    process.kill(target, signal);
    return 'sent';
  } catch (error) {
    return error instanceof Error && 'code' in error && error.code === 'EPERM' ? 'forbidden' : 'gone';
  }
}
