import type { LogIndex } from '../../src/core/ids.ts';
import type { Plan } from '../plan/plan.ts';
import { hold } from '../violation.ts';
import { type AppliedCommand, type Invariant, isRealState, type NodeView } from './invariant.ts';
import type { ServiceQualityPorts } from './service-quality.ts';

/** The rates of the machines' monotonic clocks in a plan, as multiples of true time. */
const ratesIn = ({ steps }: Plan): readonly number[] => [
  1,
  ...steps.flatMap(({ action }) => (action.kind === 'drift' ? 1 + action.percent / 100 : [])),
];

/**
 * An acknowledged session is there until it is deleted, or no renewal came for its time to live
 * (docs/guide/workers.md#sessions). The time counts from when the client sent its request, on the fastest clock of the
 * world.
 */
export class SessionsLast implements Invariant {
  readonly name = 'sessions-last';
  readonly #nowUs: () => number;
  readonly #fastest: number;
  /** By version: until when it was promised, and when it expired. */
  readonly #promisedUs = new Map<LogIndex, number>();
  readonly #expiredUs = new Map<LogIndex, number>();
  /** By key: its newest version, and the index of its newest deletion. */
  readonly #written = new Map<string, LogIndex>();
  readonly #deleted = new Map<string, LogIndex>();

  constructor(nowUs: () => number, plan: Plan) {
    this.#nowUs = nowUs;
    this.#fastest = Math.max(...ratesIn(plan));
  }

  onCommand(_node: NodeView, { index, command: { command }, effects, isFirst }: AppliedCommand): void {
    for (const event of isFirst ? effects : []) {
      if (event.kind !== 'key') continue;
      (event.version === undefined ? this.#deleted : this.#written).set(event.key, index);
      const version = this.#written.get(event.key) ?? 0;
      if (command.op !== 'ExpireKeys') continue;
      this.#expiredUs.set(version, this.#nowUs());
      this.#check(event.key, version);
    }
  }

  /** A write or a renewal that was sent at `sentUs` is acknowledged. */
  promised(key: string, version: LogIndex, sentUs: number, forMs: number): void {
    this.#promisedUs.set(version, Math.max(this.#promisedUs.get(version) ?? 0, sentUs + (1000 * forMs) / this.#fastest));
    this.#check(key, version);
  }

  promisedUntilUs(version: LogIndex): number {
    return this.#promisedUs.get(version) ?? 0;
  }

  /** A renewal found this version, or 0 for none. `known` was acknowledged before the renewal was sent. */
  found(key: string, version: LogIndex, known: LogIndex): void {
    const asOf = version === 0 ? (this.#deleted.get(key) ?? 0) : version;
    hold(asOf >= known, this.name, () => `a renewal found ${key} at version ${version} after ${known} had been acknowledged`);
  }

  #check(key: string, version: LogIndex): void {
    const earlyUs = (this.#promisedUs.get(version) ?? 0) - (this.#expiredUs.get(version) ?? Infinity);
    hold(earlyUs <= 0, this.name, () => `version ${version} of ${key} expired ${Math.ceil(earlyUs / 1000)} ms before its time`);
  }
}

/** Time that a session may outlast its time to live. */
const graceUs = 1_500_000;

/**
 * Without a fault, a session ends soon after its time, which a new leader begins again
 * (docs/guide/workers.md#sessions).
 */
export class SessionsEnd implements Invariant {
  readonly name = 'sessions-end';
  readonly #promises: Pick<SessionsLast, 'promisedUntilUs'>;
  readonly #ports: Pick<ServiceQualityPorts, 'nowUs' | 'isCalmSince'>;
  readonly #keys = new Set<string>();
  /** By version: when the present leader was first seen with it. */
  readonly #seenUs = new Map<LogIndex, number>();

  constructor(promises: Pick<SessionsLast, 'promisedUntilUs'>, ports: Pick<ServiceQualityPorts, 'nowUs' | 'isCalmSince'>) {
    this.#promises = promises;
    this.#ports = ports;
  }

  onElected(): void {
    this.#seenUs.clear();
  }

  /** A new leader finds the sessions by the state's index of them. So that must equal a recount. */
  onCommand({ replica: { state } }: NodeView, { command: { command }, effects, isFirst, isStateAhead = false }: AppliedCommand): void {
    if (!isFirst || !isRealState(state)) return;
    for (const event of effects) {
      if (event.kind !== 'key') continue;
      const isSession = event.version !== undefined && command.op === 'PutKey' && command.ttlMs !== undefined;
      this.#keys[isSession ? 'add' : 'delete'](event.key);
    }
    if (isStateAhead) return;
    const { size } = state.keys.expiring;
    hold(size === this.#keys.size, this.name, () => `${size} keys are to expire, but there are ${this.#keys.size} sessions`);
  }

  onCommitted({ replica: { raft, state } }: NodeView): void {
    const nowUs = this.#ports.nowUs();
    if (raft.role !== 'leader' || !isRealState(state) || !this.#ports.isCalmSince(nowUs)) return;
    for (const key of this.#keys) {
      const { version = 0, ttlMs } = state.keys.get(key) ?? {};
      if (ttlMs === undefined) continue;
      const seenUs = this.#seenUs.getOrInsert(version, nowUs);
      const lateUs = nowUs - Math.max(seenUs + 1000 * ttlMs, this.#promises.promisedUntilUs(version));
      const isLate = lateUs > graceUs && this.#ports.isCalmSince(nowUs - graceUs - 1000 * ttlMs);
      hold(!isLate, this.name, () => `version ${version} of ${key} is still there ${Math.ceil(lateUs / 1000)} ms after its time`);
    }
  }
}

/**
 * A read with `maxAge` holds every write that was acknowledged more than `maxAge` before it began (bounded staleness,
 * Terry 2013). That is true time, unless a clock is both slow and set.
 */
export class AgeHolds implements Invariant {
  readonly name = 'age-holds';
  readonly #nowUs: () => number;
  readonly #slowest: number;
  /** Each with a higher index than the one before. */
  readonly #acknowledged: { readonly atUs: number; readonly index: LogIndex }[] = [];

  constructor(nowUs: () => number, plan: Plan) {
    this.#nowUs = nowUs;
    this.#slowest = plan.steps.some(({ action }) => action.kind === 'clock') ? Math.min(...ratesIn(plan)) : 1;
  }

  onAcknowledged(index: LogIndex): void {
    if (index > (this.#acknowledged.at(-1)?.index ?? 0)) this.#acknowledged.push({ atUs: this.#nowUs(), index });
  }

  /** A read that began at `beganUs` is answered as of this index. */
  read(index: LogIndex, beganUs: number, maxAgeMs: number): void {
    const beforeUs = beganUs - (1000 * maxAgeMs) / this.#slowest;
    const due = this.#acknowledged.findLast(({ atUs }) => atUs < beforeUs)?.index ?? 0;
    hold(index >= due, this.name, () => `a read with maxAge ${maxAgeMs} ms is as of index ${index}, but ${due} was acknowledged before`);
  }
}

export type SessionChecks = readonly [SessionsLast, AgeHolds];

export const sessionChecksOf = (nowUs: () => number, plan: Plan): SessionChecks => [
  new SessionsLast(nowUs, plan),
  new AgeHolds(nowUs, plan),
];
