import type { MemberIndex } from '../byzantine/epoch.ts';
import type { ProposalId } from '../byzantine/proposal.ts';
import { defined } from '../core/assert.ts';

/** The most bytes of certificates in a quota, and how much each counts at least: no more than 10,000 are kept. */
const maxBytes = 64 * 1024 * 1024;
const leastBytes = maxBytes / 10_000;

/** The certificates of one member's proposals. */
interface Share {
  /** The bytes that each certificate counts, oldest first. */
  readonly sizes: Map<ProposalId, number>;
  bytes: number;
}

/** Limits one class of certificates, and chooses those to delete. */
export class CertificateQuota {
  readonly #shares = new Map<MemberIndex, Share>();
  #bytes = 0;

  add(id: ProposalId, proposer: MemberIndex, bytes: number): void {
    const share = this.#shares.get(proposer) ?? { sizes: new Map(), bytes: 0 };
    const size = Math.max(leastBytes, bytes);
    this.#shares.set(proposer, share);
    share.sizes.set(id, size);
    share.bytes += size;
    this.#bytes += size;
  }

  /** The certificate of this member's proposals that was added last. */
  newestOf(proposer: MemberIndex): ProposalId | undefined {
    return [...(this.#shares.get(proposer)?.sizes.keys() ?? [])].at(-1);
  }

  /**
   * Removes a certificate if the quota is exceeded. It is the oldest of the member whose proposals fill the most room,
   * so that a flood of votes displaces no others.
   */
  takeExcess(): ProposalId | undefined {
    if (Math.round(this.#bytes) <= maxBytes) return undefined;
    const fullest = this.#shares.values().reduce((most, share) => (share.bytes > most.bytes ? share : most));
    const [id, size] = defined(fullest.sizes.entries().next().value, 'a quota that is exceeded has a certificate');
    fullest.sizes.delete(id);
    fullest.bytes -= size;
    this.#bytes -= size;
    return id;
  }
}
