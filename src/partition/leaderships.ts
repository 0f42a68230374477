import type { NodeId, Term } from '../core/ids.ts';

export interface LeaderAndTerm {
  readonly leader: NodeId;
  readonly term: Term;
}

/** A moment of a node's past. */
export interface Past {
  /** The last leadership under which the node could take writes. */
  readonly leadership: LeaderAndTerm | undefined;
  /** A running total of the time in which it could take none. Only differences have a meaning. */
  readonly pausedMs: number;
}

interface Period extends LeaderAndTerm {
  readonly fromMs: number;
  readonly pausedBeforeMs: number;
  /** Undefined while it lasts. */
  toMs: number | undefined;
}

/** A split looks back for seconds, so few periods are enough. */
const maxPeriods = 32;

/**
 * The recent periods in which a node could take writes, each with its leader. A link counts as lost some time after
 * its last frame, and a killed leader has a successor by then. So the record of a split asks here what held before.
 */
export class Leaderships {
  readonly #periods: Period[] = [];
  readonly #maxGapMs: number;
  #notedMs = -Infinity;

  /** @param maxGapMs a longer time between two notes means that the node itself was paused. */
  constructor(maxGapMs: number) {
    this.#maxGapMs = maxGapMs;
  }

  /**
   * Notes the present leadership; undefined while the node can take no writes.
   *
   * @param heardMs when the node last heard that leader and a majority. A period ends then, and not when it is noticed.
   */
  note(present: LeaderAndTerm | undefined, nowMs: number, heardMs: (leader: NodeId) => number): void {
    const last = this.#periods.at(-1);
    const notedMs = this.#notedMs;
    this.#notedMs = nowMs;
    if (last !== undefined && last.toMs === undefined) {
      if (last.term === present?.term && nowMs - notedMs <= this.#maxGapMs) return;
      last.toMs = Math.max(last.fromMs, Math.min(notedMs, heardMs(last.leader)));
    }
    if (present === undefined) return;
    // A node that has become slow takes a silent leader for audible again.
    if (present.term === last?.term && heardMs(present.leader) <= (last.toMs ?? nowMs)) return;
    const period = { ...present, fromMs: nowMs, pausedBeforeMs: this.at(nowMs).pausedMs, toMs: undefined };
    if (this.#periods.push(period) > maxPeriods) this.#periods.shift();
  }

  at(atMs: number): Past {
    const period = this.#periods.findLast(({ fromMs }) => fromMs <= atMs);
    if (period === undefined) return { leadership: undefined, pausedMs: Math.min(atMs, this.#periods[0]?.pausedBeforeMs ?? atMs) };
    const { leader, term, pausedBeforeMs, toMs = atMs } = period;
    return { leadership: { leader, term }, pausedMs: pausedBeforeMs + Math.max(0, atMs - toMs) };
  }
}
