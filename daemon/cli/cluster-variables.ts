import { resolve } from 'node:path';
import { devName } from '../../src/client/contexts/contexts-file.ts';
import type { Environment } from '../../src/core/environment.ts';
import type { Session } from './session.ts';
import type { GlobalFlags } from './settings.ts';

/**
 * The variables that lead `quorate` and the libraries in a child process to the cluster of this session. They hold no
 * token. A later `context use` doesn't move the child either.
 */
export function clusterVariables({ cluster, settings }: Session, { ca, learnVoters }: GlobalFlags): Environment {
  // Only its name leads to the token of a cluster of `dev up`.
  const name = cluster.context ?? (cluster.tokenFile === undefined ? undefined : devName);
  return {
    QUORATE_CONTEXT: name,
    QUORATE_ENDPOINTS: name === undefined ? settings.endpoints.join() : undefined,
    ...(ca !== undefined && { QUORATE_CA: resolve(ca) }),
    ...(learnVoters === false && { QUORATE_LEARN_VOTERS: 'false' }),
  };
}
