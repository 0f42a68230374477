import type { Sizes } from '../../core/collections.ts';
import { type Answer, failure } from '../../core/errors.ts';
import type { LogIndex, Term } from '../../core/ids.ts';
import type { Clock } from '../../core/time.ts';

/**
 * `linearizable`: reflects every write acknowledged before the read began. `leader`: the leader's own state. `local`:
 * this node's state, which may be stale.
 */
export type ReadConsistency = 'linearizable' | 'leader' | 'local';

/** With `maxAgeMs`: this node's state if that holds every write acknowledged longer ago; otherwise linearizable. */
export type Freshness = ReadConsistency | { readonly maxAgeMs: number };

/** The point in the log that an answer reflects. */
export interface ReadPoint {
  readonly index: LogIndex;
  readonly term: Term;
  /** With `maxAgeMs`, the age that a round has proved. Otherwise the time since this node last heard from a leader. */
  readonly ageMs: number;
  /** How it was read. With `maxAgeMs`, that depends on the age of the state. */
  readonly consistency: ReadConsistency;
}

interface Read {
  readonly deadlineMs: number;
  readonly done: (answer: Answer<undefined>) => void;
}

/** A time on both clocks. */
interface Moment {
  readonly monotonicMs: number;
  readonly unixMs: number;
}

const never: Moment = { monotonicMs: -Infinity, unixMs: -Infinity };

/** The larger of what the clocks say: the monotonic one stands still while a machine sleeps, the other may be set. */
const ageOf = ({ monotonicMs, unixMs }: Moment, clock: Clock): number =>
  Math.max(clock.monotonicMs() - monotonicMs, clock.unixMs() - unixMs);

interface Round {
  readonly reads: readonly Read[];
  readonly began: Moment;
  readonly askedMs: number;
}

/** Limit of waiting reads at one node; more are rejected as `overloaded`. */
const maxReads = 65_536;

/**
 * Linearizable reads (ReadIndex, Raft thesis §6.4). All reads that are queued when a round begins share it, so a
 * majority confirms any number of them at once. A read is answered once this node has applied the index that its round
 * returned. The state then holds all that was committed before the round began, which bounds its age.
 */
export class Reads {
  #queued: Read[] = [];
  readonly #rounds = new Map<number, Round>();
  #waiting: (Round & { readonly index: LogIndex })[] = [];
  /** When the newest round began, and the newest one whose index is applied. */
  #begun = never;
  #proved = never;
  readonly #clock: Clock;
  #nextContext: number;
  #size = 0;

  /** @param firstContext differs from that of an earlier process of this node, whose answers may still arrive. */
  constructor(firstContext: number, clock: Clock) {
    this.#clock = clock;
    this.#nextContext = firstContext;
  }

  get sizes(): Sizes {
    return { reads: this.#size, readRounds: this.#rounds.size + this.#waiting.length };
  }

  get hasOpen(): boolean {
    return this.#queued.length + this.#rounds.size + this.#waiting.length > 0;
  }

  add(deadlineMs: number, done: Read['done']): void {
    if (this.#size >= maxReads) {
      done({ ok: false, failure: failure('overloaded', 'too many reads are waiting at this node; try again later') });
      return;
    }
    this.#size++;
    this.#queued.push({ deadlineMs, done });
  }

  get hasQueued(): boolean {
    return this.#queued.length > 0;
  }

  /** The state holds every write that was acknowledged longer ago than this. */
  get ageMs(): number {
    return ageOf(this.#proved, this.#clock);
  }

  /** True if no round waits to begin, and none has begun in this time. */
  isIdleFor(ms: number): boolean {
    return !this.hasQueued && ageOf(this.#begun, this.#clock) >= ms;
  }

  /** Begins a round for all queued reads. The caller passes the returned context to Raft. */
  beginRound(nowMs: number): number {
    const context = this.#nextContext++;
    this.#begun = { monotonicMs: nowMs, unixMs: this.#clock.unixMs() };
    this.#rounds.set(context, { reads: this.#queued, began: this.#begun, askedMs: nowMs });
    this.#queued = [];
    return context;
  }

  onReadState(context: number, index: LogIndex): void {
    const round = this.#rounds.get(context);
    if (round === undefined) return;
    this.#rounds.delete(context);
    this.#waiting.push({ ...round, index });
  }

  /** The round failed: its reads wait for the next one. */
  onRefused(context: number): void {
    const round = this.#rounds.get(context);
    if (round === undefined) return;
    this.#rounds.delete(context);
    this.#queued = [...this.#queued, ...round.reads];
  }

  onApplied(applied: LogIndex): void {
    while (this.#waiting.length > 0) {
      const due = this.#waiting.findIndex(({ index }) => index <= applied);
      if (due < 0) return;
      for (const { reads, began } of this.#waiting.splice(due, 1)) {
        if (began.monotonicMs >= this.#proved.monotonicMs) this.#proved = began;
        this.#answer(reads, { ok: true, value: undefined });
      }
    }
  }

  /**
   * Fails reads that have timed out. Returns the rounds that got no answer for `lostAfterMs`. The caller passes them to
   * Raft again, because the question or the answer may be lost. A late answer to the first question counts: otherwise a
   * slow leader would confirm no read at all.
   */
  onTick(nowMs: number, lostAfterMs: number): readonly number[] {
    if (!this.hasOpen) return [];
    this.expire(nowMs, lostAfterMs);
    const again: number[] = [];
    for (const [context, { reads, began, askedMs }] of this.#rounds) {
      if (nowMs - askedMs < lostAfterMs) continue;
      this.#rounds.set(context, { reads, began, askedMs: nowMs });
      again.push(context);
    }
    return again;
  }

  /** Fails the reads that have timed out, except in rounds that were asked for within `graceMs`. */
  expire(nowMs: number, graceMs = 0): void {
    const isLate = ({ deadlineMs }: Read): boolean => nowMs >= deadlineMs;
    const unconfirmed = this.#queued.filter(isLate);
    for (const [context, { reads, began, askedMs }] of this.#rounds) {
      if (nowMs - askedMs < graceMs) continue;
      unconfirmed.push(...reads.filter(isLate));
      const rest = reads.filter((read) => !isLate(read));
      if (rest.length > 0) this.#rounds.set(context, { reads: rest, began, askedMs });
      else this.#rounds.delete(context);
    }
    const unapplied = this.#waiting.flatMap(({ reads }) => reads.filter(isLate));
    if (unconfirmed.length + unapplied.length === 0) return;
    this.#queued = this.#queued.filter((read) => !isLate(read));
    this.#waiting = this.#waiting
      .map((round) => ({ ...round, reads: round.reads.filter((read) => !isLate(read)) }))
      .filter(({ reads }) => reads.length > 0);
    this.#answer(unconfirmed, {
      ok: false,
      failure: failure('no_leader', 'no leader confirmed the read in time; try again'),
    });
    this.#answer(unapplied, {
      ok: false,
      failure: failure('unavailable', 'this node has not caught up with the log in time; ask another node'),
    });
  }

  failAll(code: 'no_quorum' | 'unavailable', detail: string): void {
    const all = [this.#queued, ...[...this.#rounds.values()].map((round) => round.reads), ...this.#waiting.map((w) => w.reads)];
    this.#queued = [];
    this.#rounds.clear();
    this.#waiting.length = 0;
    for (const reads of all) this.#answer(reads, { ok: false, failure: failure(code, detail) });
  }

  #answer(reads: readonly Read[], answer: Answer<undefined>): void {
    this.#size -= reads.length;
    for (const read of reads) read.done(answer);
  }
}
