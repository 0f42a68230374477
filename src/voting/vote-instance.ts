import { abstain, type Ballot, type ProposalFacts, type SignedBallot } from '../byzantine/ballots/ballot.ts';
import type { Witness } from '../byzantine/ballots/witness.ts';
import type { Attestation, SignedAttestation } from '../byzantine/certificates/attestation.ts';
import { Attestations } from '../byzantine/certificates/attestations.ts';
import type { Certificate, Trust } from '../byzantine/certificates/certificate.ts';
import type { Digest } from '../byzantine/digest.ts';
import type { Engine } from '../byzantine/engine.ts';
import type { MemberIndex } from '../byzantine/epoch.ts';
import type { DoubleAttestation } from '../byzantine/evidence.ts';
import type { SignedProposal } from '../byzantine/proposal.ts';
import type { DurableVoteState } from '../byzantine/ready.ts';
import { equalBytes } from '../core/bytes.ts';
import { type Saved, savedOf } from './vote-records.ts';

/**
 * The longest pause between reminders while a vote has no certificate. The first reminder comes after the timeout of a
 * view, and each pause is twice as long as the one before.
 */
const maxReminderMs = 2000;

/** A wait of `ctx.vote`. */
export interface AskingStep {
  readonly task: string;
  readonly step: string;
}

/**
 * One vote at this node, from its proposal to its certificate: the engine that decides, the attestations, and the
 * payloads.
 */
export class VoteInstance {
  readonly proposal: SignedProposal;
  readonly proposalFacts: ProposalFacts;
  /** Undefined if this node must not vote. */
  readonly engine: Engine | undefined;
  readonly #attestations: Attestations;
  readonly payloads: Map<Digest, Uint8Array>;
  readonly #payloadCount: number;
  readonly saved: Saved;
  /** The choice in this node's ballot, as far as it remembers. */
  #choice: number | undefined;
  /** The token of the client that opened this vote here, since the node's start. */
  by: string | undefined;
  /** The handler that waits for this vote, as far as the log has told since the node's start. */
  asker: AskingStep | undefined;
  /** For a vote whose time is up: true once it is among the few that the members end now. */
  isEnding = false;
  /** How often an agent was asked for this node's choice. */
  timesAsked = 0;
  attested: SignedAttestation | undefined;
  /** Members that sent a record of this vote, so they have the proposal. */
  readonly heard = new Set<MemberIndex>();
  /** Since when too many members have said nothing about this vote, although its time is up. */
  ignoredSinceMs: number | undefined;
  /** True once any member has attested an outcome. */
  hasAttestations = false;
  #decided: Witness | undefined;
  /** The time of the next reminder. */
  remindAtMs = Number.POSITIVE_INFINITY;
  readonly #viewMs: () => number;
  #reminderMs = 0;
  /** The number of reminders. Each asks a different member for missing payloads. */
  reminders = 0;

  constructor(
    proposal: SignedProposal,
    trust: Trust,
    payloads: ReadonlyMap<Digest, Uint8Array>,
    memory: DurableVoteState | undefined,
    viewMs: () => number,
    engineOf: ((proposalFacts: ProposalFacts) => Engine) | undefined,
  ) {
    this.#viewMs = viewMs;
    const { id, proposal: content } = proposal;
    this.proposal = proposal;
    this.proposalFacts = {
      proposal: id,
      n: trust.configuration.members.length,
      items: content.items.length,
      options: content.options.length,
      minSupport: content.minSupport,
    };
    this.#attestations = new Attestations(proposal, trust);
    this.payloads = new Map(payloads);
    this.#payloadCount = new Set(content.items.map(({ payloadDigest }) => payloadDigest)).size;
    this.saved = savedOf(memory);
    this.engine = engineOf?.(this.proposalFacts);
  }

  get ballots(): readonly (Ballot | undefined)[] {
    return this.engine?.ballots ?? [];
  }

  /** True if all payloads are here. */
  get hasAllPayloads(): boolean {
    return this.payloads.size === this.#payloadCount;
  }

  /** The digests of missing payloads. */
  get missing(): readonly Digest[] {
    return this.proposal.proposal.items.map(({ payloadDigest }) => payloadDigest).filter((each) => !this.payloads.has(each));
  }

  get payloadBytes(): number {
    let bytes = 0;
    for (const payload of this.payloads.values()) bytes += payload.length;
    return bytes;
  }

  /** The choice in this node's ballot, once it is cast. If it has forgotten the ballot, others may return it. */
  get choice(): number | undefined {
    return this.#choice ?? this.engine?.ownBallot?.choices[0];
  }

  set choice(choice: number | undefined) {
    this.#choice = choice;
  }

  /** True if this node's ballot has this choice. */
  hasChosen(choice: number): boolean {
    return this.choice === choice;
  }

  /** Records this node's decision. Returns the attestation to sign. */
  decide(witness: Witness): Attestation {
    this.#decided = witness;
    return this.#attestations.attestation(witness.outcome);
  }

  attest(signed: SignedAttestation): 'new' | 'known' | 'refused' | DoubleAttestation {
    const verdict = this.#attestations.add(signed);
    if (verdict === 'new') this.hasAttestations = true;
    return verdict;
  }

  /**
   * Returns the certificate if the attestations are enough. Unless `isLate`, it waits for this node's own decision,
   * which adds the ballots.
   */
  certificate(isLate: boolean): Certificate | undefined {
    if (this.engine !== undefined && this.#decided === undefined && !isLate) return undefined;
    return this.#attestations.certificate((outcome) => this.#ballotsFor(outcome));
  }

  #ballotsFor(outcome: Uint8Array): readonly SignedBallot[] {
    return this.#decided !== undefined && equalBytes(this.#decided.outcome, outcome) ? this.#decided.ballots : [];
  }

  /** Schedules a reminder, because a message may have been lost. */
  scheduleReminder(nowMs: number): void {
    if (this.remindAtMs !== Number.POSITIVE_INFINITY) return;
    this.#reminderMs = Math.max(this.#reminderMs, Math.min(maxReminderMs, this.#viewMs()));
    this.remindAtMs = nowMs + this.#reminderMs;
  }

  /** A payload has arrived, so the pauses are short again: each reminder asks for only some of the missing ones. */
  resetReminders(nowMs: number): void {
    this.#reminderMs = Math.min(this.#reminderMs, this.#viewMs() / 2);
    this.remindAtMs = Math.min(this.remindAtMs, nowMs + this.#viewMs());
  }

  reminded(nowMs: number): void {
    this.reminders++;
    this.#reminderMs = Math.min(maxReminderMs, 2 * this.#reminderMs);
    this.remindAtMs = nowMs + this.#reminderMs;
  }
}

/** The name of the option at this index; null for an abstention. */
export const optionName = (options: readonly string[], choice: number | undefined): string | null =>
  choice === undefined || choice === abstain ? null : (options[choice] ?? null);
