import { isObject } from '../../core/object-of.ts';

/** A voter, and the base of its URLs. */
export interface KnownVoter {
  readonly nodeId: string;
  readonly url: string;
}

/** The voters of a cluster as of a log index. */
export interface VoterList {
  readonly clusterId: string;
  readonly index: number;
  readonly voters: readonly KnownVoter[];
  /** The learners that the leader makes voters by itself, as when the only voter leaves. */
  readonly heirs: readonly KnownVoter[];
  /** The ids of all members. */
  readonly members: readonly string[];
}

/** A list that a node has just signed. */
export interface SignedVoters extends VoterList {
  readonly by: string;
  /** True if the leader may promote the first further voters at any moment. */
  readonly isGrowing: boolean;
}

/** The knowledge that outlasts a process. */
export interface LearnedVoters extends VoterList {
  /** The endpoint that answered last. */
  readonly answered: string;
  /** The node that was last known to be at each given endpoint. */
  readonly nodeAt: Readonly<Record<string, string>>;
}

/** True if the node of a given endpoint has left the cluster. The endpoint must then prove itself like a stand-in. */
export function hasLeft(endpoint: string, learned: LearnedVoters | undefined): boolean {
  const node = learned?.nodeAt[endpoint];
  return node !== undefined && learned?.members.includes(node) === false;
}

/** The knowledge after `endpoint` has shown this list. An older list of the same cluster changes no member. */
export function afterList(
  known: LearnedVoters | undefined,
  list: SignedVoters,
  endpoint: string | undefined,
  given: readonly string[],
): Omit<LearnedVoters, 'answered'> {
  const before = known?.clusterId === list.clusterId ? known : undefined;
  const { clusterId, index, voters, heirs, members } = before !== undefined && before.index > list.index ? before : list;
  const listedAt = (url: string, all: readonly KnownVoter[] = []): string | undefined => all.find((voter) => voter.url === url)?.nodeId;
  const pairs = given.flatMap((url) => {
    const node = url === endpoint ? list.by : (listedAt(url, voters) ?? before?.nodeAt[url] ?? listedAt(url, before?.voters));
    return node === undefined ? [] : [[url, node] as const];
  });
  return { clusterId, index, voters, heirs, members, nodeAt: Object.fromEntries(pairs) };
}

/** Neither method throws: a client works without its memory. */
export interface VoterMemory {
  read(): LearnedVoters | undefined;
  write(learned: LearnedVoters): void;
}

export const isKnownVoter = (value: unknown): value is KnownVoter =>
  isObject(value) && typeof value['nodeId'] === 'string' && typeof value['url'] === 'string' && URL.canParse(value['url']);
