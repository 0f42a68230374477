import { once } from 'node:events';
import { fstatSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { addAbortSignal } from 'node:stream';
import { isatty } from 'node:tty';
import type { Command } from 'commander';
import { afterAwake } from '../../src/core/awake-timer.ts';
import { codeOf } from '../../src/core/errors.ts';
import { backgroundTime } from '../../src/core/system-time.ts';
import { factsOf } from '../../src/process/process-list.ts';
import type { Context } from './context.ts';
import { exitCodes, interrupted, usageError } from './errors.ts';
import { limitOwnLog } from './log-limit.ts';
import { reportFailure } from './report.ts';
import { inSources } from './stack-traces.ts';
import { bytesWithin } from './user-file.ts';

// The only file that handles signals and ends the process.

const interrupt = new AbortController();

/** Ends the process if it doesn't stop by itself. Slightly longer than the time limit for that. */
const lastResortMs = 12_000;

/** After a second signal, the time that calls to the file system have left. */
const lastCallsMs = 500;

/** Under `npx`, one Ctrl-C may arrive twice within this time: from the terminal, and passed on by npm. */
const echoMs = 300;
let signalledMs = -Infinity;

const signals = ['SIGINT', 'SIGTERM'] as const;

/** Set by a command that has work to finish or to give back. */
let slowStop: { readonly graceMs: number; readonly hurry: AbortController } | undefined;
/** After a second signal, the time in which it can give the work back. */
const hurryMs = 1000;

function onSignal(signal: NodeJS.Signals): void {
  if (performance.now() - signalledMs < echoMs) return;
  if (interrupt.signal.aborted) return hurry(signal);
  interrupt.abort(signal);
  signalledMs = performance.now();
  afterAwake(backgroundTime, lastResortMs + (slowStop?.graceMs ?? 0), kill);
}

function hurry(signal: NodeJS.Signals): void {
  if (slowStop === undefined) return exitNow();
  slowStop.hurry.abort(signal);
  interrupt.abort(signal);
  setTimeout(exitNow, hurryMs);
}

/** Ends the process as soon as it doesn't wait for the disk. */
function exitNow(): void {
  for (const each of signals) process.off(each, onSignal);
  // After its listeners, `process.exit` waits for the calls that `waitsForDisk` can't see. SIGINT doesn't
  // wait, and a shell reports the same exit code for it.
  process.once('exit', () => process.kill(process.pid, 'SIGINT'));
  setTimeout(kill, lastCallsMs);
  exit(exitCodes.interrupted);
}

/** Node.js lists neither the calls to LevelDB, nor `readFile` and `writeFile`. */
const waitsForDisk = (): boolean => process.getActiveResourcesInfo().some((name) => name.startsWith('FSReq'));

/** `process.exit` waits for each call to the file system and to LevelDB, and so forever if a disk hangs. */
function kill(): void {
  process.kill(process.pid, 'SIGKILL');
  // Process 1 of a container can't kill itself.
  process.exit(exitCodes.error);
}

const diskLookMs = 20;

/** After a signal it waits for the disk before `process.exit`, so that the last resort can still end the process. */
function exit(code: number): void {
  if (interrupt.signal.aborted && waitsForDisk()) setTimeout(() => exit(code), diskLookMs);
  else process.exit(code);
}

for (const signal of signals) process.on(signal, onSignal);

/** Rejects at the first signal, to end a wait for input. */
const stopped = new Promise<never>((_resolve, reject) => {
  interrupt.signal.addEventListener('abort', () => reject(interrupted()));
});
stopped.catch(() => {});

// A closed pipe, as in `quorate … | head`, isn't an error. If the command has ended, its own exit code counts.
process.stdout.on('error', (error) => process.exit(codeOf(error) === 'EPIPE' ? process.exitCode : exitCodes.error));
// Remarks may be lost, but not work: Ctrl-C ends a worker's `tee` at once, while its tasks finish.
process.stderr.on('error', () => {});

/** Whether a person or a program reads this descriptor as it is written. */
const isWatched = (fd: number): boolean => fstatSync(fd).isFIFO() || fstatSync(fd).isSocket() || isatty(fd);

/** Writes synchronously to files, so that a full disk is an error. Node's stream for files ignores short writes. */
const writeOut: (text: string | Uint8Array) => void = isWatched(1)
  ? (text) => process.stdout.write(text)
  : (text) => writeFileSync(1, text);

async function readAll(maxBytes: number): Promise<Buffer> {
  if (process.stdin.readableEnded) throw usageError('- is given twice, but stdin has only one value', 'name a file with @');
  return await bytesWithin(process.stdin, 'stdin', maxBytes);
}

const readLine = (): Promise<string> =>
  new Promise((resolve) => {
    const lines = createInterface({ input: process.stdin });
    lines.once('line', (line) => {
      resolve(line);
      lines.close();
    });
    lines.once('close', () => resolve(''));
  });

/** A job in the background is stopped when it touches the terminal. */
const isInBackground = (): boolean => factsOf(process.pid)?.isInBackground === true;

const betweenJobsMs = 50;
let listening: NodeJS.Timeout | undefined;

const context: Context = {
  env: process.env,
  folder: '.',
  executable: process.argv[1] ?? '',
  interrupt: interrupt.signal,
  stopSlowly: (graceMs) => {
    slowStop = { graceMs, hurry: new AbortController() };
    // Node.js undoes what `nohup` does to the signal, so that shows only in where input and output go.
    process.on('SIGHUP', context.isRedirected ? () => {} : hurry);
    return slowStop.hurry.signal;
  },
  catchSignals: (caught, listener) => {
    for (const signal of caught) process.on(signal, listener).off(signal, onSignal);
    process.once('SIGINT', () =>
      process.once('exit', (code) => {
        if (code === exitCodes.interrupted) process.off('SIGINT', listener).kill(process.pid, 'SIGINT');
      }),
    );
  },
  blocking: (job) => {
    clearTimeout(listening);
    for (const signal of signals) process.off(signal, onSignal);
    try {
      return job();
    } finally {
      // Not between two jobs: a signal that is caught there is lost when the next one removes the listener.
      listening = setTimeout(() => {
        for (const signal of signals) process.on(signal, onSignal);
      }, betweenJobsMs).unref();
    }
  },
  stdinIsTerminal: isatty(0),
  stdoutIsTerminal: process.stdout.isTTY,
  stderrIsTerminal: process.stderr.isTTY,
  isRedirected: !isatty(0) && !isWatched(1) && !isWatched(2),
  out: writeOut,
  outBytes: writeOut,
  err: (text) => void process.stderr.write(text),
  encoding: () => undefined,
  readStdin: (maxBytes) => Promise.race([stopped, readAll(maxBytes)]),
  stdinPieces: () => addAbortSignal(interrupt.signal, process.stdin),
  drained: async () => {
    if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain', { signal: interrupt.signal }).catch(() => stopped);
  },
  readLine: () => Promise.race([stopped, readLine()]),
  onStdinText: (callback) => void process.stdin.setEncoding('utf8').on('data', callback),
  onKey: (callback) => {
    if (isatty(0) && isInBackground()) return () => {};
    const { stdin } = process;
    const setRaw = (isRaw: boolean): unknown => stdin.isTTY && stdin.setRawMode(isRaw);
    setRaw(true);
    stdin.setEncoding('utf8').on('data', callback);
    return () => {
      setRaw(false);
      stdin.off('data', callback).pause();
    };
  },
  onStdinEnd: (callback) => {
    if (process.stdin.readableEnded) callback();
    else process.stdin.once('end', callback).once('error', callback).resume();
  },
};

/** @throws CliError for an argument in which Node.js has replaced bytes that are not UTF-8. */
function checkArguments(given: readonly string[]): void {
  // `lock` passes on the bytes of its command.
  const own = given.includes('--') ? given.slice(0, given.indexOf('--')) : given;
  const at = own.findIndex((argument) => argument.includes('\uFFFD'));
  if (at >= 0) throw usageError(`argument ${at + 1} is not text in UTF-8`, 'convert it, or pass a value as a file with --encoding');
}

/** Runs the command that the arguments name, and ends the process with its exit code. */
export async function runProgram(create: (context: Context) => Command | Promise<Command>): Promise<void> {
  process.on('uncaughtExceptionMonitor', (error: unknown) => {
    if (error instanceof Error) error.stack = inSources(error.stack ?? '');
  });
  process.once('beforeExit', failUnfinished);
  limitOwnLog();
  const program = await create(context);
  try {
    checkArguments(process.argv.slice(2));
    await program.parseAsync(process.argv);
    end(exitCodes.ok);
  } catch (error) {
    end(reportFailure(error, program, process.argv.slice(2), context));
  }
}

/** Node.js ends a process that has nothing left to do with 0, even if its command still waits. */
function failUnfinished(): void {
  if (process.exitCode !== undefined) return;
  context.err('quorate: the command has stopped before its end; this is a bug\n');
  process.exitCode = exitCodes.error;
}

/** Ends the process when its output is written: a pipe takes 64 KiB, and then waits for its reader. */
function end(code: number): void {
  process.exitCode = code;
  for (const signal of signals) process.off(signal, onSignal);
  process.stdout.write('', () => exit(code));
}
