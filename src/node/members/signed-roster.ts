import type { Sign } from '../../byzantine/crypto.ts';
import type { NodeId } from '../../core/ids.ts';
import { isSignedBy, labelledText } from '../../crypto/signed-text.ts';
import type { MemberInfo } from '../../state/members.ts';
import type { CurrentMember, Roster } from './genesis.ts';

/** A member's answer to the question who the members are. */
export interface SignedRoster {
  readonly roster: Roster;
  readonly by: NodeId;
  /** Base64. Covers the cluster, the asker's nonce and the roster, so it can't be an older answer. */
  readonly signature: string;
}

/** Equal for equal objects, whatever the order of their fields. */
export const sortedEntries = (object: object): [string, unknown][] => Object.entries(object).toSorted(([a], [b]) => (a < b ? -1 : 1));

/** All fields of a member in one order, because equal objects may have different texts. */
export const fieldsOf = ({ nodeId, name, http, peer, labels = {}, spare = false }: MemberInfo): readonly unknown[] => [
  nodeId,
  name,
  http,
  peer,
  sortedEntries(labels),
  spare,
];

/** Equal for equal members, whatever their order. */
export const textOfMembers = (members: readonly CurrentMember[]): string =>
  JSON.stringify(members.toSorted((a, b) => (a.nodeId < b.nodeId ? -1 : 1)).map((member) => [...fieldsOf(member), member.voter]));

const messageOf = (clusterId: string, nonce: string, { index, members }: Roster): Uint8Array =>
  labelledText('quorate/roster/v1', clusterId, nonce, index, textOfMembers(members));

export const signRoster = (sign: Sign, by: NodeId, clusterId: string, nonce: string, roster: Roster): SignedRoster => ({
  roster,
  by,
  signature: Buffer.from(sign(messageOf(clusterId, nonce, roster))).toString('base64'),
});

/** True if the node that it names signed this answer to this question. */
export const isAnswerTo = (clusterId: string, nonce: string, { roster, by, signature }: SignedRoster): boolean =>
  isSignedBy(by, messageOf(clusterId, nonce, roster), signature);
