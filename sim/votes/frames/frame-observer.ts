import type { Statement } from '../../../src/byzantine/agreement/statement.ts';
import type { ProposalFacts, SignedBallot } from '../../../src/byzantine/ballots/ballot.ts';
import { decodeCertificate } from '../../../src/byzantine/certificates/certificate.ts';
import { decodeVoteFrame } from '../../../src/byzantine/channel/frame.ts';
import { decodeAnnouncement } from '../../../src/byzantine/channel/key-announcement.ts';
import { type FrameRecord, unpackRecords } from '../../../src/byzantine/channel/records.ts';
import type { MemberIndex } from '../../../src/byzantine/epoch.ts';
import type { ByzantineMessage } from '../../../src/byzantine/messages.ts';
import type { ProposalId, SignedProposal } from '../../../src/byzantine/proposal.ts';
import type { DurableVoteState } from '../../../src/byzantine/ready.ts';
import { defined } from '../../../src/core/assert.ts';
import { nodeHashes } from '../../../src/crypto/node.ts';
import type { VoteRecord } from '../../../src/storage/store.ts';
import { openVoteStore, type StoredVotes } from '../../../src/voting/vote-records.ts';
import { hold } from '../../violation.ts';
import { FairEvidence } from '../invariants/liars.ts';
import { OwnEpoch } from '../invariants/members.ts';
import { VoteChecks } from '../vote-checks.ts';
import type { Electorate } from './electorate.ts';

/** Facts about one vote, from the disks and frames of honest members. */
export interface WatchedVote {
  readonly proposal: SignedProposal;
  readonly proposalFacts: ProposalFacts;
  readonly checks: VoteChecks;
  /** The newest statement of each honest member. */
  readonly statements: (Statement | undefined)[];
  /** The last ballot sent by each voter. */
  readonly ballots: Map<MemberIndex, SignedBallot>;
}

/** Reads the disks and frames of honest members, and passes their actions to the invariants of each vote. */
export class FrameObserver {
  readonly votes = new Map<ProposalId, WatchedVote>();
  readonly evidence = new Set<string>();
  readonly #electorate: Electorate;
  readonly #liars: ReadonlySet<MemberIndex>;
  readonly #fairEvidence: FairEvidence;
  readonly #ownEpoch = new OwnEpoch();
  readonly #stored = new Map<MemberIndex, StoredVotes>();

  constructor(electorate: Electorate, liars: ReadonlySet<MemberIndex>) {
    this.#electorate = electorate;
    this.#liars = liars;
    this.#fairEvidence = new FairEvidence({ liars });
  }

  /** Checks a member's new records. Returns the number of lies that the member has detected since. */
  onSaved(member: MemberIndex, records: readonly VoteRecord[]): number {
    const before = this.#stored.get(member);
    const after = openVoteStore(nodeHashes, { saveVotes() {} }, records).held;
    this.#stored.set(member, after);
    this.#ownEpoch.onSaved(member, after);
    for (const { proposal, memory } of after.instances) {
      if (memory === undefined) continue;
      const { checks } = this.#watch(proposal);
      checks.saved(member, memoryOf(before, proposal.id), memory);
      const { decided } = memory.statement;
      const witness = memory.witnesses.find(({ value }) => value === decided);
      if (witness !== undefined && memoryOf(before, proposal.id)?.statement.decided === undefined) checks.decided(member, witness);
    }
    for (const bytes of after.certificates.slice(before?.certificates.length ?? 0)) {
      const certificate = defined(decodeCertificate(nodeHashes, bytes), 'members store what they have checked');
      this.#watch(certificate.proposal).checks.certified(member, certificate);
    }
    const noticed = after.evidence.slice(before?.evidence.length ?? 0);
    for (const { evidence } of noticed) {
      this.evidence.add(evidence.kind);
      this.#fairEvidence.onEvidence(member, evidence);
    }
    return noticed.length;
  }

  /** Checks an honest member's frame: the key that it announces, or its records. */
  onSent(member: MemberIndex, frame: Uint8Array): void {
    const epoch = epochOf(frame, this.#electorate.trust.configuration.members.length);
    if (epoch !== undefined) this.#ownEpoch.onSent(member, epoch);
    const generation = decodeAnnouncement(frame)?.announcement.generation ?? 0;
    const isSaved = generation <= (this.#stored.get(member)?.boot?.generation ?? 0);
    hold(isSaved, 'durable-before-sent', () => `member ${member} announced key ${generation} before saving it`);
    for (const record of recordsIn(frame, this.#electorate.trust.configuration.members.length)) {
      const carried = messageIn(record);
      const vote = carried && this.votes.get(carried.id);
      if (carried === undefined || vote === undefined) continue;
      const { id, message } = carried;
      const stored = this.#stored.get(member);
      // After a restart, a member with a certificate keeps nothing else of the vote.
      const isOver = stored?.certificates.some((bytes) => decodeCertificate(nodeHashes, bytes)?.proposal.id === id) === true;
      if (!isOver) vote.checks.sent(member, memoryOf(stored, id), message);
      if (message.type === 'statement') vote.statements[member] = message.statement;
      if (message.type === 'ballot') vote.ballots.set(message.ballot.ballot.voter, message.ballot);
    }
  }

  /** True if each running honest member has a certificate of every vote that any of them has opened. */
  isOver(honest: readonly MemberIndex[]): boolean {
    const known = new Set(honest.flatMap((member) => (this.#stored.get(member)?.instances ?? []).map(({ proposal }) => proposal.id)));
    return known.size === 0 && honest.every((member) => this.#stored.has(member));
  }

  get proposals(): readonly SignedProposal[] {
    return [...this.votes.values()].map(({ proposal }) => proposal);
  }

  #watch(signed: SignedProposal): WatchedVote {
    const { id, proposal } = signed;
    const known = this.votes.get(id);
    if (known !== undefined) return known;
    const { trust, voteCrypto } = this.#electorate;
    const n = trust.configuration.members.length;
    const proposalFacts = {
      proposal: id,
      n,
      items: proposal.items.length,
      options: proposal.options.length,
      minSupport: proposal.minSupport,
    };
    const configuration = this.#electorate.configurationOf(proposal.epoch);
    const checks = new VoteChecks({ proposalFacts, voteCrypto, liars: this.#liars }, { ...trust, configuration });
    const vote = { proposal: signed, proposalFacts, checks, statements: [], ballots: new Map<MemberIndex, SignedBallot>() };
    this.votes.set(id, vote);
    return vote;
  }
}

const memoryOf = (stored: StoredVotes | undefined, id: ProposalId): DurableVoteState | undefined =>
  stored?.instances.find(({ proposal }) => proposal.id === id)?.memory;

/** Decodes the records of a frame; empty if the frame is invalid. */
export const recordsIn = (frame: Uint8Array, members: number): readonly FrameRecord[] => {
  const decoded = decodeVoteFrame(frame, members);
  return (decoded && unpackRecords(decoded.payload)) ?? [];
};

/** Decodes the epoch of a frame; undefined if the frame is invalid. */
export const epochOf = (frame: Uint8Array, members: number): number | undefined => decodeVoteFrame(frame, members)?.header.epoch;

/** Converts a record of a vote to the engine's message. */
export function messageIn(record: FrameRecord): { readonly id: ProposalId; readonly message: ByzantineMessage } | undefined {
  switch (record.type) {
    case 'statement':
    case 'want':
      return { id: record.proposal, message: record };
    case 'ballot':
      return { id: record.ballot.ballot.proposal, message: record };
    case 'expiry':
      return { id: record.expiry.expiry.proposal, message: record };
    case 'witness':
      return { id: record.witness.proposal, message: record };
    case 'attestation':
    case 'proposal':
    case 'certificate':
    case 'get':
    case 'blob':
    case 'policy':
      return undefined;
  }
}
