import type { Command } from 'commander';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes } from '../../cli/errors.ts';
import { clusterInUse } from '../../cli/known-clusters.ts';
import { openOperatorSession, type Session } from '../../cli/session.ts';
import type { GlobalFlags } from '../../cli/settings.ts';
import { clusterFiles, readMembership } from '../../machine/home.ts';
import { isOwnCluster } from '../../machine/own-context.ts';

/** A worker sets one of these for each command that it runs: a task's, a setup or check, and a judge. */
const variablesOfWorker = ['QUORATE_TASK_ID', 'QUORATE_CHECKOUT', 'QUORATE_VOTE_ID'];

/**
 * The session that casts a ballot. In the cluster of `up` or `join` it is that of this machine's node, unless the user
 * names a node or a token.
 *
 * @throws CliError if this machine has no node, or if a worker has started this command.
 */
export async function openBallotSession(command: Command, context: Context): Promise<Session> {
  const { env } = context;
  const flags = command.optsWithGlobals<GlobalFlags & { readonly dataDir?: string }>();
  const isNamed = [flags.dataDir, flags.token, env['QUORATE_TOKEN'], env['QUORATE_TOKEN_FILE']].some(Boolean);
  if (isNamed || !isOwnCluster(clusterInUse(flags, env), env)) return openOperatorSession(command, context);
  if (variablesOfWorker.some((name) => env[name] !== undefined))
    throw new CliError(exitCodes.denied, "a worker's command can't cast this machine's ballot", 'ask a person to cast it');
  if ((await readMembership(env))?.kind !== 'node')
    throw new CliError(exitCodes.denied, 'this machine has no node, and so no ballot', 'run this on each voter of `quorate machine list`');
  command.setOptionValue('dataDir', clusterFiles(env).node);
  return openOperatorSession(command, context);
}

/** How each member completes the command of `castCommand`. */
export const whereToCast = ({ cluster, context }: Session, cast: string): string =>
  isOwnCluster(cluster, context.env) ? `On each voter's machine: ${cast}` : `For each member: ${cast} --endpoints URL`;
