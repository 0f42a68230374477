import type { AttemptPhase } from './attempt.ts';
import { certainMsOfHold, patientIntervalMs } from './patience.ts';

/** How long a handler runs before a renewal starts its task in the log. Quicker tasks never need that entry. */
const quickMs = 50;
/** Longest time for which new progress or output waits for a renewal, which carries it. */
const newsMs = 1000;
const retryMs = 250;
/** How long the cluster has to confirm a lease after this process was paused. It allows for an election. */
const askMs = 3000;
/** Less than the time that the hold of a patient agent leaves for ending a command. */
const maxOverrunMs = 2000;

/** The newest sign that the cluster holds the task for this worker. */
interface Proof {
  /** The answer to a claim may be of any age, so it only says how long to try for a better proof. */
  readonly by: 'claim' | 'receipt' | 'renewal';
  readonly sentMs: number;
  readonly answeredMs: number;
  readonly leaseMs: number;
}

type Renewal = { readonly is: 'regular' } | { readonly is: 'extra'; readonly atMs: number } | { readonly is: 'in-flight' | 'refused' };

/**
 * The times of the lease of a run or of one task, by the worker's monotonic clock. Pure.
 *
 * A lease counts from when its proof was *sent*, less a tenth, so a handler stops before the cluster gives its task
 * away. The cluster also takes all tasks of an agent that is silent for its time to live. That counts less a fifth,
 * because the cluster adds a tenth to a lease, and nothing to the time to live.
 *
 * For a patient agent, its `holdMs` takes the place of the time to live, and the first renewal may lengthen the lease.
 */
export class WorkerLease {
  readonly #ttlMs: number;
  readonly #holdMs: number | undefined;
  #proof: Proof;
  /** When the next regular renewal is due. */
  #renewAtMs: number;
  #renewal: Renewal = { is: 'regular' };
  /** When the process woke from a long pause, unless a renewal has confirmed the lease since. */
  #wokeMs: number | undefined;

  constructor(leaseMs: number, ttlMs: number, nowMs: number, holdMs?: number) {
    this.#holdMs = holdMs;
    this.#ttlMs = ttlMs;
    this.#proof = { by: 'claim', sentMs: nowMs, answeredMs: nowMs, leaseMs };
    this.#renewAtMs = nowMs + this.intervalMs;
  }

  /** A lease with the same proof, for a task of the run that goes its own way from now on. */
  split(): WorkerLease {
    const lease = new WorkerLease(this.#proof.leaseMs, this.#ttlMs, this.#proof.sentMs, this.#holdMs);
    lease.#prove(this.#proof);
    return lease;
  }

  /** How long a proof makes it certain that no other agent has the task. */
  get certainMs(): number {
    if (this.#holdMs !== undefined) return Math.min(certainMsOfHold(this.#holdMs), this.#isLong ? Infinity : 0.9 * this.#proof.leaseMs);
    return Math.min(0.9 * this.#proof.leaseMs, 0.8 * this.#ttlMs);
  }

  /** Time from one renewal to the next. */
  get intervalMs(): number {
    const { leaseMs } = this.#proof;
    if (this.#holdMs !== undefined) return Math.min(leaseMs / 3, patientIntervalMs(this.certainMs));
    return this.#ttlMs < leaseMs ? this.#ttlMs / 10 : Math.min(leaseMs / 3, this.#ttlMs / 4);
  }

  /** Undefined while a handler may rely on the lease. */
  lapseAt(nowMs: number): 'lost' | 'cut-off' | undefined {
    if (this.#renewal.is === 'refused') return 'lost';
    if (this.#wokeMs !== undefined && nowMs < this.#wokeMs + askMs) return undefined;
    if (this.#holdMs !== undefined) return nowMs < this.#proof.sentMs + this.certainMs ? undefined : 'cut-off';
    if (nowMs >= this.#endsMs) return 'lost';
    return this.#proof.by !== 'claim' && nowMs >= this.#proof.sentMs + this.certainMs ? 'cut-off' : undefined;
  }

  /** The time by which work must end if this process stands still: after the lapse, and before the task moves. */
  get deadlineMs(): number {
    const lapseMs = Math.max(this.#proof.sentMs + this.certainMs, (this.#wokeMs ?? -Infinity) + askMs);
    return lapseMs + Math.min(this.certainMs / 8, maxOverrunMs);
  }

  /** True until a regular renewal is due. */
  isFresh(nowMs: number): boolean {
    return nowMs < this.#renewAtMs;
  }

  /** Whether a handler may begin without a renewal. `mustBegin`: the log has to know, so that a crash counts. */
  allowsStart(mustBegin: boolean, nowMs: number): boolean {
    const { by } = this.#proof;
    return (by === 'renewal' || (by === 'receipt' && !mustBegin)) && this.isFresh(nowMs);
  }

  isDue(phase: AttemptPhase, hasNews: boolean, nowMs: number): boolean {
    if (this.#renewal.is === 'in-flight' || this.#renewal.is === 'refused') return false;
    if (this.#renewal.is === 'extra') return nowMs >= this.#renewal.atMs;
    // A report usually arrives long before, and renewals would only compete with it.
    if (phase.is === 'reporting') return nowMs >= Math.max(this.#renewAtMs, this.#endsMs - this.#proof.leaseMs / 2);
    if ((phase.is === 'running' || phase.is === 'pausing') && this.#proof.by === 'receipt' && nowMs >= phase.sinceMs + quickMs) return true;
    return !this.isFresh(nowMs) || (hasNews && nowMs >= this.#proof.answeredMs + newsMs);
  }

  /** Makes a renewal due, unless one is in flight or about to be retried. */
  hasten(nowMs: number): void {
    if (this.#renewal.is === 'regular') this.#renewal = { is: 'extra', atMs: nowMs };
  }

  /**
   * The process has stood still, as on a laptop that slept. If that took most of the lease, the silence says nothing
   * about the cluster, which may have stood still too. So the lease lapses only if a renewal fails to confirm it.
   */
  onPause(pausedMs: number, nowMs: number): void {
    if (pausedMs >= this.certainMs / 2) this.#wokeMs ??= nowMs;
  }

  onReceived(sentMs: number): void {
    this.#prove({ by: 'receipt', sentMs, answeredMs: sentMs, leaseMs: this.#proof.leaseMs });
  }

  onRenewalSent(): void {
    this.#renewal = { is: 'in-flight' };
  }

  onRenewed(leaseMs: number, sentMs: number, nowMs: number): void {
    this.#prove({ by: 'renewal', sentMs, answeredMs: nowMs, leaseMs });
    this.#renewal = { is: 'regular' };
    if (this.isFresh(nowMs)) this.#wokeMs = undefined;
  }

  /** Moves the next renewal forward to a whole number of intervals after `originMs`, where other leases have theirs. */
  align(originMs: number): void {
    this.#renewAtMs -= (this.#renewAtMs - originMs) % this.intervalMs;
  }

  /** After a lapse no handler depends on the retry, and a thousand results may be waiting out an outage. */
  onRenewalFailed(nowMs: number): void {
    this.#renewal = { is: 'extra', atMs: nowMs + (this.lapseAt(nowMs) === undefined ? retryMs : this.intervalMs) };
  }

  onRenewalRefused(): void {
    this.#renewal = { is: 'refused' };
  }

  get #isLong(): boolean {
    return this.#proof.leaseMs === this.#holdMs;
  }

  /** When the lease itself is over. The time to live may end the worker's certainty before that. */
  get #endsMs(): number {
    const { by, sentMs, leaseMs } = this.#proof;
    if (by === 'claim') return sentMs + leaseMs;
    return sentMs + 0.9 * leaseMs;
  }

  /** After an answer that has used up most of its time, the next renewal is due at once. */
  #prove(proof: Proof): void {
    this.#proof = proof;
    this.#renewAtMs = Math.min(proof.answeredMs + this.intervalMs, proof.sentMs + this.certainMs - this.intervalMs);
  }
}

/** How long to wait for the answer to a call that renews a lease. */
export const renewalTimeoutMs = (leaseMs: number, ttlMs: number): number => Math.ceil(Math.min(leaseMs, ttlMs) / 3);
