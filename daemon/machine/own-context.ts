import type { ClusterInUse } from '../../src/client/contexts/cluster-choice.ts';
import type { KnownClusters } from '../../src/client/contexts/contexts-file.ts';
import type { Environment } from '../../src/core/environment.ts';
import { readClusters, removeCluster, writeClusters } from '../cli/known-clusters.ts';
import { clusterFiles } from './home.ts';

/** The name of the context of this machine's cluster. Its token file identifies it. */
export const ownContextName = (env: Environment, { clusters }: KnownClusters = readClusters(env)): string | undefined =>
  Object.keys(clusters).find((name) => clusters[name]?.tokenFile === clusterFiles(env).token);

/** Without a directory for data, this machine is in no cluster. */
export const isOwnCluster = ({ context }: ClusterInUse, env: Environment): boolean =>
  context !== undefined && Boolean(env['HOME'] || env['XDG_DATA_HOME']) && context === ownContextName(env);

/**
 * Stores the context, and returns its name. Only a new one becomes the default: a reboot must undo no `context use`.
 */
export async function storeOwnContext(endpoint: string, env: Environment): Promise<string> {
  const known = readClusters(env);
  const stored = ownContextName(env, known);
  if (stored !== undefined && known.clusters[stored]?.endpoints.includes(endpoint) === true) return stored;
  const name = stored ?? unusedName(known);
  const { token: tokenFile, ca, genesis } = clusterFiles(env);
  const clusters = { ...known.clusters, [name]: { endpoints: [endpoint], tokenFile, ca, genesis } };
  await writeClusters(env, { current: stored === undefined ? name : known.current, clusters });
  return name;
}

export async function removeOwnContext(env: Environment): Promise<void> {
  const known = readClusters(env);
  const name = ownContextName(env, known);
  if (name !== undefined) await removeCluster(name, known, env);
}

function unusedName({ clusters }: KnownClusters): string {
  let name = 'home';
  for (let number = 2; Object.hasOwn(clusters, name); number++) name = `home-${number}`;
  return name;
}
