import { labelledText } from './signed-text.ts';

// The text that a node signs when it lists the members. Nodes and clients check it, also those in Python.

/** A member in a signed list. */
export interface ListedMember {
  readonly nodeId: string;
  readonly name: string;
  readonly http: string;
  readonly peer: string;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly spare?: boolean | undefined;
  readonly voter: boolean;
}

/** Equal for equal objects, whatever the order of their fields. */
export const sortedEntries = (object: object): [string, unknown][] => Object.entries(object).toSorted(([a], [b]) => (a < b ? -1 : 1));

/** All fields of a member in one order, because equal objects may have different texts. */
export const fieldsOf = ({ nodeId, name, http, peer, labels = {}, spare = false }: Omit<ListedMember, 'voter'>): readonly unknown[] => [
  nodeId,
  name,
  http,
  peer,
  sortedEntries(labels),
  spare,
];

/** Equal for equal members, whatever their order. */
export const textOfMembers = (members: readonly ListedMember[]): string =>
  JSON.stringify(members.toSorted((a, b) => (a.nodeId < b.nodeId ? -1 : 1)).map((member) => [...fieldsOf(member), member.voter]));

export const rosterMessage = (
  clusterId: string,
  nonce: string,
  { index, members }: { readonly index: number; readonly members: readonly ListedMember[] },
): Uint8Array => labelledText('quorate/roster/v1', clusterId, nonce, index, textOfMembers(members));
