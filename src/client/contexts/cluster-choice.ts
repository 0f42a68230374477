import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Environment } from '../../core/environment.ts';
import { isLoopback } from '../../core/hosts.ts';
import { truthIn } from '../../core/quantities.ts';
import { contextNamed, endpointsIn, type KnownCluster, readContexts } from './contexts-file.ts';
import { SettingsError } from './settings-file.ts';

/** Default directory of `dev up`. */
export const devDirectory = '.quorate/dev';

/** The cluster that a client asks. */
export interface ClusterInUse extends KnownCluster {
  /** The source of this choice, for messages. */
  readonly from: string;
  /** Set if the cluster is a stored context. */
  readonly context?: string;
}

/**
 * Chooses the cluster of a client that was given no endpoints. The first of these counts: the `context` argument,
 * QUORATE_ENDPOINTS, QUORATE_CONTEXT, `context use`, the cluster of `dev up` in the working directory.
 *
 * @throws SettingsError if the context doesn't exist.
 */
export function chooseCluster(context: string | undefined, env: Environment): ClusterInUse {
  const variable = env['QUORATE_ENDPOINTS'] ?? '';
  if (context === undefined && variable !== '') return { endpoints: variable.split(','), from: 'QUORATE_ENDPOINTS' };
  const known = readContexts(env);
  const name = context ?? (env['QUORATE_CONTEXT'] || known.current);
  const cluster = contextNamed(name, known);
  if (cluster !== undefined) return { ...cluster, from: `context ${name}`, context: name };
  return devCluster() ?? { endpoints: ['http://127.0.0.1:7401'], from: 'default' };
}

/**
 * Anybody may have created this directory, as in a cloned repository. So it counts only if its nodes are on loopback,
 * and it omits the genesis, which `vote verify` would trust.
 */
function devCluster(): ClusterInUse | undefined {
  try {
    const tokenFile = join(devDirectory, 'admin.token');
    const endpoints = endpointsIn(join(devDirectory, 'genesis.json'));
    if (!endpoints.every((url) => isLoopback(new URL(url).hostname))) return undefined;
    return {
      endpoints,
      from: `the cluster in ${devDirectory}`,
      ...(existsSync(tokenFile) ? { tokenFile } : {}),
    };
  } catch {
    return undefined;
  }
}

/** The paths of a client's certificates, by their field of `ClientTls`. A variable wins over the context. */
export function certificateFiles(cluster: Partial<KnownCluster>, env: Environment): Readonly<Record<string, string>> {
  const files = {
    ca: env['QUORATE_CA'] || cluster.ca,
    cert: env['QUORATE_CLIENT_CERT'] || cluster.cert,
    key: env['QUORATE_CLIENT_KEY'] || cluster.key,
  };
  return Object.fromEntries(Object.entries(files).flatMap(([field, path]) => (path ? [[field, path]] : [])));
}

/** False if QUORATE_LEARN_VOTERS keeps clients to their endpoints. @throws SettingsError if it is no truth value. */
export function learnsVoters(env: Environment): boolean {
  const text = env['QUORATE_LEARN_VOTERS'] || 'true';
  const learns = truthIn(text);
  if (learns === undefined) throw new SettingsError('invalid_argument', `QUORATE_LEARN_VOTERS is ${text}`, 'set it to true or false');
  return learns;
}
