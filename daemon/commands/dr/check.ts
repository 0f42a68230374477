import type { Command } from 'commander';
import { duration } from '../../cli/arguments.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { factLines } from '../../cli/facts.ts';
import { tableText } from '../../cli/output.ts';
import { openSession } from '../../cli/session.ts';
import { layoutAnswerSchema } from '../../cli/answers/layout.ts';
import { membersOf } from '../../dr/members.ts';
import { fineSpanText, type Recovery, recoverySchema } from '../../dr/reports.ts';
import { type Limits, missingOf, regionsWithLag } from '../../dr/readiness.ts';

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
      const regions = regionsWithLag(survey, members);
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

const linesOf = ({ copy, drill, recovery, ts }: Recovery): string[] =>
  factLines([
    ['last copy', copy === null ? 'none' : `${fineSpanText(ts - copy.ts)} old, index ${copy.index}, state ${copy.stateHash}`],
    ['last drill', drill === null ? 'none has passed' : `passed ${fineSpanText(ts - drill.ts)} ago, in ${fineSpanText(drill.tookMs)}`],
    [
      'recovery keys',
      recovery === null ? 'none: no one can sign a promotion' : `${recovery.quorum} of ${recovery.keys.length} sign a promotion`,
    ],
  ]);
