import { maxWitnesses } from '../../../src/byzantine/agreement/witnesses.ts';
import { hasBit } from '../../../src/byzantine/ballots/ballot.ts';
import { expired, type Witness } from '../../../src/byzantine/ballots/witness.ts';
import type { MemberIndex } from '../../../src/byzantine/epoch.ts';
import type { Evidence } from '../../../src/byzantine/evidence.ts';
import { byzantineQuorum } from '../../../src/byzantine/quorum.ts';
import type { DurableVoteState } from '../../../src/byzantine/ready.ts';
import { hold } from '../../violation.ts';
import type { VoteFacts, VoteInvariant } from './invariant.ts';

/**
 * Liars alone can't make an honest member ask for a view or enter one (rules R1, R4 and R5 of
 * docs/internals/votes.md).
 * - A member whose view has timed out asks for the next one. Otherwise it asks only for views that an honest member
 *   asked for before.
 * - It enters a view only if all honest members of some quorum have asked for it.
 */
export class LiarsMoveNobody implements VoteInvariant {
  readonly name = 'liars-move-nobody';
  readonly #honestNeeded: number;
  readonly #asked = new Map<MemberIndex, number>();

  constructor({ proposalFacts, liars }: VoteFacts) {
    this.#honestNeeded = byzantineQuorum(proposalFacts.n) - liars.size;
  }

  onSaved(member: MemberIndex, before: DurableVoteState | undefined, { statement: { view, viewChange } }: DurableVoteState): void {
    const highestAsked = Math.max(0, ...this.#asked.values());
    hold(viewChange <= highestAsked + 1, this.name, () => `member ${member} asks for view ${viewChange}`);
    this.#asked.set(member, Math.max(viewChange, this.#asked.get(member) ?? 0));
    if (view === (before?.statement.view ?? 0)) return;
    const asked = [...this.#asked.values()].filter((asks) => asks >= view).length;
    hold(
      asked >= this.#honestNeeded,
      this.name,
      () => `member ${member} is in view ${view}, but only ${asked} honest members have asked for it`,
    );
  }
}

/**
 * No option wins and no item expires by the word of liars: at most one ballot and one expiry of each liar count
 * (docs/internals/simulator.md, "Byzantine votes").
 */
export class HonestSupport implements VoteInvariant {
  readonly name = 'honest-support';
  readonly #facts: VoteFacts;

  constructor(facts: VoteFacts) {
    this.#facts = facts;
  }

  onDecided(_member: MemberIndex, { outcome, ballots, expiries }: Witness): void {
    const { proposalFacts, liars } = this.#facts;
    const needed = proposalFacts.minSupport - liars.size;
    for (const [item, option] of outcome.entries()) {
      if (option === expired) {
        const signers = expiries.filter(({ expiry }) => !liars.has(expiry.voter) && hasBit(expiry.items, item)).length;
        hold(
          signers >= byzantineQuorum(proposalFacts.n) - liars.size,
          this.name,
          () => `item ${item} expired with ${signers} honest expiries`,
        );
      }
      if (option >= proposalFacts.options) continue;
      const honest = ballots.filter(({ ballot }) => !liars.has(ballot.voter) && ballot.choices[item] === option).length;
      hold(honest >= needed, this.name, () => `item ${item} was decided with ${honest} honest ballots; ${needed} required`);
    }
  }
}

/** Evidence never accuses an honest member (docs/guide/votes.md, "Evidence"). */
export class FairEvidence implements VoteInvariant {
  readonly name = 'fair-evidence';
  readonly #liars: ReadonlySet<MemberIndex>;

  constructor({ liars }: Pick<VoteFacts, 'liars'>) {
    this.#liars = liars;
  }

  onEvidence(by: MemberIndex, { member, kind }: Evidence): void {
    hold(this.#liars.has(member), this.name, () => `honest member ${member} is accused of ${kind} by ${by}`);
  }
}

/** The memory that a member uses for a vote is bounded, whatever liars send (docs/internals/votes.md). */
export class BoundedMemory implements VoteInvariant {
  readonly name = 'bounded-memory';

  onSaved(member: MemberIndex, _before: DurableVoteState | undefined, { witnesses }: DurableVoteState): void {
    hold(
      witnesses.length <= maxWitnesses,
      this.name,
      () => `member ${member} keeps ${witnesses.length} witnesses; the limit is ${maxWitnesses}`,
    );
  }
}
