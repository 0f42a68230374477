import { isUtf8 } from 'node:buffer';
import { type ChildProcess, spawn } from 'node:child_process';
import type { Writable } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';
import { setTimeout as pause } from 'node:timers/promises';
import { FatalTaskError } from '../../../src/client/index.ts';
import { maxResultLength } from '../../../src/state/bounds.ts';
import { jsonOrText } from '../../cli/payload.ts';
import type { Environment } from '../../cli/settings.ts';
import { groupsOf, signalSession } from './process-groups.ts';

export interface SubprocessOptions {
  /** A shell command, or a program with its arguments, which no shell reads. */
  readonly command: string | readonly string[];
  readonly stdin: string;
  readonly env: Environment;
  /** Bytes to keep of the end of stdout (default 64 KiB). */
  readonly maxStdoutBytes?: number;
  /** Called with the text as it arrives. */
  readonly onStdout?: (text: string) => void;
  readonly onStderr?: (text: string) => void;
}

export interface SubprocessResult {
  /** 0 is success. Undefined if a signal ended the command or it couldn't start. */
  readonly exitCode: number | undefined;
  /** The end of it. */
  readonly stdout: string;
  /** Length of the whole output. */
  readonly stdoutBytes: number;
  /** False if `stdout` lacks bytes that are not UTF-8. */
  readonly isText: boolean;
  /** The end of it. */
  readonly stderr: string;
  /** Processes that the command left behind kept its output open, and what they still print is lost. */
  readonly isCut: boolean;
}

/** Bytes of stderr that go into the log of the cluster. */
const maxStderrBytes = 2_048;
/** Time between SIGTERM and SIGKILL, and between the end of the command and that of its output. */
const graceMs = 2_000;
/** Time between two looks at processes that got SIGTERM. */
const lookMs = 50;

/**
 * Reads `+ GROUP` and `- GROUP` for each command that begins or ends. At the end of its input, kills those left, and
 * the other groups of their sessions.
 */
const watchdogScript = `groups=
while read -r sign group; do
  left=
  for each in $groups; do [ "$each" = "$group" ] || left="$left $each"; done
  groups=$left
  [ "$sign" = - ] || groups="$groups $group"
done
for group in $groups; do kill -9 "-$group"; done
[ -n "$groups" ] && read -r self rest </proc/self/stat && [ "$self" = $$ ] || exit
for file in /proc/[0-9]*/stat; do
  read -r stat <"$file" || continue
  set -- \${stat##*) }
  case "$groups " in *" $4 "*) kill -9 "-$3" ;; esac
done`;

/**
 * Ends the commands of this process if it is killed and can't do so itself. Otherwise they would go on while other
 * agents run the same tasks. A shell holds the other end of a pipe, which ends with this process.
 */
class Watchdog {
  #input: Writable | null = null;

  note(sign: '+' | '-', group: number | undefined): void {
    if (group !== undefined) (this.#input ??= this.#start())?.write(`${sign} ${group}\n`);
  }

  #start(): Writable | null {
    const shell: ChildProcess = spawn('sh', ['-c', watchdogScript], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] });
    // If the shell can't start, the commands run without it, and the next one tries again.
    shell.on('error', () => {}).unref();
    shell.stdin?.on('error', () => {});
    return shell.stdin;
  }
}

const watchdog = new Watchdog();

/**
 * Runs a shell command in its own session, so that killing it also ends its children. Until `gone` has resolved, none
 * of them outlives this process.
 */
export class Subprocess {
  readonly #child: ChildProcess;
  readonly result: Promise<SubprocessResult>;
  #ending: Promise<void> | undefined;

  constructor({ command, stdin, env, maxStdoutBytes = 65_536, onStdout, onStderr }: SubprocessOptions) {
    const [program = '', ...args] = typeof command === 'string' ? ['sh', '-c', command] : command;
    this.#child = spawn(program, args, { detached: true, stdio: ['pipe', 'pipe', 'pipe'], env: { ...env } });
    watchdog.note('+', this.#child.pid);
    for (const [stream, onText] of [
      [this.#child.stdout, onStdout],
      [this.#child.stderr, onStderr],
    ] as const) {
      // A chunk may end within a character.
      const decoder = new StringDecoder();
      stream?.on('data', (chunk: Buffer) => onText?.(decoder.write(chunk)));
    }
    this.result = this.#run(stdin, maxStdoutBytes);
  }

  #run(stdin: string, maxStdoutBytes: number): Promise<SubprocessResult> {
    const child = this.#child;
    const stdout: Buffer[] = [];
    let [stdoutBytes, keptBytes] = [0, 0];
    let stderr = Buffer.alloc(0);
    child.stdout?.on('data', (chunk: Buffer) => {
      stdoutBytes += chunk.length;
      keptBytes += chunk.length;
      stdout.push(chunk);
      for (let [first] = stdout; first !== undefined && keptBytes - first.length >= maxStdoutBytes; [first] = stdout) {
        keptBytes -= first.length;
        stdout.shift();
      }
    });
    child.stderr?.on('data', (chunk: Buffer) => {
      stderr = Buffer.concat([stderr, chunk]).subarray(-maxStderrBytes);
    });
    // A command that doesn't read stdin may close it early.
    child.stdin?.on('error', () => {});
    child.stdin?.end(stdin);
    let isCut = false;
    child.once('exit', () => {
      // A process that the command left in the background may keep the output open without end.
      const cut = setTimeout(() => {
        isCut = true;
        child.stdout?.destroy();
        child.stderr?.destroy();
      }, graceMs);
      child.once('close', () => clearTimeout(cut));
    });
    return new Promise((resolve) => {
      const end = (exitCode: number | undefined, error?: Error): void => {
        const bytes = Buffer.concat(stdout);
        resolve({
          exitCode,
          stdout: bytes.toString('utf8').trim(),
          isText: isUtf8(bytes),
          stdoutBytes,
          stderr: error?.message ?? stderr.toString('utf8').trim(),
          isCut,
        });
      };
      child.once('error', (error) => end(undefined, error));
      child.once('close', (code) => end(code ?? undefined));
    });
  }

  /** Sends SIGTERM to the command and its children, and SIGKILL after 2 s. */
  kill(): void {
    if (this.#child.pid !== undefined) this.#ending ??= endSession(this.#child.pid);
  }

  /** Sends SIGKILL to the command and its children at once. */
  killNow(): void {
    if (this.#child.pid !== undefined) void signalSession(this.#child.pid, 'SIGKILL');
  }

  /** Resolves when the command has ended and, after `kill`, its children too. Otherwise they are left to run. */
  async gone(): Promise<void> {
    await this.result;
    await this.#ending;
    watchdog.note('-', this.#child.pid);
  }
}

async function endSession(leader: number): Promise<void> {
  const endMs = performance.now() + graceMs;
  let runs = await signalSession(leader, 'SIGTERM');
  while (runs && performance.now() < endMs) {
    await pause(lookMs);
    runs = (await groupsOf(leader)).length > 0;
  }
  await signalSession(leader, 'SIGKILL');
}

/** Result if a command's output is too long: `all` fails the task, `tail` keeps the end. */
export const resultKinds = ['all', 'tail'] as const;
export type ResultKind = (typeof resultKinds)[number];

/** Limit of the output that is kept. Longer output can't fit, because a character has at most three bytes. */
export const maxOutputBytes = 3 * maxResultLength;

export type Output = Pick<SubprocessResult, 'stdout' | 'stdoutBytes' | 'isText'>;

/** The command of one attempt, and how its output is read. */
export interface Job extends Pick<SubprocessOptions, 'command' | 'stdin'> {
  /** Aborts if the command is to be killed. */
  readonly stop?: AbortSignal;
  onStdout(text: string): void;
  /** The text that becomes the result. @throws Error if the attempt has failed. */
  outputOf(ended: SubprocessResult): Output;
}

/**
 * Converts the output of a command to the result of a task: JSON if it is valid JSON, else text. A tail is always text.
 *
 * @throws FatalTaskError if the output is too long or no text. A retry would print the same again.
 */
export function resultOf({ stdout, stdoutBytes, isText }: Output, kind: ResultKind): unknown {
  const result = stdout === '' ? null : jsonOrText(stdout);
  const length = Math.max(JSON.stringify(result).length, stdoutBytes > maxOutputBytes ? stdoutBytes : 0);
  if (length <= maxResultLength) {
    if (isText || kind === 'tail') return result;
    throw new FatalTaskError('the output is not text in UTF-8. Encode it, for example with base64, or run the agent with --result tail');
  }
  if (kind === 'tail') return tailOf(stdout);
  const detail = `the result is ${Math.ceil(length / 1024)} KiB; the limit is ${maxResultLength / 1024} KiB of JSON`;
  throw new FatalTaskError(`${detail}. Print less, or run the agent with --result tail`);
}

/** Returns the longest end of a text whose JSON fits. */
function tailOf(text: string): string {
  let tail = text;
  for (let excess = 1; excess > 0; ) {
    excess = JSON.stringify(tail).length - maxResultLength;
    // A character has up to six characters in JSON, so a sixth of the excess never cuts too much.
    if (excess > 0) tail = tail.slice(Math.ceil(excess / 6));
  }
  // Doesn't begin with half of a surrogate pair.
  return /^[\uDC00-\uDFFF]/.test(tail) ? tail.slice(1) : tail;
}
