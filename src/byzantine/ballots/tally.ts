import { byzantineQuorum } from '../quorum.ts';
import {
  type Ballot,
  bitmapOf,
  type Expiry,
  hasBit,
  isBallotFor,
  isExpiryFor,
  type ProposalFacts,
  type SignedBallot,
  type SignedExpiry,
} from './ballot.ts';
import { expired, type VoteCrypto, type Outcome, split, type Witness } from './witness.ts';

/**
 * Counts ballots and expiries by item. The caller passes well-formed ones, at most one of each per voter. Adding one
 * takes the same time however many there are.
 */
export class Tally {
  readonly #proposalFacts: ProposalFacts;
  readonly #quorum: number;
  /** The number of ballots for each option of each item. */
  readonly #support: Uint8Array;
  /** The number of expiries for each item. */
  readonly #expiries: Uint8Array;
  #ballots = 0;

  constructor(proposalFacts: ProposalFacts) {
    this.#proposalFacts = proposalFacts;
    this.#quorum = byzantineQuorum(proposalFacts.n);
    this.#support = new Uint8Array(proposalFacts.items * proposalFacts.options);
    this.#expiries = new Uint8Array(proposalFacts.items);
  }

  /** Adds the ballot, or removes it if `by` is -1. */
  ballot({ choices }: Ballot, by: 1 | -1 = 1): void {
    const { options } = this.#proposalFacts;
    this.#ballots += by;
    for (let item = 0; item < choices.length; item++) {
      const choice = choices[item] ?? options;
      if (choice < options) add(this.#support, item * options + choice, by);
    }
  }

  /** Adds the expiry, or removes it if `by` is -1. */
  expiry({ items }: Expiry, by: 1 | -1 = 1): void {
    for (let item = 0; item < this.#proposalFacts.items; item++) if (hasBit(items, item)) add(this.#expiries, item, by);
  }

  /**
   * The outcome of an item by ballots alone; undefined while it is open. It is an option with enough support, or
   * `split` if the missing ballots can't give any option enough. Further ballots never change it.
   */
  byBallots(item: number): number | undefined {
    const { n, options, minSupport } = this.#proposalFacts;
    let best = 0;
    let bestSupport = 0;
    for (let option = 0; option < options; option++) {
      const support = this.#support[item * options + option] ?? 0;
      if (support > bestSupport) {
        best = option;
        bestSupport = support;
      }
    }
    if (bestSupport >= minSupport) return best;
    return bestSupport + n - this.#ballots < minSupport ? split : undefined;
  }

  /** True if a quorum signed an expiry with this item. */
  isExpired(item: number): boolean {
    return (this.#expiries[item] ?? 0) >= this.#quorum;
  }

  /** The outcome by ballots alone; undefined while an item is open. */
  get conclusive(): Outcome | undefined {
    return this.#outcome((item) => this.byBallots(item));
  }

  /** The outcome by ballots, and by expiries for the items that the ballots leave open. */
  get afterExpiry(): Outcome | undefined {
    return this.#outcome((item) => this.byBallots(item) ?? (this.isExpired(item) ? expired : undefined));
  }

  /** A bitmap of the items without a conclusive result. */
  get openItems(): Uint8Array {
    return bitmapOf(this.#proposalFacts.items, (item) => this.byBallots(item) === undefined);
  }

  #outcome(of: (item: number) => number | undefined): Outcome | undefined {
    const outcome = new Uint8Array(this.#proposalFacts.items);
    for (let item = 0; item < outcome.length; item++) {
      const decided = of(item);
      if (decided === undefined) return undefined;
      outcome[item] = decided;
    }
    return outcome;
  }
}

const add = (counts: Uint8Array, place: number, by: 1 | -1): void => {
  counts[place] = (counts[place] ?? 0) + by;
};

/** Counts these ballots and expiries, at most one of each per voter. */
export function tallyOf(proposalFacts: ProposalFacts, ballots: readonly SignedBallot[], expiries: readonly SignedExpiry[]): Tally {
  const tally = new Tally(proposalFacts);
  for (const { ballot } of ballots) tally.ballot(ballot);
  for (const { expiry } of expiries) tally.expiry(expiry);
  return tally;
}

/**
 * The reason why the witness is invalid; undefined if it proves its value. The result is the same on every member.
 * Cheap checks come first, and signatures that `isKnown` vouches for are not checked again.
 */
export function faultOf(
  proposalFacts: ProposalFacts,
  voteCrypto: VoteCrypto,
  { proposal, value, outcome, ballots, expiries }: Witness,
  isKnown: (signed: SignedBallot | SignedExpiry) => boolean = () => false,
): string | undefined {
  if (proposal !== proposalFacts.proposal) return 'it is for a different proposal';
  if (outcome.length !== proposalFacts.items) return 'its outcome must have one byte per item';
  if (ballots.length > proposalFacts.n || expiries.length > proposalFacts.n) return 'it has more ballots or expiries than members';
  if (!ballots.every(({ ballot }) => isBallotFor(proposalFacts, ballot))) return 'a ballot is malformed';
  if (!expiries.every(({ expiry }) => isExpiryFor(proposalFacts, expiry))) return 'an expiry is malformed';
  if (new Set(ballots.map(({ ballot }) => ballot.voter)).size < ballots.length) return 'it has two ballots from one voter';
  if (new Set(expiries.map(({ expiry }) => expiry.voter)).size < expiries.length) return 'it has two expiries from one voter';
  const tally = tallyOf(proposalFacts, ballots, expiries);
  const wrong = outcome.findIndex((claimed, item) => !(claimed === expired ? tally.isExpired(item) : tally.byBallots(item) === claimed));
  if (wrong >= 0) return `its ballots do not show the outcome of item ${wrong}`;
  if (voteCrypto.valueOf(proposal, outcome) !== value) return 'its value is not the digest of its outcome';
  if (!ballots.every((ballot) => isKnown(ballot) || voteCrypto.isBallotSigned(ballot))) return 'a ballot is not signed by its voter';
  if (!expiries.every((expiry) => isKnown(expiry) || voteCrypto.isExpirySigned(expiry))) return 'an expiry is not signed by its voter';
  return undefined;
}
