import type { Command } from 'commander';
import { wholeNumber } from '../../cli/arguments.ts';
import { example } from '../../cli/example.ts';
import type { BusyFigures, PartitionBench, TrialFigures } from '../../bench/partition.ts';
import type { BenchProgress } from '../../bench/progress.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { wantsJson } from '../../cli/session.ts';

type Flags = Pick<PartitionBench, 'trials' | 'kills' | 'agents' | 'tasks' | 'busySeconds'>;

export function addPartitionBench(bench: Command, progress: BenchProgress): void {
  const { context } = progress;
  bench
    .command('partition')
    .description('partition, heal and kill nodes under load: time to detect, time to heal, losses')
    .option('--trials <n>', 'number of partitions', wholeNumber(0, 1000), 4)
    .option('--kills <n>', 'number of nodes to kill, one after the other', wholeNumber(0, 1000), 2)
    .option('--agents <n>', 'number of registered agents', wholeNumber(1, 100_000), 10_000)
    .option('--tasks <n>', 'number of running tasks, one for each agent', wholeNumber(1, 100_000), 1000)
    .option('--busy-seconds <n>', 'seconds beside a process that uses a whole core', wholeNumber(0, 86_400), 0)
    .addHelpText('after', example('quorate bench partition --trials 6 --kills 0'))
    .action(progress.of((flags: Flags, command: Command) => run(flags, wantsJson(command, context), context)));
}

async function run(flags: Flags, json: boolean, context: Context): Promise<void> {
  const { benchPartition } = await import('../../bench/partition.ts');
  const print = (value: unknown, text: string): void => context.out(`${json ? JSON.stringify(value) : text}\n`);
  if (!json) context.out('trial  what           all know ms  whole ms  reports\n');
  const trials: TrialFigures[] = [];
  const total = await benchPartition({ ...flags, executable: context.executable, interrupt: context.interrupt }, (figures) => {
    if ('trial' in figures) trials.push(figures);
    print(figures, 'trial' in figures ? row(figures) : busyText(figures));
  });
  const split = spread(trials.filter(({ healedMs }) => healedMs !== undefined).map(({ knownMs }) => knownMs));
  const healed = spread(trials.flatMap(({ healedMs }) => healedMs ?? []));
  const killed = spread(trials.filter(({ healedMs }) => healedMs === undefined).map(({ knownMs }) => knownMs));
  const { lost, completedTwice, writes, completed, fenced, isEqual } = total;
  print(
    { ...total, classifiedMs: split, healedMs: healed, killedMs: killed },
    [
      `a split is classified by all: ${spreadText(split)}`,
      `all nodes are healthy again: ${spreadText(healed)}`,
      `a killed node is known to all: ${spreadText(killed)}`,
      `${writes} acknowledged writes and ${completed} tasks completed: ${lost} lost, ${completedTwice} completed twice; ${fenced} late completions rejected`,
      isEqual ? 'all logs are equal' : 'the logs are NOT equal',
    ].join('\n'),
  );
  if (lost + completedTwice > 0 || !isEqual)
    throw new CliError(exitCodes.unhealthy, 'acknowledged data was lost or duplicated, or the logs differ');
}

const row = ({ trial, what, knownMs, healedMs, reports }: TrialFigures): string =>
  [
    String(trial).padStart(5),
    what.padEnd(13),
    String(knownMs).padStart(11),
    String(healedMs ?? '-').padStart(8),
    String(healedMs === undefined ? '-' : reports).padStart(7),
  ].join('  ');

const busyText = ({ busySeconds, falselyLost }: BusyFigures): string =>
  `${busySeconds} s beside a busy process: ${falselyLost} links falsely lost`;

/** Median and 99th percentile; the maximum if there are fewer than 100 values. */
function spread(values: readonly number[]): { readonly p50: number; readonly p99: number } | undefined {
  const sorted = values.toSorted((a, b) => a - b);
  const at = (share: number): number => sorted[Math.min(sorted.length - 1, Math.floor(share * sorted.length))] ?? 0;
  return sorted.length === 0 ? undefined : { p50: at(0.5), p99: at(0.99) };
}

const spreadText = (found: ReturnType<typeof spread>): string =>
  found === undefined ? 'not measured' : `${found.p50} ms at the median, ${found.p99} ms at p99`;
