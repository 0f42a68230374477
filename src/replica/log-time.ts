import type { NodeId } from '../core/ids.ts';
import type { Logger } from '../core/logger.ts';
import { majority } from '../core/quorum.ts';
import type { Clock } from '../core/time.ts';

/**
 * While the log's time is ahead, it passes slower than the leader's monotonic clock by this fraction. So it makes up
 * for a minute in ten.
 */
const slewing = 0.1;
/**
 * How far the log's time may be from the median of the voters' clocks. More than frames take, and more than
 * synchronised clocks differ.
 */
const toleranceMs = 5000;
/** Clocks that differ by no more than this show the same time. */
const agreeingMs = 1000;
/**
 * A node that hears no other clock follows its own wall clock at up to this multiple of real time. So it makes up for
 * an hour in six minutes.
 */
const catchingUp = 10;
/**
 * The only voter follows a step of its wall clock at once, up to this length, because its machine may have slept.
 * Otherwise every delay and deadline of the morning would pass ten times too fast.
 */
const maxSleepMs = 31 * 86_400_000;
/**
 * Rounds in a row in which a clock must differ before a warning. A few are normal, because frames look old after a node
 * was paused.
 */
const patience = 100;
/** If the log's time is further ahead, it takes hours to make up for that. */
const farAheadMs = 600_000;

/**
 * The time with which a leader stamps entries. It follows the leader's wall clock, with two limits.
 *
 * It never goes back, because `apply` relies on that. While the wall clock is behind, it passes a little slower than
 * the monotonic clock. If it stopped instead, no retry would become due and no deadline would pass.
 *
 * It stays within seconds of the median of the voters' clocks. Otherwise a leader whose clock shows 2099 for a second
 * would expire every deadline and session. So would the successor of a leader whose clock is behind, when it makes up
 * for the lost time. TigerBeetle takes its time from a majority's clocks for the same reason (`src/vsr/clock.zig`).
 */
export class LogTime {
  readonly #self: NodeId;
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** By node: its wall clock minus this node's monotonic clock. */
  readonly #offsets = new Map<NodeId, number>();
  /** Rounds in a row in which a node's clock differed from the others. */
  readonly #astray = new Map<NodeId, number>();
  #ts: number | undefined;
  #atMs = 0;
  #wasFarAhead = false;
  /** The time of the newest applied entry, and when this node first saw it. */
  #applied = { ts: 0, atMs: 0 };

  constructor(self: NodeId, clock: Clock, logger: Logger) {
    this.#self = self;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Records another node's wall clock, as it was at `nowMs` of this node's monotonic clock or a little earlier. */
  hear(node: NodeId, unixMs: number, nowMs: number): void {
    this.#offsets.set(node, unixMs - nowMs);
  }

  /** @param stateTs time of the newest applied entry. @returns Unix milliseconds, whole. */
  now(stateTs: number, voters: readonly NodeId[]): number {
    const atMs = this.#clock.monotonicMs();
    const clocks = inOrder(this.#clocks(voters));
    // The latest time that a majority of the clocks has reached.
    const reachedMs = clocks.at(-majority(voters.length)) ?? 0;
    const unixMs = Math.max(this.#clock.unixMs(), reachedMs - toleranceMs);
    const passedMs = Math.max(0, atMs - this.#atMs);
    const before = this.#ts ?? unixMs;
    const alone = voters.length === 1 && unixMs - before <= maxSleepMs ? unixMs : before + passedMs * catchingUp;
    const most = clocks.length > 1 ? medianOf(clocks) + toleranceMs : alone;
    this.#ts = Math.max(stateTs, this.#ts === undefined ? 0 : before + passedMs * (1 - slewing), Math.min(unixMs, most));
    this.#atMs = atMs;
    return Math.floor(this.#ts);
  }

  /** For the only voter: how far its wall clock has run ahead in a step that was too long to follow at once; else 0. */
  get lagMs(): number {
    const lagMs = this.#clock.unixMs() - (this.#ts ?? Infinity) - (this.#clock.monotonicMs() - this.#atMs);
    return lagMs > maxSleepMs ? Math.round(lagMs) : 0;
  }

  /** Notes the time of the newest applied entry. Called once per heartbeat interval. */
  note(stateTs: number): void {
    if (stateTs !== this.#applied.ts) this.#applied = { ts: stateTs, atMs: this.#clock.monotonicMs() };
  }

  /**
   * About the time that an entry would get now, on any node. A follower may hear no clock but its leader's, and can't
   * tell which of the two is wrong. It takes the one behind, unless the log proves that it is later.
   */
  estimate(stateTs: number, voters: readonly NodeId[]): number {
    this.note(stateTs);
    const least = stateTs + (this.#clock.monotonicMs() - this.#applied.atMs) * (1 - slewing);
    return Math.floor(Math.max(least, Math.min(this.#clock.unixMs(), medianOf(inOrder(this.#clocks(voters))) + toleranceMs)));
  }

  /**
   * The time that most voters' clocks show. It is this node's own, unless more voters agree on another, and more than
   * `liars`. A median won't do: a liar and one wrong clock among four could move it, and differently for each node.
   *
   * If too few agree on any time, it is the median after all, because by their own clocks the voters are out of step
   * for sure. That takes so many clocks that the median lies between two honest ones.
   */
  agreed(voters: readonly NodeId[], liars: number): number {
    const clocks = [...this.#clocks(voters).values()];
    const support = (unixMs: number): number => clocks.filter((other) => Math.abs(other - unixMs) <= agreeingMs).length;
    const most = clocks.reduce((best, unixMs) => (support(unixMs) > Math.max(liars, support(best)) ? unixMs : best));
    return support(most) > liars || clocks.length < voters.length - liars ? most : medianOf(clocks.toSorted((a, b) => a - b));
  }

  /** Warns about a clock that differs from the others or the log. Called once per heartbeat interval on the leader. */
  maintain(voters: readonly NodeId[]): void {
    const clocks = this.#clocks(voters);
    const median = medianOf(inOrder(clocks));
    const logAheadMs = Math.round((this.#ts ?? 0) - Math.max(...clocks.values()));
    if (logAheadMs > farAheadMs && !this.#wasFarAhead)
      this.#logger.warn({ aheadMs: logAheadMs }, "the log's time is ahead of all clocks: one was wrong before, or all are wrong now");
    this.#wasFarAhead ||= logAheadMs > farAheadMs;
    for (const [node, unixMs] of clocks) {
      const aheadMs = Math.round(unixMs - median);
      const rounds = Math.abs(aheadMs) > toleranceMs ? (this.#astray.get(node) ?? 0) + 1 : 0;
      this.#astray.set(node, rounds);
      if (rounds === patience) this.#logger.warn({ peer: node, aheadMs }, "a node's clock differs from the others; synchronise it");
    }
  }

  /** Present wall clock times of this node and of the voters that it has heard. */
  #clocks(voters: readonly NodeId[]): ReadonlyMap<NodeId, number> {
    const atMs = this.#clock.monotonicMs();
    const clocks = new Map([[this.#self, this.#clock.unixMs()]]);
    for (const voter of voters) {
      const offset = this.#offsets.get(voter);
      if (offset !== undefined) clocks.set(voter, atMs + offset);
    }
    return clocks;
  }
}

const inOrder = (clocks: ReadonlyMap<NodeId, number>): readonly number[] => [...clocks.values()].toSorted((a, b) => a - b);

/** Of an even number, the lower middle one: of two clocks that differ, the one behind is trusted. */
const medianOf = (sorted: readonly number[]): number => sorted[Math.floor((sorted.length - 1) / 2)] ?? 0;
