import { type Command, Option } from 'commander';
import { processes, seconds, seedNumber, wholeNumber } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { wantsJson } from '../../cli/session.ts';
import type { ExploreFlags } from '../../sim/explore.ts';

/** Completes `sim explore`. */
export function addExploring(command: Command, context: Context): void {
  command
    .argument('[scenario]', 'name from `quorate sim list`, or file of a scenario, to begin with', 'random')
    .description('keep plans that reach something new, and change them; exit 8 if unsafe, 9 if stuck, 10 if crashed')
    .option('--corpus <directory>', 'folder for the kept plans and the failures; a later call goes on from them')
    .option('--budget <duration>', 'time limit; a plain number is seconds', seconds, 60)
    .option('--runs <n>', 'end after this many runs, if the time suffices', wholeNumber(1, 1_000_000_000))
    .option('--seed <n>', 'the first seed (default: 1, or a random one if the corpus has plans)', seedNumber)
    .option('--jobs <n>', 'processes that share the runs', processes, 1)
    .option('--first-failure', 'end with the first run that fails')
    .option('--plain', 'change no plan, to compare: the runs are those of `sim run`')
    .option('--canary', 'add an invariant that always fails, to test the checks; must exit 8')
    .addOption(new Option('--plans-from-parent').hideHelp())
    .action(async (name: string, flags: ExploreFlags & { readonly plansFromParent?: boolean }) => {
      if (flags.plansFromParent === true) await (await import('../../sim/plan-runners.ts')).runPlansOfParent(context);
      else await (await import('./explore.ts')).showExploration(context, name, flags, wantsJson(command, context));
    });
}
