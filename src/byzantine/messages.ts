import type { SignedBallot, SignedExpiry } from './ballots/ballot.ts';
import type { MemberIndex } from './epoch.ts';
import type { Statement } from './agreement/statement.ts';
import type { Value, Witness } from './ballots/witness.ts';

/** Identifies the newest statement of the receiver that the sender has. */
export interface Seen {
  readonly boot: number;
  readonly revision: number;
}

/** The sender's newest statement, and what the sender has received from others. */
export interface StatementMessage {
  readonly type: 'statement';
  readonly statement: Statement;
  readonly seen: Seen | undefined;
  /**
   * Bitmaps of the members whose ballots and expiries the sender has, the lowest bit of the first byte first. The
   * receiver sends what is missing.
   */
  readonly ballots: Uint8Array;
  readonly expiries: Uint8Array;
  /** True in a reminder: the receiver answers with its own statement. */
  readonly asks: boolean;
}

interface BallotMessage {
  readonly type: 'ballot';
  readonly ballot: SignedBallot;
}

interface ExpiryMessage {
  readonly type: 'expiry';
  readonly expiry: SignedExpiry;
}

/** The witness for a value, sent with a leader's proposal or on request. */
interface WitnessMessage {
  readonly type: 'witness';
  readonly witness: Witness;
}

/** Requests the witness for a value. */
interface WantMessage {
  readonly type: 'want';
  readonly value: Value;
}

/** The messages within one vote. The frame has the sender and receiver; the record names the vote. */
export type ByzantineMessage = StatementMessage | BallotMessage | ExpiryMessage | WitnessMessage | WantMessage;

export interface OutgoingVoteMessage {
  readonly to: MemberIndex;
  readonly message: ByzantineMessage;
}
