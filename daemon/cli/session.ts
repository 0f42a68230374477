import type { Command } from 'commander';
import { certificateFiles, type ClusterInUse } from '../../src/client/contexts/cluster-choice.ts';
import type { KnownCluster } from '../../src/client/contexts/contexts-file.ts';
import { voterMemoryOf } from '../../src/client/contexts/voters-file.ts';
import { directoryFor, type VoterDirectory } from '../../src/client/link/voter-directory.ts';
import { hasLeft } from '../../src/client/link/voter-list.ts';
import type { ClientTls } from '../../src/client/types.ts';
import type { Environment } from '../../src/core/environment.ts';
import { messageOf } from '../../src/core/errors.ts';
import { isOperatorToken } from '../../src/state/tokens.ts';
import { unitRemarks } from './arguments.ts';
import type { Context } from './context.ts';
import { usageError } from './errors.ts';
import { CliHttp } from './http.ts';
import { clusterInUse, mayLearnVoters } from './known-clusters.ts';
import { noteMissing } from './missing-cells.ts';
import { isOfThisMachine, readToken, tokenIn, trustIn, urlIn } from './operator-token.ts';
import { Printer } from './output.ts';
import { type ClientSettings, clientSettings, type GlobalFlags, misspelledVariables, withoutSettings } from './settings.ts';
import { readSettingsSync } from './user-file.ts';

/** Everything that a client command needs. */
export interface Session {
  readonly http: CliHttp;
  /** The same for one node. */
  readonly at: (url: string, timeoutMs?: number) => CliHttp;
  /**
   * Like `at`, but sends the token only to one of the endpoints. A learner names its own address, and needs only a join
   * token for that.
   */
  readonly atLearner: Session['at'];
  readonly printer: Printer;
  readonly settings: ClientSettings;
  readonly context: Context;
  /** Undefined if the session keeps to its endpoints. */
  readonly voters: VoterDirectory | undefined;
  readonly cluster: ClusterInUse;
  /** Path of the genesis that is stored with the context in use. */
  readonly genesis: string | undefined;
}

/** How to ask a member at the address that the cluster has for it. */
export const wayTo = (
  { voter }: { readonly voter: boolean },
  { at, atLearner }: Pick<Session, 'at' | 'atLearner'>,
): Pick<Session, 'at'> => ({
  at: voter ? at : atLearner,
});

/** Printer of a command that needs no cluster. @throws CliError for an invalid global flag. */
export const printerOf = (command: Command, context: Context): Printer =>
  new Printer(context, clientSettings(command.optsWithGlobals<GlobalFlags>(), context.env).format);

/** Whether the output is JSON. */
export const wantsJson = (command: Command, context: Context): boolean => printerOf(command, context).format !== 'table';

/** Creates the session of a command from its global flags. Sends nothing yet. */
export const openSession = (command: Command, context: Context): Session => sessionOf(command.optsWithGlobals(), context);

/** Creates the session of a stored context, whatever flags and variables say. */
export const openContextSession = (name: string, context: Context): Session =>
  sessionOf({ context: name }, { ...context, env: withoutSettings(context.env) });

/**
 * Creates a session that acts as the operator of one node. The token of `--data-dir` goes to the address in that
 * directory. Only the flag `--endpoints` overrides that, unless the member `isNamed`: then it may mean any node.
 */
export function openOperatorSession(command: Command, context: Context, isNamed = false): Session {
  const { dataDir, endpoints } = command.optsWithGlobals<GlobalFlags & { readonly dataDir?: string }>();
  if (dataDir === undefined) return sessionOf(command.optsWithGlobals(), context, {});
  return sessionOf(command.optsWithGlobals(), context, {
    ownToken: tokenIn(dataDir),
    ownCa: trustIn(dataDir),
    only: isNamed || endpoints === undefined ? urlIn(dataDir) : undefined,
  });
}

export const operatorFlag = [
  '--data-dir <dir>',
  'data directory of that node, to read its operator.token (or set QUORATE_TOKEN_FILE)',
] as const;

/** `--endpoints` alone would ask without the context's token and certificates. */
const contextAdvice =
  'run `quorate up` or `quorate start` where the nodes are; if they have changed, name one with `quorate up --endpoints URL` on a machine that has joined, or else with `quorate context add`';

const tokenFileAdvice = 'name a file that this user may read, in QUORATE_TOKEN_FILE or with `quorate context add --token-file`';

/** The facts in the data directory of a node. */
interface OwnNode {
  readonly ownToken?: string;
  readonly ownCa?: string | undefined;
  readonly only?: string | undefined;
}

/** `operator` is set if the session means one node, for which no other voter can stand in. */
function sessionOf(flags: GlobalFlags, context: Context, operator?: OwnNode): Session {
  const { ownToken, ownCa, only } = operator ?? {};
  const { env, interrupt } = context;
  for (const warning of misspelledVariables(env)) context.err(`${warning}\n`);
  for (const remark of unitRemarks(env['QUORATE_TIMEOUT'] ?? '')) context.err(`QUORATE_TIMEOUT=${remark}\n`);
  const cluster = clusterInUse(flags, env);
  const given = { ...clientSettings(flags, env, cluster), ...(only !== undefined && { endpoints: [only] }) };
  const { endpoints, timeoutMs, maxAgeMs, format } = given;
  const file = env['QUORATE_TOKEN_FILE'] || cluster.tokenFile;
  const token = ownToken ?? given.token?.trim() ?? (file === undefined ? undefined : readToken(file, tokenFileAdvice));
  // No request could be sent with it, and that would look like a broken connection.
  if (token !== undefined && /[^\x20-\x7e]/.test(token))
    throw usageError('the token has a line break, or a character that no token has', 'give one token, and nothing else');
  const isOperator = isOperatorToken(token);
  if (isOperator && endpoints.length > 1)
    throw usageError("an operator's token is for one node", 'name its URL with --endpoints; `quorate member list` shows them');
  const certificates = tlsIn(flags, env, { ...cluster, ca: ownCa ?? cluster.ca });
  // A node's certificate has the name by which others know it, and seldom the address on which it listens.
  const tls = only !== undefined && isOfThisMachine(only) ? { ...certificates, checkServerIdentity: () => undefined } : certificates;
  const memory = voterMemoryOf(cluster, env);
  /** Requests that don't go through the directory of voters give the token to no node that has left either. */
  const tokenFor = (urls: readonly string[]): string | undefined =>
    isOperator || !mayLearnVoters(flags, env) || !urls.some((url) => hasLeft(url, memory?.read())) ? token : undefined;
  const ask = (urls: readonly string[], limitMs = timeoutMs): CliHttp =>
    new CliHttp({ endpoints: urls, token: tokenFor(urls), tls, maxAgeMs, timeoutMs: limitMs, signal: interrupt });
  const atLearner = (url: string, limitMs = timeoutMs): CliHttp =>
    endpoints.includes(url) ? ask([url], limitMs) : new CliHttp({ endpoints: [url], tls, timeoutMs: limitMs, signal: interrupt });
  const learnVoters = operator === undefined && mayLearnVoters(flags, env);
  const voters = directoryFor({ endpoints, token, tls, learnVoters, memory, signal: interrupt });
  return {
    voters,
    http: new CliHttp({
      voters,
      endpoints,
      token: voters === undefined ? tokenFor(endpoints) : token,
      tls,
      maxAgeMs,
      timeoutMs,
      signal: interrupt,
      cell: flags.cell,
      ifUnreached: cluster.context === undefined ? undefined : contextAdvice,
      onMissing: (cell, why) => noteMissing(context, cell, why),
    }),
    at: isOperator ? atLearner : (url, limitMs) => ask([url], limitMs),
    atLearner,
    printer: new Printer(context, format),
    settings: { ...given, token, tls, learnVoters, context: cluster.context, memory },
    context,
    cluster,
    genesis: cluster.genesis,
  };
}

/** Certificates for https: those to trust, and the client's own for nodes that want one. @throws CliError */
export function tlsIn({ ca }: GlobalFlags, env: Environment, cluster: Partial<KnownCluster> = {}): ClientTls | undefined {
  const files = Object.entries(certificateFiles(cluster, { ...env, QUORATE_CA: ca ?? env['QUORATE_CA'] }));
  return files.length === 0 ? undefined : Object.fromEntries(files.map(([field, path]) => [field, readPem(path)]));
}

function readPem(path: string): string {
  try {
    return readSettingsSync(path);
  } catch (error) {
    throw usageError(`${path} can't be read: ${messageOf(error)}`, 'name a PEM file with --ca, QUORATE_CLIENT_CERT and QUORATE_CLIENT_KEY');
  }
}
