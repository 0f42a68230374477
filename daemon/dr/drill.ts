import { tmpdir } from 'node:os';
import { CliError, exitCodes, interrupted } from '../cli/errors.ts';
import { ApiError } from '../cli/http.ts';
import type { Session } from '../cli/session.ts';
import type { Drilled } from '../dev/drill.ts';
import { type Recovery, recoverySchema, report } from './reports.ts';

export interface DrillOptions {
  readonly dir?: string;
  readonly report: boolean;
}

/** Restores the newest copy, compares it with the cluster's note of it, and reports the outcome. @throws CliError */
export async function runDrillAndReport(
  session: Session,
  copies: string,
  options: DrillOptions,
): Promise<Drilled & { readonly isReported: boolean }> {
  const { context } = session;
  // Imported on demand, because it loads a whole node.
  const { drill, newestCopy } = await import('../dev/drill.ts');
  const cluster = options.report ? await recoveryOf(session) : undefined;
  const run = async (): Promise<Drilled> => compared(await drill(await newestCopy(copies), options.dir ?? tmpdir(), context), cluster);
  const drilled = await run().catch(async (error: unknown) => {
    if (context.interrupt.aborted) throw interrupted();
    if (cluster !== undefined) await report(session, { kind: 'failure' });
    throw error instanceof CliError ? new CliError(exitCodes.unhealthy, `the drill failed: ${error.message}`, error.next) : error;
  });
  const { clusterId, index, stateHash, tookMs, ageMs } = drilled;
  if (cluster !== undefined && cluster.clusterId !== clusterId)
    session.printer.note(`The drill is not reported: the endpoints are of cluster ${cluster.clusterId}, and the copy is not`);
  const isReported = cluster?.clusterId === clusterId && (await report(session, { kind: 'drill', index, stateHash, tookMs, ageMs }));
  return { ...drilled, isReported };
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
