import type { Outcome, Value, Witness } from '../../src/byzantine/ballots/witness.ts';
import type { Certificate, Trust } from '../../src/byzantine/certificates/certificate.ts';
import type { MemberIndex } from '../../src/byzantine/epoch.ts';
import type { Evidence } from '../../src/byzantine/evidence.ts';
import type { ByzantineMessage } from '../../src/byzantine/messages.ts';
import type { DurableVoteState } from '../../src/byzantine/ready.ts';
import { voteInvariants } from './invariants/all.ts';
import { Agreement, SoundCertificate } from './invariants/decisions.ts';
import type { VoteFacts, VoteInvariant } from './invariants/invariant.ts';

/** Passes the actions of honest members in one vote to all its invariants. */
export class VoteChecks {
  readonly #agreement = new Agreement();
  readonly #all: readonly VoteInvariant[];

  /** @param trust given only where there are certificates. */
  constructor(facts: VoteFacts, trust?: Trust) {
    const all = voteInvariants(facts, this.#agreement);
    this.#all = trust === undefined ? all : [...all, new SoundCertificate(trust)];
  }

  /** The decided outcome, if any. */
  get outcome(): Outcome | undefined {
    return this.#agreement.outcome;
  }

  saved(member: MemberIndex, before: DurableVoteState | undefined, after: DurableVoteState): void {
    for (const invariant of this.#all) invariant.onSaved?.(member, before, after);
  }

  sent(member: MemberIndex, disk: DurableVoteState | undefined, message: ByzantineMessage): void {
    for (const invariant of this.#all) invariant.onSent?.(member, disk, message);
  }

  decided(member: MemberIndex, witness: Witness): void {
    for (const invariant of this.#all) invariant.onDecided?.(member, witness);
  }

  accused(by: MemberIndex, evidence: Evidence): void {
    for (const invariant of this.#all) invariant.onEvidence?.(by, evidence);
  }

  breached(member: MemberIndex, values: readonly Value[]): void {
    for (const invariant of this.#all) invariant.onBreach?.(member, values);
  }

  calm(): void {
    for (const invariant of this.#all) invariant.onCalm?.();
  }

  certified(member: MemberIndex, certificate: Certificate): void {
    for (const invariant of this.#all) invariant.onCertified?.(member, certificate);
  }
}
