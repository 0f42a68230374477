import type { Sign } from '../../byzantine/crypto.ts';
import type { NodeId } from '../../core/ids.ts';
import { rosterMessage } from '../../crypto/roster-text.ts';
import { isSignedBy } from '../../crypto/signed-text.ts';
import type { Roster } from './genesis.ts';

/** A member's answer to the question who the members are. */
export interface SignedRoster {
  readonly roster: Roster;
  readonly by: NodeId;
  /** Base64. Covers the cluster, the asker's nonce and the roster, so it can't be an older answer. */
  readonly signature: string;
}

export const signRoster = (sign: Sign, by: NodeId, clusterId: string, nonce: string, roster: Roster): SignedRoster => ({
  roster,
  by,
  signature: sign(rosterMessage(clusterId, nonce, roster)).toBase64(),
});

/** True if the node that it names signed this answer to this question. */
export const isAnswerTo = (clusterId: string, nonce: string, { roster, by, signature }: SignedRoster): boolean =>
  isSignedBy(by, rosterMessage(clusterId, nonce, roster), signature);
