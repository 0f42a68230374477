import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { ClientOptions } from '../../client/types.ts';
import { marking, type ProcessFamily, watchdogMark } from './process-family.ts';

/** All that the reaper needs to tell the cluster that a worker, or the holder of a ticket, has died. */
export type CrashNotice = { readonly client: Pick<ClientOptions, 'endpoints' | 'context' | 'token' | 'tls' | 'learnVoters'> } & (
  | { readonly agent: string; readonly registrations: readonly { readonly generation: number; readonly cell: number | undefined }[] }
  | { readonly lock: string; readonly ticket: string }
);

/**
 * Each line of its input lists the families that run, or has the notice after a `!`. At the end of the input, it gives
 * the last of each to the reaper. The notice has a token, so it goes only through pipes. If an upgrade has removed the
 * reaper, the script kills at least the leaders' groups.
 */
const script = `${marking(watchdogMark)}left= notice=
while read -r line; do case $line in !*) notice=\${line#?};; *) left=$line;; esac; done
[ -z "$left$notice" ] || printf %s "$notice" | "$NODE" "$REAPER" $left || for each in $left; do kill -9 "-\${each%:*}"; done`;

/**
 * Ends the commands of this process if it is killed and can't do so itself. Otherwise they would go on while other
 * agents run the same tasks. A shell holds the other end of a pipe, which ends with this process.
 *
 * With a deadline it also ends them if this process is frozen. A second process keeps that time.
 */
class Watchdog {
  readonly #families = new Set<ProcessFamily>();
  #shell: ChildProcess | undefined;
  #notice = '';
  #keeper: ChildProcess | undefined;
  /** On the machine's monotonic clock, which all its processes share. */
  #deadlineMs: number | undefined;

  /** Sets what the cluster is told once the commands have ended. Undefined: nothing. */
  setNotice(notice: CrashNotice | undefined): void {
    this.#notice = notice === undefined ? '' : Buffer.from(JSON.stringify(notice)).toString('base64');
    if (this.#shell !== undefined) this.#shell.stdin?.write(`!${this.#notice}\n`);
    else if (notice !== undefined) this.#tell();
  }

  /** Kills the commands in this time, unless it is called again before. */
  setDeadline(inMs: number): void {
    this.#deadlineMs = machineMs() + Math.floor(inMs);
    this.#tellKeeper();
  }

  get isOverdue(): boolean {
    return machineMs() >= (this.#deadlineMs ?? Infinity);
  }

  watch(family: ProcessFamily): void {
    this.#families.add(family);
    this.#tell();
  }

  forget(family: ProcessFamily): void {
    this.#families.delete(family);
    this.#tell();
  }

  #tell(): void {
    this.#shell ??= this.#start();
    this.#shell.stdin?.write(`${[...this.#families].join(' ')}\n`);
    this.#tellKeeper();
  }

  #tellKeeper(): void {
    if (this.#deadlineMs === undefined) return;
    // The path is in a variable for the same reason as that of the reaper.
    const env = { ...process.env, KEEPER: new URL('./deadline-keeper.js', import.meta.url).href };
    this.#keeper ??= spawnAside(process.execPath, ['-e', 'import(process.env.KEEPER)'], env, () => (this.#keeper = undefined));
    this.#keeper.stdin?.write(`${[this.#deadlineMs, ...this.#families].join(' ')}\n`);
  }

  #start(): ChildProcess {
    // Not as arguments: a person who kills the worker by a pattern of its command line would hit the shell too.
    const env = { ...process.env, NODE: process.execPath, REAPER: fileURLToPath(new URL('./reaper.js', import.meta.url)) };
    const shell = spawnAside('/bin/sh', ['-c', script], env, () => (this.#shell = undefined));
    shell.stdin?.write(`!${this.#notice}\n`);
    return shell;
  }
}

const machineMs = (): number => Number(process.hrtime.bigint() / 1_000_000n);

/** Starts a process in a session of its own. Without it the commands still run, and the next change starts another. */
function spawnAside(program: string, args: readonly string[], env: NodeJS.ProcessEnv, onGone: () => void): ChildProcess {
  const child: ChildProcess = spawn(program, args, { cwd: '/', env, detached: true, stdio: ['pipe', 'ignore', 'ignore'] });
  for (const event of ['error', 'exit']) child.on(event, onGone);
  child.stdin?.on('error', () => {});
  child.unref();
  return child;
}

export const watchdog = new Watchdog();
