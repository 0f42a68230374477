import type { Command } from 'commander';
import { maxNodes } from '../../../sim/plan/plan.ts';
import { seconds, seedNumber, wholeNumber } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { openSession, type Session, wantsJson } from '../../cli/session.ts';
import { addMutantsCommand } from './sim-mutants.ts';
import { runSeeds } from './runs.ts';
import { simulate } from '../../sim/seed-runs.ts';
import { addByzantineCommand } from './sim-byzantine.ts';
import { addExploring } from './sim-explore.ts';
import { addGossipCommand } from './sim-gossip.ts';
import { addWhatIfCommands } from './what-if/commands.ts';
import { withJobs, withSeeds } from './seed-flags.ts';
import { chosen, type SimFlags, setupsOf } from '../../sim/runs.ts';
import { save } from '../../sim/save.ts';

const seedArgument = ['<seed>', 'the seed of a run', seedNumber] as const;
const milliseconds = wholeNumber(1, 86_400_000);

const withWorld = (command: Command): Command =>
  command
    .option('--nodes <n>', 'number of nodes (default: from the scenario, else drawn from the seed)', wholeNumber(1, maxNodes))
    .option('--steps <n>', 'simulated milliseconds with faults (default: from the scenario, else 20000)', milliseconds);

const withBuilds = (command: Command): Command =>
  withWorld(command).option('--earlier <dir>', 'another build of Quorate, which every second node runs: a compiled checkout or a package');

const withReports = (command: Command): Command =>
  command
    .option('--verbose', 'tell every fault, count what happened, and name the invariants')
    .option('--svg <file>', 'SVG file to draw the first failed run to, or the first one if none fails')
    .option('--html <file>', 'HTML file for the same picture with a list of events');

/**
 * `sim run|replay|shrink|byzantine|gossip|mutants|list`: the production node in a simulated world. No cluster is
 * needed.
 */
export function addSimCommands(program: Command, context: Context): void {
  const sim = program.command('sim').description('run the cluster in a deterministic simulator with faults');
  const run = withJobs(withSeeds(sim.command('run').optionsGroup('Runs:'), 'run', 'seeds', 1));
  withBuilds(run.optionsGroup('The simulated cluster:'));
  withReports(run.optionsGroup('Reports:'))
    .argument('[scenario]', 'name from `quorate sim list`, file of a scenario, or all', 'random')
    .description('run a scenario, and tell what its faults did; exit 8 if unsafe, 9 if stuck or late, 10 if crashed, 11 if unmet')
    .option('--junit <file>', 'file for a JUnit report, with a test case for each run')
    .optionsGroup('Runs:')
    .option('--canary', 'add an invariant that always fails, to test the checks; must exit 8')
    .addHelpText('after', example('quorate sim run split-brain --seed 42'))
    .action((name: string, flags: SimFlags, command: Command) => runSeeds(context, name, flags, wantsJson(command, context)));
  withReports(withBuilds(sim.command('replay')))
    .argument(...seedArgument)
    .argument('[scenario]', 'scenario of the run', 'random')
    .description('run one seed again and print every event')
    .option(
      '--tla <file>',
      'file for the Raft steps of every node as lines of JSON, for TLA+ tools; no specification in this project reads it',
    )
    .addHelpText('after', example('quorate sim replay 42 random --svg run.svg'))
    .action((seed: number, name: string, flags: SimFlags, command: Command) =>
      runSeeds(context, name, { ...flags, seed, seeds: 1, jobs: 1, trace: true }, wantsJson(command, context)),
    );
  withBuilds(sim.command('shrink'))
    .argument(...seedArgument)
    .argument('[scenario]', 'scenario of the run', 'random')
    .description('reduce a failed run to the smallest scenario that still fails')
    .option('--budget <duration>', 'time limit; a plain number is seconds', seconds, 60)
    .option('--out <file>', 'file for the scenario (default: stdout)')
    .addHelpText('after', example('quorate sim shrink 42 random --out small.json'))
    .action((seed: number, name: string, flags: ShrinkFlags) => shrinkSeed(context, seed, name, flags));
  addExploring(
    withWorld(sim.command('explore').addHelpText('after', example('quorate sim explore --corpus corpus --budget 10m --jobs 4'))),
    context,
  );
  addWhatIfCommands(sim, context);
  addByzantineCommand(sim, context);
  addGossipCommand(sim, context);
  addMutantsCommand(sim, context);
  sim
    .command('list')
    .description('list the scenarios to begin with')
    .option('--all', 'list all scenarios, as JSON always does')
    .addHelpText('after', example('quorate sim list'))
    .action(({ all = false }: { readonly all?: boolean }, command: Command) => listScenarios(openSession(command, context), all));
}

async function listScenarios({ printer }: Session, all: boolean): Promise<void> {
  const { firstScenarios, scenarios } = await import('../../../sim/plan/scenarios.ts');
  const items = [...new Set([...firstScenarios, ...scenarios.keys()])].map((name) => ({ name, title: scenarios.get(name)?.title ?? '' }));
  const shown = all || printer.format !== 'table' ? items : items.slice(0, firstScenarios.length);
  printer.rows({ items }, shown, ['SCENARIO', 'WHAT HAPPENS'], ({ name, title }) => [name, title]);
  if (shown.length < items.length)
    printer.line(`\n\`quorate sim run NAME\` runs one. \`quorate sim list --all\` lists ${items.length - shown.length} more.`);
}

interface ShrinkFlags extends Pick<SimFlags, 'nodes' | 'steps' | 'earlier'> {
  readonly budget: number;
  readonly out?: string;
}

async function shrinkSeed(context: Context, seed: number, name: string, flags: ShrinkFlags): Promise<void> {
  const { isFailure, run } = await import('../../../sim/run.ts');
  const { shrink, scenarioFile } = await import('../../../sim/shrink.ts');
  const setupOf = await setupsOf(flags);
  for (const [scenario, known] of await chosen(name, flags)) {
    const { plan, earlier } = setupOf(known, seed);
    const found = await simulate(context, () => run({ seed, scenario, plan, earlier }));
    if (!isFailure(found.verdict))
      throw new CliError(exitCodes.error, `seed ${seed} of ${scenario} does not fail`, 'give the seed and the flags of a run that failed');
    const untilMs = performance.now() + flags.budget * 1000;
    const shrunk = await simulate(context, () =>
      shrink(
        plan,
        found,
        (smaller) => run({ seed, scenario, plan: smaller, earlier }),
        () => performance.now() < untilMs,
      ),
    );
    const text = scenarioFile(shrunk, flags.earlier === undefined ? '' : ` --earlier ${flags.earlier}`);
    if (flags.out === undefined) context.out(text);
    else await save(flags.out, text);
    context.err(
      `${plan.steps.length} faults became ${shrunk.plan.steps.length}, ${found.counts.events} events ${shrunk.result.counts.events}, in ${shrunk.runs} runs\n`,
    );
  }
}
