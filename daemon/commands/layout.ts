import type { Command } from 'commander';
import type { ByRegion, Layout } from '../../src/placement/layout.ts';
import { list, wholeNumber } from '../cli/arguments.ts';
import type { Context } from '../cli/context.ts';
import { CliError, usageError } from '../cli/errors.ts';
import { example } from '../cli/example.ts';
import { ApiError } from '../cli/http.ts';
import { byRegion, surviveOption, textOfLayout } from '../cli/regions.ts';
import { openSession, type Session } from '../cli/session.ts';
import { layoutAnswerSchema } from '../cli/answers/layout.ts';

interface SetFlags {
  readonly survive?: Layout['survive'];
  readonly voters?: ByRegion;
  readonly leaders?: readonly string[];
  readonly ifVersion?: number;
}

/** `layout show`, `set`. */
export function addLayoutCommands(program: Command, context: Context): void {
  const layout = program.command('layout').description('the regions of the voters, and which of them should lead');
  layout
    .command('show')
    .description('show the layout, the members of each region, and what is left without it')
    .addHelpText('after', example('quorate layout show'))
    .action(async (_flags: unknown, command: Command) => {
      const session = openSession(command, context);
      show(session, await session.http.request('GET', '/v1/layout', { query: { consistency: session.settings.consistency } }));
    });
  layout
    .command('set')
    .description('change what the flags name; autopilot then moves the voters, and the leader follows')
    .option('--voters <counts>', 'voters in each region, such as a=2,b=2,c=2', byRegion)
    .option('--leaders <regions>', 'comma-separated regions in the order in which they should lead; empty for any', list)
    .addOption(surviveOption('the loss to survive (default for a first layout: region with three regions, else zone)'))
    .option('--if-version <n>', 'only if the layout still has this version', wholeNumber(0, Number.MAX_SAFE_INTEGER))
    .addHelpText('after', example('quorate layout set --voters a=2,b=2,c=2 --leaders b,a'))
    .action(async (flags: SetFlags, command: Command) => {
      if ((flags.voters ?? flags.leaders ?? flags.survive) === undefined)
        throw usageError('nothing is to be changed', 'set --voters, --leaders or --survive');
      const session = openSession(command, context);
      const { layout: known, version } = layoutAnswerSchema.parse(await session.http.request('GET', '/v1/layout'));
      const body = { ...changed(known, flags), ifVersion: flags.ifVersion ?? version };
      const answer = await session.http.request('PUT', '/v1/layout', { body }).catch((error: unknown) => {
        if (!(error instanceof ApiError) || error.code !== 'version_mismatch') throw error;
        throw new CliError(error.exitCode, error.message, 'read it again with `quorate layout show`');
      });
      show(session, answer);
    });
}

function changed(known: Layout | null, flags: SetFlags): Layout {
  const voters = flags.voters ?? known?.voters;
  if (voters === undefined) throw usageError('the cluster has no layout yet', 'set --voters, such as a=2,b=2,c=2');
  const regions = Object.keys(voters);
  const leaders = flags.leaders ?? known?.leaders.filter((region) => regions.includes(region)) ?? regions;
  return { survive: flags.survive ?? known?.survive ?? (regions.length < 3 ? 'zone' : 'region'), voters, leaders };
}

function show({ printer }: Session, answer: unknown): void {
  const { layout, version, regions, problems } = layoutAnswerSchema.parse(answer);
  if (printer.format !== 'table') return printer.value(answer, () => '');
  printer.line(layout === null ? 'no layout; `quorate layout set` makes one' : `${textOfLayout(layout)}   (version ${version})`);
  for (const problem of problems) printer.line(printer.colors.red(problem));
  return printer.rows(answer, regions, ['REGION', 'VOTERS', 'WANTED', 'SPARES', 'LEARNERS', 'WITHOUT IT'], ({ without, ...region }) => [
    region.name || '-',
    ...[region.voters, layout === null ? '-' : region.wanted, region.spares, region.learners].map(String),
    `${without.voters} left: ${without.majority ? `majority, ${without.certificateQuorum ? '' : 'no '}certificate's quorum` : 'no majority'}`,
  ]);
}
