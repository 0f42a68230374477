import type { Command } from 'commander';
import type { Context } from '../../cli/context.ts';
import { example } from '../../cli/example.ts';
import { factLines } from '../../cli/facts.ts';
import { openSession } from '../../cli/session.ts';
import type { Drilled } from '../../dev/drill.ts';
import { type DrillOptions, runDrillAndReport } from '../../dr/drill.ts';
import { fineSpanText } from '../../dr/reports.ts';

/** `dr drill`. */
export function addDrill(dr: Command, context: Context): void {
  dr.command('drill')
    .description("restore the newest copy on loopback, compare the state's hash, write and read; exit 8 if that fails")
    .argument('<copies>', 'file of `snapshot save`, or a directory of them')
    .option('--dir <dir>', "directory in which the restored node lives until the drill ends (default: the system's temporary one)")
    .option('--no-report', "don't tell the cluster, whose metrics show the last drill")
    .addHelpText('after', example('quorate dr drill /var/backups/quorate'))
    .action(async (copies: string, flags: DrillOptions, command: Command) => {
      const session = openSession(command, context);
      const drilled = await runDrillAndReport(session, copies, flags);
      session.printer.value(drilled, () => textOf(drilled));
    });
}

const textOf = ({ file, clusterId, index, stateHash, tookMs, ageMs }: Drilled): string =>
  [
    `the drill passed: it took ${fineSpanText(tookMs)}, and the copy was ${fineSpanText(ageMs)} old`,
    ...factLines([
      ['copy', file],
      ['cluster', `${clusterId}, index ${index}`],
      ['state', `${stateHash}, equal after the restore`],
    ]),
  ].join('\n');
