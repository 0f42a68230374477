import { checkCertificate, decodeCertificate } from '../byzantine/certificates/certificate.ts';
import { invalidField } from '../byzantine/certificates/proposal-validity.ts';
import type { FrameRecord } from '../byzantine/channel/records.ts';
import type { Digest } from '../byzantine/digest.ts';
import { decodeSignedProposal, encodeSignedProposal } from '../byzantine/encoding/encoding.ts';
import type { MemberIndex } from '../byzantine/epoch.ts';
import type { ProposalId, SignedProposal } from '../byzantine/proposal.ts';
import { priceOf, prices } from '../intake/budgets.ts';
import type { RecordOfVote } from './early-records.ts';
import type { EngineDriver, EngineDriverParts } from './engine-driver.ts';
import { mayChangeMembers } from './membership-decisions.ts';
import { MembershipVoteAdmission } from './membership-vote-admission.ts';
import type { OwnBallots } from './own-ballots.ts';
import { RefusedProposals } from './refused-proposals.ts';
import type { VoteInstance } from './vote-instance.ts';

const askForPolicyEveryMs = 500;

interface RecordRouterParts extends EngineDriverParts {
  readonly engineDriver: EngineDriver;
  readonly ownBallots: OwnBallots;
}

/**
 * Passes records from other members to the votes they belong to. The senders are authenticated, but may be Byzantine.
 */
export class RecordRouter {
  readonly #parts: RecordRouterParts;
  readonly #admissions: MembershipVoteAdmission;
  readonly #withoutRoom: RefusedProposals;
  /** The number of records that no honest member sends. */
  refused = 0;
  #policiesDueMs = 0;

  constructor(parts: RecordRouterParts) {
    this.#parts = parts;
    this.#admissions = new MembershipVoteAdmission(parts);
    this.#withoutRoom = new RefusedProposals(parts.open);
  }

  take(from: MemberIndex, record: FrameRecord): void {
    // Early records are taken again when another member sends the proposal.
    const isServed = this.#serve(from, priceOfRecord(record), () => this.#take(from, record));
    // The frame's sender still pays for the decoding.
    if (!isServed) this.#parts.budgets.charge(prices.record);
  }

  #take(from: MemberIndex, record: FrameRecord): void {
    switch (record.type) {
      case 'proposal':
        return this.#onProposal(from, record.bytes);
      case 'certificate':
        return this.onCertificate(record.bytes);
      case 'get':
        return this.#onGet(from, record.digest);
      case 'blob':
        return this.onPayload(record.bytes);
      case 'policy':
        return this.#onPolicy(from, record.kinds, record.asks);
      case 'statement':
      case 'ballot':
      case 'expiry':
      case 'witness':
      case 'want':
      case 'attestation':
        return this.#onVote(from, idOf(record), record);
    }
  }

  /** Called when a member connects: sends it this node's policy and the open proposals outside the log. */
  onMemberConnected(member: MemberIndex): void {
    const { open, links, clock } = this.#parts;
    this.#askForPolicy(member);
    // The member asks for the others. A liar's proposals are large, and it may announce a key each time.
    let hasRoom = true;
    for (const instance of open) {
      instance.heard.delete(member);
      if (!open.logged.has(instance))
        hasRoom &&= links.answer(member, { type: 'proposal', bytes: encodeSignedProposal(instance.proposal) });
      instance.engine?.reconnected(member, clock.monotonicMs());
      instance.scheduleReminder(clock.monotonicMs());
      open.touch(instance);
    }
  }

  /** Begins the votes that have waited, and asks for missing policies and proposals. */
  tick(nowMs: number): void {
    const { early, links, open, ownBallots } = this.#parts;
    this.#beginPaid(nowMs);
    if (nowMs >= this.#policiesDueMs) {
      this.#policiesDueMs = nowMs + askForPolicyEveryMs;
      for (const member of links.others()) if (links.knows(member) && !ownBallots.hasPolicyOf(member)) this.#askForPolicy(member);
    }
    early.tick(nowMs, (member, id) => {
      if (!open.waiting.has(id)) this.#serve(member, prices.earlyRecord, () => this.#fetch(member, id, nowMs));
    });
  }

  #fetch(member: MemberIndex, id: ProposalId, nowMs: number): void {
    if (this.#withoutRoom.mayFetch(id, nowMs)) this.#parts.links.push(member, { type: 'get', digest: id });
  }

  /** Does a job that the member pays for. Returns false if it has nothing left. */
  #serve(member: MemberIndex, price: number, job: () => void): boolean {
    const { budgets, configuration } = this.#parts;
    const sender = configuration.members[member]?.nodeId;
    return sender !== undefined && budgets.serve(sender, price, job);
  }

  /**
   * Sends this node's policy and asks for the member's. A member that has just started may lack this node's key and be
   * unable to read it.
   */
  #askForPolicy(member: MemberIndex): void {
    const { ownBallots, links } = this.#parts;
    links.push(member, { type: 'policy', kinds: ownBallots.policy, asks: true });
  }

  #onPolicy(from: MemberIndex, kinds: readonly string[], asks: boolean): void {
    const { ownBallots, links } = this.#parts;
    ownBallots.onPolicy(from, kinds);
    if (asks) links.answer(from, { type: 'policy', kinds: ownBallots.policy, asks: false });
  }

  #onProposal(from: MemberIndex, bytes: Uint8Array): void {
    const { trust, open, early, clock } = this.#parts;
    const signed = decodeSignedProposal(trust.hashes, bytes);
    if (signed === undefined) return this.#refuse();
    if (!this.#isNew(signed) || open.waiting.has(signed.id)) return undefined;
    const mayBeTaken = mayChangeMembers(signed.proposal) || open.hasRoomFor(signed.proposal.proposer, 0);
    // Without room it matters only if this node would ask for it, so a flood costs no checks of signatures.
    if (!mayBeTaken && !early.has(signed.id)) return undefined;
    if (invalidField(signed, trust.configuration, trust.verify) !== undefined) return this.#refuse();
    if (!mayBeTaken) return this.#withoutRoom.add(from, signed);
    const nowMs = clock.monotonicMs();
    if (mayChangeMembers(signed.proposal))
      return this.#admissions.admit(signed, nowMs) ? this.onBegun(open.begin(signed)) : early.postpone(signed.id, nowMs);
    open.waiting.add(signed);
    return this.#beginPaid(nowMs);
  }

  #isNew({ id, proposal }: SignedProposal): boolean {
    const { boot, open, certificates } = this.#parts;
    return !open.has(id) && !certificates.has(id) && !boot.mayHaveForgotten(proposal);
  }

  #beginPaid(nowMs: number): void {
    const { open } = this.#parts;
    // A certificate or the log may have brought the vote while it waited.
    for (const signed of open.waiting.takePaid(nowMs, (each) => this.#isNew(each))) this.onBegun(open.begin(signed));
  }

  /** Takes part in a vote that has just begun here, with the records that have arrived before it. */
  onBegun(instance: VoteInstance): void {
    const { ownBallots, early, clock } = this.#parts;
    if (!instance.hasAllPayloads) instance.scheduleReminder(clock.monotonicMs());
    ownBallots.consider(instance);
    for (const each of early.take(instance.proposal.id)) this.take(each.from, each.record);
  }

  onCertificate(bytes: Uint8Array): void {
    const { trust, certificates, engineDriver } = this.#parts;
    const certificate = decodeCertificate(trust.hashes, bytes);
    if (certificate === undefined) return this.#refuse();
    if (certificates.has(certificate.proposal.id) || !this.#needs(certificate.proposal)) return;
    // A node that was down may still ask for a vote of an earlier epoch.
    const configuration = this.#parts.configurationOf(certificate.attestation.epoch);
    if (configuration !== undefined && checkCertificate(certificate, { ...trust, configuration }).length === 0)
      engineDriver.end({ certificate, bytes });
    else this.#refuse();
  }

  /**
   * True if this node has a use for the vote's certificate. Any member can send early records. So they don't count for
   * a forgotten vote, which would displace a newer one, nor for an earlier epoch, in which liars may be a quorum.
   */
  #needs({ id, proposal }: SignedProposal): boolean {
    const { configuration, boot, open, certificates, early } = this.#parts;
    if (open.has(id) || certificates.isSought(id)) return true;
    return early.has(id) && proposal.epoch === configuration.epoch && !boot.mayHaveForgotten(proposal);
  }

  /** The digest identifies a vote or a payload. */
  #onGet(from: MemberIndex, wanted: Digest): void {
    const { open, certificates, links } = this.#parts;
    const certificate = certificates.bytesOf(wanted);
    if (certificate !== undefined) return void links.answer(from, { type: 'certificate', bytes: certificate });
    const instance = open.get(wanted);
    if (instance !== undefined) {
      if (!instance.heard.has(from) && !open.logged.has(instance))
        links.answer(from, { type: 'proposal', bytes: encodeSignedProposal(instance.proposal) });
      if (instance.attested !== undefined) links.answer(from, { type: 'attestation', attestation: instance.attested });
      return;
    }
    const payload = open.payload(wanted);
    if (payload !== undefined) links.answer(from, { type: 'blob', bytes: payload });
  }

  onPayload(bytes: Uint8Array): void {
    const { open, ownBallots, clock } = this.#parts;
    for (const instance of open.hold(bytes)) {
      if (!instance.hasAllPayloads) instance.resetReminders(clock.monotonicMs());
      ownBallots.consider(instance);
    }
  }

  #onVote(from: MemberIndex, id: ProposalId, record: RecordOfVote): void {
    const { open, evidence, clock } = this.#parts;
    const instance = open.get(id);
    if (instance === undefined) return this.#onRecordWithoutInstance(from, id, record);
    instance.heard.add(from);
    if (record.type === 'attestation') {
      const verdict = instance.attest(record.attestation);
      if (typeof verdict === 'object') evidence.add(verdict);
      else if (verdict === 'refused') this.#refuse();
      instance.scheduleReminder(clock.monotonicMs());
    } else if (instance.engine?.step(from, record, clock.monotonicMs()).type === 'rejected') this.#refuse();
    open.touch(instance);
  }

  #refuse(): void {
    this.refused++;
    this.#parts.budgets.blame();
  }

  /** Handles a record of a vote that is decided here or whose proposal hasn't arrived. */
  #onRecordWithoutInstance(from: MemberIndex, id: ProposalId, record: RecordOfVote): void {
    const { certificates, early, links, budgets, clock } = this.#parts;
    const bytes = certificates.bytesOf(id);
    if (bytes === undefined) {
      const isKept = early.add(from, id, record, clock.monotonicMs());
      return budgets.charge(prices.earlyRecord + (isKept ? 0 : prices.surplus));
    }
    // For a member that is slightly behind, everything it needs is in flight; one that asks again has missed it. A
    // member that decided because of others' statements asks only for a witness.
    if (record.type === 'want' || (record.type === 'statement' && record.asks)) links.answer(from, { type: 'certificate', bytes });
  }
}

function priceOfRecord(record: FrameRecord): number {
  if (record.type === 'proposal' || record.type === 'certificate') return priceOf(record.bytes, prices.listedKibibyte);
  if (record.type === 'witness') return prices.record * (1 + record.witness.ballots.length + record.witness.expiries.length);
  return prices.record + (record.type === 'policy' ? prices.value * record.kinds.length : 0);
}

function idOf(word: RecordOfVote): ProposalId {
  switch (word.type) {
    case 'ballot':
      return word.ballot.ballot.proposal;
    case 'expiry':
      return word.expiry.expiry.proposal;
    case 'witness':
      return word.witness.proposal;
    case 'attestation':
      return word.attestation.proposal;
    case 'statement':
    case 'want':
      return word.proposal;
  }
}
