import { equalBytes } from '../../core/bytes.ts';
import type { MemberIndex } from '../epoch.ts';
import type { Evidence } from '../evidence.ts';
import {
  bitmapOf,
  isBallotFor,
  isExpiryFor,
  isWithin,
  type ProposalFacts,
  type SignedBallot,
  type SignedExpiry,
  withBit,
} from './ballot.ts';
import { Tally } from './tally.ts';
import type { VoteCrypto, Outcome, Witness } from './witness.ts';

/** The result of handling a message. `rejected` means provably wrong: it counts against the sender. */
export type StepVerdict = { readonly type: 'taken' | 'ignored' } | { readonly type: 'rejected'; readonly why: string };

export const taken: StepVerdict = { type: 'taken' };
export const ignored: StepVerdict = { type: 'ignored' };
export const rejected = (why: string): StepVerdict => ({ type: 'rejected', why });

/**
 * One voter's ballot or expiry. `second` is a contradicting one, which proves that the voter is Byzantine; then neither
 * counts.
 */
interface Slot<T> {
  readonly first: T;
  second: T | undefined;
}

/**
 * The ballots and expiries of one proposal, at most two of each per voter. Each signature is checked once. A conclusive
 * result, once found, is kept.
 */
export class BallotBox {
  readonly #proposalFacts: ProposalFacts;
  readonly #voteCrypto: VoteCrypto;
  readonly #ballots: (Slot<SignedBallot> | undefined)[];
  readonly #expiries: (Slot<SignedExpiry> | undefined)[];
  readonly #evidence: Evidence[] = [];
  readonly #tally: Tally;
  #ballotBits: Uint8Array;
  #expiryBits: Uint8Array;
  #expiryCount = 0;
  #conclusive: Witness | undefined;
  #afterExpiry: Witness | undefined;

  constructor(proposalFacts: ProposalFacts, voteCrypto: VoteCrypto) {
    this.#proposalFacts = proposalFacts;
    this.#voteCrypto = voteCrypto;
    this.#tally = new Tally(proposalFacts);
    this.#ballots = Array.from({ length: proposalFacts.n }, () => undefined);
    this.#expiries = Array.from({ length: proposalFacts.n }, () => undefined);
    this.#ballotBits = bitmapOf(proposalFacts.n, () => false);
    this.#expiryBits = this.#ballotBits;
  }

  /** Adds a ballot. A voter's second, different ballot is evidence. The signature is checked last, if `unchecked`. */
  addBallot(signed: SignedBallot, signature: 'checked' | 'unchecked' = 'unchecked'): StepVerdict {
    const { ballot } = signed;
    if (!isBallotFor(this.#proposalFacts, ballot)) return rejected('malformed ballot');
    const slot = this.#ballots[ballot.voter];
    if (slot?.second !== undefined || (slot !== undefined && equalBytes(slot.first.ballot.choices, ballot.choices))) return ignored;
    if (signature === 'unchecked' && !this.#voteCrypto.isBallotSigned(signed)) return rejected('ballot not signed by its voter');
    const { proposal, voter } = ballot;
    if (slot === undefined) {
      this.#ballots[voter] = { first: signed, second: undefined };
      this.#ballotBits = withBit(this.#ballotBits, voter);
      this.#tally.ballot(ballot);
    } else {
      slot.second = signed;
      this.#tally.ballot(slot.first.ballot, -1);
      this.#evidence.push({ kind: 'double_ballot', proposal, member: voter, first: slot.first, second: signed });
    }
    this.#conclude();
    return taken;
  }

  /** Like `addBallot`, except that an expiry with all items of the earlier one and more replaces it. */
  addExpiry(signed: SignedExpiry, signature: 'checked' | 'unchecked' = 'unchecked'): StepVerdict {
    const { expiry } = signed;
    if (!isExpiryFor(this.#proposalFacts, expiry)) return rejected('malformed expiry');
    const slot = this.#expiries[expiry.voter];
    if (slot?.second !== undefined || (slot !== undefined && isWithin(expiry.items, slot.first.expiry.items))) return ignored;
    if (signature === 'unchecked' && !this.#voteCrypto.isExpirySigned(signed)) return rejected('expiry not signed by its voter');
    const { proposal, voter } = expiry;
    if (slot !== undefined) this.#tally.expiry(slot.first.expiry, -1);
    if (slot === undefined || isWithin(slot.first.expiry.items, expiry.items)) {
      this.#expiries[voter] = { first: signed, second: undefined };
      this.#expiryBits = withBit(this.#expiryBits, voter);
      this.#tally.expiry(expiry);
      if (slot === undefined) this.#expiryCount++;
    } else {
      slot.second = signed;
      this.#evidence.push({ kind: 'double_expiry', proposal, member: voter, first: slot.first, second: signed });
    }
    this.#conclude();
    return taken;
  }

  /**
   * Replaces ballots and expiries of the witness with the identical ones from the box, whose signatures have been
   * checked.
   */
  recognise(witness: Witness): Witness {
    return {
      ...witness,
      ballots: witness.ballots.map((came) => {
        const slot = this.#ballots[came.ballot.voter];
        return (
          [slot?.first, slot?.second].find((held) => held !== undefined && equalBytes(held.ballot.choices, came.ballot.choices)) ?? came
        );
      }),
      expiries: witness.expiries.map((came) => {
        const slot = this.#expiries[came.expiry.voter];
        return [slot?.first, slot?.second].find((held) => held !== undefined && equalBytes(held.expiry.items, came.expiry.items)) ?? came;
      }),
    };
  }

  /** True if the box has this very object, so its signature has been checked. */
  readonly has = (signed: SignedBallot | SignedExpiry): boolean => {
    const slot = 'ballot' in signed ? this.#ballots[signed.ballot.voter] : this.#expiries[signed.expiry.voter];
    return slot !== undefined && (slot.first === signed || slot.second === signed);
  };

  /** The first witness found from ballots alone. It stays valid, because further ballots can't invalidate a witness. */
  get conclusive(): Witness | undefined {
    return this.#conclusive;
  }

  /** The first witness found from ballots and expiries. */
  get afterExpiry(): Witness | undefined {
    return this.#afterExpiry;
  }

  /**
   * A bitmap of the items without a conclusive result; undefined if there is none. It grows if a voter turns out to
   * have cast two ballots.
   */
  get openItems(): Uint8Array | undefined {
    return this.#conclusive === undefined ? this.#tally.openItems : undefined;
  }

  /** Everything in the box, including both ballots of a voter that cast two. */
  get contents(): (SignedBallot | SignedExpiry)[] {
    return [...this.#ballots, ...this.#expiries].flatMap((slot) =>
      slot === undefined ? [] : slot.second === undefined ? [slot.first] : [slot.first, slot.second],
    );
  }

  ballotOf(voter: MemberIndex): SignedBallot | undefined {
    return this.#ballots[voter]?.first;
  }

  expiryOf(voter: MemberIndex): SignedExpiry | undefined {
    return this.#expiries[voter]?.first;
  }

  /** A bitmap of the members whose ballot is in the box. */
  get ballotBits(): Uint8Array {
    return this.#ballotBits;
  }

  get expiryBits(): Uint8Array {
    return this.#expiryBits;
  }

  /** The number of members whose expiry is in the box. */
  get expiryCount(): number {
    return this.#expiryCount;
  }

  get hasEvidence(): boolean {
    return this.#evidence.length > 0;
  }

  /** The evidence found since the last call; at most one double ballot and one double expiry per voter. */
  takeEvidence(): Evidence[] {
    return this.#evidence.splice(0);
  }

  #conclude(): void {
    this.#conclusive ??= this.#witness(this.#tally.conclusive, []);
    if (this.#expiryCount > 0) this.#afterExpiry ??= this.#witness(this.#tally.afterExpiry, counted(this.#expiries));
  }

  #witness(outcome: Outcome | undefined, expiries: readonly SignedExpiry[]): Witness | undefined {
    const { proposal } = this.#proposalFacts;
    return outcome && { proposal, value: this.#voteCrypto.valueOf(proposal, outcome), outcome, ballots: counted(this.#ballots), expiries };
  }
}

/** The ballots or expiries that count: those of voters that have not contradicted themselves. */
const counted = <T>(slots: readonly (Slot<T> | undefined)[]): T[] =>
  slots.flatMap((slot) => (slot === undefined || slot.second !== undefined ? [] : [slot.first]));
