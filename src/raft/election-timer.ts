import type { RaftOptions } from './config.ts';

/** For this many election timeouts, parts of frames may stand in for a node's whole messages as a sign of life. */
export const patience = 5;

/**
 * The number of slots in an election timeout, if candidates campaign in order (`campaignPlace`). A slot must outlast a
 * message between two voters plus a heartbeat interval, because a voter may have missed the leader's last heartbeat.
 */
const turns = 6;

/** Counts the ticks that a node waits to hear from its leader before it campaigns (§5.2). Not used on a leader. */
export class ElectionTimer {
  readonly #options: RaftOptions;
  #elapsed = 0;
  #timeout = 0;
  /**
   * 0, unless the connection to the leader is known to be lost. Then timeouts are drawn from a range of this many
   * ticks. The range doubles after each timeout, until it reaches `electionTicks`.
   */
  #hastenedTicks = 0;
  /**
   * Ticks since a leader was last heard; a change of term doesn't reset it. After a restart it begins at 0, because the
   * node may have promised a lease just before it stopped.
   */
  #unheardTicks = 0;
  /** True if the next campaign is the first since the leader was lost. Only that campaign uses `campaignPlace`. */
  #isFirstTry = true;

  constructor(options: RaftOptions) {
    this.#options = options;
    this.#draw();
  }

  /** True if the leader was heard within the shortest timeout and its connection is not known to be lost. */
  get hasHeardLately(): boolean {
    return this.#elapsed < this.#options.electionTicks && this.#hastenedTicks === 0;
  }

  /** True while this node's promise to a leader lasts (leases only), even after a change of term or a restart. */
  get isBound(): boolean {
    return this.#options.leaseMs > 0 && this.#unheardTicks < this.#options.electionTicks;
  }

  /** Counts one tick. Returns true if the timeout has passed. */
  tick(): boolean {
    this.#unheardTicks++;
    const { electionTicks, campaignDelay } = this.#options;
    if (++this.#elapsed < electionTicks && this.#hastenedTicks === 0 && this.#elapsed < this.#timeout) return false;
    const timeout = this.#inOrder ?? this.#timeout;
    return this.#elapsed >= timeout && this.#elapsed >= timeout + Math.min(electionTicks, campaignDelay?.() ?? 0);
  }

  /** The timeout that this node's `campaignPlace` gives it; undefined if the timeout is random. */
  get #inOrder(): number | undefined {
    const { electionTicks, campaignPlace } = this.#options;
    const place = this.#isFirstTry ? campaignPlace?.() : undefined;
    if (place === undefined) return undefined;
    const turn = Math.ceil(electionTicks / turns);
    // The first candidate waits one slot too, or voters that heard the leader a moment later would ignore it.
    const first = this.#hastenedTicks > 0 && this.#hastenedTicks < electionTicks ? 1 : electionTicks + turn;
    return first + Math.min(place, turns - 1) * turn;
  }

  /** Restarts with a newly drawn timeout. */
  reset(): void {
    // `campaignPlace` is set where round trips are long. There, short timeouts would interrupt a running election.
    if (this.#hastenedTicks > 0 && this.#options.campaignPlace?.() !== undefined) this.restoreTimeouts();
    this.#isFirstTry = false;
    this.#draw();
  }

  #draw(): void {
    const { electionTicks, heartbeatTicks, random } = this.#options;
    this.#elapsed = 0;
    if (this.#hastenedTicks > 0 && this.#hastenedTicks < electionTicks) {
      this.#timeout = heartbeatTicks + random.below(this.#hastenedTicks);
      return;
    }
    this.#hastenedTicks = 0;
    // Randomised so that split votes are rare and resolve quickly (§5.2).
    this.#timeout = electionTicks + random.below(electionTicks);
  }

  /** Restarts with the same timeout. */
  restart(): void {
    this.#elapsed = 0;
  }

  /**
   * Called when a part of a frame from the leader arrives. Heartbeats may be queued behind that frame, so the timer
   * restarts. It does so only for `patience` timeouts, because a leader whose disk hangs may still send bytes.
   */
  hearPart(): void {
    if (this.#unheardTicks < patience * this.#options.electionTicks) this.restart();
  }

  /** Called for each message from the leader: restarts the timer, and ends shortened timeouts. */
  hear(): void {
    this.#elapsed = 0;
    this.#unheardTicks = 0;
    this.#isFirstTry = true;
    if (this.#hastenedTicks === 0) return;
    this.#hastenedTicks = 0;
    this.#draw();
  }

  /** Called when the timeout has passed: draws the next timeout, from a doubled range if timeouts are shortened. */
  backOff(): void {
    this.#hastenedTicks *= 2;
    this.reset();
  }

  /** Ends shortened timeouts, from the next draw on. */
  restoreTimeouts(): void {
    this.#hastenedTicks = 0;
  }

  /**
   * Shortens the timeout, because the connection to the leader was lost. Several nodes may notice that at once and
   * split the vote, so the following timeouts are short too, and double.
   */
  shortenTimeouts(): void {
    const { electionTicks, heartbeatTicks, random, campaignDelay } = this.#options;
    const letsOthersFirst = (campaignDelay?.() ?? 0) > 0;
    this.#hastenedTicks = letsOthersFirst ? electionTicks : heartbeatTicks;
    // This node may vote for better-connected nodes at once. It keeps its full timeout, because those nodes may not
    // have noticed the loss yet.
    if (letsOthersFirst) return;
    this.#isFirstTry = true;
    this.#elapsed = 0;
    this.#timeout = 1 + random.below(heartbeatTicks);
  }

  /** Sets the current timeout, for tests. */
  fix(ticks: number): void {
    this.#timeout = ticks;
  }
}
