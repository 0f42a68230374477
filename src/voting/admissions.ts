import { approval } from '../byzantine/certificates/guard.ts';
import type { MemberIndex } from '../byzantine/epoch.ts';
import type { ProposalId, SignedProposal } from '../byzantine/proposal.ts';
import type { EarlyRecords } from './early-records.ts';
import type { OpenVotes } from './open-votes.ts';
import { maxOpenApprovals, mayBind } from './successions.ts';

/** Votes on the members are kept for the whole epoch. So an account pays for 64 at once, and then one in 10 minutes. */
const burst = 64;
const pauseMs = 600_000;

/**
 * Decides which proposals of other members this node takes. An approval binds a member until its vote has ended, and
 * that may need all honest members. So a vote on the members that another member has approved is taken at that member's
 * cost, even if its proposer has no room left (docs/internals/votes.md).
 */
export class Admissions {
  readonly #open: OpenVotes;
  readonly #early: EarlyRecords;
  /** The time until which each account has paid. A proposer has one, and one with each member that approves. */
  readonly #paidMs = new Map<string, number>();
  /** For each member, the votes that were taken for its approval. At most `maxOpenApprovals`. */
  readonly #sponsored = new Map<MemberIndex, readonly ProposalId[]>();

  constructor({ open, early }: { readonly open: OpenVotes; readonly early: EarlyRecords }) {
    this.#open = open;
    this.#early = early;
  }

  /** Returns a function that charges for the vote, once it is known to be valid; undefined if it has to wait. */
  offer({ id, proposal }: SignedProposal, nowMs: number): (() => void) | undefined {
    const { proposer, options } = proposal;
    const hasRoom = this.#open.hasRoomFor(proposer, 0);
    if (!mayBind(proposal)) return hasRoom ? () => {} : undefined;
    if (hasRoom && this.#canPay(`${proposer}`, nowMs)) return () => this.#pay(`${proposer}`, nowMs);
    for (const member of this.#early.votersFor(id, options.indexOf(approval))) {
      const account = `${proposer} ${member}`;
      const open = (this.#sponsored.get(member) ?? []).filter((each) => this.#open.has(each));
      if (open.length >= maxOpenApprovals || !this.#canPay(account, nowMs)) continue;
      return () => {
        this.#pay(account, nowMs);
        this.#sponsored.set(member, [...open, id]);
      };
    }
    return undefined;
  }

  #canPay(account: string, nowMs: number): boolean {
    return (this.#paidMs.get(account) ?? nowMs) - nowMs <= (burst - 1) * pauseMs;
  }

  #pay(account: string, nowMs: number): void {
    this.#paidMs.set(account, Math.max(this.#paidMs.get(account) ?? nowMs, nowMs) + pauseMs);
  }
}
