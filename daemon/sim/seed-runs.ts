import { fork } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Verdict } from '../../sim/run.ts';
import { anySignal } from '../../src/core/abort-signals.ts';
import { defined } from '../../src/core/assert.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes, interrupted } from '../cli/errors.ts';

/** Flags that select the runs of a simulation. */
export interface SeedFlags {
  readonly seed: number;
  readonly seeds: number;
  readonly firstFailure?: boolean;
  readonly trace?: boolean;
}

export interface JobFlags extends SeedFlags {
  readonly jobs: number;
  readonly seedsFromParent?: boolean;
}

/**
 * Work of the processes. `command` and `flags` stand before and after the seeds. `things` names the results for people.
 */
export interface SeedWork {
  readonly command: readonly string[];
  readonly flags: readonly string[];
  readonly things: string;
  /** Number of seeds that a process gets at a time. */
  readonly portion: number;
  /** Handles a line of JSON from a process. Returns false if there are enough. */
  onLine(line: string): boolean;
}

/** Seeds `first <= seed < first + count`, as a process gets them from its parent. None: there are no more. */
interface Portion {
  readonly first: number;
  readonly count: number;
}

/** The seeds that this process must run. A process of `seedsInProcesses` asks for more whenever it has none left. */
export async function* seedsOf({ seed, seeds, seedsFromParent }: JobFlags): AsyncGenerator<number> {
  if (seedsFromParent !== true || process.send === undefined) {
    for (let one = seed; one < seed + seeds; one++) yield one;
    return;
  }
  for (;;) {
    process.send('more');
    const { first, count } = await new Promise<Portion>((resolve) => process.once('message', resolve));
    if (count === 0) return;
    for (let one = first; one < first + count; one++) yield one;
  }
}

/**
 * Runs seeds in parallel processes of this program, which get them in small portions, so that all end together. A seed
 * gives the same result in each of them.
 */
export async function seedsInProcesses(context: Context, { seed, seeds, jobs }: JobFlags, work: SeedWork): Promise<void> {
  const over = new AbortController();
  const signal = anySignal(over.signal, context.interrupt);
  let next = seed;
  const runSome = async (): Promise<void> => {
    const args = [...work.command, '--seeds-from-parent', ...work.flags, '--output', 'json'];
    const child = fork(context.executable, args, { execArgv: [], silent: true });
    let complaints = '';
    child.stderr?.setEncoding('utf8').on('data', (text: string) => (complaints += text));
    let ended = 0;
    let isDone = false;
    child.on('message', () => {
      const portion: Portion = { first: next, count: Math.min(work.portion, seed + seeds - next) };
      next += portion.count;
      isDone = portion.count === 0;
      // A process that has ended meanwhile is reported below.
      child.send(portion, () => {});
    });
    const stop = (): void => void child.kill();
    signal.addEventListener('abort', stop);
    for await (const line of createInterface(defined(child.stdout ?? undefined, 'a silent process has a pipe'))) {
      ended++;
      if (!work.onLine(line)) over.abort();
    }
    signal.removeEventListener('abort', stop);
    // Failed runs are already reported. This error is for a process that didn't finish its seeds.
    if (isDone || signal.aborted) return;
    over.abort();
    throw new CliError(exitCodes.error, `a process ended after ${ended} of ${seeds} ${work.things}: ${complaints.trim()}`);
  };
  await Promise.all(Array.from({ length: Math.min(jobs, seeds) }, runSome));
}

/**
 * Runs a simulation from a timer. Inside a promise job no other promise job can run, so one with promises can't start
 * there.
 */
export function simulate<T>(context: Context, job: () => T): Promise<T> {
  return new Promise((resolve, reject) => {
    setImmediate(() => {
      try {
        resolve(context.blocking(job));
      } catch (error) {
        reject(error instanceof Error ? error : new Error(String(error)));
      }
    });
  });
}

interface Judged {
  readonly verdict: Verdict;
}

/** Severity of each verdict. The worst run is reported. */
const rank: Readonly<Record<Verdict, number>> = { ok: 0, 'no-quorum': 0, unmet: 1, late: 2, stuck: 3, unsafe: 4, crash: 5 };

const exitCodeOf = {
  late: exitCodes.stuck,
  stuck: exitCodes.stuck,
  unsafe: exitCodes.unhealthy,
  crash: exitCodes.crashed,
  unmet: exitCodes.unmet,
} as const;

/** Returns the worse of two runs; the first if they are equal. */
export const worse = <R extends Judged>(one: R | undefined, other: R): R | undefined =>
  rank[other.verdict] > rank[one?.verdict ?? 'ok'] ? other : one;

/** Returns the first of the worst failed runs; undefined if none failed. */
export const worstOf = <R extends Judged>(results: readonly R[]): R | undefined => results.reduce<R | undefined>(worse, undefined);

/**
 * Ends the command if a run failed, or if not all runs took place. `again` returns the command that repeats a run.
 *
 * @throws CliError with the exit code of the verdict.
 */
export function failWith<R extends Judged>(context: Context, worst: R | undefined, why: string, again: (worst: R) => string): void {
  if (worst !== undefined && worst.verdict !== 'ok' && worst.verdict !== 'no-quorum')
    throw new CliError(exitCodeOf[worst.verdict], why, again(worst));
  if (context.interrupt.aborted) throw interrupted();
}
