import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Command } from 'commander';
import { wholeNumber } from '../../daemon/cli/arguments.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { median } from '../../daemon/cli/median.ts';
import type { Ratio } from './metrics.ts';
import type { ExecFlags } from './exec.ts';
import type { QueuesFlags } from './queues.ts';

/** The benchmarks that print a cost beside another one. */
export function addRatioBenches(bench: Command, context: Context, isJson: () => boolean): void {
  const print = (name: string, ratios: readonly Ratio[]): void => {
    for (const row of ratios) {
      const ratio = row.ms / row.besideMs;
      const verdict = `${ratio <= row.target ? 'within' : 'MISSES'} the target of ${row.target}`;
      const line = `${row.what}: ${row.ms.toFixed(2)} and ${row.besideMs.toFixed(2)} ms; ratio ${ratio.toFixed(2)}, ${verdict}`;
      context.out(`${isJson() ? JSON.stringify({ bench: name, ...row, ratio }) : line}\n`);
    }
  };
  bench
    .command('exec')
    .description('processor time of `agent run --exec` and its commands for a task, good or failed, beside a bare program; needs Linux')
    .option('--tasks <n>', 'tasks for each measurement', wholeNumber(1, 900), 400)
    .option('--rounds <n>', 'number of measurements of each', wholeNumber(1, 100), 5)
    .option('--processes <n>', 'number of other processes', wholeNumber(0, 10_000), 600)
    .action(async (flags: ExecFlags) => print('exec', await (await import('./exec.ts')).benchExec(flags, context)));
  bench
    .command('queues')
    .description('a lone task beside many paused queues, waiting batches or active queues, and without them')
    .option('--count <n>', 'number of queues or batches', wholeNumber(1, 100_000), 4000)
    .option('--tasks <n>', 'tasks for each measurement', wholeNumber(1, 100_000), 300)
    .option('--rounds <n>', 'number of measurements of each', wholeNumber(1, 100), 5)
    .action(async (flags: QueuesFlags) => print('queues', await (await import('./queues.ts')).benchQueues(flags, context)));
  bench
    .command('usage')
    .description('the time of `quorate --help` beside that of `quorate version`')
    .option('--rounds <n>', 'number of measurements of both', wholeNumber(1, 1000), 21)
    .action(async ({ rounds }: { readonly rounds: number }) => print('usage', [await benchUsage(rounds, context)]));
}

async function benchUsage(rounds: number, { executable }: Context): Promise<Ratio> {
  const msOf = async (argument: string): Promise<number> => {
    const beganMs = performance.now();
    await promisify(execFile)(process.execPath, [executable, argument]);
    return performance.now() - beganMs;
  };
  const helpMs: number[] = [];
  const versionMs: number[] = [];
  for (let round = 0; round < rounds; round++) {
    helpMs.push(await msOf('--help'));
    versionMs.push(await msOf('version'));
  }
  return { what: '`quorate --help` beside `quorate version`', ms: median(helpMs), besideMs: median(versionMs), target: 1.2 };
}
