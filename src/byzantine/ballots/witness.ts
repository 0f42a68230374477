import type { Digest } from '../digest.ts';
import type { ProposalId } from '../proposal.ts';
import type { SignedBallot, SignedExpiry } from './ballot.ts';

/** The outcome of an item if no option can still win. */
export const split = 254;
/** The outcome of an item if a quorum signed expiries with it. */
export const expired = 255;

/** One byte per item: the index of an option, `split` or `expired`. */
export type Outcome = Uint8Array;

/** The value that members agree on: the digest of the proposal id and the outcome. */
export type Value = Digest;

/** Ballots and expiries that prove an outcome to anyone; at most one of each per voter. */
export interface Witness {
  readonly proposal: ProposalId;
  readonly value: Value;
  readonly outcome: Outcome;
  readonly ballots: readonly SignedBallot[];
  /** Empty unless an item is `expired`. */
  readonly expiries: readonly SignedExpiry[];
}

/** Hashes and signature checks, which the engine needs but does not implement. They are deterministic. */
export interface VoteCrypto {
  /** The digest of the proposal id and the outcome. */
  valueOf(proposal: ProposalId, outcome: Outcome): Value;
  /** True if the voter signed the ballot. The caller has checked that it is well formed. */
  isBallotSigned(ballot: SignedBallot): boolean;
  isExpirySigned(expiry: SignedExpiry): boolean;
}
