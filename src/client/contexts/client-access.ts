import type { Environment } from '../../core/environment.ts';
import { codeOf, messageOf } from '../../core/errors.ts';
import { headerToken } from '../arguments.ts';
import { endpointsOf } from '../link/endpoints.ts';
import type { VoterMemory } from '../link/voter-list.ts';
import type { ClientOptions, ClientTls } from '../types.ts';
import { certificateFiles, chooseCluster, learnsVoters } from './cluster-choice.ts';
import { SettingsError, settingsText } from './settings-file.ts';
import { voterMemoryOf } from './voters-file.ts';

/** Everything that a client needs to reach its cluster. */
interface ClientAccess {
  readonly endpoints: readonly string[];
  readonly token: string | undefined;
  readonly tls: ClientTls | undefined;
  readonly learnVoters: boolean;
  readonly memory?: VoterMemory | undefined;
}

/**
 * Completes a program's options as the command line completes its flags. If the program names endpoints, they get only
 * the token and the certificates that it names too.
 *
 * @throws QuorateError if an option is invalid, or a file can't be read.
 */
export function clientAccessOf(options: ClientOptions, env: Environment): ClientAccess {
  // A URL in place of the options must not lead to the default cluster.
  if (typeof options !== 'object' || Array.isArray(options) || ['endpoint', 'url'].some((slip) => slip in options))
    endpointsOf(options.endpoints ?? []);
  const { endpoints, context, token, tls, learnVoters = learnsVoters(env) } = options;
  if (endpoints !== undefined) {
    if (context !== undefined) throw new SettingsError('invalid_argument', 'context and endpoints exclude each other', 'use one of them');
    return { endpoints: endpointsOf(endpoints), token: headerToken(token), tls, learnVoters, memory: options.memory };
  }
  const cluster = chooseCluster(context, env);
  const tokenFile = env['QUORATE_TOKEN_FILE'] || cluster.tokenFile;
  const files = Object.entries(certificateFiles(cluster, env));
  return {
    endpoints: endpointsOf(cluster.endpoints.map((text) => text.trim())),
    token: headerToken(token ?? (env['QUORATE_TOKEN'] || (tokenFile && textOf("the token's file", tokenFile)))),
    tls: tls ?? (files.length === 0 ? undefined : Object.fromEntries(files.map(([field, path]) => [field, textOf(path, path)]))),
    learnVoters,
    memory: voterMemoryOf(cluster, env),
  };
}

/** The error omits the system's message, because the path may be a token by mistake. */
function textOf(name: string, path: string): string {
  try {
    return settingsText(path);
  } catch (error) {
    const next = 'check `quorate context list` and the QUORATE_ variables';
    throw new SettingsError('invalid_argument', `${name} can't be read: ${codeOf(error) || messageOf(error)}`, next);
  }
}
