import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import * as z from 'zod';
import type { Context } from '../../daemon/cli/context.ts';
import { CliError, exitCodes, interrupted, usageError } from '../../daemon/cli/errors.ts';
import { loadNames, loads } from '../../daemon/bench/loads.ts';
import { exitOf } from '../../daemon/bench/loops.ts';
import { median } from '../../daemon/cli/median.ts';
import { warmUpCalls } from '../../daemon/bench/measuring.ts';
import { withCommit } from '../build/built-commit.ts';

export interface CompareFlags {
  readonly bench: string;
  readonly rounds: number;
}

const lineSchema = z.looseObject({
  opsPerSecond: z.number(),
  p99Ms: z.number().optional(),
  what: z.string().optional(),
  failed: z.number().optional(),
  system: z.string().optional(),
  load: z.string().optional(),
  nodes: z.number().optional(),
  outstanding: z.number().optional(),
  workers: z.number().optional(),
  callers: z.string().optional(),
  takenPerSecondOfACore: z.number().optional(),
});
/** The cost of one operation, as `bench balance` prints it. */
const costSchema = z
  .object({ what: z.string(), value: z.number(), unit: z.literal('µs') })
  .transform(({ what, value }) => ({ what, opsPerSecond: Math.round(1e6 / value) }));
type Line = z.infer<typeof lineSchema>;

export interface CompareFigures {
  readonly bench: 'compare';
  /** Settings of the measurement, such as the writes in flight. */
  readonly what: string;
  /** Medians of all rounds, before and now. */
  readonly opsPerSecond: readonly [number, number];
  /** Absent for the cost of an operation. */
  readonly p99Ms: readonly [number, number] | undefined;
  /** Throughput now, divided by that of the commit in the same round: the median. */
  readonly ratio: number;
  readonly ratios: readonly number[];
}

const execute = promisify(execFile);

/**
 * Measures this working tree beside a commit, in alternation: a machine may be twice as fast a minute later.
 */
export async function compareWith(
  commit: string,
  { bench, rounds }: CompareFlags,
  { executable, interrupt }: Context,
  report: (figures: CompareFigures) => void,
): Promise<void> {
  await withCommit(commit, interrupt, async (old) => {
    const { stdout: help } = await execute(process.execPath, [old, 'bench', 'kv', '--help']).catch(() => ({ stdout: '' }));
    const oldBench = withWarmUp(bench, help);
    const measure = (program: string): Promise<readonly Line[]> => linesOf(program, program === old ? oldBench : bench, interrupt);
    const pairs: (readonly [readonly Line[], readonly Line[]])[] = [];
    for (let round = 0; round < rounds; round++) {
      const first = await measure(round % 2 === 0 ? old : executable);
      const second = await measure(round % 2 === 0 ? executable : old);
      pairs.push(round % 2 === 0 ? [first, second] : [second, first]);
    }
    if (interrupt.aborted) throw interrupted();
    for (const figures of compared(pairs)) report(figures);
  });
}

/**
 * The benchmark for a commit with this help of `bench kv`. Without `--warm-up` its first row would be that of a cold
 * cluster. So it first measures a row that the working tree doesn't have, and that isn't compared.
 */
export function withWarmUp(bench: string, help: string): string {
  if (bench.split(' ')[0] !== 'kv' || help.includes('--warm-up')) return bench;
  const listOf = (flag: string): readonly string[] | undefined => new RegExp(`--${flag}[ =](\\S+)`).exec(bench)?.[1]?.split(',');
  const names = loadNames.filter((name) => (listOf('load') ?? ['writes']).includes(name));
  const rows = new Set(listOf('outstanding')?.map(Number) ?? names.flatMap((name) => loads[name].outstanding));
  let spare = warmUpCalls;
  while (rows.has(spare)) spare++;
  return `${bench} --outstanding ${[spare, ...rows].join(',')}`;
}

/** Runs a benchmark. After an interruption it still waits for its end: it needs its program to stop its daemons. */
export async function linesOf(program: string, bench: string, interrupt: AbortSignal): Promise<readonly Line[]> {
  const args = [program, 'bench', ...bench.split(' '), '--output', 'json'];
  const running = execute(process.execPath, args, { signal: interrupt, maxBuffer: 2 ** 26 });
  const { stdout } = await running.catch(async (error: unknown) => {
    if (!interrupt.aborted) throw error;
    await exitOf(running.child);
    throw interrupted();
  });
  return stdout
    .trim()
    .split('\n')
    .flatMap((line): Line | readonly Line[] => lineSchema.or(costSchema).safeParse(JSON.parse(line)).data ?? [])
    .map(withLoadRate);
}

/** The rate of `bench gossip` is that of its load, and not that of the single updates before it. */
const withLoadRate = (line: Line): Line =>
  line.takenPerSecondOfACore === undefined ? line : { ...line, opsPerSecond: line.takenPerSecondOfACore };

/** Pairs the rows of each round by what they measure. @throws CliError if calls have failed, or no rows match. */
export function compared(rounds: readonly (readonly [before: readonly Line[], now: readonly Line[]])[]): readonly CompareFigures[] {
  const failing = rounds.flat(2).find(({ failed = 0 }) => failed > 0);
  if (failing !== undefined) throw new CliError(exitCodes.error, `${nameOf(failing)}: ${failing.failed} calls have failed`);
  const figures = [...new Set(rounds.flat(2).map(nameOf))].flatMap((what) => {
    const pairs = rounds.flatMap((round) => {
      const [before, now] = round.map((lines) => lines.find((line) => nameOf(line) === what));
      return before === undefined || now === undefined ? [] : [[before, now] as const];
    });
    return pairs.length === 0 ? [] : figuresOf(what, pairs);
  });
  if (figures.length > 0) return figures;
  throw usageError('the benchmark prints no rate that both commits have', 'compare `kv`, `tasks`, `vote`, `gossip` or `balance`');
}

function nameOf({ what, system, load, nodes, outstanding, workers, callers, takenPerSecondOfACore }: Line): string {
  if (what !== undefined) return what;
  if (takenPerSecondOfACore !== undefined) return `${nodes} nodes, updates that a core takes in`;
  const calls = workers === undefined ? `${outstanding ?? '?'} in flight` : `${workers} workers`;
  // Older commits measure only writes, and don't name them.
  const parts = [system === 'quorate' ? undefined : system, load === 'writes' ? undefined : load, nodes && `${nodes} nodes`, calls];
  // The one row of an older `bench vote` is compared with the library's.
  if (callers === 'http') parts.push('over HTTP');
  return parts.filter((part) => part !== undefined).join(', ');
}

function figuresOf(what: string, pairs: readonly (readonly [Line, Line])[]): CompareFigures {
  const medians = (field: 'opsPerSecond' | 'p99Ms'): readonly [number, number] => [
    median(pairs.map(([a]) => a[field] ?? 0)),
    median(pairs.map(([, b]) => b[field] ?? 0)),
  ];
  const ratios = pairs.map(([a, b]) => Math.round((100 * b.opsPerSecond) / a.opsPerSecond) / 100);
  const p99Ms = pairs[0]?.[0].p99Ms === undefined ? undefined : medians('p99Ms');
  return { bench: 'compare', what, opsPerSecond: medians('opsPerSecond'), p99Ms, ratio: median(ratios), ratios };
}
