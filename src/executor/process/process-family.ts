import { randomInt } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAwake } from '../../core/awake-timer.ts';
import { backgroundTime } from '../../core/system-time.ts';
import { type ListedProcess, listProcesses } from './process-list.ts';

/** Time that processes have to end after each signal. */
const patienceMs = 2_000;
/** Time between two looks at them. */
const lookMs = 20;
const leastMark = 2 ** 40;

/**
 * A number by which the descendants of one command are recognised on Linux. It is their `RLIMIT_RSS` in KiB, which
 * Linux ignores (getrlimit(2)). Unlike a session, a parent or a variable, a limit survives `setsid`, a double fork and
 * `env -i`. Unlike a cgroup, it needs no privilege. It is at least a pebibyte, in case a program obeys it.
 */
export const newMark = (): number => randomInt(leastMark, 2 ** 43);

/** A watchdog is in no family. If an outer command is killed, it must still return a lock or report a worker. */
export const watchdogMark = leastMark - 1;

/** The start of a script that gives its shell this mark. */
export const marking = (mark: number): string => (process.platform === 'linux' ? `ulimit -S -m ${mark} 2>/dev/null; ` : '');

/**
 * A command line that runs this one with the mark, in the same process. It first waits for a line on the descriptor
 * `gate`, so that it never runs if the worker dies before the watchdog knows of it.
 */
export function withMark(mark: number, command: readonly string[], gate = 0): readonly string[] {
  const run = gate === 0 ? 'read -r quorate_go && exec "$@"' : `read -r quorate_go <&${gate} && exec "$@" ${gate}<&-`;
  return ['/bin/sh', '-c', marking(mark) + run, 'sh', ...command];
}

/** A command that leads a session, and its descendants: all that have a mark, session or parent among them. */
export class ProcessFamily {
  readonly leader: number;
  readonly mark: number;
  /** They are remembered, because the first signal may end the parent by which one was found. */
  readonly #sessions: Set<number>;
  /** A descendant that is a worker or holds a lock gives its own commands further marks. */
  readonly #marks: Set<number>;

  constructor(leader: number, mark: number) {
    this.leader = leader;
    this.mark = mark;
    this.#sessions = new Set([leader]);
    this.#marks = new Set([mark]);
  }

  /** Reads what `toString` has written. */
  static parse(text: string): ProcessFamily | undefined {
    const [, leader, mark] = /^([1-9]\d*):(\d+)$/.exec(text) ?? [];
    return leader === undefined ? undefined : new ProcessFamily(Number(leader), Number(mark));
  }

  toString(): string {
    return `${this.leader}:${this.mark}`;
  }

  /** Sends the signal to the command's own group, as a terminal does. */
  signalCommand(signal: NodeJS.Signals): void {
    signalGroup(this.leader, signal);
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

  async #repeat(signal: 'SIGKILL' | 0): Promise<void> {
    const late = new AbortController();
    const cancel = afterAwake(backgroundTime, patienceMs, () => late.abort());
    while ((await this.#signal(signal)) && !late.signal.aborted) await pause(lookMs);
    cancel();
  }

  /** False if no process got it. */
  async #signal(signal: NodeJS.Signals | 0): Promise<boolean> {
    return [...(await this.#groups())].filter((group) => signalGroup(group, signal)).length > 0;
  }

  async #groups(): Promise<ReadonlySet<number>> {
    return new Set((await this.members())?.map(({ group }) => group) ?? [this.leader]);
  }

  /** Whether a process is left in the command's own group. It costs far less than `members`. */
  get hasGroup(): boolean {
    return signalGroup(this.leader, 0);
  }

  /** Undefined if the processes of this machine can't be read. */
  async members(): Promise<readonly ListedProcess[] | undefined> {
    const all = (await listProcesses())?.filter(({ residentLimitKiB }) => residentLimitKiB !== watchdogMark);
    if (all === undefined) return undefined;
    const isKnown = ({ residentLimitKiB = 0, session }: ListedProcess): boolean =>
      this.#marks.has(residentLimitKiB) || this.#sessions.has(session);
    const found = new Set(all.filter(isKnown));
    // The loop also visits those that it adds.
    for (const { pid, session, residentLimitKiB = 0 } of found) {
      this.#sessions.add(session);
      // A leader that has just started still has the mark of its parent.
      if (residentLimitKiB >= leastMark && pid !== this.leader) this.#marks.add(residentLimitKiB);
      for (const other of all) if (other.parent === pid || isKnown(other)) found.add(other);
    }
    return [...found];
  }
}

/** False if the group has ended, or belongs to another user. */
function signalGroup(group: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(-group, signal);
  } catch {
    return false;
  }
}
