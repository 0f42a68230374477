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
}

/** Neither method throws: a client works without its memory. */
export interface VoterMemory {
  read(): LearnedVoters | undefined;
  write(learned: LearnedVoters): void;
}

export const isKnownVoter = (value: unknown): value is KnownVoter =>
  isObject(value) && typeof value['nodeId'] === 'string' && typeof value['url'] === 'string' && URL.canParse(value['url']);
