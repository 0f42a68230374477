import { rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { chooseCluster, type ClusterInUse, learnsVoters } from '../../src/client/contexts/cluster-choice.ts';
import {
  contextNamed,
  contextsPath,
  devName,
  type KnownCluster,
  type KnownClusters,
  readContexts,
} from '../../src/client/contexts/contexts-file.ts';
import { SettingsError } from '../../src/client/contexts/settings-file.ts';
import { votersPath } from '../../src/client/contexts/voters-file.ts';
import type { Environment } from '../../src/core/environment.ts';
import { messageOf } from '../../src/core/errors.ts';
import { writeDurably } from '../../src/storage/files.ts';
import { CliError, exitCodes, usageError } from './errors.ts';
import { makeDirectory } from './files.ts';
import type { GlobalFlags } from './settings.ts';

// The client library reads the contexts. This file writes them, and gives the library's errors their exit codes.

/** Reads the named clusters and the name of the default one. @throws CliError if the file is invalid. */
export const readClusters = (env: Environment): KnownClusters => withExitCode(() => readContexts(env));

/** Returns undefined for `dev`. @throws CliError if no cluster has this name. */
export const clusterNamed = (name: string, known: KnownClusters): KnownCluster | undefined => withExitCode(() => contextNamed(name, known));

/** @throws CliError if the file can't be written. */
export async function writeClusters(env: Environment, clusters: KnownClusters): Promise<void> {
  const path = contextsPath(env);
  if (path === undefined) throw new CliError(exitCodes.error, 'the directory for settings is not known', 'set HOME or XDG_CONFIG_HOME');
  await makeDirectory(dirname(path), 0o700);
  try {
    await writeDurably(path, `${JSON.stringify(clusters, undefined, 2)}\n`);
  } catch (error) {
    throw new CliError(exitCodes.error, `${path} can't be written: ${messageOf(error)}`, 'let this user write this file', { cause: error });
  }
}

/** Removes a context with its learned voters. If it was the default one, `dev` becomes that. @throws CliError */
export async function removeCluster(name: string, known: KnownClusters, env: Environment): Promise<void> {
  const { [name]: _removed, ...clusters } = known.clusters;
  await writeClusters(env, { current: known.current === name ? devName : known.current, clusters });
  await forgetVoters(name, env);
}

/** Removes the voters that clients have learned for a context. */
export async function forgetVoters(name: string, env: Environment): Promise<void> {
  const path = votersPath(name, env);
  if (path !== undefined) await rm(path, { force: true });
}

/** Chooses the cluster to ask: that of `--endpoints`, else the library's choice. @throws CliError */
export function clusterInUse({ endpoints, context }: GlobalFlags, env: Environment): ClusterInUse {
  if (endpoints === undefined) return withExitCode(() => chooseCluster(context, env));
  if (context !== undefined) throw usageError('--context and --endpoints exclude each other', 'use one of them');
  return { endpoints: endpoints.split(','), from: '--endpoints' };
}

/** False if the user keeps commands to their endpoints. @throws CliError */
export const mayLearnVoters = ({ learnVoters = true }: GlobalFlags, env: Environment): boolean =>
  learnVoters && withExitCode(() => learnsVoters(env));

function withExitCode<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    throw new CliError(error.code === 'not_found' ? exitCodes.notFound : exitCodes.error, error.problem, error.next, {
      cause: error.cause,
    });
  }
}
