import { encodeSignedProposal } from '../byzantine/encoding/encoding.ts';
import type { MemberIndex } from '../byzantine/epoch.ts';
import type { ProposalId, SignedProposal } from '../byzantine/proposal.ts';
import { defined } from '../core/assert.ts';
import { type BucketLimits, TokenBucket } from '../core/token-bucket.ts';

/** A proposer's budget, in bytes of proposals. It may fill its empty room at once. */
const limits: BucketLimits = { perSecond: 1024 * 1024, burst: 2 * 1024 * 1024 };
/** A byte that is only fetched or stored counts as this part of one in a vote's proposal. */
const partOfPlainByte = 1 / 4;

/** A larger proposal counts as several votes in its proposer's room. */
const bytesPerPlace = 8192;

export const placesTakenBy = (signed: SignedProposal): number => Math.ceil(encodeSignedProposal(signed).length / bytesPerPlace);

interface Line {
  /** Oldest first. */
  readonly waiting: SignedProposal[];
  places: number;
  readonly budget: TokenBucket;
}

/**
 * Makes each proposer pay for the bytes of its votes before they begin here. A member stores a proposal, its payloads,
 * and the proposal again in its certificate. Any member may pass on a proposal, so the budgets for frames can't limit a
 * proposer.
 *
 * A proposal that its proposer can't pay for yet waits, and takes room like an open vote. So a busy honest proposer
 * loses no vote, and all members begin its votes in the same order. Waiting proposals are not stored.
 */
export class WaitingProposals {
  readonly #lines: readonly Line[];
  readonly #ids = new Set<ProposalId>();

  constructor(members: number, nowMs: number) {
    this.#lines = Array.from({ length: members }, () => ({
      waiting: [],
      places: 0,
      budget: new TokenBucket(limits, nowMs),
    }));
  }

  get size(): number {
    return this.#ids.size;
  }

  has(id: ProposalId): boolean {
    return this.#ids.has(id);
  }

  /** The room that the proposer's waiting proposals take. */
  placesOf(proposer: MemberIndex): number {
    return this.#lines[proposer]?.places ?? 0;
  }

  /** Adds a valid proposal whose proposer has room. */
  add(signed: SignedProposal): void {
    const line = this.#lines[signed.proposal.proposer];
    if (line === undefined) return;
    line.waiting.push(signed);
    line.places += placesTakenBy(signed);
    this.#ids.add(signed.id);
  }

  /** Removes the proposals that are paid for now. One that `isWanted` refuses is dropped, and costs nothing. */
  *takePaid(nowMs: number, isWanted: (signed: SignedProposal) => boolean): Generator<SignedProposal, void, undefined> {
    for (const line of this.#lines) {
      while (line.waiting.length > 0 && line.budget.waitMs(nowMs) === 0) {
        const signed = defined(line.waiting.shift(), 'a proposal waits');
        line.places -= placesTakenBy(signed);
        this.#ids.delete(signed.id);
        if (!isWanted(signed)) continue;
        line.budget.spend(encodeSignedProposal(signed).length);
        yield signed;
      }
    }
  }

  /** True if the proposer has no debt. */
  isSolvent(proposer: MemberIndex, nowMs: number): boolean {
    return this.#lines[proposer]?.budget.waitMs(nowMs) === 0;
  }

  /** Charges the proposer for a stored payload, or for a proposal that is fetched again. Its next votes wait. */
  chargeBytes(proposer: MemberIndex, bytes: number, nowMs: number): void {
    const bucket = this.#lines[proposer]?.budget;
    bucket?.refill(nowMs);
    bucket?.spend(partOfPlainByte * bytes);
  }
}
