import type { Statement } from '../../src/byzantine/agreement/statement.ts';
import type { SignedBallot } from '../../src/byzantine/ballots/ballot.ts';
import type { Outcome } from '../../src/byzantine/ballots/witness.ts';
import { type Certificate, checkCertificate } from '../../src/byzantine/certificates/certificate.ts';
import { isMembershipKind } from '../../src/byzantine/certificates/epoch-chain.ts';
import { approval } from '../../src/byzantine/certificates/guard.ts';
import type { FrameRecord } from '../../src/byzantine/channel/records.ts';
import { digestOf } from '../../src/byzantine/digest.ts';
import { decodeSignedProposal } from '../../src/byzantine/encoding/encoding.ts';
import type { Member, MemberIndex } from '../../src/byzantine/epoch.ts';
import type { Proposal } from '../../src/byzantine/proposal.ts';
import { emptyBytes, equalBytes } from '../../src/core/bytes.ts';
import type { NodeId } from '../../src/core/ids.ts';
import { nodeHashes } from '../../src/crypto/node.ts';
import { changeKey } from '../../src/voting/membership-decisions.ts';
import type { Voting } from '../../src/voting/voting.ts';
import type { Approvals, Approved } from '../invariants/approvals.ts';
import { hold } from '../violation.ts';
import { epochOf, recordsIn } from '../votes/frames/frame-observer.ts';
import { simulatedVerify } from '../world/vote-keys.ts';
import type { BallotsInTime } from './ballots-in-time.ts';

/** One vote, as the frames of the nodes show it. Statements and ballots are those of honest members. */
export interface SeenVote {
  readonly proposal: Proposal;
  /** The number of members in its epoch. */
  readonly n: number;
  readonly members: readonly Member[];
  readonly statements: (Statement | undefined)[];
  readonly ballots: Map<MemberIndex, SignedBallot>;
  outcome?: Outcome;
}

const hasWinner = ({ proposal, outcome }: SeenVote): boolean => proposal.options[outcome?.[0] ?? -1] !== undefined;

/**
 * Reads the frames of votes as the nodes send them, and so knows what the members have really approved. It checks that
 * no honest member casts two ballots in a vote or is accused, that no vote has two outcomes and no epoch two
 * successors, and that no approved change lists a member twice.
 */
export class VoteChecker implements Approvals {
  readonly votes = new Map<string, SeenVote>();
  readonly ballotsInTime: BallotsInTime;
  readonly #isAttacker: (node: NodeId) => boolean;
  /** The `changeKey` of the approved change of the members, by epoch. */
  readonly #successors = new Map<number, string>();
  /** The vote on the members that ended last. */
  #lastChange: SeenVote | undefined;
  readonly #payloads = new Map([[digestOf(nodeHashes.sha256(emptyBytes)), '']]);

  constructor(isAttacker: (node: NodeId) => boolean, ballotsInTime: BallotsInTime) {
    this.ballotsInTime = ballotsInTime;
    this.#isAttacker = isAttacker;
  }

  /** Number of votes in which an option has won. */
  get decided(): number {
    return [...this.votes.values()].filter(hasWinner).length;
  }

  onSent(node: NodeId, votes: Voting, frame: Uint8Array): void {
    // The last frames of an epoch may leave when the next has begun.
    const { members } = votes.configurationOf(epochOf(frame, 0) ?? 0);
    const member = members.findIndex(({ nodeId }) => nodeId === node);
    for (const record of recordsIn(frame, members.length)) {
      if (!this.#isAttacker(node)) this.ballotsInTime.onSent(node, member, record);
      if (record.type === 'proposal') this.#onProposal(record.bytes, members);
      else if (record.type === 'blob')
        this.#payloads.set(digestOf(nodeHashes.sha256(record.bytes)), new TextDecoder().decode(record.bytes));
      else if (!this.#isAttacker(node)) this.#onRecord(node, member, record);
    }
  }

  /** Checks the evidence that a node keeps. */
  checkEvidence(node: NodeId, votes: Voting): void {
    for (const { epoch, evidence } of this.#isAttacker(node) ? [] : votes.evidence()) {
      const accused = votes.configurationOf(epoch).members[evidence.member]?.nodeId;
      hold(
        accused !== undefined && this.#isAttacker(accused),
        'fair-evidence',
        () => `${node} accuses honest ${accused} of ${evidence.kind}`,
      );
    }
  }

  /** A node calls a change of the members rejected only if an option has won. Otherwise its leader would give up. */
  checkLastChange(node: NodeId, votes: Voting): void {
    const { proposal, members = [] } = this.#lastChange ?? {};
    const [item] = proposal?.items ?? [];
    const payload = item && this.#payloads.get(item.payloadDigest);
    if (proposal?.epoch !== votes.configuration.epoch || item === undefined || payload === undefined) return;
    // This checker lacks the proposals that an attacker has changed on their way.
    if (members.some(({ nodeId }) => this.#isAttacker(nodeId))) return;
    if (votes.succession({ kind: proposal.kind, subject: item.subject, payload }).state !== 'rejected') return;
    const isTrue = this.votes.values().some((vote) => hasWinner(vote) && changeKey(vote.proposal) === changeKey(proposal));
    hold(isTrue, 'wanted-changes-get-votes', () => `${node} takes ${item.subject} for rejected, but no vote on it had a winner`);
  }

  /** Checks a certificate that a node hands out. All its signatures must be valid, also those of liars. */
  checkCertificate(node: NodeId, votes: Voting, certificate: Certificate): void {
    const { proposal, outcome, epoch } = certificate.attestation;
    const trust = { hashes: nodeHashes, verify: simulatedVerify, configuration: votes.configurationOf(epoch), allowNoFaultTolerance: true };
    const [flaw] = checkCertificate(certificate, trust);
    hold(flaw === undefined, 'sound-certificate', () => `${node} has an invalid certificate of vote ${proposal}: ${flaw?.code}`);
    this.#checkOutcome(node, proposal, outcome);
  }

  /** Checks an outcome that a node attests, or has a certificate of. */
  #checkOutcome(node: NodeId, id: string, outcome: Outcome): void {
    const vote = this.votes.get(id);
    if (vote === undefined) return;
    const first = (vote.outcome ??= outcome);
    hold(
      equalBytes(first, outcome),
      'agreement',
      () => `vote ${id} has the outcome ${outcome.join()} at ${node}, and ${first.join()} elsewhere`,
    );
    const { proposal } = vote;
    if (!isMembershipKind(proposal.kind)) return;
    this.#lastChange = vote;
    if (proposal.options[outcome[0] ?? -1] !== approval) return;
    // A person may void an approved addition by a renewal (docs/decisions/0023). No simulated client does.
    const successor = this.#successors.getOrInsertComputed(proposal.epoch, () => changeKey(proposal));
    hold(successor === changeKey(proposal), 'one-successor', () => `vote ${id} approves a second change in epoch ${proposal.epoch}`);
  }

  get(id: string): Approved | undefined {
    const vote = this.votes.get(id);
    const [item] = vote?.proposal.items ?? [];
    const payload = item && this.#payloads.get(item.payloadDigest);
    if (vote === undefined || item === undefined || payload === undefined) return undefined;
    const { kind, epoch, options, minSupport } = vote.proposal;
    // An attacker may have cast any ballot, also if it was honest when the vote began.
    const support = vote.members.filter(
      ({ nodeId }, at) => this.#isAttacker(nodeId) || vote.ballots.get(at)?.ballot.choices[0] === options.indexOf(approval),
    );
    return support.length >= minSupport ? { kind, subject: item.subject, payload, epoch } : undefined;
  }

  isSuccessor(epoch: number, voters: readonly NodeId[]): boolean {
    const members = `"members":${JSON.stringify(voters.toSorted())}`;
    return [...this.votes].some(
      ([id, { proposal }]) =>
        isMembershipKind(proposal.kind) && proposal.epoch + 1 === epoch && this.get(id)?.payload.includes(members) === true,
    );
  }

  #onProposal(bytes: Uint8Array, members: readonly Member[]): void {
    const signed = decodeSignedProposal(nodeHashes, bytes);
    if (signed === undefined || this.votes.has(signed.id)) return;
    this.votes.set(signed.id, { proposal: signed.proposal, n: members.length, members, statements: [], ballots: new Map() });
  }

  #onRecord(node: NodeId, member: MemberIndex, record: FrameRecord): void {
    if (record.type === 'attestation') this.#checkOutcome(node, record.attestation.proposal, record.attestation.outcome);
    else if (record.type === 'ballot' && record.ballot.ballot.voter === member) this.#onBallot(node, record.ballot);
    else if (record.type === 'statement') {
      const vote = this.votes.get(record.proposal);
      if (vote !== undefined) vote.statements[member] = record.statement;
    }
  }

  #onBallot(node: NodeId, signed: SignedBallot): void {
    const { proposal, voter, choices } = signed.ballot;
    const ballots = this.votes.get(proposal)?.ballots;
    const before = ballots?.get(voter)?.ballot.choices ?? choices;
    hold(equalBytes(before, choices), 'one-ballot', () => `${node} has cast two different ballots in vote ${proposal}`);
    ballots?.set(voter, signed);
    this.#checkSeats(proposal);
  }

  #checkSeats(id: string): void {
    const approved = this.get(id);
    if (approved === undefined || !isMembershipKind(approved.kind)) return;
    const seats = /"members":\[(.*?)\]/.exec(approved.payload)?.[1]?.split(',') ?? [];
    const { size } = new Set(seats);
    hold(size === seats.length, 'one-seat-each', () => `vote ${id} approves ${seats.length} seats for ${size} members`);
  }
}
