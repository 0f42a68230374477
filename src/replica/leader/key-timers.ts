import { type Failure, failure } from '../../core/errors.ts';
import type { LogIndex } from '../../core/ids.ts';
import { SteadyMap } from '../../core/steady-map.ts';
import type { Sizes } from '../../core/sizes.ts';
import { SortedList } from '../../registry/sorted-list.ts';
import { maxExpiredKeys } from '../../state/bounds.ts';
import type { Command } from '../../state/commands.ts';
import { touchMismatch } from '../../state/key-value.ts';
import type { StateEvent } from '../../tasks/events.ts';
import type { QuestionOf, Reply } from '../../wire/questions.ts';
import type { Context } from '../context.ts';
import type { Reads } from '../requests/reads.ts';

type Respond = (reply: Reply) => void;
type Renewal = Pick<QuestionOf<'ttl'>, 'key' | 'ifVersion'>;

interface Timer {
  readonly key: string;
  readonly version: LogIndex;
  /** On the clock that stops while this leader doesn't listen. */
  readonly endMs: number;
}

/** Limit of keys that one patrol starts timers for, or ends, so that it takes a few milliseconds. */
const maxPerPatrol = 4096;
/** Limit of renewals that wait for an expiry; nodes repeat the rest. */
const maxWaiting = 16_384;
/** The clock of a client may be slower than the leader's. NTP changes each by 0.05 % at most. */
const clockMargin = 1.001;

/**
 * The leader's timers of keys with a time to live (docs/guide/workers.md#sessions). Renewals are not logged, so a new
 * leader gives every key its full time. A key may live longer than it was promised, and never shorter.
 */
export class KeyTimers {
  readonly #context: Context;
  readonly #reads: Pick<Reads, 'add'>;
  readonly #timers = new SteadyMap<string, Timer>();
  #byEnd = byEnd();
  /** Keys whose expiry is proposed. They have no timer. */
  readonly #ending = new Set<string>();
  /** Keys that this leader has yet to start a timer for. */
  #unseen: Iterator<string, unknown> | undefined;
  #waiting: { readonly renewal: Renewal; readonly respond: Respond }[] = [];

  constructor(context: Context, reads: Pick<Reads, 'add'>) {
    this.#context = context;
    this.#reads = reads;
  }

  get sizes(): Sizes {
    return { keyTimers: this.#timers.size, endingKeys: this.#ending.size, renewals: this.#waiting.length };
  }

  begin(): void {
    this.#unseen = this.#context.applier.state.keys.expiring.keys();
  }

  /** Leadership is over. Nodes ask the next leader what is unanswered. */
  end(): void {
    this.#timers.clear();
    this.#byEnd = byEnd();
    this.#ending.clear();
    this.#unseen = undefined;
    this.#waiting = [];
  }

  /**
   * A renewal is answered once a majority has confirmed that this node still leads. Every successor then begins after
   * the renewal was sent. A deposed leader would promise time that its successor doesn't give.
   */
  answer(question: QuestionOf<'ttl'>, nowMs: number, respond: Respond): void {
    const { key, renews } = question;
    if (!renews) return respond(this.#replyAbout(key, this.#leftMs(key, nowMs)));
    const { raft, clock, requestTimeoutMs } = this.#context;
    const { term } = raft;
    // At once, because the key may be due before the round has ended.
    if (!this.#ending.has(key) && this.#mismatchOf(question) === undefined) this.#start(key, nowMs);
    return this.#reads.add(nowMs + requestTimeoutMs, (confirmed) => {
      // The round may have gone on under another leader.
      if (raft.role !== 'leader' || raft.term !== term) return;
      if (confirmed.ok) this.#renew(question, clock.monotonicMs(), respond);
      else respond({ kind: 'failure', failure: confirmed.failure });
    });
  }

  /** Starts the timers of keys that were written, and answers renewals whose keys have expired, or not after all. */
  onApplied(events: readonly StateEvent[], nowMs: number): void {
    if (this.#context.applier.state.keys.expiring.size + this.#timers.size + this.#ending.size === 0) return;
    const ending = this.#ending.size;
    for (const event of events) {
      if (event.kind !== 'key') continue;
      this.#ending.delete(event.key);
      this.#start(event.key, nowMs);
    }
    if (this.#ending.size < ending) for (const { renewal, respond } of this.#waiting.splice(0)) this.#renew(renewal, nowMs, respond);
  }

  /** Proposes the expiry of keys whose time is over. Called once per heartbeat interval. */
  patrol(nowMs: number, propose: (command: Command) => LogIndex | undefined): void {
    this.#startUnseen(nowMs);
    const listenedMs = this.#context.liveness.listenedMs(nowMs);
    // Expiries must not fill the log faster than it is committed.
    while (this.#ending.size < maxPerPatrol) {
      const due: Timer[] = [];
      for (const timer of this.#byEnd) if (timer.endMs > listenedMs || due.push(timer) === maxExpiredKeys) break;
      if (due.length === 0 || propose({ op: 'ExpireKeys', expired: due.map(({ key, version }) => ({ key, version })) }) === undefined)
        return;
      for (const { key } of due) {
        this.#stop(key);
        this.#ending.add(key);
      }
    }
  }

  #startUnseen(nowMs: number): void {
    for (let seen = 0; seen < maxPerPatrol && this.#unseen !== undefined; seen++) {
      const next = this.#unseen.next();
      if (next.done === true) this.#unseen = undefined;
      else if (!this.#timers.has(next.value) && !this.#ending.has(next.value)) this.#start(next.value, nowMs);
    }
  }

  /** An expiry that is proposed can't be taken back, so the renewal waits for its outcome: a write may come first. */
  #renew(renewal: Renewal, nowMs: number, respond: Respond): void {
    const { key } = renewal;
    if (this.#ending.has(key)) {
      if (this.#waiting.length < maxWaiting) this.#waiting.push({ renewal, respond });
      return;
    }
    const mismatch = this.#mismatchOf(renewal);
    if (mismatch === undefined) this.#start(key, nowMs);
    respond(mismatch === undefined ? this.#replyAbout(key, Infinity) : { kind: 'failure', failure: mismatch });
  }

  #mismatchOf({ key, ifVersion }: Renewal): Failure | undefined {
    return touchMismatch(this.#context.applier.state.keys.get(key), ifVersion);
  }

  /** Gives the key its full time, if it has a time to live. */
  #start(key: string, nowMs: number): void {
    const { applier, liveness } = this.#context;
    this.#stop(key);
    const entry = applier.state.keys.get(key);
    if (entry?.ttlMs === undefined) return;
    const timer = { key, version: entry.version, endMs: liveness.listenedMs(nowMs) + this.#lifeMs(entry.ttlMs) };
    this.#timers.set(key, timer);
    this.#byEnd.add(timer);
  }

  #stop(key: string): void {
    const timer = this.#timers.get(key);
    if (timer === undefined) return;
    this.#timers.delete(key);
    this.#byEnd.delete(timer);
  }

  /** A heartbeat interval more, in which the answer reaches the client. */
  #lifeMs(ttlMs: number): number {
    return ttlMs * clockMargin + this.#context.heartbeatMs;
  }

  #leftMs(key: string, nowMs: number): number {
    const { liveness, heartbeatMs } = this.#context;
    const endMs = this.#ending.has(key) ? 0 : (this.#timers.get(key)?.endMs ?? Infinity);
    return Math.max(0, Math.floor((endMs - liveness.listenedMs(nowMs) - heartbeatMs) / clockMargin));
  }

  #replyAbout(key: string, leftMs: number): Reply {
    const entry = this.#context.applier.state.keys.get(key);
    const name = JSON.stringify(key.slice(0, 256));
    if (entry === undefined) return { kind: 'failure', failure: failure('not_found', `there is no key ${name}; it may have expired`) };
    if (entry.ttlMs !== undefined) return { kind: 'ttl', version: entry.version, expiresInMs: Math.min(entry.ttlMs, leftMs) };
    return { kind: 'failure', failure: failure('wrong_state', `the key ${name} has no time to live; write it with one`) };
  }
}

const byEnd = (): SortedList<Timer> => new SortedList((a, b) => a.endMs - b.endMs || (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
