import { type Command, Option } from 'commander';
import { processes, seedNumber, wholeNumber } from '../../cli/arguments.ts';

/** Adds these options to a command. `one` and `many` name the result of a seed in the help. */
export const withSeeds = (command: Command, one: string, many: string, seeds: number): Command =>
  command
    .option('--seeds <n>', `how many ${many}`, wholeNumber(1, 1_000_000_000), seeds)
    .option('--seed <n>', 'the first seed', seedNumber, 1)
    .option('--first-failure', `end with the first ${one} that fails`)
    .option('--trace', 'print every event');

export const withJobs = (command: Command): Command =>
  command.option('--jobs <n>', 'processes that share the seeds', processes, 1).addOption(new Option('--seeds-from-parent').hideHelp());
