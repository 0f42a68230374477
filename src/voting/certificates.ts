import { type Certificate, decodeCertificate } from '../byzantine/certificates/certificate.ts';
import type { Hashes } from '../byzantine/crypto.ts';
import type { MemberIndex } from '../byzantine/epoch.ts';
import type { Proposal, ProposalId } from '../byzantine/proposal.ts';
import { BoundedMap } from '../core/bounded-map.ts';
import { copyBytes } from '../core/bytes.ts';
import type { BootCounters } from './boot-counters.ts';
import { CertificateQuota } from './certificate-quota.ts';
import { mayChangeMembers, MembershipDecisions } from './membership-decisions.ts';
import type { TurnChanges } from './turn.ts';
import { byPolicyChange, certificateChange, forgetByPolicy, forgetCertificate, type StoredVotes } from './vote-records.ts';

/** The most unknown votes to ask for at a time; the oldest are dropped first. */
const maxSought = 256;
/** Decoded certificates that are kept: those of all members that wait for their answers under load. */
const maxDecoded = 16;

export interface Certified {
  readonly certificate: Certificate;
  /** The certificate as it was sent. */
  readonly bytes: Uint8Array;
}

interface CertificatesParts {
  readonly hashes: Hashes;
  readonly boot: BootCounters;
  readonly turnChanges: TurnChanges;
  readonly isByPolicy: (proposal: Proposal) => boolean;
  /** Called with each new certificate once it is durable. */
  readonly onAdded: (certificate: Certificate) => void;
}

type StoredCertificates = Pick<StoredVotes, 'certificates' | 'byPolicy'>;

/**
 * The certificates of decided votes, and the callers that wait for one. A new certificate is durable with the turn that
 * receives it. Policies decide thousands of votes in seconds, so their certificates have a quota of their own, and
 * displace none that people have decided.
 */
export class Certificates {
  readonly #turnChanges: TurnChanges;
  readonly #boot: BootCounters;
  readonly #hashes: Hashes;
  /** Encoded certificates, oldest first. Decoding all of them would burden the garbage collector. */
  readonly #certificates = new Map<ProposalId, Uint8Array>();
  /** The certificates of votes by policy. The class is stored, because policies change. */
  readonly #byPolicy = new Set<ProposalId>();
  readonly #quotas = { policy: new CertificateQuota(), people: new CertificateQuota() };
  /** The certificates that were decoded last. The callers of a bundle's items ask for it one after the other. */
  readonly #decoded = new BoundedMap<ProposalId, Certificate>(maxDecoded);
  readonly membershipDecisions = new MembershipDecisions();
  /** Votes that a client asked for and that are unknown here, oldest first. */
  readonly #sought = new BoundedMap<ProposalId, true>(maxSought);
  readonly #isByPolicy: (proposal: Proposal) => boolean;
  readonly #onAdded: (certificate: Certificate) => void;
  readonly #watchers = new Map<string, Set<() => void>>();

  constructor(stored: StoredCertificates, { hashes, boot, turnChanges, isByPolicy, onAdded }: CertificatesParts) {
    this.#hashes = hashes;
    this.#turnChanges = turnChanges;
    this.#boot = boot;
    this.#onAdded = onAdded;
    this.#isByPolicy = isByPolicy;
    const found = stored.certificates.map((bytes) => {
      const certificate = decodeCertificate(hashes, bytes);
      if (certificate === undefined) throw new Error('the store has a malformed certificate');
      this.#note(certificate);
      const { id, proposal } = certificate.proposal;
      if (stored.byPolicy.has(id)) this.#byPolicy.add(id);
      return { id, proposer: this.#payerOf(certificate), order: proposal.proposerSeq, bytes };
    });
    for (const { id, proposer, bytes } of found.toSorted((a, b) => a.order - b.order)) this.#keep(id, proposer, bytes);
    // After a rollback, an earlier release deletes certificates without their marks.
    for (const id of stored.byPolicy) if (!this.has(id)) turnChanges.save(forgetByPolicy(id));
  }

  /** Returns the certificate as it was sent. */
  bytesOf(id: ProposalId): Uint8Array | undefined {
    return this.#certificates.get(id);
  }

  get(id: ProposalId): Certificate | undefined {
    const bytes = this.#certificates.get(id);
    const certificate = bytes && (this.#decoded.get(id) ?? decodeCertificate(this.#hashes, bytes));
    if (certificate !== undefined) this.#decoded.touch(id, certificate);
    return certificate;
  }

  /**
   * The number of a member's newest proposal that is kept; 0 if it is not of this epoch. In an earlier one a liar may
   * have had the member's index, and used the highest number.
   */
  lastSeqOf(proposer: MemberIndex): number {
    const numbers = Object.values(this.#quotas).map((quota) => {
      const id = quota.newestOf(proposer);
      const proposal = id === undefined ? undefined : this.get(id)?.proposal.proposal;
      return proposal?.epoch === this.#boot.record.epoch ? proposal.proposerSeq : 0;
    });
    return Math.max(...numbers);
  }

  has(id: ProposalId): boolean {
    return this.#certificates.has(id);
  }

  /** Decodes each certificate only when it is needed, and none before that of the vote `from`. */
  *newestFirst(from?: ProposalId): Generator<Certificate, void, undefined> {
    const ids = [...this.#certificates.keys()].toReversed();
    const first = from === undefined ? 0 : ids.indexOf(from);
    for (const id of first < 0 ? [] : ids.slice(first)) {
      const certificate = this.get(id);
      if (certificate !== undefined) yield certificate;
    }
  }

  add({ certificate, bytes }: Certified): void {
    const { id, proposal } = certificate.proposal;
    this.#sought.delete(id);
    if (this.#isByPolicy(proposal)) {
      this.#byPolicy.add(id);
      this.#turnChanges.save(byPolicyChange(id));
    }
    this.#keep(id, this.#payerOf(certificate), copyBytes(bytes));
    this.#note(certificate);
    this.#turnChanges.save(certificateChange(id, bytes));
    const quota = this.#quotaOf(id);
    for (let excess = quota.takeExcess(); excess !== undefined; excess = quota.takeExcess()) this.#forget(excess);
    this.#turnChanges.afterSave(() => {
      this.#onAdded(certificate);
      this.#decoded.touch(id, certificate);
      const watchers = this.#watchers.get(id) ?? [];
      this.#watchers.delete(id);
      for (const watcher of watchers) watcher();
    });
  }

  seek(id: ProposalId): void {
    this.#sought.set(id, true);
  }

  isSought(id: ProposalId): boolean {
    return this.#sought.has(id);
  }

  /** Calls `listener` once the vote's certificate is durable here. Returns a function that cancels it. */
  watch(id: string, listener: () => void): () => void {
    const watchers = this.#watchers.get(id) ?? new Set();
    this.#watchers.set(id, watchers.add(listener));
    return () => {
      watchers.delete(listener);
      if (watchers.size === 0 && this.#watchers.get(id) === watchers) this.#watchers.delete(id);
    };
  }

  /** Removes and returns all listeners. */
  takeWatchers(): readonly (() => void)[] {
    const watchers = [...this.#watchers.values()].flatMap((each) => [...each]);
    this.#watchers.clear();
    return watchers;
  }

  /** The certificates and their classes, for the next epoch. */
  held(): StoredCertificates {
    return { certificates: [...this.#certificates.values()], byPolicy: this.#byPolicy };
  }

  /** Past epochs have their successors, and their former members can make up any number of others. */
  #note(certificate: Certificate): void {
    if (certificate.attestation.epoch >= this.#boot.record.epoch) this.membershipDecisions.note(certificate);
  }

  /**
   * The member whose room a certificate fills. Votes on the members fill none until their epoch has ended, so they are
   * never deleted: a member may still be bound by one. `MembershipVoteAdmission` limits how many there are.
   */
  #payerOf({ proposal: { proposal } }: Certificate): MemberIndex | undefined {
    return mayChangeMembers(proposal) && proposal.epoch >= this.#boot.record.epoch ? undefined : proposal.proposer;
  }

  #keep(id: ProposalId, proposer: MemberIndex | undefined, bytes: Uint8Array): void {
    this.#certificates.set(id, bytes);
    if (proposer !== undefined) this.#quotaOf(id).add(id, proposer, bytes.length);
  }

  #quotaOf(id: ProposalId): CertificateQuota {
    return this.#byPolicy.has(id) ? this.#quotas.policy : this.#quotas.people;
  }

  /** Deletes a certificate to make room. Its proposal must not be voted on again if a member resends it. */
  #forget(id: ProposalId): void {
    const certificate = this.get(id);
    if (certificate !== undefined) this.#boot.forget(certificate.proposal.proposal);
    this.#certificates.delete(id);
    this.#turnChanges.save(forgetCertificate(id));
    if (this.#byPolicy.delete(id)) this.#turnChanges.save(forgetByPolicy(id));
  }
}
