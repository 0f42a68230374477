import type { Answer, FailureCode } from '../../core/errors.ts';
import type { LogIndex, Term } from '../../core/ids.ts';
import { latencyBucketOf, latencyBuckets } from '../../core/latency-buckets.ts';
import type { Clock } from '../../core/time.ts';
import { isVoter } from '../../raft/configuration.ts';
import type { Replica } from '../../replica/replica.ts';

/** The clients' requests that ended within `slotMs`. */
interface Slot {
  readonly number: number;
  requests: number;
  failed: number;
  /** Writes by their duration (`core/latency-buckets.ts`). */
  readonly writes: number[];
}

/** Times are ages, so that no two clocks are compared. */
export interface VitalsReport {
  readonly uptimeMs: number;
  readonly slots: readonly (Omit<Slot, 'number'> & { readonly ageMs: number })[];
  readonly elections: readonly { readonly term: Term; readonly ageMs: number; readonly asked: boolean }[];
  /** The newest audit after which this node replaced its state; 0 if there is none. */
  readonly repairedIndex: LogIndex;
}

const slotMs = 5000;
/** An hour. */
const maxSlots = 720;
const maxElections = 100;

/** The failures that HTTP answers with 5xx, but for those that the client causes by leaving. */
const ofTheCluster: ReadonlySet<FailureCode> = new Set([
  'raft_divergence',
  'no_quorum',
  'no_leader',
  'unavailable',
  'outcome_unknown',
  'timeout',
  'internal',
]);
/** Routes that programs use for their work. */
const counted = /^\/(v1\/(?!upgrade|status|replication)|mcp|a2a)/;

/**
 * This node's figures of the last hour, for `upgrade check`: requests, failures, durations of writes, and
 * elections. They live in memory. Requests count from when the node has first caught up until it drains.
 */
export class Vitals {
  readonly #replica: Replica;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #slots: Slot[] = [];
  readonly #elections: { readonly term: Term; readonly atMs: number; readonly asked: boolean }[] = [];
  /** When the node had first caught up. */
  #sinceMs: number | undefined;
  /** The newest term in which it knew a leader. */
  #term: Term = 0;

  constructor(replica: Replica, clock: Pick<Clock, 'monotonicMs'>) {
    this.#replica = replica;
    this.#clock = clock;
  }

  tick(): void {
    const { id, raft, requests, counters } = this.#replica;
    if (!requests.isBehind) this.#sinceMs ??= this.#clock.monotonicMs();
    const { term, leader } = raft;
    if (leader === undefined || term === this.#term) return;
    // Candidates ask only voters, so a learner can't tell why the leader has changed.
    if (this.#term > 0 && isVoter(raft.configuration, id))
      this.#elections.push({ term, atMs: this.#clock.monotonicMs(), asked: counters.transferTerm === term });
    if (this.#elections.length > maxElections) this.#elections.shift();
    this.#term = term;
  }

  onRequest({ route, code }: { readonly route: string; readonly code: number }): void {
    if (counted.test(route)) this.#count(this.#clock.monotonicMs(), code >= 500);
  }

  /** Wraps the callback of a write, to time it. An HTTP request is counted by `onRequest`. */
  write<T>(done: (answer: Answer<T>) => void, isHttp: boolean): (answer: Answer<T>) => void {
    const beganMs = this.#clock.monotonicMs();
    return (answer) => {
      const nowMs = this.#clock.monotonicMs();
      if (!isHttp) this.#count(nowMs, hasFailed(answer));
      if (answer.ok && this.#isCounting) {
        const { writes } = this.#slotAt(nowMs);
        const bucket = latencyBucketOf(nowMs - beganMs);
        writes[bucket] = (writes[bucket] ?? 0) + 1;
      }
      done(answer);
    };
  }

  /** Wraps the callback of a read on a stream. */
  read<T>(done: (answer: Answer<T>) => void): (answer: Answer<T>) => void {
    return (answer) => {
      this.#count(this.#clock.monotonicMs(), hasFailed(answer));
      done(answer);
    };
  }

  report(): VitalsReport {
    const nowMs = this.#clock.monotonicMs();
    const ageOf = (ms: number): number => Math.max(0, Math.round(nowMs - ms));
    return {
      uptimeMs: ageOf(this.#sinceMs ?? nowMs),
      slots: this.#slots.map(({ number, writes, ...counts }) => ({
        ageMs: ageOf((number + 0.5) * slotMs),
        ...counts,
        writes: writes.slice(0, writes.findLastIndex((count) => count > 0) + 1),
      })),
      elections: this.#elections.map(({ term, atMs, asked }) => ({ term, ageMs: ageOf(atMs), asked })),
      repairedIndex: this.#replica.repair.auditIndex,
    };
  }

  get #isCounting(): boolean {
    return this.#sinceMs !== undefined && !this.#replica.requests.isDraining;
  }

  #count(nowMs: number, isFailure: boolean): void {
    if (!this.#isCounting) return;
    const slot = this.#slotAt(nowMs);
    slot.requests++;
    if (isFailure) slot.failed++;
  }

  #slotAt(nowMs: number): Slot {
    const number = Math.floor(nowMs / slotMs);
    const last = this.#slots.at(-1);
    if (last?.number === number) return last;
    const slot = { number, requests: 0, failed: 0, writes: Array.from({ length: latencyBuckets }, () => 0) };
    if (this.#slots.push(slot) > maxSlots) this.#slots.shift();
    return slot;
  }
}

const hasFailed = (answer: Answer<unknown>): boolean => !answer.ok && ofTheCluster.has(answer.failure.code);
