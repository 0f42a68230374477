import type { Sizes } from '../../core/collections.ts';
import type { Failure } from '../../core/errors.ts';
import type { LogIndex } from '../../core/ids.ts';
import { SteadyMap } from '../../core/steady-map.ts';
import { SortedList } from '../../registry/sorted-list.ts';
import { maxExpiredKeys } from '../../state/bounds.ts';
import type { Command } from '../../state/commands.ts';
import type { ClusterState } from '../../state/state.ts';
import type { StateEvent } from '../../tasks/events.ts';
import type { Reply } from '../../wire/questions.ts';
import type { Context } from '../context.ts';
import type { Reads } from '../requests/reads.ts';

type Respond = (reply: Reply) => void;

/** A kind of item that lives as long as it is renewed: keys, or the tickets of locks. `expiring.ts` has both. */
export interface Expiring<Name, Renewal> {
  /** Begins the names of its sizes. */
  readonly noun: string;
  /** All that have a time to live. */
  namesIn(state: ClusterState): { readonly size: number; keys(): Iterator<Name, unknown> };
  /** Undefined if the item doesn't exist, or has no time to live. `nowTs` gives the log's present time. */
  lifeOf(name: Name, state: ClusterState, nowTs: () => number): { readonly version: LogIndex; readonly ttlMs: number } | undefined;
  /** The item that an event has made, written or ended. */
  changedBy(event: StateEvent): Name | undefined;
  expiryOf(due: readonly { readonly name: Name; readonly version: LogIndex }[]): Command;
  namedBy(renewal: Renewal): Name;
  /** Why a renewal must not extend the item that has its name. */
  refusalOf(renewal: Renewal, state: ClusterState): Failure | undefined;
  replyAbout(name: Name, leftMs: number, state: ClusterState): Reply;
}

interface Timer<Name> {
  readonly name: Name;
  readonly version: LogIndex;
  /** On the clock that stops while this leader doesn't listen. */
  readonly endMs: number;
}

/** Limit of items that one maintenance run starts timers for, or ends, so that it takes a few milliseconds. */
const maxPerMaintenance = 4096;
/** Limit of renewals that wait for an expiry; nodes repeat the rest. */
const maxWaiting = 16_384;
/** The clock of a client may be slower than the leader's. NTP changes each by 0.05 % at most. */
const clockMargin = 1.001;

/**
 * The leader's timers of one kind of item with a time to live. Renewals are not logged, so a new leader gives every
 * item its full time. An item may live longer than it was promised, and never shorter.
 */
export class TtlTimers<Name extends string | number, Renewal> {
  readonly #context: Context;
  readonly #reads: Pick<Reads, 'add'>;
  readonly #items: Expiring<Name, Renewal>;
  readonly #timers = new SteadyMap<Name, Timer<Name>>();
  #byEnd = byEnd<Name>();
  /** Items whose expiry is proposed. They have no timer. */
  readonly #ending = new Set<Name>();
  /** Items that this leader has yet to start a timer for. */
  #unseen: Iterator<Name, unknown> | undefined;
  #waiting: { readonly renewal: Renewal; readonly respond: Respond }[] = [];

  constructor(context: Context, reads: Pick<Reads, 'add'>, items: Expiring<Name, Renewal>) {
    this.#context = context;
    this.#reads = reads;
    this.#items = items;
  }

  get sizes(): Sizes {
    const { noun } = this.#items;
    return { [`${noun}Timers`]: this.#timers.size, [`${noun}Expiries`]: this.#ending.size, [`${noun}Renewals`]: this.#waiting.length };
  }

  begin(): void {
    this.#unseen = this.#items.namesIn(this.#state).keys();
  }

  /** Leadership is over. Nodes ask the next leader what is unanswered. */
  end(): void {
    this.#timers.clear();
    this.#byEnd = byEnd();
    this.#ending.clear();
    this.#unseen = undefined;
    this.#waiting = [];
  }

  /** Tells how long an item has left, without renewing it. */
  replyAbout(name: Name, nowMs: number): Reply {
    const { liveness, heartbeatMs } = this.#context;
    const endMs = this.#ending.has(name) ? 0 : (this.#timers.get(name)?.endMs ?? Infinity);
    const leftMs = Math.max(0, Math.floor((endMs - liveness.listenedMs(nowMs) - heartbeatMs) / clockMargin));
    return this.#items.replyAbout(name, leftMs, this.#state);
  }

  /**
   * A renewal is answered once a majority has confirmed that this node still leads. Every successor then begins after
   * the renewal was sent. A deposed leader would promise time that its successor doesn't give.
   */
  renew(renewal: Renewal, nowMs: number, respond: Respond): void {
    const { raft, clock, requestTimeoutMs } = this.#context;
    const { term } = raft;
    const name = this.#items.namedBy(renewal);
    // At once, because the item may be due before the round has ended.
    if (!this.#ending.has(name) && this.#items.refusalOf(renewal, this.#state) === undefined) this.#start(name, nowMs);
    return this.#reads.add(nowMs + requestTimeoutMs, (confirmed) => {
      // The round may have gone on under another leader.
      if (raft.role !== 'leader' || raft.term !== term) return;
      if (confirmed.ok) this.#extend(renewal, clock.monotonicMs(), respond);
      else respond({ kind: 'failure', failure: confirmed.failure });
    });
  }

  /** Starts the timers of items that were written, and answers renewals whose items have expired, or not after all. */
  onApplied(events: readonly StateEvent[], nowMs: number): void {
    if (this.#items.namesIn(this.#state).size + this.#timers.size + this.#ending.size === 0) return;
    const ending = this.#ending.size;
    for (const event of events) {
      const name = this.#items.changedBy(event);
      if (name === undefined) continue;
      this.#ending.delete(name);
      this.#start(name, nowMs);
    }
    if (this.#ending.size < ending) for (const { renewal, respond } of this.#waiting.splice(0)) this.#extend(renewal, nowMs, respond);
  }

  /** Proposes the expiry of items whose time is over. Called once per heartbeat interval. */
  maintain(nowMs: number, propose: (command: Command) => LogIndex | undefined): void {
    this.#startUnseen(nowMs);
    const listenedMs = this.#context.liveness.listenedMs(nowMs);
    // Expiries must not fill the log faster than it is committed.
    while (this.#ending.size < maxPerMaintenance) {
      const due: Timer<Name>[] = [];
      for (const timer of this.#byEnd) if (timer.endMs > listenedMs || due.push(timer) === maxExpiredKeys) break;
      if (due.length === 0 || propose(this.#items.expiryOf(due)) === undefined) return;
      for (const { name } of due) {
        this.#stop(name);
        this.#ending.add(name);
      }
    }
  }

  /** The time until `maintain` has something to do. */
  restMs(nowMs: number): number {
    if (this.#unseen !== undefined) return 0;
    return (this.#byEnd.first()?.endMs ?? Infinity) - this.#context.liveness.listenedMs(nowMs);
  }

  get #state(): ClusterState {
    return this.#context.applier.state;
  }

  readonly #nowTs = (): number => this.#context.time.estimate(this.#state.ts, this.#context.raft.configuration.voters);

  #startUnseen(nowMs: number): void {
    for (let seen = 0; seen < maxPerMaintenance && this.#unseen !== undefined; seen++) {
      const next = this.#unseen.next();
      if (next.done === true) this.#unseen = undefined;
      else if (!this.#timers.has(next.value) && !this.#ending.has(next.value)) this.#start(next.value, nowMs);
    }
  }

  /** An expiry that is proposed can't be taken back, so the renewal waits for its outcome: a write may come first. */
  #extend(renewal: Renewal, nowMs: number, respond: Respond): void {
    const name = this.#items.namedBy(renewal);
    if (this.#ending.has(name)) {
      if (this.#waiting.length < maxWaiting) this.#waiting.push({ renewal, respond });
      return;
    }
    const refusal = this.#items.refusalOf(renewal, this.#state);
    if (refusal === undefined) this.#start(name, nowMs);
    respond(refusal === undefined ? this.#items.replyAbout(name, Infinity, this.#state) : { kind: 'failure', failure: refusal });
  }

  /** Gives the item its full time, if it has a time to live. */
  #start(name: Name, nowMs: number): void {
    const { liveness, heartbeatMs } = this.#context;
    this.#stop(name);
    const life = this.#items.lifeOf(name, this.#state, this.#nowTs);
    if (life === undefined) return;
    // A heartbeat interval more, in which the answer reaches the client.
    const timer = { name, version: life.version, endMs: liveness.listenedMs(nowMs) + (life.ttlMs * clockMargin + heartbeatMs) };
    this.#timers.set(name, timer);
    this.#byEnd.add(timer);
  }

  #stop(name: Name): void {
    const timer = this.#timers.get(name);
    if (timer === undefined) return;
    this.#timers.delete(name);
    this.#byEnd.delete(timer);
  }
}

const byEnd = <Name extends string | number>(): SortedList<Timer<Name>> =>
  new SortedList((a, b) => a.endMs - b.endMs || (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
