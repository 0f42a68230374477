/** The pause between two calls of `tick`. */
export const watchTickMs = 500;

/** The stream leaves a node that owes an answer for this long. On a slow link, a large message takes its time. */
const answerTimeoutMs = { fast: 2500, slow: 8500 };
/** The stream leaves a node that sends nothing at all for this long. A node pings every 15 s. */
const pingTimeoutMs = 22_500;
/** A stream that follows events leaves a node that knows no leader for this long: others may have new events. */
const leaderTimeoutMs = 10_500;
/** A stream that only listens probes a quiet node after this long. An idle worker's heartbeats come before that. */
const probeTimeoutMs = { events: 3500, tasks: 6000 };
/** How long the link counts as slow: after a node that had served timed out, and after an answer did come late. */
const slowForMs = { suspected: 10_000, proven: 60_000 };

/** The things that a stream expects of its node. */
export interface Expected {
  /** A write or a request is open that the node should answer at once. */
  readonly isAnswerDue: boolean;
  readonly listensFor: 'events' | 'tasks' | 'nothing';
}

/**
 * - `settled`: the node owes no answer.
 * - `owing`: callers wait for one.
 * - `doubted`: it owes one even if no caller waits. Otherwise impatient callers would never get past a frozen node.
 */
type Debt = { readonly is: 'settled' } | { readonly is: 'owing' | 'doubted'; readonly sinceMs: number };
type Leader = { readonly is: 'known' } | { readonly is: 'missing'; readonly sinceMs: number };
type Link = { readonly is: 'fast' } | { readonly is: 'slow'; readonly untilMs: number };

/**
 * Decides whether a stream leaves its node, which may be frozen or partitioned. It has no clock but its ticks, so a
 * client that was itself frozen has missed one tick, and blames no node for that.
 */
export class StreamWatch {
  #nowMs = 0;
  #heardMs = 0;
  #debt: Debt = { is: 'settled' };
  #leader: Leader = { is: 'known' };
  #link: Link = { is: 'fast' };

  /** Starts afresh with another node. The link stays as slow as it was. */
  onConnection(): void {
    this.#heardMs = this.#nowMs;
    this.#debt = { is: 'settled' };
    this.#leader = { is: 'known' };
  }

  /** The node has sent a message or a ping. */
  onSign(): void {
    this.#heardMs = this.#nowMs;
  }

  onAnswer(): void {
    if (this.#debt.is === 'settled') return;
    if (this.#hasOwedFor(answerTimeoutMs.fast)) this.#becomeSlow(slowForMs.proven);
    this.#debt = { is: 'settled' };
  }

  onLeader(is: Leader['is']): void {
    if (is !== this.#leader.is) this.#leader = is === 'known' ? { is } : { is, sinceMs: this.#nowMs };
  }

  /** A caller has stopped waiting for the node, here or over HTTP. */
  doubt(): void {
    this.#debt = { is: 'doubted', sinceMs: this.#debt.is === 'settled' ? this.#nowMs : this.#debt.sinceMs };
  }

  /** A fleet's node gets the time of a slow link. `restedMs`: by how much the caller has put off this tick. */
  onFleetTick(restedMs: number): void {
    // A sign since the last tick may have come at the end of the rest.
    if (this.#heardMs === this.#nowMs) this.#heardMs += restedMs;
    this.#nowMs += restedMs;
    if (this.#link.is === 'fast' || this.#link.untilMs < this.#nowMs + slowForMs.suspected) this.#becomeSlow(slowForMs.suspected);
  }

  /** `probe`: ask the node something, so that it owes an answer. `hasServed`: the stream isn't in search of a node. */
  tick(expected: Expected, hasServed: boolean): 'stay' | 'probe' | 'leave' {
    this.#advance(expected);
    if (this.#hasOwedFor(answerTimeoutMs[this.#link.is])) {
      if (hasServed) this.#becomeSlow(slowForMs.suspected);
      return 'leave';
    }
    const quietMs = this.#nowMs - this.#heardMs;
    if (quietMs >= pingTimeoutMs) return 'leave';
    if (this.#leader.is === 'missing' && this.#nowMs - this.#leader.sinceMs >= leaderTimeoutMs) return 'leave';
    if (expected.isAnswerDue) return 'stay';
    if (this.#debt.is === 'doubted') return 'probe';
    return expected.listensFor !== 'nothing' && quietMs >= probeTimeoutMs[expected.listensFor] ? 'probe' : 'stay';
  }

  #advance({ isAnswerDue, listensFor }: Expected): void {
    if (this.#debt.is === 'settled' && isAnswerDue) this.#debt = { is: 'owing', sinceMs: this.#nowMs };
    if (this.#debt.is === 'owing' && !isAnswerDue) this.#debt = { is: 'settled' };
    this.#nowMs += watchTickMs;
    if (this.#leader.is === 'missing' && listensFor !== 'events') this.#leader = { is: 'missing', sinceMs: this.#nowMs };
    if (this.#link.is === 'slow' && this.#nowMs >= this.#link.untilMs) this.#link = { is: 'fast' };
  }

  #hasOwedFor(ms: number): boolean {
    return this.#debt.is !== 'settled' && this.#nowMs - this.#debt.sinceMs >= ms;
  }

  #becomeSlow(forMs: number): void {
    this.#link = { is: 'slow', untilMs: this.#nowMs + forMs };
  }
}
