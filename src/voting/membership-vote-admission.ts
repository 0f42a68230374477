import { approval } from '../byzantine/certificates/guard.ts';
import type { MemberIndex } from '../byzantine/epoch.ts';
import type { ProposalId, SignedProposal } from '../byzantine/proposal.ts';
import type { EarlyRecords } from './early-records.ts';
import { maxOpenApprovals } from './membership-decisions.ts';
import type { OpenVotes } from './open-votes.ts';

/** Votes on the members are kept for the whole epoch. So an account pays for 64 at once, and then one in 10 minutes. */
const burst = 64;
const pauseMs = 600_000;

/**
 * Decides which votes on the members this node takes from others. An approval binds a member until its vote has ended,
 * and that may need all honest members. So a vote that another member has approved is taken at that member's cost, even
 * if its proposer has no room left (docs/internals/votes.md).
 */
export class MembershipVoteAdmission {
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

  /** Charges an account for a valid vote. Returns false if none can pay, so that the vote has to wait. */
  admit({ id, proposal }: SignedProposal, nowMs: number): boolean {
    const { proposer, options } = proposal;
    if (this.#open.hasRoomFor(proposer, 0) && this.#pay(`${proposer}`, nowMs)) return true;
    for (const member of this.#early.votersFor(id, options.indexOf(approval))) {
      const open = (this.#sponsored.get(member) ?? []).filter((each) => this.#open.has(each));
      if (open.length >= maxOpenApprovals || !this.#pay(`${proposer} ${member}`, nowMs)) continue;
      this.#sponsored.set(member, [...open, id]);
      return true;
    }
    return false;
  }

  /** Returns false if the account can't pay. */
  #pay(account: string, nowMs: number): boolean {
    const paidMs = Math.max(this.#paidMs.get(account) ?? nowMs, nowMs);
    if (paidMs - nowMs > (burst - 1) * pauseMs) return false;
    this.#paidMs.set(account, paidMs + pauseMs);
    return true;
  }
}
