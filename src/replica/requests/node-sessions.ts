import type { NodeId } from '../../core/ids.ts';
import { nonceOf, type Random } from '../../core/random.ts';
import type { Sessions } from '../../state/sessions.ts';

// The nonce of a node's own session names the node, and a leader takes its commands from no other. Otherwise any member
// could use up its numbers. Stream clients move between nodes, so their sessions name none. Nor do those of 0.1.0.

export const nodeNoncePrefix = 'quorate-node/';

export const nodeNonce = (node: NodeId, random: Random): string => `${nodeNoncePrefix}${nonceOf(random)}/${node}`;

/** Whether the session is open, and belongs to another node than `from`. */
export function isForeignSession(sessions: Sessions, session: number, from: NodeId): boolean {
  const nonce = sessions.nonceOf(session);
  return nonce?.startsWith(nodeNoncePrefix) === true && nonce.slice(-from.length - 1) !== `/${from}`;
}
