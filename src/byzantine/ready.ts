import type { Statement } from './agreement/statement.ts';
import { firstStatement } from './agreement/statement.ts';
import type { Ballot, Expiry, SignedBallot, SignedExpiry } from './ballots/ballot.ts';
import type { Value, Witness } from './ballots/witness.ts';
import type { Evidence } from './evidence.ts';
import type { OutgoingVoteMessage } from './messages.ts';

/** The state of a vote that a member must keep on disk. A member that lost it must not vote again in this epoch. */
export interface DurableVoteState {
  readonly statement: Statement;
  readonly ballot: SignedBallot | undefined;
  readonly expiry: SignedExpiry | undefined;
  /**
   * Witnesses for values that the statement names or named, at most `maxWitnesses`. A witness never changes, so it is
   * written only once.
   */
  readonly witnesses: readonly Witness[];
}

/** The memory of a member that knows the proposal but has not taken part in the vote yet. */
export const emptyVoteState = (boot: number): DurableVoteState => ({
  statement: firstStatement(boot),
  ballot: undefined,
  expiry: undefined,
  witnesses: [],
});

/**
 * The outstanding work of an engine. The driver works in this order: it signs `toSign`, in one batch with other votes,
 * and returns the signatures through `signed`; makes `save` durable; sends `messages`; handles the rest. A failed write
 * stops the node.
 */
export interface EngineReady {
  readonly toSign: readonly (Ballot | Expiry)[];
  /** The complete memory, if it changed. */
  readonly save: DurableVoteState | undefined;
  /** Send these only once `save` is durable, so that a restart can't contradict them. */
  readonly messages: readonly OutgoingVoteMessage[];
  /**
   * The decided value, reported once per start. Don't act on it: this member attests it, and only a certificate with a
   * quorum's attestations may be acted on.
   */
  readonly decided: Witness | undefined;
  readonly evidence: readonly Evidence[];
  /** Two decided values, reported once. More than F members are Byzantine, and this engine has stopped. */
  readonly breach: readonly Value[] | undefined;
}
