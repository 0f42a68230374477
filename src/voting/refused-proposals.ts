import { encodeSignedProposal } from '../byzantine/encoding/encoding.ts';
import type { MemberIndex } from '../byzantine/epoch.ts';
import type { ProposalId, SignedProposal } from '../byzantine/proposal.ts';
import { BoundedMap } from '../core/bounded-map.ts';
import type { OpenVotes } from './open-votes.ts';

/** As many as an honest member can have open. */
const maxPerSender = 4096;

interface Refused {
  readonly proposer: MemberIndex;
  readonly bytes: number;
}

/**
 * Remembers the proposals that found no room here. The members that have taken one go on talking about it, and this
 * node would fetch it again and again. Each sender has a list of its own, so a liar can't make this node forget.
 */
export class RefusedProposals {
  readonly #open: OpenVotes;
  readonly #bySender = new Map<MemberIndex, BoundedMap<ProposalId, Refused>>();

  constructor(open: OpenVotes) {
    this.#open = open;
  }

  /** Adds a valid proposal. */
  add(from: MemberIndex, signed: SignedProposal): void {
    const refused = this.#bySender.getOrInsertComputed(from, () => new BoundedMap(maxPerSender));
    refused.set(signed.id, { proposer: signed.proposal.proposer, bytes: encodeSignedProposal(signed).length });
  }

  /** False for a refused proposal, until its proposer has room and can pay. Then the proposer pays for the request. */
  mayFetch(id: ProposalId, nowMs: number): boolean {
    const lists = [...this.#bySender.values()];
    const refused = lists.find((list) => list.has(id))?.get(id);
    if (refused === undefined) return true;
    const { proposer, bytes } = refused;
    if (!this.#open.hasRoomFor(proposer, 0) || !this.#open.waiting.isSolvent(proposer, nowMs)) return false;
    this.#open.waiting.chargeBytes(proposer, bytes, nowMs);
    for (const list of lists) list.delete(id);
    return true;
  }
}
