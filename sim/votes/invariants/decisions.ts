import type { Vote } from '../../../src/byzantine/agreement/statement.ts';
import { faultOf } from '../../../src/byzantine/ballots/tally.ts';
import { type Outcome, split, type Value, type Witness } from '../../../src/byzantine/ballots/witness.ts';
import { type Certificate, checkCertificate, type Trust } from '../../../src/byzantine/certificates/certificate.ts';
import type { MemberIndex } from '../../../src/byzantine/epoch.ts';
import { byzantineQuorum, faultTolerance, honestPart } from '../../../src/byzantine/quorum.ts';
import type { DurableVoteState } from '../../../src/byzantine/ready.ts';
import { hold } from '../../violation.ts';
import type { VoteFacts, VoteInvariant } from './invariant.ts';

/**
 * All honest members decide the same outcome, never change it, and every certificate agrees
 * (docs/internals/votes.md, "How the members agree").
 */
export class Agreement implements VoteInvariant {
  readonly name = 'agreement';
  #outcome: Outcome | undefined;

  /** The first decision. */
  get outcome(): Outcome | undefined {
    return this.#outcome;
  }

  onSaved(member: MemberIndex, before: DurableVoteState | undefined, { statement }: DurableVoteState): void {
    const decided = before?.statement.decided;
    hold(decided === undefined || decided === statement.decided, this.name, () => `member ${member} changed its decision`);
  }

  onBreach(member: MemberIndex): void {
    hold(false, this.name, () => `member ${member} sees two decided values`);
  }

  onDecided(member: MemberIndex, { outcome }: Witness): void {
    this.#isSame(`member ${member} decided`, outcome);
  }

  onCertified(member: MemberIndex, { attestation }: Certificate): void {
    this.#isSame(`member ${member} has a certificate of`, attestation.outcome);
  }

  #isSame(applied: string, outcome: Outcome): void {
    const first = (this.#outcome ??= outcome);
    hold(first.toHex() === outcome.toHex(), this.name, () => `${applied} ${outcome.join()}, another ${first.join()}`);
  }
}

/**
 * Once liars could complete the quorum of a value's last votes in a view, no honest member votes for another value in a
 * later view (docs/internals/votes.md, "How the members agree"). A bug breaks this far more often than `agreement`.
 */
export class DecidableValuesStay implements VoteInvariant {
  readonly name = 'decidable-values-stay';
  readonly #needed: number;
  /** The honest members with a last vote, by view and value. */
  readonly #voters = new Map<string, Set<MemberIndex>>();
  /** The highest view with a first vote, by value. */
  readonly #votedIn = new Map<Value, number>();
  #decidable: Vote | undefined;

  constructor({ proposalFacts, liars }: VoteFacts) {
    // More than F liars are there to show a fork, so this doesn't end their run before it.
    this.#needed = liars.size > faultTolerance(proposalFacts.n) ? Infinity : byzantineQuorum(proposalFacts.n) - liars.size;
  }

  onSaved(member: MemberIndex, _before: DurableVoteState | undefined, { statement: { view, current } }: DurableVoteState): void {
    const [first, , , last] = current;
    if (first !== undefined) this.#votedIn.set(first, Math.max(view, this.#votedIn.get(first) ?? 0));
    if (last !== undefined) this.#count(member, { view, value: last });
    const decidable = this.#decidable;
    if (decidable === undefined) return;
    for (const [value, later] of this.#votedIn)
      hold(
        value === decidable.value || later <= decidable.view,
        this.name,
        () => `a value can be decided in view ${decidable.view}, and another gets an honest vote in view ${later}`,
      );
  }

  #count(member: MemberIndex, vote: Vote): void {
    const key = `${vote.view} ${vote.value}`;
    const voters = (this.#voters.get(key) ?? new Set<MemberIndex>()).add(member);
    this.#voters.set(key, voters);
    if (voters.size >= this.#needed && vote.view < (this.#decidable?.view ?? Infinity)) this.#decidable = vote;
  }
}

/**
 * The first vote of a view, and so every decision, is for a value with a valid witness (rule R7 of
 * docs/internals/votes.md).
 */
export class ValidWitness implements VoteInvariant {
  readonly name = 'valid-witness';
  readonly #facts: VoteFacts;

  constructor(facts: VoteFacts) {
    this.#facts = facts;
  }

  onSaved(member: MemberIndex, _before: DurableVoteState | undefined, { statement: { view, current }, witnesses }: DurableVoteState): void {
    const [first] = current;
    const isShown = first === undefined || witnesses.some(({ value }) => value === first);
    hold(isShown, this.name, () => `member ${member} votes in view ${view} without a witness`);
  }

  onDecided(member: MemberIndex, witness: Witness): void {
    const fault = faultOf(this.#facts.proposalFacts, this.#facts.voteCrypto, witness);
    hold(fault === undefined, this.name, () => `member ${member} decided on an invalid witness: ${fault}`);
  }
}

/** An item is split only if no option could win with all missing ballots (docs/guide/votes.md). */
export class SplitsAreFinal implements VoteInvariant {
  readonly name = 'splits-are-final';
  readonly #facts: VoteFacts;

  constructor(facts: VoteFacts) {
    this.#facts = facts;
  }

  onDecided(member: MemberIndex, { outcome, ballots }: Witness): void {
    const { n, options, minSupport } = this.#facts.proposalFacts;
    for (const [item, decided] of outcome.entries()) {
      if (decided !== split) continue;
      for (let option = 0; option < options; option++) {
        const against = ballots.filter(({ ballot }) => ballot.choices[item] !== option).length;
        hold(n - against < minSupport, this.name, () => `member ${member} calls item ${item} split, but option ${option} can still win`);
      }
    }
  }
}

/**
 * A certificate that a member accepts has valid signatures of a quorum of its epoch's members, and passes all checks of
 * an offline verifier (docs/guide/votes.md, "Verify a certificate").
 */
export class SoundCertificate implements VoteInvariant {
  readonly name = 'sound-certificate';
  readonly #trust: Trust;

  constructor(trust: Trust) {
    this.#trust = trust;
  }

  onCertified(member: MemberIndex, certificate: Certificate): void {
    const [objection] = checkCertificate(certificate, this.#trust);
    hold(objection === undefined, this.name, () => `member ${member} accepted an invalid certificate: ${objection?.code}`);
  }
}

/**
 * Without faults and after the ballot deadline, all honest members decide within N+F+1 views
 * (docs/internals/simulator.md, "Byzantine votes"). F+1 views suffice once every leader has an outcome. Before that
 * perhaps only one member has, and it may be the last of N to lead.
 */
export class DecidesInTime implements VoteInvariant {
  readonly name = 'decides-in-time';
  readonly #maxViews: number;
  #highestView = 0;
  #calmView: number | undefined;

  constructor({ proposalFacts }: VoteFacts) {
    this.#maxViews = proposalFacts.n + honestPart(proposalFacts.n);
  }

  onCalm(): void {
    this.#calmView = this.#highestView;
  }

  onSaved(member: MemberIndex, _before: DurableVoteState | undefined, { statement: { view, decided } }: DurableVoteState): void {
    this.#highestView = Math.max(this.#highestView, view);
    const views = view - (this.#calmView ?? view);
    hold(
      decided !== undefined || views <= this.#maxViews,
      this.name,
      () => `member ${member} has not decided after ${views} views without faults`,
    );
  }
}
