import { tmpdir } from 'node:os';
import type { Command } from 'commander';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, interrupted } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { factLines } from '../../cli/facts.ts';
import { ApiError } from '../../cli/http.ts';
import { openSession, type Session } from '../../cli/session.ts';
import type { Drilled } from '../../dev/drill.ts';
import { type Recovery, recoverySchema, report, spanText } from './reports.ts';

interface DrillFlags {
  readonly dir?: string;
  readonly report: boolean;
}

/** `dr drill`. */
export function addDrill(dr: Command, context: Context): void {
  dr.command('drill')
    .description("restore the newest copy on loopback, compare the state's hash, write and read; exit 8 if that fails")
    .argument('<copies>', 'file of `snapshot save`, or a directory of them')
    .option('--dir <dir>', "directory in which the restored node lives until the drill ends (default: the system's temporary one)")
    .option('--no-report', "don't tell the cluster, whose metrics show the last drill")
    .addHelpText('after', example('quorate dr drill /var/backups/quorate'))
    .action(async (copies: string, flags: DrillFlags, command: Command) => {
      const session = openSession(command, context);
      // Imported on demand, because it loads a whole node.
      const { drill, newestCopy } = await import('../../dev/drill.ts');
      const cluster = flags.report ? await recoveryOf(session) : undefined;
      const run = async (): Promise<Drilled> => compared(await drill(await newestCopy(copies), flags.dir ?? tmpdir(), context), cluster);
      const drilled = await run().catch(async (error: unknown) => {
        if (context.interrupt.aborted) throw interrupted();
        if (cluster !== undefined) await report(session, { kind: 'failure' });
        throw error instanceof CliError ? new CliError(exitCodes.unhealthy, `the drill failed: ${error.message}`, error.next) : error;
      });
      const { clusterId, index, stateHash, tookMs, ageMs } = drilled;
      if (cluster !== undefined && cluster.clusterId !== clusterId)
        session.printer.note(`The drill is not reported: the endpoints are of cluster ${cluster.clusterId}, and the copy is not`);
      const isReported = cluster?.clusterId === clusterId && (await report(session, { kind: 'drill', index, stateHash, tookMs, ageMs }));
      session.printer.value({ ...drilled, isReported }, () => textOf(drilled));
    });
}

/** A drill works without its cluster too. */
async function recoveryOf({ http, printer }: Session): Promise<Recovery | undefined> {
  try {
    return recoverySchema.parse(await http.request('GET', '/v1/dr'));
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    printer.note(`The drill is not reported: ${error.message}`);
    return undefined;
  }
}

/** @throws CliError if the cluster has noted another hash for this copy. */
function compared(drilled: Drilled, cluster: Recovery | undefined): Drilled {
  const { file, clusterId, index, stateHash } = drilled;
  const noted = cluster?.clusterId === clusterId && cluster.copy?.index === index ? cluster.copy.stateHash : stateHash;
  if (noted === stateHash) return drilled;
  throw new CliError(exitCodes.error, `${file} has the state hash ${stateHash}, but was saved with ${noted}`, 'find out who changed it');
}

const textOf = ({ file, clusterId, index, stateHash, tookMs, ageMs }: Drilled): string =>
  [
    `the drill passed: it took ${spanText(tookMs)}, and the copy was ${spanText(ageMs)} old`,
    ...factLines([
      ['copy', file],
      ['cluster', `${clusterId}, index ${index}`],
      ['state', `${stateHash}, equal after the restore`],
    ]),
  ].join('\n');
