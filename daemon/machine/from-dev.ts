import { cp, readdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { majority } from '../../src/core/quorum.ts';
import {
  continueHistory,
  foundStore,
  type Genesis,
  type HistoryRecord,
  type NodeId,
  readStoredLog,
  type StoppedLog,
} from '../../src/index.ts';
import { isThere, syncPath } from '../../src/storage/files.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes, usageError } from '../cli/errors.ts';
import { noteTo } from '../cli/output.ts';
import { DevCluster } from '../dev/dev-cluster.ts';
import { readGenesis } from '../node/genesis.ts';
import { onStopped } from '../node/new-cluster.ts';

type StorePlace = Parameters<typeof foundStore>[0];

interface Source {
  readonly dataDir: string;
  readonly log: StoppedLog;
  /** The records in its log that its history may still lack. */
  readonly records: readonly HistoryRecord[];
}

/**
 * Copies the state and the history of a `dev up` cluster to the first node of a new one. It stops the old cluster
 * first, which could otherwise acknowledge writes that the copy lacks. The folder may also be the one node that
 * `snapshot restore` has made.
 */
export async function takeOverDev(folder: string, target: StorePlace, context: Context): Promise<void> {
  const path = join(folder, 'genesis.json');
  if (!(await isThere(path)))
    throw new CliError(
      exitCodes.notFound,
      `there is no cluster in ${resolve(folder)}`,
      'run this where you ran `dev up`, or name its directory: --from-dev DIR',
    );
  const genesis = await readGenesis(path);
  if (genesis.cell !== undefined)
    throw usageError("a cluster with cells can't become one node", 'export its results, and run `quorate up`');
  const isRestored = genesis.members.length === 1 && (await isThere(join(folder, 'store')));
  if (!isRestored) await new DevCluster(folder, context.executable, context.interrupt).down();
  const { dataDir, log, records } = await mostRecent(folder, genesis, (name) => (isRestored ? folder : join(folder, name)));
  const secrets = [...log.state.secrets.all()].map(({ name }) => name);
  await foundStore(target, log);
  if (log.state.history.to > log.state.history.from) {
    await copyDurably(join(dataDir, 'history'), join(target.dataDir, 'history'));
    await continueHistory(
      { dataDir: target.dataDir, clusterId: target.genesis.clusterId, formerId: genesis.clusterId },
      records,
      log.state.history.to,
    );
  }
  noteTo(context, `The cluster in ${folder} is stopped and copied. Its tokens and votes stay there. Start its workers again.`);
  if (secrets.length > 0) noteTo(context, `Only the old nodes can open these secrets, so store them again: ${secrets.join(', ')}`);
}

/** Among the logs of a majority, the most recent one has every acknowledged write. */
async function mostRecent(folder: string, genesis: Genesis, dataDirOf: (name: string) => string): Promise<Source> {
  let best: Source | undefined;
  const intact = new Set<NodeId>();
  for (const { name, nodeId } of genesis.members) {
    const dataDir: string = dataDirOf(name);
    const records: HistoryRecord[] = [];
    if (!(await isThere(join(dataDir, 'store')))) continue;
    const log = await onStopped(dataDir, () => readStoredLog({ dataDir, genesis, nodeId }, records));
    if (log.isIncomplete || log.damage !== undefined) continue;
    intact.add(nodeId);
    if (best === undefined || (log.term - best.log.term || log.index - best.log.index) > 0) best = { dataDir, log, records };
  }
  const voters = best?.log.voters ?? [];
  if (best !== undefined && voters.filter((voter) => intact.has(voter)).length >= majority(voters.length)) return best;
  throw new CliError(exitCodes.error, `${folder} has no intact data of a majority of its voters`, 'see docs/recovery.md');
}

async function copyDurably(from: string, to: string): Promise<void> {
  await cp(from, to, { recursive: true, dereference: true });
  for (const name of [...(await readdir(to, { recursive: true })), '.']) await syncPath(join(to, name));
}
