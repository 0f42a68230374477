import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { ClientOptions } from '../client/types.ts';
import { marking, type ProcessFamily, watchdogMark } from './process-family.ts';
import { SetupError } from './setup-error.ts';

/** All that the reaper needs to tell the cluster that a worker, or the holder of a ticket, has died. */
export type CrashNotice = { readonly client: Pick<ClientOptions, 'endpoints' | 'context' | 'token' | 'tls' | 'learnVoters'> } & (
  | { readonly agent: string; readonly registrations: readonly { readonly generation: number; readonly cell: number | undefined }[] }
  | { readonly lock: string; readonly ticket: string }
);

/**
 * Each line of its input lists the families that run, or has the notice after a `!`. At the end of the input, it gives
 * the last of each to the reaper. If an upgrade has removed the reaper, the script kills at least the leaders.
 *
 * The notice has a token, so it goes only through pipes. It may take long to deliver, so the script first closes the
 * watched process's stderr, for whose end a pipeline waits.
 */
const shellScript = `${marking(watchdogMark)}; left= notice=; echo ready; exec >/dev/null
while read -r line; do case $line in !*) notice=\${line#?};; *) left=$line;; esac; done
[ -z "$left" ] || "$NODE" "$REAPER" $left || for each in $left; do
  case $each in *:shared) kill -9 "\${each%%:*}";; *) kill -9 "-\${each%%:*}";; esac &&
    echo "quorate: ended the command (pid \${each%%:*}): the quorate process that ran it has died" >&3
done
exec 3>/dev/null
[ -z "$notice" ] || printf %s "$notice" | "$NODE" "$REAPER" $left`;

/**
 * The variables that its programs need to start, and to reach the cluster. Others are meant for the user's programs,
 * and can stop these: `NODE_OPTIONS` may load a package of the project, and `TMOUT` ends a shell's `read`.
 */
const needed = /^(?:PATH|HOME|(?:DY)?LD_(?:LIBRARY|ORIGIN)_PATH|NODE_EXTRA_CA_CERTS|(?:QUORATE|XDG|SSL_CERT|NODE_TLS|NODE_USE)_.*)$/;
const trustOptions = /--use-(?:openssl|system)-ca\b/g;

function ownEnvironment(): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(([name]) => needed.test(name));
  return { ...Object.fromEntries(kept), NODE_OPTIONS: process.env['NODE_OPTIONS']?.match(trustOptions)?.join(' ') };
}

/** They are no arguments, or a person who kills the worker by a pattern of its command line would hit these too. */
const paths = (): NodeJS.ProcessEnv => ({
  NODE: process.execPath,
  REAPER: fileURLToPath(new URL('./reaper.js', import.meta.url)),
  KEEPER: new URL('./deadline-keeper.js', import.meta.url).href,
});

/** A program of the watchdog, in a session of its own. It prints a line when it is ready, and ends with its input. */
class WatchdogProgram {
  /** Resolves with the reason if the program has ended before it was ready. */
  readonly failure: Promise<string | undefined>;
  readonly #child: ChildProcess;

  constructor(script: string, onGone: (wasReady: boolean) => void) {
    const env = { ...ownEnvironment(), ...paths() };
    const child = spawn('/bin/sh', ['-c', script], { cwd: '/', env, detached: true, stdio: ['pipe', 'pipe', 'ignore', 2] });
    this.#child = child;
    child.stdin?.on('error', () => {});
    this.failure = new Promise((resolve) => {
      child.once('error', ({ message }) => resolve(message));
      child.once('close', (code, signal) => resolve(`its process has ended with ${signal ?? `exit code ${code}`}`));
      child.stdout?.once('data', () => {
        child.stdout?.destroy();
        child.unref();
        resolve(undefined);
      });
    });
    child.once('close', () => void this.failure.then((why) => onGone(why === undefined)));
  }

  tell(line: string): void {
    this.#child.stdin?.write(`${line}\n`);
  }

  end(): void {
    this.#child.stdin?.end();
  }
}

const keeperScript = `${marking(watchdogMark)}; exec "$NODE" -e 'import(process.env.KEEPER)'`;

/**
 * Ends the commands of this process if it is killed and can't do so itself. Otherwise they would go on while other
 * agents run the same tasks. A shell holds the other end of a pipe, which ends with this process.
 *
 * With a deadline it also ends them if this process is frozen. A second process keeps that time. Both name on this
 * process's stderr what they end. If one of them is killed, another takes its place.
 */
class Watchdog {
  readonly #families = new Set<ProcessFamily>();
  #shell: WatchdogProgram | undefined;
  #notice = '';
  #keeper: WatchdogProgram | undefined;
  /** The deadline of a lock, on the machine's monotonic clock, which all its processes share. */
  #deadlineMs: number | undefined;
  /** The deadlines of the commands of tasks, on the same clock. */
  readonly #leaseDeadlinesMs = new Map<ProcessFamily, number>();

  /**
   * Resolves once its programs have shown that they run here. Until the first deadline, a keeper runs only for this
   * proof: it needs all that the reaper needs to kill.
   *
   * @throws SetupError if one of them doesn't start.
   */
  async prove(): Promise<void> {
    this.#tell();
    const keeper = this.#keeper ?? new WatchdogProgram(keeperScript, () => {});
    if (keeper !== this.#keeper) keeper.end();
    const why = (await Promise.all([this.#shell?.failure, keeper.failure])).find((each) => each !== undefined);
    if (why !== undefined)
      throw new SetupError(
        `no command begins, because the watchdog that would end it doesn't start: ${why}`,
        'it needs /bin/sh, room for two more processes, and an installation of quorate that runs without NODE_OPTIONS',
      );
  }

  /** Sets what the cluster is told once the commands have ended. Undefined: nothing. */
  setNotice(notice: CrashNotice | undefined): void {
    this.#notice = notice === undefined ? '' : Buffer.from(JSON.stringify(notice)).toString('base64');
    if (this.#shell !== undefined) this.#shell.tell(`!${this.#notice}`);
    else if (notice !== undefined) this.#tell();
  }

  /** Kills the commands in this time, unless it is called again before. */
  setDeadline(inMs: number): void {
    this.#deadlineMs = machineMs() + Math.floor(inMs);
    this.#tellKeeper();
  }

  /** Kills a task's command in this time, unless it is called again before. A pause of the machine doesn't count. */
  setLeaseDeadline(family: ProcessFamily, inMs: number): void {
    this.#leaseDeadlinesMs.set(family, machineMs() + Math.floor(inMs));
    this.#tellKeeper();
  }

  get isOverdue(): boolean {
    return machineMs() >= (this.#deadlineMs ?? Infinity);
  }

  watch(family: ProcessFamily): void {
    this.#families.add(family);
    this.#tell();
    if (this.#deadlineMs !== undefined) this.#tellKeeper();
  }

  forget(family: ProcessFamily): void {
    this.#families.delete(family);
    this.#tell();
    if (this.#leaseDeadlinesMs.delete(family) || this.#deadlineMs !== undefined) this.#tellKeeper();
  }

  #tell(): void {
    this.#shell ??= this.#startShell();
    this.#shell.tell([...this.#families].join(' '));
  }

  #tellKeeper(): void {
    this.#keeper ??= new WatchdogProgram(keeperScript, (wasReady) => {
      this.#keeper = undefined;
      if (wasReady) this.#tellKeeper();
    });
    const ofLock =
      this.#deadlineMs === undefined ? [] : Array.from(this.#families, (family) => `lock@${this.#deadlineMs}@${family.toString()}`);
    const ofTasks = Array.from(this.#leaseDeadlinesMs, ([family, atMs]) => `lease@${atMs}@${family.toString()}`);
    this.#keeper.tell([...ofLock, ...ofTasks].join(' '));
  }

  #startShell(): WatchdogProgram {
    const shell = new WatchdogProgram(shellScript, (wasReady) => {
      this.#shell = undefined;
      if (wasReady) this.#tell();
    });
    shell.tell(`!${this.#notice}`);
    return shell;
  }
}

const machineMs = (): number => Number(process.hrtime.bigint() / 1_000_000n);

export const watchdog = new Watchdog();
