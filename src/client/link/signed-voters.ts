import { isObject } from '../../core/object-of.ts';
import { type ListedMember, rosterMessage } from '../../crypto/roster-text.ts';
import { isSignedBy } from '../../crypto/signed-text.ts';
import type { KnownVoter, SignedVoters } from './voter-list.ts';

/** The other fields only enter the signed text, whatever they are. */
const isListed = (value: unknown): value is ListedMember =>
  isObject(value) &&
  ['nodeId', 'name', 'http', 'peer'].every((field) => typeof value[field] === 'string') &&
  typeof value['voter'] === 'boolean' &&
  value['labels'] !== null;

/** Reads an answer of `/v1/members/roster`. Undefined unless the node that it names signed it for this nonce. */
export function signedVotersIn(answer: unknown, nonce: string): SignedVoters | undefined {
  const { clusterId, roster, by, signature } = isObject(answer) ? answer : {};
  const { index, members } = isObject(roster) ? roster : {};
  if (typeof clusterId !== 'string' || typeof by !== 'string' || typeof signature !== 'string') return undefined;
  if (typeof index !== 'number' || !Array.isArray(members) || !members.every(isListed)) return undefined;
  if (!isSignedBy(by, rosterMessage(clusterId, nonce, { index, members }), signature)) return undefined;
  const isAuto = ({ labels }: ListedMember): boolean => labels?.['voting'] === 'auto';
  const voters = members.filter(({ voter }) => voter).flatMap(located);
  // With four voters, a promotion may need a certificate, which a join token doesn't give.
  const heirs = members.filter((member) => voters.length < 4 && !member.voter && isAuto(member)).flatMap(located);
  return {
    clusterId,
    index,
    voters,
    heirs,
    members: members.map(({ nodeId }) => nodeId),
    by,
    isGrowing: voters.length < 3 && members.some(isAuto),
  };
}

const located = ({ nodeId, http }: ListedMember): KnownVoter[] => (URL.canParse(http) ? [{ nodeId, url: new URL(http).origin }] : []);
