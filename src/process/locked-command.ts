import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { Writable } from 'node:stream';
import type { Environment } from '../core/environment.ts';
import { GroupSignals } from './group-signals.ts';
import { type Launch, launchScript, waitingScript } from './launch-script.ts';
import { newMark, ProcessFamily } from './process-family.ts';
import { factsOf, listProcesses } from './process-list.ts';
import { SetupError } from './setup-error.ts';
import { watchdog } from './watchdog.ts';

/** The signals of which `flock` would die, as far as Node.js can catch them, and doesn't need them itself. */
export const passedSignals: readonly NodeJS.Signals[] = [
  'SIGHUP',
  'SIGINT',
  'SIGQUIT',
  'SIGTERM',
  'SIGUSR1',
  'SIGUSR2',
  'SIGALRM',
  'SIGVTALRM',
  'SIGABRT',
  'SIGXCPU',
  ...(process.platform === 'linux' ? (['SIGIO', 'SIGPWR'] as const) : []),
];

/** `npx` and `timeout` repeat a SIGINT or SIGTERM that the whole group gets. Within this time, both count as one. */
const echoMs = 300;

/** A shell can name only these descriptors. */
const gates = [3, 4, 5, 6, 7, 8, 9];

export interface LockedCommandOptions {
  readonly command: readonly string[];
  readonly env: Environment;
  /** The descriptors above 2 that the command gets. */
  readonly descriptors: readonly number[];
  readonly ignoresHangup: boolean;
  /** After an exit of the command's own, its descendants stay. */
  readonly leavesRunning: boolean;
  /** Prints one line for people. */
  readonly note: (line: string) => void;
}

type Phase =
  | { readonly is: 'preparing' }
  /** A signal has arrived before the command began. */
  | { readonly is: 'cancelled'; readonly by: NodeJS.Signals }
  | { readonly is: 'running'; readonly child: ChildProcess; readonly family: ProcessFamily; readonly group: GroupSignals };

/**
 * Runs a command as `flock` does: in this process's session and group, with its descriptors and its terminal. Unlike
 * `flock`, it passes signals on, and ends the command's descendants.
 */
export class LockedCommand {
  readonly #options: LockedCommandOptions;
  #phase: Phase = { is: 'preparing' };
  /** When SIGINT and SIGTERM last arrived. */
  readonly #stopsMs = new Map<NodeJS.Signals, number>();
  /** Set once this process has begun to end the command. */
  #ending: { readonly why: string; readonly done: Promise<void> } | undefined;

  constructor(options: LockedCommandOptions) {
    this.#options = options;
  }

  /**
   * Resolves when the command and its descendants have ended, with its exit code as a shell reports it. At `lost` they
   * get SIGTERM, and then SIGKILL.
   *
   * @throws SetupError if the command could not be ended, and so doesn't begin.
   */
  async run(lost: AbortSignal): Promise<number> {
    const group = new GroupSignals(passedSignals);
    try {
      const [processes] = await Promise.all([listProcesses(), watchdog.prove(), group.ready()]);
      if (processes === undefined)
        throw new SetupError("the command doesn't begin, because its processes could not be found", 'mount /proc, or install ps');
      return await this.#supervise(group, lost);
    } finally {
      group.close();
    }
  }

  /** Takes a signal that this process has got. The command gets it once. A second SIGTERM kills the command. */
  async onSignal(signal: NodeJS.Signals): Promise<void> {
    if (this.#phase.is === 'preparing') this.#phase = { is: 'cancelled', by: signal };
    if (this.#phase.is !== 'running') return;
    const { child, family, group } = this.#phase;
    const sinceMs = performance.now() - (this.#stopsMs.get(signal) ?? -Infinity);
    if (signal === 'SIGINT' || signal === 'SIGTERM') this.#stopsMs.set(signal, performance.now());
    // A command such as `timeout` makes a group of its own.
    const hasGotIt = (await group.hasGot(signal)) && factsOf(family.leader)?.group === factsOf(process.pid)?.group;
    if (sinceMs < echoMs) return;
    if (signal === 'SIGTERM' && sinceMs < Infinity) this.#ending = { why: 'a second SIGTERM has arrived', done: family.kill() };
    else if (!hasGotIt) child.kill(signal);
  }

  async #supervise(group: GroupSignals, lost: AbortSignal): Promise<number> {
    const { leavesRunning, note } = this.#options;
    const { child, family, exit, begin } = await this.#spawn();
    const terminate = (): void => {
      this.#ending ??= { why: 'the lock is lost', done: family.terminate() };
    };
    watchdog.watch(family);
    // This process may have been frozen, or told to stop, since it got the lock.
    const refusal = this.#phase.is === 'cancelled' ? this.#phase.by : lost.aborted || watchdog.isOverdue ? 'SIGKILL' : undefined;
    this.#phase = { is: 'running', child, family, group };
    lost.addEventListener('abort', terminate);
    begin(refusal === undefined);
    const end = await exit;
    if (!leavesRunning || typeof end !== 'number' || lost.aborted || this.#ending !== undefined) {
      await (this.#ending?.done ?? family.terminate());
      while (await family.isAlive()) await family.kill();
    }
    lost.removeEventListener('abort', terminate);
    watchdog.forget(family);
    const leftBehind = `left running by the command${typeof end === 'number' ? '; --leave-running keeps such processes' : ''}`;
    for (const line of family.endings(this.#ending?.why ?? leftBehind)) note(line);
    const outcome = refusal ?? end;
    return typeof outcome === 'number' ? outcome : 128 + constants.signals[outcome];
  }

  /** Starts the shell that becomes the command at `begin(true)`, and ends at `begin(false)`. */
  async #spawn(): Promise<Spawned> {
    const { command, env, descriptors, ignoresHangup } = this.#options;
    const gate = gates.find((fd) => !descriptors.includes(fd));
    if (gate === undefined)
      throw new SetupError('the descriptors 3 to 9 are all in use, and the start of the command needs one', 'close one');
    const launch: Launch = { command, env, mark: newMark(), gate, ignoresHangup };
    const stdio = Array.from({ length: Math.max(gate, ...descriptors) + 1 }, (_, fd) => {
      if (fd === gate) return 'pipe';
      return fd <= 2 || descriptors.includes(fd) ? fd : 'ignore';
    });
    const child = spawn('/bin/sh', ['-c', waitingScript(launch)], { env: {}, stdio });
    const exit = new Promise<number | NodeJS.Signals>((resolve) =>
      child.once('exit', (code, signal) => resolve(code ?? signal ?? 'SIGKILL')),
    );
    await once(child, 'spawn');
    const script = child.stdio[gate];
    if (child.pid === undefined || !(script instanceof Writable)) throw new Error('the shell has started without a process or its pipe');
    const begin = (isWanted: boolean): void => void script.on('error', () => {}).end(isWanted ? launchScript(launch) : '');
    return { child, family: new ProcessFamily(child.pid, launch.mark, 'shared'), exit, begin };
  }
}

interface Spawned {
  readonly child: ChildProcess;
  readonly family: ProcessFamily;
  /** The exit code, or the signal that has ended the command. */
  readonly exit: Promise<number | NodeJS.Signals>;
  readonly begin: (isWanted: boolean) => void;
}
