import { type Command, Option } from 'commander';
import { wholeNumber } from '../../cli/arguments.ts';
import { cellsOption } from '../../cli/cells.ts';
import type { BenchProgress } from '../../bench/progress.ts';
import type { Context } from '../../cli/context.ts';
import { usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { bytesIn, secondsIn } from '../../../src/core/quantities.ts';
import type { CellsBench } from '../../bench/cells.ts';
import type { Figure } from '../../bench/figure.ts';

type Flags = Omit<CellsBench, 'executable' | 'interrupt'> & { readonly load?: string };

/** `bench cells`. */
export function addCellsBench(
  bench: Command,
  progress: BenchProgress,
  lines: (command: Command, context: Context) => (figure: Figure) => void,
): void {
  const { context } = progress;
  bench
    .command('cells')
    .description('how many times the writes of one cell several give, each pinned to a core with its load; the cost of an idle daemon')
    .option('--cells <n>', 'cells of one node each, a power of two', cellsOption[2], 2)
    .option('--outstanding <n>', 'writes in flight to each cell', wholeNumber(1, 8192), 1024)
    .option('--value-bytes <n>', 'length of each value', wholeNumber(0, 65_536, bytesIn), 256)
    .option('--rounds <n>', 'how often both are measured, in alternation', wholeNumber(1, 100), 3)
    .option('--seconds <n>', 'seconds for each measurement, after a warm-up of 1 s', wholeNumber(1, 3600, secondsIn), 3)
    .option('--warm-up <n>', 'seconds of load on each cluster before it is measured', wholeNumber(0, 3600, secondsIn), 4)
    .option('--idle <n>', 'seconds for which the idle daemons are watched', wholeNumber(1, 3600), 10)
    .addOption(new Option('--load <url>').hideHelp())
    .addHelpText('after', example('quorate bench cells --rounds 5'))
    .action(
      progress.of(async ({ load, ...flags }: Flags, command: Command) => {
        if (flags.cells === 1) throw usageError('one cell is what the others are compared with', 'choose --cells 2 or more');
        const { benchCells, runLoad } = await import('../../bench/cells.ts');
        await (load === undefined
          ? benchCells({ ...flags, ...context }, lines(command, context))
          : runLoad(load, { ...flags, ...context }));
      }),
    );
}
