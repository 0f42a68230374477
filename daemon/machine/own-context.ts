import { existsSync } from 'node:fs';
import { relative } from 'node:path';
import type { ClusterInUse } from '../../src/client/contexts/cluster-choice.ts';
import type { KnownClusters } from '../../src/client/contexts/contexts-file.ts';
import type { Environment } from '../../src/core/environment.ts';
import { readClusters, removeCluster, writeClusters } from '../cli/known-clusters.ts';
import { clusterFiles } from './home.ts';

/** The name of the context of this machine's cluster. Its token file identifies it. */
export const ownContextName = (env: Environment, { clusters }: KnownClusters = readClusters(env)): string | undefined =>
  Object.keys(clusters).find((name) => clusters[name]?.tokenFile === clusterFiles(env).token);

/** The context that this machine's cluster had before the home folder was renamed. */
function formerContextName(env: Environment, { clusters }: KnownClusters): string | undefined {
  const end = `/${relative(env['HOME'] || '/', clusterFiles(env).token)}`;
  return Object.entries(clusters).find(([, { tokenFile = '' }]) => tokenFile.endsWith(end) && !existsSync(tokenFile))?.[0];
}

/** Without a directory for data, this machine is in no cluster. */
export const isOwnCluster = ({ context }: ClusterInUse, env: Environment): boolean =>
  context !== undefined && Boolean(env['HOME'] || env['XDG_DATA_HOME']) && context === ownContextName(env);

/**
 * Stores the context, and returns its name. Only a new one becomes the default: a reboot must undo no `context use`.
 */
export async function storeOwnContext(endpoint: string, env: Environment): Promise<string> {
  const known = readClusters(env);
  const own = ownContextName(env, known);
  if (own !== undefined && known.clusters[own]?.endpoints.includes(endpoint) === true) return own;
  const stored = own ?? formerContextName(env, known);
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
