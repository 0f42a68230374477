import type { Environment } from '../../src/core/environment.ts';

/** Access of a command to its process. `main.ts` creates the real one; tests create their own. */
export interface Context {
  readonly env: Environment;
  /** The working directory. A command without one is in no git repository. */
  readonly folder?: string;
  /** Path of the script that starts daemons. */
  readonly executable: string;
  /** Aborted by the first SIGINT or SIGTERM; its reason is the signal's name. */
  readonly interrupt: AbortSignal;
  /**
   * Gives the command this much more time to end after `interrupt`. Returns a signal that a second SIGINT or SIGTERM
   * aborts, or SIGHUP; then only a moment is left.
   */
  readonly stopSlowly: (graceMs: number) => AbortSignal;
  /**
   * Gives these signals to the listener from now on, in place of `interrupt`. If SIGINT leads to the exit code 130, the
   * process ends by that signal, because only then does a shell stop its script.
   */
  readonly catchSignals: (signals: readonly NodeJS.Signals[], listener: (signal: NodeJS.Signals) => void) => void;
  /** Runs a job that blocks the event loop, so that `interrupt` can't abort: a signal ends the process immediately. */
  readonly blocking: <T>(job: () => T) => T;
  readonly stdinIsTerminal: boolean;
  readonly stdoutIsTerminal: boolean;
  readonly stderrIsTerminal: boolean;
  /** Stdin is no terminal, and stdout and stderr go to files, as under `nohup`. */
  readonly isRedirected: boolean;
  /** Writes to stdout as given. */
  readonly out: (text: string) => void;
  readonly outBytes: (bytes: Uint8Array) => void;
  /** Resolves when the reader of stdout has caught up, so that long output doesn't pile up in memory. */
  readonly drained: () => Promise<void>;
  /** Writes to stderr as given. */
  readonly err: (text: string) => void;
  /** The encoding that `--encoding` names for the user's files and stdin. */
  readonly encoding: () => string | undefined;
  /** Reads stdin to its end. @throws CliError as soon as it passes the limit. */
  readonly readStdin: (maxBytes: number) => Promise<Buffer | string>;
  /** The bytes of stdin, however many. */
  readonly stdinPieces: () => AsyncIterable<Buffer>;
  /** Reads one line of stdin; empty at its end. */
  readonly readLine: () => Promise<string>;
  /** Calls back with each piece of stdin. */
  readonly onStdinText: (callback: (text: string) => void) => void;
  /** Calls back at once with each key, also with Ctrl-C, until the returned function is called. */
  readonly onKey: (callback: (text: string) => void) => () => void;
  /** Calls back when stdin ends. */
  readonly onStdinEnd: (callback: () => void) => void;
}

/** The context of a command without environment variables, terminal and stdin. */
export const bareContext = (parts: Pick<Context, 'out' | 'err'> & Partial<Context>): Context => ({
  env: {},
  executable: '',
  interrupt: new AbortController().signal,
  stopSlowly: () => new AbortController().signal,
  catchSignals: () => {},
  blocking: (job) => job(),
  stdinIsTerminal: false,
  stdoutIsTerminal: false,
  stderrIsTerminal: false,
  isRedirected: false,
  encoding: () => undefined,
  readStdin: () => Promise.resolve(''),
  async *stdinPieces() {
    yield Buffer.from((await parts.readStdin?.(Infinity)) ?? '');
  },
  drained: () => Promise.resolve(),
  readLine: () => Promise.resolve(''),
  onStdinText: () => {},
  onKey: () => () => {},
  outBytes: (bytes) => parts.out(new TextDecoder().decode(bytes)),
  onStdinEnd: () => {},
  ...parts,
});
