import type { MemberIndex } from './epoch.ts';
import type { Seen, StatementMessage } from './messages.ts';
import { hasBit } from './ballots/ballot.ts';
import type { Value } from './ballots/witness.ts';

const maxReminderMs = 2000;
/** Limit of the answers to one peer within `answersMs`, because a small request can have a large answer. */
const maxAnswers = 4;
const answersMs = 100;
const noBits = new Uint8Array(0);

/** One other member: which of this member's messages it has acknowledged, and when to remind it. */
export class Peer {
  /** The newest of this member's statements that the peer has acknowledged. */
  seen: Seen | undefined;
  ballots: Uint8Array = noBits;
  expiries: Uint8Array = noBits;
  /**
   * The message that the next `Ready` has for the peer: none, this member's statement, or that statement with a request
   * for the peer's statement (`question`).
   */
  telling: 'nothing' | 'statement' | 'question' = 'nothing';
  /** Set after a restart or a lost link: the peer's last statement may be missing here. */
  mustAsk = false;
  /** The value whose witness was requested from the peer. */
  asked: Value | undefined;
  hasLied = false;
  remindAtMs = Number.POSITIVE_INFINITY;
  readonly #firstReminderMs: () => number;
  #waitMs = 0;
  #answers = 0;
  #answersSinceMs = Number.NEGATIVE_INFINITY;

  constructor(firstReminderMs: () => number) {
    this.#firstReminderMs = firstReminderMs;
  }

  heard({ seen, ballots, expiries }: StatementMessage): void {
    this.mustAsk = false;
    this.seen = seen;
    this.ballots = ballots;
    this.expiries = expiries;
  }

  hasBallotOf(voter: MemberIndex): boolean {
    return hasBit(this.ballots, voter);
  }

  hasExpiryOf(voter: MemberIndex): boolean {
    return hasBit(this.expiries, voter);
  }

  /** Schedules a reminder, unless an earlier one is scheduled. */
  arm(nowMs: number): void {
    this.#waitMs = this.#firstReminderMs();
    this.remindAtMs = Math.min(this.remindAtMs, nowMs + this.#waitMs);
  }

  /** Schedules a reminder if none is scheduled. */
  armIfIdle(nowMs: number): void {
    if (this.remindAtMs === Number.POSITIVE_INFINITY) this.arm(nowMs);
  }

  hurry(nowMs: number): void {
    this.#waitMs = this.#firstReminderMs();
    this.remindAtMs = nowMs;
    this.mustAsk = true;
  }

  /** Called after a reminder: doubles the wait before the next one. */
  reminded(nowMs: number): void {
    this.remindAtMs = nowMs + this.#waitMs;
    this.#waitMs = Math.min(maxReminderMs, this.#waitMs * 2);
  }

  mayAnswer(nowMs: number): boolean {
    if (nowMs - this.#answersSinceMs >= answersMs) {
      this.#answersSinceMs = nowMs;
      this.#answers = 0;
    }
    return this.#answers++ < maxAnswers;
  }
}

/** The other members, by index. This member has no entry. */
export class VotePeers {
  readonly #all: readonly (readonly [MemberIndex, Peer])[];
  readonly #self: MemberIndex;

  /** `firstReminderMs` is the time after which an answer is considered lost. */
  constructor(n: number, self: MemberIndex, firstReminderMs: () => number) {
    const reminderMs = (): number => Math.min(maxReminderMs, firstReminderMs());
    this.#self = self;
    this.#all = Array.from({ length: n }, (_, member) => [member, new Peer(reminderMs)] as const).filter(([member]) => member !== self);
  }

  [Symbol.iterator](): IterableIterator<readonly [MemberIndex, Peer]> {
    return this.#all.values();
  }

  get(member: MemberIndex): Peer | undefined {
    return member === this.#self ? undefined : this.#all[member > this.#self ? member - 1 : member]?.[1];
  }

  get wakeAtMs(): number {
    let wakeAtMs = Number.POSITIVE_INFINITY;
    for (const [, peer] of this.#all) wakeAtMs = Math.min(wakeAtMs, peer.remindAtMs);
    return wakeAtMs;
  }
}
