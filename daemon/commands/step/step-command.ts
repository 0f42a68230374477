import { spawn } from 'node:child_process';
import { codeOf } from '../../../src/core/errors.ts';
import { stepLimits } from '../../../src/core/steps.ts';
import { type StepEnd, valueOfStdout } from '../../../src/executor/steps/step-link.ts';
import { listProcesses } from '../../../src/process/process-list.ts';
import { timeLimits } from '../../../src/process/time-limits.ts';
import { durationText } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { noteTo } from '../../cli/output.ts';
import { unreadStdin } from './step-stdin.ts';

export interface StepCommand {
  /** A program with its arguments, which no shell interprets. */
  readonly words: readonly string[];
  readonly fatalExits: readonly number[];
  readonly attempts: number;
  readonly timeoutMs: number | undefined;
}

/** No more can be saved, because a character has at most three bytes. */
const maxStdoutBytes = 3 * stepLimits.valueLength;

/** Runs the command of a step with the stdin and stderr of this process. */
export async function runStepCommand(
  command: StepCommand,
  { key, attempt = 1 }: { readonly key: string; readonly attempt?: number | undefined },
  context: Context,
): Promise<StepEnd> {
  const before = unreadStdin() ?? 'ended';
  const end = await runOnce(command, { QUORATE_STEP_KEY: key, QUORATE_STEP_ATTEMPT: `${attempt}` }, context);
  if (before === 'ended') return end;
  const after = unreadStdin() ?? before;
  const hasDrained = after === 'ended';
  if (end.is === 'printed' || attempt >= command.attempts || (!hasDrained && after >= before)) return { ...end, hasDrained };
  noteTo(context, "the command has read its stdin, so it gets no further attempt; put the pipe inside the step: -- sh -c 'A | B'");
  return { ...end, hasDrained, isFatal: true };
}

/** The command shares the process group of its script, so its descendants are found by their parents. */
async function killTree(root: number): Promise<void> {
  const all = (await listProcesses()) ?? [];
  const pids = new Set([root]);
  for (const pid of pids) {
    for (const each of all) if (each.parent === pid) pids.add(each.pid);
    try {
      process.kill(pid, 'SIGKILL');
    } catch {
      // It has ended by itself.
    }
  }
}

const runOnce = (
  { words: [program = '', ...args], fatalExits, timeoutMs }: StepCommand,
  env: Readonly<Record<string, string>>,
  context: Context,
): Promise<StepEnd> =>
  new Promise((resolve) => {
    const child = spawn(program, args, { env: { ...context.env, ...env }, stdio: ['inherit', 'pipe', 'inherit'] });
    const chunks: Buffer[] = [];
    let bytes = 0;
    const succeed = (): void => resolve({ is: 'printed', value: valueOfStdout(Buffer.concat(chunks)) });
    const fail = (exit: number | string): void => resolve({ is: 'failed', exit, isFatal: fatalExits.some((code) => code === exit) });
    child.stdout.on('data', (chunk: Buffer) => {
      chunks.push(chunk);
      bytes += chunk.length;
      if (bytes <= maxStdoutBytes) return;
      // The output may be endless. The worker refuses this much of it, and ends the command.
      child.stdout.pause();
      succeed();
    });
    child.on('error', (error) => {
      const isMissing = codeOf(error) === 'ENOENT';
      noteTo(context, isMissing ? `there is no program ${program}; for a line of the shell, write -- sh -c 'LINE'` : error.message);
      // The exit codes of a shell.
      fail(isMissing ? 127 : 126);
    });
    child.once('close', (code, signal) => (code === 0 ? succeed() : fail(signal ?? code ?? 1)));
    const interrupt = (): boolean => child.kill();
    context.interrupt.addEventListener('abort', interrupt);
    child.once('close', () => context.interrupt.removeEventListener('abort', interrupt));
    if (timeoutMs === undefined) return;
    const timeOut = async (): Promise<void> => {
      noteTo(context, `the command timed out after ${durationText(timeoutMs)}`);
      if (child.pid !== undefined && child.exitCode === null) await killTree(child.pid);
      fail('SIGKILL');
      child.stdout.destroy();
    };
    child.once(
      'close',
      timeLimits.after(timeoutMs, () => void timeOut()),
    );
  });
