import type { OfPhase, Statement, Vote } from '../../src/byzantine/agreement/statement.ts';
import { valuesOf } from '../../src/byzantine/agreement/statement.ts';
import { abstain, bitmapOf, type ProposalFacts, type SignedBallot } from '../../src/byzantine/ballots/ballot.ts';
import { tallyOf } from '../../src/byzantine/ballots/tally.ts';
import { expired, type Value, type Witness } from '../../src/byzantine/ballots/witness.ts';
import type { MemberIndex } from '../../src/byzantine/epoch.ts';
import type { ByzantineMessage, OutgoingVoteMessage, StatementMessage } from '../../src/byzantine/messages.ts';
import type { Random } from '../../src/core/random.ts';
import type { Forge } from './light-crypto.ts';

/** The data that a liar can use: everything. */
export interface Overheard {
  /** Statements of honest members, by index. */
  readonly statements: readonly (Statement | undefined)[];
  readonly ballots: readonly SignedBallot[];
}

export interface LiarParts {
  readonly member: MemberIndex;
  readonly proposalFacts: ProposalFacts;
  readonly firstLeader: number;
  readonly random: Random;
  readonly forge: Forge;
  readonly overheard: () => Overheard;
}

const maxRemembered = 30;

/**
 * Makes the messages of a lying member: invalid statements that look valid, several ballots, witnesses for several
 * outcomes, replayed and foreign messages, and floods.
 */
export class Liar {
  readonly #parts: LiarParts;
  readonly #said: ByzantineMessage[] = [];
  /** A subtle liar lies only when it may gain from it, because a liar that is detected early has no influence. */
  readonly #isSubtle: boolean;
  #witnesses: Witness[] = [];
  #revision = 0;

  constructor(parts: LiarParts) {
    this.#parts = parts;
    this.#isSubtle = parts.random.below(2) === 0;
  }

  /** Changes a message of the honest engine: drops it, sends it only to some members, or alters it. */
  twist(outgoing: OutgoingVoteMessage): OutgoingVoteMessage[] {
    this.#remember(outgoing.message);
    const { to, message } = outgoing;
    const kind = this.#below(10);
    if (kind < 2) return [];
    if (kind < 3 && !this.#isSubtle) return [{ to, message: this.#make(to) }];
    if (message.type !== 'statement') return [outgoing];
    const statement = kind < 6 && !this.#isSubtle ? this.#lookalike(message.statement) : message.statement;
    return [{ to, message: { ...message, statement: { ...statement, ...this.#next() } } }];
  }

  /** Returns unprompted messages, and sometimes a flood of them. */
  extraLies(): OutgoingVoteMessage[] {
    const kind = this.#below(this.#isSubtle ? 2 : 6);
    if (kind === 0) return this.#help();
    if (kind === 1) return this.#scheme();
    const count = this.#below(20) === 0 ? 40 : 1 + this.#below(4);
    return Array.from({ length: count }, () => {
      const to = this.#below(this.#parts.proposalFacts.n);
      return { to, message: this.#make(to) };
    });
  }

  /** Votes with some members in all phases, so that one of them may decide before the others know. */
  #help(): OutgoingVoteMessage[] {
    return this.#some().flatMap((to) => {
      const statement = this.#parts.overheard().statements[to];
      const value = statement?.current.findLast((voted) => voted !== undefined);
      if (statement === undefined || value === undefined) return [];
      const { view, viewChange, frozen, previous } = statement;
      const current = [value, value, value, value] as const;
      const made = { ...this.#next(), view, viewChange, frozen, previous, current, proposed: undefined, decided: undefined };
      return [{ to, message: this.#statement(made) }];
    });
  }

  #some(): MemberIndex[] {
    const all = Array.from({ length: this.#parts.proposalFacts.n }, (_, to) => to);
    return this.#below(2) === 0 ? all : all.filter(() => this.#below(2) === 0);
  }

  /**
   * Promotes another outcome with all that honest members require: a witness, a leader's proposal, claims of votes in
   * recent views, and votes of its own.
   */
  #scheme(): OutgoingVoteMessage[] {
    const witness = (this.#below(3) > 0 ? this.#pick(this.#witnesses) : undefined) ?? this.#witness();
    const { value } = witness;
    const view = this.#pick(this.#honest())?.view ?? 0;
    const claim = view > 0 ? { view: view - 1, value } : undefined;
    const statement: Statement = {
      ...this.#next(),
      view,
      viewChange: view,
      frozen: [claim, claim, undefined, undefined],
      previous: [undefined, undefined],
      current: [value, value, value, value],
      proposed: this.#leads(view) ? value : undefined,
      decided: undefined,
    };
    const message = this.#statement(statement);
    return this.#some().flatMap((to) => [
      { to, message: { type: 'witness', witness } },
      { to, message },
    ]);
  }

  #leads(view: number): boolean {
    return view > 0 && (this.#parts.firstLeader + view) % this.#parts.proposalFacts.n === this.#parts.member;
  }

  /** Higher than in all its earlier statements. */
  #next(): { boot: number; revision: number } {
    return { boot: 1, revision: ++this.#revision };
  }

  #make(to: MemberIndex): ByzantineMessage {
    const { proposalFacts, forge, member } = this.#parts;
    const kind = this.#below(20);
    const { proposal } = proposalFacts;
    if (kind < 3) return { type: 'ballot', ballot: forge.ballot(member, { proposal, voter: member, choices: this.#choices() }) };
    // Forged: its voter did not sign it.
    if (kind < 4) return { type: 'ballot', ballot: forge.ballot(member, { proposal, voter: to, choices: this.#choices() }) };
    if (kind < 5) {
      const items = bitmapOf(proposalFacts.items, () => this.#below(2) === 0);
      return { type: 'expiry', expiry: forge.expiry(member, { proposal, voter: member, items }) };
    }
    if (kind < 8) return { type: 'witness', witness: this.#witness() };
    if (kind < 9) return { type: 'want', value: this.#pick(this.#values()) };
    if (kind < 11) return this.#said[this.#below(this.#said.length)] ?? this.#statement(this.#made());
    if (kind < 12) return this.#statement(this.#pick(this.#honest()) ?? this.#made());
    return this.#statement(this.#made());
  }

  #remember(message: ByzantineMessage): void {
    if (this.#said.length >= maxRemembered) this.#said[this.#below(maxRemembered)] = message;
    else this.#said.push(message);
  }

  #statement(statement: Statement): StatementMessage {
    const { n } = this.#parts.proposalFacts;
    const message: StatementMessage = {
      type: 'statement',
      statement,
      seen: this.#below(2) === 0 ? undefined : { boot: this.#below(4), revision: this.#below(10) },
      ballots: bitmapOf(n, () => this.#below(2) === 0),
      expiries: bitmapOf(n, () => this.#below(2) === 0),
      asks: this.#below(2) === 0,
    };
    this.#remember(message);
    return message;
  }

  /** Copies an honest statement, with votes for one of several values. */
  #lookalike(statement: Statement): Statement {
    const value = this.#pick(this.#values());
    const swap = <T>(old: T | undefined, to: T): T | undefined => (old === undefined || this.#below(2) === 0 ? old : to);
    const [a, b, c, d] = statement.current;
    return {
      ...statement,
      current: [swap(a, value), swap(b, value), swap(c, value), swap(d, value)],
      proposed: swap(statement.proposed, value),
    };
  }

  /** Makes a well-formed statement in a view near the others', with votes for relevant values. */
  #made(): Statement {
    const near = this.#pick(this.#honest())?.view ?? 0;
    const view = this.#below(30) === 0 ? this.#below(2 ** 32 - 2) : near + (this.#below(4) === 0 ? this.#below(3) : 0);
    const values = this.#values();
    const main = this.#pick(values);
    const value = (): Value => (this.#below(3) > 0 ? main : this.#pick(values));
    const maybe = (): Value | undefined => (this.#below(3) > 0 ? value() : undefined);
    const vote = (below: number): Vote | undefined =>
      below > 0 && this.#below(4) > 0
        ? { view: this.#below(2) === 0 ? below - 1 : this.#below(Math.min(below, 2 ** 31)), value: value() }
        : undefined;
    const frozen: OfPhase<Vote | undefined> = [vote(view), vote(view), vote(view), vote(view)];
    const before = (last: Vote | undefined): Vote | undefined => {
      const found = last === undefined ? undefined : vote(last.view);
      return found?.value === last?.value ? undefined : found;
    };
    return {
      ...this.#next(),
      view,
      viewChange: view + (this.#below(3) === 0 ? this.#below(3) : 0),
      frozen,
      previous: [before(frozen[0]), before(frozen[1])],
      current: [maybe(), maybe(), maybe(), maybe()],
      proposed: this.#leads(view) ? maybe() : undefined,
      decided: this.#below(6) === 0 ? value() : undefined,
    };
  }

  /**
   * Makes a valid witness for an outcome that the liar's own ballots can tip, or one with forged or repeated ballots
   * or expiries.
   */
  #witness(): Witness {
    const { proposalFacts, forge, overheard, member } = this.#parts;
    const { proposal } = proposalFacts;
    const choices = this.#choices();
    const own = forge.ballot(member, { proposal, voter: member, choices });
    const others = overheard().ballots.filter(({ ballot }) => ballot.voter !== member && this.#below(8) > 0);
    const kind = this.#below(8);
    const forged = Array.from({ length: proposalFacts.n }, (_, voter) => forge.ballot(member, { proposal, voter, choices }));
    const ballots = kind === 0 ? forged : kind === 1 ? forged.map(() => own) : [...others, own];
    const items = bitmapOf(proposalFacts.items, () => true);
    const isForged = kind === 2 && this.#below(2) === 0;
    const expiries = kind === 2 ? forged.map((_, at) => forge.expiry(member, { proposal, voter: isForged ? at : member, items })) : [];
    const outcome = kind === 2 ? choices.map(() => expired) : (tallyOf(proposalFacts, ballots, []).conclusive ?? choices);
    const witness = { proposal, value: forge.valueOf(proposal, outcome), outcome, ballots, expiries };
    this.#witnesses = [...this.#witnesses.filter(({ value }) => value !== witness.value), witness].slice(-4);
    return witness;
  }

  #choices(): Uint8Array {
    const { items, options } = this.#parts.proposalFacts;
    return Uint8Array.from({ length: items }, () => (this.#below(8) === 0 ? abstain : this.#below(options)));
  }

  #values(): readonly [Value, ...Value[]] {
    const { proposalFacts, forge } = this.#parts;
    const values = new Set(this.#witnesses.map(({ value }) => value));
    for (const statement of this.#honest()) for (const value of valuesOf(statement)) values.add(value);
    return [forge.valueOf(proposalFacts.proposal, this.#choices()), ...values];
  }

  #honest(): Statement[] {
    return this.#parts.overheard().statements.filter((statement) => statement !== undefined);
  }

  #pick<T>(from: readonly [T, ...T[]]): T;
  #pick<T>(from: readonly T[]): T | undefined;
  #pick<T>(from: readonly T[]): T | undefined {
    return from[this.#below(from.length)];
  }

  #below(bound: number): number {
    return bound === 0 ? 0 : this.#parts.random.below(bound);
  }
}
