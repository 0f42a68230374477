import type { Vote } from '../../../src/byzantine/agreement/statement.ts';
import { isWithin } from '../../../src/byzantine/ballots/ballot.ts';
import type { Value } from '../../../src/byzantine/ballots/witness.ts';
import type { MemberIndex } from '../../../src/byzantine/epoch.ts';
import type { ByzantineMessage } from '../../../src/byzantine/messages.ts';
import type { DurableVoteState } from '../../../src/byzantine/ready.ts';
import { equalBytes } from '../../../src/core/bytes.ts';
import type { StoredVotes } from '../../../src/voting/vote-records.ts';
import { hold } from '../../violation.ts';
import type { VoteInvariant } from './invariant.ts';

/**
 * The view, the requested view, the revision and the boot number of a member never decrease
 * (docs/internals/simulator.md, "Byzantine votes").
 */
export class Monotonic implements VoteInvariant {
  readonly name = 'monotonic';

  onSaved(member: MemberIndex, before: DurableVoteState | undefined, { statement: now }: DurableVoteState): void {
    if (before === undefined) return;
    const then = before.statement;
    const goesOn = now.view >= then.view && now.viewChange >= then.viewChange && now.revision >= then.revision && now.boot >= then.boot;
    hold(goesOn, this.name, () => `member ${member} went back from view ${then.view} to ${now.view}`);
  }
}

/**
 * A member votes for one value per view and phase, also across restarts (docs/internals/votes.md, "How the members
 * agree").
 */
export class OneVotePerPhase implements VoteInvariant {
  readonly name = 'one-vote-per-phase';
  readonly #votes = new Map<string, Value>();

  onSaved(member: MemberIndex, _before: DurableVoteState | undefined, { statement }: DurableVoteState): void {
    const { view, current, frozen, previous } = statement;
    for (const [phase, value] of current.entries()) if (value !== undefined) this.#voted(member, phase, { view, value });
    for (const [phase, vote] of frozen.entries()) if (vote !== undefined) this.#voted(member, phase, vote);
    for (const [phase, vote] of previous.entries()) if (vote !== undefined) this.#voted(member, phase, vote);
  }

  #voted(member: MemberIndex, phase: number, { view, value }: Vote): void {
    const key = `${member}/${view}/${phase}`;
    const before = this.#votes.get(key);
    if (before === undefined) this.#votes.set(key, value);
    hold(before === undefined || before === value, this.name, () => `member ${member} voted twice in view ${view}, phase ${phase + 1}`);
  }
}

/**
 * A member casts one final ballot per proposal, and its expiry only grows (docs/internals/votes.md, "When ballots
 * don't close a vote").
 */
export class OneBallot implements VoteInvariant {
  readonly name = 'one-ballot';

  onSaved(member: MemberIndex, before: DurableVoteState | undefined, after: DurableVoteState): void {
    const ballot = before?.ballot?.ballot.choices;
    const expiry = before?.expiry?.expiry.items;
    const laterBallot = after.ballot?.ballot.choices;
    const laterExpiry = after.expiry?.expiry.items;
    const isKept = ballot === undefined || (laterBallot !== undefined && equalBytes(ballot, laterBallot));
    hold(isKept, this.name, () => `member ${member} has two ballots`);
    const grows = expiry === undefined || (laterExpiry !== undefined && isWithin(expiry, laterExpiry));
    hold(grows, this.name, () => `member ${member} shrinks its expiry`);
  }
}

/**
 * A member sends only what is on its disk, so that it never contradicts itself after a restart
 * (docs/internals/votes.md, "How a node takes part").
 */
export class DurableBeforeSent implements VoteInvariant {
  readonly name = 'durable-before-sent';

  onSent(member: MemberIndex, disk: DurableVoteState | undefined, message: ByzantineMessage): void {
    const is = (condition: boolean, what: string): void =>
      hold(condition, this.name, () => `member ${member} sent ${what} before saving it`);
    if (message.type === 'statement') {
      const { revision } = message.statement;
      is(revision <= (disk?.statement.revision ?? 0), `revision ${revision}`);
    } else if (message.type === 'ballot' && message.ballot.ballot.voter === member) {
      const saved = disk?.ballot?.ballot.choices;
      is(saved !== undefined && equalBytes(saved, message.ballot.ballot.choices), 'a ballot');
    } else if (message.type === 'expiry' && message.expiry.expiry.voter === member) {
      const saved = disk?.expiry?.expiry.items;
      // It may still send an earlier expiry.
      is(saved !== undefined && isWithin(message.expiry.expiry.items, saved), 'an expiry');
    }
  }
}

/**
 * A member votes only in its current epoch, and never again in an earlier one (docs/guide/votes.md, "Epochs"). Called
 * only for honest members.
 */
export class OwnEpoch {
  readonly name = 'own-epoch';
  /** The newest epoch that each member has durably begun. */
  readonly #begun = new Map<MemberIndex, number>();

  onSaved(member: MemberIndex, { boot, instances }: Pick<StoredVotes, 'boot' | 'instances'>): void {
    const before = this.#begun.get(member) ?? 0;
    const epoch = boot?.epoch ?? 0;
    hold(epoch >= before, this.name, () => `member ${member} goes back from epoch ${before} to ${epoch}`);
    this.#begun.set(member, epoch);
    const other = instances.find(({ proposal }) => proposal.proposal.epoch !== epoch);
    hold(
      other === undefined,
      this.name,
      () => `member ${member} votes in epoch ${epoch} on a proposal of ${other?.proposal.proposal.epoch}`,
    );
  }

  onSent(member: MemberIndex, epoch: number): void {
    const begun = this.#begun.get(member) ?? 0;
    hold(epoch >= begun, this.name, () => `member ${member} has begun epoch ${begun}, but sends a frame of epoch ${epoch}`);
  }
}
