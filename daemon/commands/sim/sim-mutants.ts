import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Command, Option } from 'commander';
import { type Mutant, MutantError } from '../../../sim/mutants/mutant.ts';
import { codeOf, messageOf } from '../../../src/core/errors.ts';
import { processes, seconds as durationInSeconds, wholeNumber } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, interrupted, usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { openSession, type Session } from '../../cli/session.ts';
import { type MutantResult, readMutants } from '../../ledger/mutants.ts';
import type { MutantBudget } from '../../ledger/hunt.ts';
import { ledgerFile, updateLedger } from '../../ledger/ledger.ts';
import { markdownOf, updatePage } from '../../ledger/markdown.ts';
import { writePatches } from '../../ledger/patches.ts';

interface MutantsFlags extends MutantBudget {
  readonly every: number;
  readonly record?: boolean;
  readonly docs?: string;
  readonly patches?: string;
  readonly list?: boolean;
}

/** `sim mutants`: measures how fast planted bugs are found. Bundles the sources, so it needs a checkout. */
export function addMutantsCommand(sim: Command, context: Context): void {
  sim
    .command('mutants')
    .argument('[names...]', 'names of the bugs (default: all)')
    .description('plant known bugs in a copy of the program, and measure the CPU seconds until the simulator finds each')
    .option('--every <n>', 'take an even sample: every nth bug by name', wholeNumber(1, 1000), 1)
    .option('--seeds <n>', 'maximum number of seeds for each bug in each scenario', wholeNumber(1, 1_000_000), 2000)
    .option('--seconds <n>', 'processor time for each bug', durationInSeconds, 120)
    .addOption(
      new Option('--jobs <n>', 'number of bugs at a time').argParser(processes).default(availableParallelism(), 'one per processor'),
    )
    .option('--shrink <duration>', 'shrink each run that finds a bug, within this time limit; a plain number is seconds', durationInSeconds)
    .option('--scenarios <dir>', 'directory for the shrunk scenarios')
    .option('--record', `write the results into the ledger, ${ledgerFile}`)
    .option('--docs <file>', 'file with a table between <!-- ledger --> and <!-- /ledger -->, whose rows are updated')
    .option('--keep', 'keep the program with each bug that is found, and print the command that repeats the run')
    .option('--patches <dir>', 'write each bug as a patch with its source, symptom and cost in the ledger, and run nothing')
    .option('--list', 'list the bugs')
    .addHelpText('after', example('quorate sim mutants --list'))
    .action((names: string[], flags: MutantsFlags, command: Command) => mutants(openSession(command, context), names, flags));
}

/** The checkout: this file is in its `dist`, as a module or as a part of the bundle. */
const checkout =
  ['../../', '../../../../']
    .map((path) => fileURLToPath(new URL(path, import.meta.url)))
    .find((path) => existsSync(join(path, 'package.json'))) ?? '';

async function mutants({ context, printer }: Session, names: readonly string[], flags: MutantsFlags): Promise<void> {
  const json = printer.format !== 'table';
  const all = readAll(checkout);
  const unknown = names.find((name) => !all.some((mutant) => mutant.name === name));
  if (unknown !== undefined) throw usageError(`there is no planted bug ${unknown}`, '`quorate sim mutants --list` names them all');
  const named = names.length === 0 ? all : all.filter(({ name }) => names.includes(name));
  const chosen = named.filter((_, i) => (i + 1) % flags.every === 0);
  if (chosen.length === 0) throw usageError(`--every is ${flags.every}`, `there are only ${named.length} bugs to choose from`);
  if (flags.list === true) {
    const items = chosen.map(({ name, title }) => ({ name, title }));
    printer.rows({ items }, items, ['BUG', 'WHAT IT DOES'], ({ name, title }) => [name, title]);
    return;
  }
  if (flags.patches !== undefined) {
    try {
      writePatches(checkout, chosen, flags.patches);
    } catch (error) {
      throw new CliError(exitCodes.error, `the patches can't be written to ${flags.patches}: ${messageOf(error)}`);
    }
    context.err(`patches written to ${flags.patches}: ${chosen.length}\n`);
    return;
  }
  const results: MutantResult[] = [];
  const { huntAll } = await import('../../ledger/hunt.ts');
  await huntAll({ root: checkout, ledger: all, budget: flags, signal: context.interrupt }, chosen, (result) => {
    results.push(result);
    if (json) context.out(`${JSON.stringify(result)}\n`);
    else context.err(`${outcomeOf(result)}\n`);
  }).catch((error: unknown) => {
    throw asCliError(error);
  });
  if (context.interrupt.aborted) throw interrupted();
  if (flags.record === true) updateLedger(checkout, results, all);
  if (flags.docs !== undefined) updatePage(flags.docs, results, all);
  else if (!json) context.out(markdownOf(results));
  const missed = results.filter(({ caught }) => !caught).map(({ mutant }) => mutant);
  const sum = results.reduce((total, { seconds }) => total + seconds, 0).toFixed(1);
  const figure = `${results.length - missed.length} of ${results.length} planted bugs found in ${sum} CPU seconds\n`;
  if (json) context.err(figure);
  else context.out(figure);
  if (missed.length > 0)
    throw new CliError(
      exitCodes.error,
      `${missed.length} of ${results.length} planted bugs were not found: ${missed.join(', ')}`,
      'more --seeds and --seconds may find them',
    );
}

function outcomeOf({ caught, mutant, seeds, seconds: spent, scenario, seed, invariant, again, failsWithout }: MutantResult): string {
  if (failsWithout !== undefined) return `MISSED ${mutant}: seed ${failsWithout} of ${scenario} fails without the bug too`;
  const what = caught ? `: seed ${seed} of ${scenario} breaks ${invariant}` : '';
  return `${caught ? 'found ' : 'MISSED'} ${mutant} after ${seeds} seeds, ${spent} CPU s${what}${again === undefined ? '' : `\n  again: ${again}`}`;
}

const asCliError = (error: unknown): unknown =>
  error instanceof MutantError ? new CliError(exitCodes.error, error.message, 'correct its text in sim/mutants') : error;

function readAll(root: string): Mutant[] {
  try {
    return readMutants(root);
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') throw asCliError(error);
    throw new CliError(
      exitCodes.error,
      `${join(root, 'sim/mutants')} is not there`,
      'bugs are planted in a checkout of the sources: run it in one',
    );
  }
}
