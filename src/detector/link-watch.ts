import type { NodeId } from '../core/ids.ts';
import { flapHoldMs, flapLosses, withLoss } from '../core/links.ts';
import { PhiAccrual } from './phi-accrual.ts';

/**
 * The measure that a peer failed. `phi`, `silence`: it was silent for too long. `connection`: its connection closed.
 * `probe`: it answered neither this node's probe nor those of others. `told`: other nodes report it.
 */
type Measure = 'phi' | 'silence' | 'connection' | 'probe' | 'told';

/** The reason why a peer is suspected or down: accused, accuser and measure. */
export interface LinkEvidence {
  readonly accused: NodeId;
  readonly accuser: NodeId;
  readonly measure: Measure;
  /**
   * The measured value and the bound that it exceeded: phi or milliseconds. For `told`, the number of accusers and the
   * number wanted.
   */
  readonly value: number;
  readonly bound: number;
  /** Counts only time in which the accuser listened. */
  readonly silenceMs: number;
  /** The accuser's local health score at that time (0 is healthy). */
  readonly score: number;
  readonly atMs: number;
}

export type LinkState = 'up' | 'suspect' | 'down';

const suspectPhi = 5;
const downPhi = 8;
const downIntervals = 3;

/** The node that judges, and how far it trusts its own judgement. */
export interface Judge {
  readonly self: NodeId;
  readonly score: number;
  readonly patience: number;
}

/**
 * One direction of a link: the arrival of one peer's frames. All times count only while this node listened. The first
 * frame ends a suspicion. It also brings back a lost link, unless the link flaps.
 */
export class LinkWatch {
  readonly peer: NodeId;
  readonly #intervalMs: number;
  readonly #phi: PhiAccrual;
  #damping = new Damping();
  #state: LinkState = 'up';
  #evidence: LinkEvidence | undefined;
  /** True once the peer was heard. Before that, a loss doesn't count towards flapping. */
  #isMet = false;

  constructor(peer: NodeId, intervalMs: number, nowMs: number) {
    this.peer = peer;
    this.#intervalMs = intervalMs;
    this.#phi = new PhiAccrual(intervalMs, nowMs);
  }

  get state(): LinkState {
    return this.#state;
  }

  /** The reason why the link is not up. */
  get evidence(): LinkEvidence | undefined {
    return this.#evidence;
  }

  silenceMs(nowMs: number): number {
    return this.#phi.silenceMs(nowMs);
  }

  /** The silence is longer than this link's ordinary ones. */
  isSilent(nowMs: number, patience: number): boolean {
    return this.silenceMs(nowMs) >= this.#boundMs(patience) && this.#phi.phi(nowMs, patience) >= downPhi;
  }

  #boundMs(patience: number): number {
    return downIntervals * this.#intervalMs * patience;
  }

  /** Continues from another detector's state; silence counts from `fromMs` on. */
  adopt(loss: { readonly state: LinkState; readonly evidence: LinkEvidence | undefined } | undefined, fromMs: number): void {
    if (loss?.state !== 'down') this.#phi.resume(fromMs);
    this.#state = loss?.state ?? 'up';
    this.#evidence = loss?.evidence;
  }

  /** Handles an arrived frame. True if it changed the state. */
  heard(nowMs: number): boolean {
    // A silence that was only suspicious is one of the link's ordinary ones.
    if (this.#state === 'up' || this.#evidence?.measure === 'phi') this.#phi.heard(nowMs);
    else this.#phi.resume(nowMs);
    if (this.#state === 'up') {
      this.#isMet = true;
      return false;
    }
    if (this.#state === 'down' && this.#damping.isHeld(nowMs)) return false;
    this.#isMet = true;
    this.#state = 'up';
    this.#evidence = undefined;
    return true;
  }

  /**
   * The connection closed or was reset: the link is suspect at once, and down if nothing follows. True if the state
   * changed.
   */
  lost(nowMs: number, judge: Judge): boolean {
    if (this.#state === 'down') return false;
    const wasUp = this.#state === 'up';
    this.#state = 'suspect';
    this.#accuse('connection', this.silenceMs(nowMs), 0, nowMs, judge);
    return wasUp;
  }

  /**
   * The connection is lost and other nodes didn't reach the peer either, so the link is down, even if this node is
   * slow. True if the state changed.
   */
  giveUp(nowMs: number, judge: Judge): boolean {
    if (this.#state !== 'suspect' || this.#evidence?.measure !== 'connection') return false;
    this.#loseFor('probe', nowMs, this.#intervalMs, judge);
    return true;
  }

  /** The peer has restarted, so its absence was no fault of the link. */
  onRestart(): void {
    this.#damping = new Damping();
  }

  /** Judges the silence. True if the state changed. */
  judge(nowMs: number, judge: Judge): boolean {
    // Nothing is decided before a heartbeat is overdue.
    if (this.#state === 'down' || this.silenceMs(nowMs) <= this.#intervalMs) return false;
    if (this.isSilent(nowMs, judge.patience)) {
      this.#loseFor('silence', nowMs, this.#boundMs(judge.patience), judge);
      return true;
    }
    const phi = this.#phi.phi(nowMs, judge.patience);
    if (this.#state === 'suspect' || phi < suspectPhi) return false;
    this.#state = 'suspect';
    this.#accuse('phi', phi, suspectPhi, nowMs, judge);
    return true;
  }

  #loseFor(measure: Measure, nowMs: number, boundMs: number, judge: Judge): void {
    this.#state = 'down';
    if (this.#isMet) this.#damping.onLoss(nowMs);
    this.#accuse(measure, this.silenceMs(nowMs), boundMs, nowMs, judge);
  }

  #accuse(measure: Measure, value: number, bound: number, atMs: number, { self, score }: Judge): void {
    this.#evidence = { accused: this.peer, accuser: self, measure, value, bound, silenceMs: this.silenceMs(atMs), score, atMs };
  }
}

/**
 * Damps a flapping link, as routers damp a flapping route (RFC 2439). At the third loss without a rest, when `Matrix`
 * calls the link flapping, it stays down for ten seconds. Only the recovery is delayed, never the news of a loss.
 */
class Damping {
  #losses: readonly number[] = [];
  #heldUntilMs = -Infinity;

  onLoss(nowMs: number): void {
    this.#losses = withLoss(this.#losses, nowMs);
    if (this.#losses.length === flapLosses) this.#heldUntilMs = nowMs + flapHoldMs;
  }

  isHeld(nowMs: number): boolean {
    return nowMs < this.#heldUntilMs;
  }
}
