import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { Argument, type Command, Option } from 'commander';
import { assert } from '../../../src/core/assert.ts';
import type { ByRegion } from '../../../src/placement/layout.ts';
import { durationFrom, wholeNumber } from '../../cli/arguments.ts';
import { announce, type BenchProgress } from '../../bench/progress.ts';
import type { Context } from '../../cli/context.ts';
import { budgetMs, defaultObjective, objectivePercent, percentText } from '../../cli/error-budget.ts';
import { CliError, exitCodes, usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { secondsIn } from '../../../src/core/quantities.ts';
import { byRegion, regionPlanOf } from '../../cli/regions.ts';
import { printerOf } from '../../cli/session.ts';
import type { RequestFigures } from '../../bench/chaos-load.ts';
import { type ScenarioName, scenarioNames } from '../../bench/ha-names.ts';
import type { EventFigures, HaFigures } from '../../bench/ha.ts';

interface HaFlags {
  readonly nodes: number;
  readonly seconds: number;
  readonly rate: number;
  readonly tasks: number;
  readonly objective: number;
  readonly from?: string;
  readonly regions: ByRegion;
  readonly rtt: number;
}

/** `bench ha`. */
export function addHaBench(bench: Command, progress: BenchProgress): void {
  const { context } = progress;
  bench
    .command('ha')
    .description("what failures, restarts and an upgrade cost: failed requests, time without writes, share of a month's error budget")
    .addArgument(new Argument('[scenario]', 'what happens to the cluster').choices(['all', ...scenarioNames]).default('all'))
    .option('--nodes <n>', 'daemons, except for region_failure', wholeNumber(3, 9), 3)
    .addOption(
      new Option('--regions <counts>', 'daemons in each region, for region_failure')
        .argParser(byRegion)
        .default({ a: 3, b: 3, c: 2 }, 'a=3,b=3,c=2'),
    )
    .addOption(
      new Option('--rtt <duration>', 'round trip between those regions').argParser(durationFrom('0ms', '300ms')).default(80, '80ms'),
    )
    .option('--seconds <n>', 'seconds of the baseline, and of each failure', wholeNumber(1, 600, secondsIn), 3)
    .option('--rate <n>', 'maximum writes per second', wholeNumber(1, 10_000), 100)
    .option('--tasks <n>', 'maximum tasks per second', wholeNumber(1, 1000), 5)
    .addOption(
      new Option('--objective <percent>', 'share of a month in which writes must succeed; the rest is the error budget')
        .argParser(objectivePercent)
        .default(defaultObjective, '99.99%'),
    )
    .option(
      '--from <executable>',
      'bin/quorate.js of the release with which upgrade begins (default: this one, at the previous state version)',
    )
    .addHelpText('after', example('quorate bench ha leader_failure'))
    .action(progress.of((chosen: ScenarioName | 'all', flags: HaFlags, command: Command) => run(chosen, flags, command, context)));
}

async function run(
  chosen: ScenarioName | 'all',
  { rate, tasks, rtt: rttMs, ...flags }: HaFlags,
  command: Command,
  context: Context,
): Promise<void> {
  const printer = printerOf(command, context);
  const names = chosen === 'all' ? scenarioNames : [chosen];
  const from = flags.from === undefined ? undefined : resolve(flags.from);
  if (from !== undefined && !names.includes('upgrade')) throw usageError(`--from has no effect on ${chosen}`, 'use it with upgrade or all');
  if (from !== undefined && !existsSync(from)) throw usageError(`--from: there is no file ${from}`, 'name bin/quorate.js of a release');
  const regions = regionPlanOf({ regions: flags.regions, survive: 'region' });
  assert(regions !== undefined, 'regions have a plan');
  const { benchHa } = await import('../../bench/ha.ts');
  const isTable = printer.format === 'table';
  if (isTable) printer.line(lineOf(Object.keys(columns)));
  const all: HaFigures[] = [];
  for (const name of names) {
    announce(`${name}: starting its cluster`);
    const figures = await benchHa(name, { ...flags, ...context, from, regions, rttMs, writesPerSecond: rate, tasksPerSecond: tasks });
    all.push(figures);
    printer.event(figures, () => figures.events.map((event) => lineOf(Object.values(columns).map((cell) => cell(event, name)))).join('\n'));
  }
  if (isTable) printer.line(summaryOf(all, flags.objective));
  const wrong = all.find(({ violations }) => violations.length > 0);
  if (wrong !== undefined)
    throw new CliError(exitCodes.unhealthy, wrong.violations[0] ?? '', `the nodes' logs are in ${wrong.directory ?? ''}`);
}

const failed = ({ failures, requests }: RequestFigures): string => `${failures} of ${requests}`;

const columns: Readonly<Record<string, (figures: EventFigures, scenario: string) => string>> = {
  scenario: (_, scenario) => scenario,
  event: ({ event }) => event,
  'library failed': ({ library }) => failed(library),
  'HTTP failed': ({ http }) => failed(http),
  'slowest ms': ({ library, http }) => String(Math.max(library.slowestMs, http.slowestMs)),
  'longest pause ms': ({ longestMs }) => String(longestMs),
  'down ms': ({ downMs }) => String(downMs),
  'of budget': (figures) => percentText(figures.budgetShare, 2),
  'fit a month': ({ fit }) => String(fit ?? '-'),
  'cores busy ms': ({ busyMs }) => String(busyMs),
};

const widths = Object.keys(columns).map(({ length }, i) => [15, 22][i] ?? length);
const lineOf = (cells: readonly string[]): string =>
  cells.map((cell, i) => (i < 2 ? cell.padEnd(widths[i] ?? 0) : cell.padStart(widths[i] ?? 0))).join('  ');

function summaryOf(all: readonly HaFigures[], objective: number): string {
  const sum = (of: (figures: HaFigures) => number): number => all.reduce((total, figures) => total + of(figures), 0);
  return [
    '',
    `${sum(({ requests }) => requests)} requests, ${sum(({ failures }) => failures)} failed; plain HTTP has one retry, at another node`,
    `${sum(({ acknowledged }) => acknowledged)} acknowledged writes, ${sum(({ lost }) => lost)} lost; ${sum(({ tasks }) => tasks.submitted)} tasks, ${sum(({ tasks }) => tasks.completedTwice)} completed twice`,
    `at ${percentText(objective, 6)} a month's error budget is ${budgetMs(objective) / 1000} s without writes; this run used ${percentText(sum(({ budgetShare }) => budgetShare))} of it`,
    ...all.flatMap(({ scenario, notes }) => (notes.length === 0 ? [] : [`${scenario}: ${notes.join('; ')}`])),
    ...all.flatMap(({ scenario, library, http }) =>
      [library, http].flatMap(({ firstError }) => (firstError === undefined ? [] : [`a failure in ${scenario}: ${firstError}`])),
    ),
    ...all.flatMap(({ scenario, violations }) => violations.map((text) => `WRONG in ${scenario}: ${text}`)),
  ].join('\n');
}
