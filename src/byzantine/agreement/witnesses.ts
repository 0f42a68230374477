import type { BallotBox, StepVerdict } from '../ballots/ballot-box.ts';
import { ignored, rejected, taken } from '../ballots/ballot-box.ts';
import type { ProposalFacts } from '../ballots/ballot.ts';
import { faultOf } from '../ballots/tally.ts';
import type { VoteCrypto, Value, Witness } from '../ballots/witness.ts';
import type { MemberIndex } from '../epoch.ts';
import type { Candidates } from './agreement.ts';
import type { Statement } from './statement.ts';
import { valuesOf } from './statement.ts';

/**
 * Limit of the witnesses that are kept for this member's statements. Beyond it, the oldest witness whose value the
 * current statement doesn't name is dropped. A statement names at most 12 values. A vote gets a further value only if
 * both a leader and a voter are Byzantine.
 */
export const maxWitnesses = 32;

/**
 * The verified witnesses of one vote: those derived here, those stored for this member's statements, and the last one
 * that each member sent.
 */
export class Witnesses implements Candidates {
  readonly #proposalFacts: ProposalFacts;
  readonly #voteCrypto: VoteCrypto;
  readonly #box: BallotBox;
  readonly #kept: Map<Value, Witness>;
  readonly #offered: (Witness | undefined)[];

  constructor(proposalFacts: ProposalFacts, voteCrypto: VoteCrypto, box: BallotBox, kept: readonly Witness[]) {
    this.#proposalFacts = proposalFacts;
    this.#voteCrypto = voteCrypto;
    this.#box = box;
    this.#kept = new Map(kept.map((witness) => [witness.value, witness]));
    this.#offered = Array.from({ length: proposalFacts.n }, () => undefined);
  }

  get conclusive(): Value | undefined {
    return this.#box.conclusive?.value;
  }

  get afterExpiry(): Value | undefined {
    return this.#box.afterExpiry?.value;
  }

  isValid(value: Value): boolean {
    return this.of(value) !== undefined;
  }

  of(value: Value | undefined): Witness | undefined {
    if (value === undefined) return undefined;
    const { conclusive, afterExpiry } = this.#box;
    if (conclusive?.value === value) return conclusive;
    if (afterExpiry?.value === value) return afterExpiry;
    return this.#kept.get(value) ?? this.#offered.find((witness) => witness?.value === value);
  }

  /** Accepts a new witness from another member if it is valid, and adds its ballots to the box. */
  offer(from: MemberIndex, witness: Witness): StepVerdict {
    if (this.isValid(witness.value)) return ignored;
    const recognised = this.#box.recognise(witness);
    const fault = faultOf(this.#proposalFacts, this.#voteCrypto, recognised, this.#box.has);
    if (fault !== undefined) return rejected(`bad witness: ${fault}`);
    this.#offered[from] = recognised;
    for (const ballot of recognised.ballots) this.#box.addBallot(ballot, 'checked');
    for (const expiry of recognised.expiries) this.#box.addExpiry(expiry, 'checked');
    return taken;
  }

  /** Stores the witnesses for the values in the statement. Returns true if one is new. */
  keep(statement: Statement): boolean {
    const named = valuesOf(statement);
    let isNew = false;
    for (const value of named) {
      const witness = this.#kept.has(value) ? undefined : this.of(value);
      if (witness === undefined) continue;
      this.#kept.set(value, witness);
      isNew = true;
    }
    for (const value of this.#kept.keys()) {
      if (this.#kept.size <= maxWitnesses) break;
      if (!named.has(value)) this.#kept.delete(value);
    }
    return isNew;
  }

  get kept(): readonly Witness[] {
    return [...this.#kept.values()];
  }
}
