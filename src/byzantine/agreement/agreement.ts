import type { Value } from '../ballots/witness.ts';
import type { MemberIndex } from '../epoch.ts';
import type { GroupSizes } from '../quorum.ts';
import { groupSizes } from '../quorum.ts';
import { acceptedAbove, acceptedIn, askedAbove, decisions, isSafe, toPropose, toVote } from './rules.ts';
import type { Phase, Statement } from './statement.ts';
import { inView, withVote } from './statement.ts';

/** The values that this member may vote for and would propose (external validity). */
export interface Candidates {
  /** True if this member has a verified witness for the value. */
  isValid(value: Value): boolean;
  /** The value that follows from ballots alone. */
  readonly conclusive: Value | undefined;
  /** The value that follows from ballots and expiries. */
  readonly afterExpiry: Value | undefined;
}

interface AgreementParts {
  readonly n: number;
  readonly self: MemberIndex;
  /** The leader of view r is member (firstLeader + r) mod N; view 0 has none. */
  readonly firstLeader: number;
  /** The last statement before a restart, or the first one. */
  readonly statement: Statement;
  readonly candidates: Candidates;
}

/**
 * One member's part in agreeing on one value: single-shot TetraBFT (Yu, Losa, Wang, PODC 2024). Each of the rules R1 to
 * R7 is a method below, and looks at the newest statement of every member. docs/internals/votes.md has the proof.
 *
 * The member votes once per view and phase, and never in a view below its own. In phase 1 it votes only for a value
 * that it has a witness for. This class knows nothing of ballots, time or messages.
 */
export class Agreement {
  readonly sizes: GroupSizes;
  readonly #self: MemberIndex;
  readonly #firstLeader: number;
  readonly #candidates: Candidates;
  readonly #statements: (Statement | undefined)[];
  #own: Statement;
  /** This member's statement after the last `settle`. Other members can have no newer one. */
  #settled: Statement;
  #breach: readonly Value[] | undefined;

  constructor({ n, self, firstLeader, statement, candidates }: AgreementParts) {
    this.sizes = groupSizes(n);
    this.#self = self;
    this.#firstLeader = firstLeader;
    this.#candidates = candidates;
    this.#statements = Array.from({ length: n }, () => undefined);
    this.#own = statement;
    this.#settled = statement;
    this.#statements[self] = statement;
  }

  /** This member's statement. */
  get own(): Statement {
    return this.#own;
  }

  /**
   * Two values that both meet the condition for a decision: more than F members are Byzantine. From then on this member
   * stops changing its statement.
   */
  get breach(): readonly Value[] | undefined {
    return this.#breach;
  }

  leaderOf(view: number): MemberIndex | undefined {
    return view === 0 ? undefined : (this.#firstLeader + view) % this.sizes.n;
  }

  statementOf(member: MemberIndex): Statement | undefined {
    return this.#statements[member];
  }

  /** Stores a newer statement of another member. Call `settle` afterwards. */
  receive(from: MemberIndex, statement: Statement): void {
    this.#statements[from] = statement;
  }

  /** The current view has timed out. Call `settle` afterwards. */
  timeOut(): void {
    if (this.#own.decided === undefined && this.#own.viewChange === this.#own.view) this.#change({ viewChange: this.#own.view + 1 });
  }

  /** Applies the rules until none changes anything. Call it after every change, including changes of the candidates. */
  settle(): void {
    while (this.#breach === undefined && this.#step());
    if (this.#own === this.#settled) return;
    this.#change({ revision: this.#settled.revision + 1 });
    this.#settled = this.#own;
  }

  /** Applies the first rule that changes something. */
  #step(): boolean {
    return this.#follow() || this.#vote() || this.#decide() || this.#moveOn() || this.#propose() || this.#open();
  }

  /** R1: enters the latest view in which a quorum voted for one value. */
  #follow(): boolean {
    const view = acceptedAbove(this.#statements, this.sizes, this.#own.view);
    return view !== undefined && this.#enter(view);
  }

  /** R2: votes in the next phase for the value that a quorum voted for. */
  #vote(): boolean {
    const { view, current } = this.#own;
    for (const phase of [0, 1, 2] as const) {
      const next: Phase = phase === 0 ? 1 : phase === 1 ? 2 : 3;
      if (current[next] !== undefined) continue;
      const value = acceptedIn(this.#statements, this.sizes, view, phase);
      if (value !== undefined) return this.#cast(next, value);
    }
    return false;
  }

  /** R3: a value is decided if a quorum voted for it in phase 4, or if F+1 members report it as decided. */
  #decide(): boolean {
    const before = this.#own.decided;
    const values = decisions(this.#statements, this.sizes, before);
    if (values.length > 1) this.#breach = values;
    const decided = values[0];
    return values.length === 1 && decided !== undefined && decided !== before && this.#change({ decided });
  }

  /**
   * R4 and R5: F+1 requests for a view make this member request it too; a quorum of requests makes it enter the view. F
   * Byzantine members can cause neither.
   */
  #moveOn(): boolean {
    const { view, viewChange } = this.#own;
    const amplified = askedAbove(this.#statements, this.sizes.honestPart, viewChange);
    if (amplified !== undefined) return this.#change({ viewChange: amplified });
    const agreed = askedAbove(this.#statements, this.sizes.quorum, view);
    return agreed !== undefined && this.#enter(agreed);
  }

  /**
   * R6: the leader proposes a value that may already be decided, if there is one, and otherwise the outcome it knows.
   */
  #propose(): boolean {
    const { view, proposed } = this.#own;
    if (proposed !== undefined || this.leaderOf(view) !== this.#self) return false;
    const value = this.safeValues().find((candidate) => this.#candidates.isValid(candidate));
    return value !== undefined && this.#change({ proposed: value });
  }

  /** The values that are safe to propose as the leader of this view, best first, with or without a witness. */
  safeValues(): Value[] {
    const wishes = new Set<Value>();
    const votes = this.#statements.flatMap((s) => s?.frozen[2] ?? []).toSorted((a, b) => b.view - a.view);
    for (const { value } of votes) wishes.add(value);
    if (this.#candidates.conclusive !== undefined) wishes.add(this.#candidates.conclusive);
    if (this.#candidates.afterExpiry !== undefined) wishes.add(this.#candidates.afterExpiry);
    return [...wishes].filter((value) => isSafe(this.#statements, this.sizes, this.#own.view, value, toPropose));
  }

  /** R7: the first vote of a view. In view 0 it is for the outcome of the ballots, later for the leader's proposal. */
  #open(): boolean {
    const { view, current } = this.#own;
    if (current[0] !== undefined) return false;
    const value = view === 0 ? this.#candidates.conclusive : this.proposal;
    if (value === undefined || !this.#candidates.isValid(value)) return false;
    return isSafe(this.#statements, this.sizes, view, value, toVote) && this.#cast(0, value);
  }

  /** The proposal by the leader of this member's view. */
  get proposal(): Value | undefined {
    const leader = this.leaderOf(this.#own.view);
    const statement = leader === undefined ? undefined : this.#statements[leader];
    return statement?.view === this.#own.view ? statement.proposed : undefined;
  }

  #enter(view: number): true {
    return this.#become(inView(this.#own, view));
  }

  #cast(phase: Phase, value: Value): true {
    return this.#become(withVote(this.#own, phase, value));
  }

  #change(fields: Partial<Statement>): true {
    return this.#become({ ...this.#own, ...fields });
  }

  #become(statement: Statement): true {
    this.#own = statement;
    this.#statements[this.#self] = statement;
    return true;
  }
}
