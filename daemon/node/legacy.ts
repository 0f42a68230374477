import { editDistance } from '../../src/core/edit-distance.ts';
import type { NodeKey } from './keys.ts';

// The settings of release 0.1.0.

/** @deprecated Former names of keys, which still work. */
export const formerKeys: Readonly<Record<string, NodeKey>> = {
  'heartbeat-ms': 'heartbeat',
  'election-timeout-ms': 'election-timeout',
  'gossip-ttl': 'gossip-hops',
  'gossip-flush-ms': 'gossip-flush',
};

/** @deprecated True for a variable such as QUORATE_PORT, which belongs to a script of the user's and is ignored. */
export const isOthersPort = (variable: string): boolean =>
  /_PORT($|_)/.test(variable) && ['QUORATE_HTTP_PORT', 'QUORATE_PEER_PORT'].every((own) => editDistance(variable, own) > 2);

/** @deprecated The defaults of a node that `dev up` starts. The node.toml of release 0.1.0 has no `toy`. */
export const devDefaults = { toy: true } as const;
