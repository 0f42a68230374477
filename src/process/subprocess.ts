import { type ChildProcess, spawn } from 'node:child_process';
import type { Readable } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';
import type { LeaseWatch } from '../client/worker/handler-call.ts';
import type { Environment } from '../core/environment.ts';
import { newMark, ProcessFamily, withMark } from './process-family.ts';
import { recentForkCount } from './process-list.ts';
import type { SecretFilter, SecretValues } from './secret-values.ts';
import { timeLimits } from './time-limits.ts';
import { watchdog } from './watchdog.ts';

export interface SubprocessOptions {
  /** A shell command, or a program with its arguments, which no shell interprets. */
  readonly command: string | readonly string[];
  readonly stdin: string;
  readonly env: Environment;
  readonly cwd?: string;
  /** They are masked in stderr, and in the text of `onStdout`. The result has stdout as it was printed. */
  readonly secrets?: SecretValues;
  /** The lease under which it runs. If this process is frozen, the watchdog kills the command at the deadline. */
  readonly lease?: LeaseWatch | undefined;
  /** Called before the command begins. If it throws, the command never does. */
  readonly onStart?: ((family: ProcessFamily) => void) | undefined;
  /** Called when the command itself has ended. Its descendants may keep its output open for longer. */
  readonly onExit?: () => void;
  /** Called with the text as it arrives. */
  readonly onStdout?: ((text: string) => void) | undefined;
  readonly onStderr?: (text: string) => void;
}

/** The end of what a command has printed. */
export interface Printed {
  readonly bytes: Buffer;
  /** Length of all that came before. */
  readonly droppedBytes: number;
}

export interface SubprocessResult {
  /** Its exit code, or the signal that ended it. */
  readonly exit: number | NodeJS.Signals;
  readonly stdout: Printed;
  readonly stderr: Printed;
  /** Processes that the command left behind kept its output open, and what they still print is lost. */
  readonly isCut: boolean;
}

/** Limit of the output that is kept in memory. */
const maxStdoutBytes = 8 * 1024 * 1024;
/** Bytes of stderr that go into the log of the cluster. */
const maxStderrBytes = 2_048;
/** Time between the end of the command and that of its output. */
const cutMs = 2_000;

/** Runs a command in its own session. Until `gone` has resolved, none of its descendants outlives this process. */
export class Subprocess {
  /** Rejects if the command can't start. */
  readonly result: Promise<SubprocessResult>;
  readonly #stderr = new Tail(maxStderrBytes);
  #family: ProcessFamily | undefined;
  #ending: Promise<void> | undefined;
  #unwatchLease: (() => void) | undefined;
  /** The deadline of its lease, or the first one that has passed. */
  #deadlineMs: number | undefined;

  constructor(options: SubprocessOptions) {
    this.result = this.#run(options);
  }

  async #run({
    command,
    stdin,
    env,
    cwd,
    secrets,
    lease,
    onStart,
    onExit,
    onStdout,
    onStderr,
  }: SubprocessOptions): Promise<SubprocessResult> {
    const mark = newMark();
    const [program = '', ...args] = withMark(mark, command);
    const forksBefore = recentForkCount();
    const child: ChildProcess = spawn(program, args, { cwd, detached: true, env: { ...env } });
    if (child.pid !== undefined) {
      const family = new ProcessFamily(child.pid, mark, 'own', forksBefore);
      try {
        onStart?.(family);
      } catch (error) {
        child.kill('SIGKILL');
        throw error;
      }
      watchdog.watch((this.#family = family));
      this.#unwatchLease = lease?.((leftMs) => {
        if (!this.wasOverdue) this.#deadlineMs = performance.now() + leftMs;
        watchdog.setLeaseDeadline(family, leftMs);
      });
    }
    const stdout = new Tail(maxStdoutBytes);
    const stderr = this.#stderr;
    child.stdout?.on('data', (chunk: Buffer) => stdout.add(chunk));
    const flushStdout = onStdout && follow(child.stdout, secrets?.filter(), (_, text) => onStdout(text));
    const flushStderr = follow(child.stderr, secrets?.filter(), (bytes, text) => {
      stderr.add(bytes);
      onStderr?.(text);
    });
    // A command that doesn't read stdin may close it early.
    child.stdin?.on('error', () => {});
    child.stdin?.end(`\n${stdin}`);
    let isCut = false;
    child.once('exit', () => {
      onExit?.();
      // A process that the command left in the background may keep the output open without end.
      const cancel = timeLimits.after(cutMs, () => {
        isCut = true;
        child.stdout?.destroy();
        child.stderr?.destroy();
      });
      child.once('close', cancel);
    });
    return await new Promise((resolve, reject) => {
      child.once('error', reject);
      child.once('close', (code, signal) => {
        flushStdout?.();
        flushStderr();
        resolve({ exit: signal ?? code ?? 1, stdout: stdout.read(), stderr: stderr.read(), isCut });
      });
    });
  }

  /** Whether a deadline of its lease has passed, so that the watchdog may have killed it. */
  get wasOverdue(): boolean {
    return this.#deadlineMs !== undefined && performance.now() >= this.#deadlineMs;
  }

  /** The end of its stderr so far. */
  get stderr(): Printed {
    return this.#stderr.read();
  }

  /** Sends SIGTERM to the command and its descendants, and SIGKILL after 2 s. `first` comes before both. */
  kill(first?: NodeJS.Signals): void {
    this.#ending ??= first === undefined ? this.#family?.terminate() : this.#family?.interrupt(first);
  }

  /** Sends SIGKILL to the command and its descendants at once. */
  killNow(): void {
    this.#ending = this.#family?.kill();
  }

  /** Resolves when the command has ended and, after a kill, its descendants too. Otherwise they are left to run. */
  async gone(): Promise<void> {
    if (this.#family === undefined) return;
    await this.result;
    await this.#ending;
    this.#unwatchLease?.();
    watchdog.forget(this.#family);
    this.#family = undefined;
  }
}

/** Passes on the masked chunks of a stream. Returns a function that passes on the bytes which the filter holds back. */
function follow(stream: Readable | null, filter: SecretFilter | undefined, onChunk: (bytes: Buffer, text: string) => void): () => void {
  // A chunk may end within a character.
  const decoder = new StringDecoder();
  const pass = (bytes: Buffer): void => onChunk(bytes, decoder.write(bytes));
  stream?.on('data', (chunk: Buffer) => pass(filter?.write(chunk) ?? chunk));
  return () => {
    const rest = filter?.end();
    if (rest !== undefined && rest.length > 0) pass(rest);
  };
}

/** The last bytes of a stream. */
class Tail {
  readonly #maxBytes: number;
  #chunks: Buffer[] = [];
  #totalBytes = 0;
  #droppedBytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  add(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#totalBytes += chunk.length;
    if (this.#totalBytes - this.#droppedBytes > 2 * this.#maxBytes) this.read();
  }

  read(): Printed {
    let bytes = Buffer.concat(this.#chunks).subarray(-this.#maxBytes);
    // Skips the continuation bytes of a character that was cut.
    if (bytes.length < this.#totalBytes) bytes = bytes.subarray(bytes.findIndex((byte, at) => at === 3 || byte >> 6 !== 0b10));
    this.#chunks = [bytes];
    this.#droppedBytes = this.#totalBytes - bytes.length;
    return { bytes, droppedBytes: this.#droppedBytes };
  }
}
