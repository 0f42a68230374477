import type { Command } from 'commander';
import { duration } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { factLines } from '../../cli/facts.ts';
import { tableText } from '../../cli/output.ts';
import { openSession } from '../../cli/session.ts';
import { layoutAnswerSchema } from '../layout.ts';
import { type Member, membersOf, type Survey, weaknessOf } from './members.ts';
import { type Recovery, recoverySchema, spanText } from './reports.ts';

interface Limits {
  readonly maxLag: number;
  readonly maxCopyAge: number;
}

/** `dr check`. */
export function addCheck(dr: Command, context: Context): void {
  dr.command('check')
    .description('show spares, the lag of each region, the quorum without it, and the last copy; exit 8 if something is missing')
    .option('--max-lag <duration>', 'longest lag or silence of a member (default 10s)', duration)
    .option('--max-copy-age <duration>', 'highest age of the last copy (default 2h)', duration)
    .addHelpText('after', example('quorate dr check --max-copy-age 90m'))
    .action(async ({ maxLag = 10_000, maxCopyAge = 7_200_000 }: Partial<Limits>, command: Command) => {
      const { http, printer } = openSession(command, context);
      const recovery = recoverySchema.parse(await http.request('GET', '/v1/dr'));
      const survey = layoutAnswerSchema.parse(await http.request('GET', '/v1/layout'));
      const members = await membersOf(http);
      const regions = survey.regions.map((region) => {
        const own = members.filter((member) => member.region === region.name);
        const most = (field: 'lagMs' | 'lagEntries'): number => Math.max(0, ...own.map((member) => member[field]));
        return { ...region, lagMs: most('lagMs'), lagEntries: most('lagEntries') };
      });
      const missing = missingOf(recovery, survey, members, { maxLag, maxCopyAge });
      const rows = regions.map(({ name, voters, spares, learners, lagEntries, lagMs, without }) => [
        name || '-',
        ...[voters, spares, learners, lagEntries, lagMs].map(String),
        `${without.voters} voters: ${without.majority ? `a majority${without.certificateQuorum ? " and a certificate's quorum" : ''}` : 'no majority'}`,
      ]);
      const table = tableText(['REGION', 'VOTERS', 'SPARES', 'LEARNERS', 'LAG', 'LAG MS', 'WITHOUT IT'], rows, printer.colors);
      printer.value({ ok: missing.length === 0, missing, regions, ...recovery }, () =>
        [
          table,
          ...linesOf(recovery),
          '',
          ...(missing.length === 0 ? ['nothing is missing'] : missing.map((one) => `missing: ${one}`)),
        ].join('\n'),
      );
      if (missing.length > 0)
        throw new CliError(exitCodes.unhealthy, `not ready for a disaster: ${missing.length} missing`, 'see docs/recovery.md');
    });
}

/** The reasons why the cluster is not ready for a disaster. */
export function missingOf(
  { copy, failure, ts }: Recovery,
  { layout, problems }: Survey,
  members: readonly Member[],
  limits: Limits,
): string[] {
  const missing = [...problems, ...members.flatMap((member) => weaknessOf(member, limits.maxLag) ?? [])];
  const sound = members.filter((member) => weaknessOf(member, limits.maxLag) === undefined);
  if (!sound.some(({ role }) => role === 'spare')) missing.push('no spare is ready; add one with `quorate start --join URL --spare`');
  if (layout !== null && new Set(sound.map(({ region }) => region)).size < 2)
    missing.push('no member in a second region has the log; add a learner there');
  if (copy === null) missing.push('no copy was saved; run `quorate snapshot save`');
  else if (ts - copy.ts > limits.maxCopyAge)
    missing.push(`the last copy is ${spanText(ts - copy.ts)} old; the limit is ${spanText(limits.maxCopyAge)}`);
  if (failure !== null) missing.push('the last drill failed; run `quorate dr drill`');
  return missing;
}

const linesOf = ({ copy, drill, recovery, ts }: Recovery): string[] =>
  factLines([
    ['last copy', copy === null ? 'none' : `${spanText(ts - copy.ts)} old, index ${copy.index}, state ${copy.stateHash}`],
    ['last drill', drill === null ? 'none has passed' : `passed ${spanText(ts - drill.ts)} ago, in ${spanText(drill.tookMs)}`],
    [
      'recovery keys',
      recovery === null ? 'none: no one can sign a promotion' : `${recovery.quorum} of ${recovery.keys.length} sign a promotion`,
    ],
  ]);
