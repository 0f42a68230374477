import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import type { Environment } from '../../src/core/environment.ts';
import { codeOf } from '../../src/core/errors.ts';
import { CliError, exitCodes, messageOf, usageError } from './errors.ts';
import { makeDirectory } from './files.ts';
import { type GlobalFlags, nearest } from './settings.ts';
import { writeDurably } from '../../src/storage/files.ts';
import { readSettingsSync } from './user-file.ts';

/** Name of the cluster of `dev up` in the working directory. It is always known. */
export const devName = 'dev';

const clusterSchema = z.strictObject({
  endpoints: z.array(z.string()).min(1).readonly(),
  /** File with a token of the cluster. */
  tokenFile: z.string().optional(),
  /** The cluster's genesis.json, from a source that the user trusts. */
  genesis: z.string().optional(),
});
export type KnownCluster = z.infer<typeof clusterSchema>;

const fileSchema = z.strictObject({ current: z.string(), clusters: z.record(z.string(), clusterSchema) });
export type KnownClusters = z.infer<typeof fileSchema>;

/** Reads the named clusters and the name of the default one. @throws CliError if the file is invalid. */
export function readClusters(env: Environment): KnownClusters {
  const path = pathIn(env);
  try {
    return path === undefined ? none : fileSchema.parse(JSON.parse(readSettingsSync(path)));
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return none;
    const why = error instanceof z.ZodError ? `${error.issues[0]?.path.join('.')}: ${error.issues[0]?.message}` : messageOf(error);
    throw new CliError(exitCodes.error, `${path} is not valid: ${why}`, 'correct or remove the file', { cause: error });
  }
}

const none: KnownClusters = { current: devName, clusters: {} };

/** @throws CliError if the file can't be written. */
export async function writeClusters(env: Environment, clusters: KnownClusters): Promise<void> {
  const path = pathIn(env);
  if (path === undefined) throw new CliError(exitCodes.error, 'the directory for settings is not known', 'set HOME or XDG_CONFIG_HOME');
  await makeDirectory(dirname(path), 0o700);
  try {
    await writeDurably(path, `${JSON.stringify(clusters, undefined, 2)}\n`);
  } catch (error) {
    throw new CliError(exitCodes.error, `${path} can't be written: ${messageOf(error)}`, 'let this user write this file', { cause: error });
  }
}

/** The cluster that a command asks, and the source of this choice. */
export interface ClusterInUse extends KnownCluster {
  readonly from: string;
}

/**
 * Chooses the cluster to ask. The first of these counts: the flags `--endpoints` or `--context`, the variables
 * QUORATE_ENDPOINTS and QUORATE_CONTEXT, `context use`, the cluster of `dev up` in the working directory.
 *
 * @throws CliError if the context doesn't exist.
 */
export function clusterInUse(flags: GlobalFlags, env: Environment): ClusterInUse {
  const variable = env['QUORATE_ENDPOINTS'] ?? '';
  if (flags.endpoints !== undefined) {
    if (flags.context !== undefined) throw usageError('--context and --endpoints exclude each other', 'use one of them');
    return { endpoints: flags.endpoints.split(','), from: '--endpoints' };
  }
  if (flags.context === undefined && variable !== '') return { endpoints: variable.split(','), from: 'QUORATE_ENDPOINTS' };
  const known = readClusters(env);
  const name = flags.context ?? (env['QUORATE_CONTEXT'] || known.current);
  const cluster = clusterNamed(name, known);
  if (cluster !== undefined) return { ...cluster, from: `context ${name}` };
  return devCluster() ?? { endpoints: ['http://127.0.0.1:7401'], from: 'default' };
}

/** Default directory of `dev up`. */
export const devDirectory = '.quorate/dev';

const genesisSchema = z.object({ members: z.array(z.object({ http: z.string() })).min(1) });

/** Reads the client URLs of the members from a genesis file. @throws if it isn't a genesis. */
export const endpointsIn = (genesis: string): readonly string[] =>
  genesisSchema.parse(JSON.parse(readSettingsSync(genesis))).members.map(({ http }) => http);

/** Omits the genesis, because `vote verify` trusts it and anybody may have created this directory. */
function devCluster(): ClusterInUse | undefined {
  try {
    const tokenFile = join(devDirectory, 'admin.token');
    return {
      endpoints: endpointsIn(join(devDirectory, 'genesis.json')),
      from: `the cluster in ${devDirectory}`,
      ...(existsSync(tokenFile) ? { tokenFile } : {}),
    };
  } catch {
    return undefined;
  }
}

/** Returns undefined for `dev`. @throws CliError if no cluster has this name. */
export function clusterNamed(name: string, { clusters }: KnownClusters): KnownCluster | undefined {
  if (name === devName) return undefined;
  if (Object.hasOwn(clusters, name)) return clusters[name];
  const near = nearest(name, [devName, ...Object.keys(clusters)]);
  throw new CliError(
    exitCodes.notFound,
    `there is no context ${name}`,
    near === undefined ? '`quorate context list` shows them' : `did you mean ${near}?`,
  );
}

function pathIn(env: Environment): string | undefined {
  const home = env['HOME'] ?? '';
  const directory = env['XDG_CONFIG_HOME'] || env['APPDATA'] || (home === '' ? undefined : join(home, '.config'));
  return directory === undefined ? undefined : join(directory, 'quorate', 'contexts.json');
}
