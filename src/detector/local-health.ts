/** The highest score. A node this slow waits nine times as long before it accuses a peer. */
const maxScore = 8;
/** Confirmations by other nodes that make up for all slowness of this one. */
const maxWanted = 3;

/**
 * Measures how far this node should distrust its own judgement (Lifeguard, Dadgar et al. 2018, §4.A). To a node that
 * lacks processor time, all others seem to fall silent. Late timers, delays of the event loop and missed answers raise
 * the score; calm lowers it. Every timeout is multiplied by `patience`.
 *
 * It also counts the time in which this node listened. A late timer shows that the process was paused. Frames of that
 * time are still unread, so it doesn't count as silence.
 */
export class LocalHealth {
  readonly #tickMs: number;
  /** The longest time between two ticks that are both on time. After a longer one, it counts as a single tick. */
  readonly #maxTickMs: number;
  readonly #heartbeatMs: number;
  readonly #calmEachMs: number;
  /** How much later than usual the next tick may come. */
  #dozeMs = 0;
  #score = 0;
  #calmMs = 0;
  #tickedMs: number;
  #listenedMs = 0;
  /** Begin and end of the last pause. */
  #stoppedMs: number;
  #resumedMs: number;

  /**
   * `tickMs` is the interval between calls of `tick`, less than the heartbeat. After one heartbeat without trouble,
   * each further `calmEachMs` lowers the score by one. A lower value forgets sooner; a higher one suits detectors whose
   * mistakes are costly.
   */
  constructor(tickMs: number, heartbeatMs: number, nowMs: number, calmEachMs = heartbeatMs) {
    this.#tickMs = tickMs;
    this.#maxTickMs = tickMs + heartbeatMs / 2;
    this.#heartbeatMs = heartbeatMs;
    this.#calmEachMs = calmEachMs;
    this.#tickedMs = nowMs;
    this.#stoppedMs = nowMs;
    this.#resumedMs = nowMs;
  }

  /** 0 (healthy) to 8. */
  get score(): number {
    return this.#score;
  }

  get patience(): number {
    return 1 + this.#score;
  }

  /**
   * The patience if `confirmations` of `others` reachable peers also miss the accused. A node that hears no peers gets
   * no confirmation (Lifeguard §4.B).
   */
  patienceWith(confirmations: number, others: number): number {
    const wanted = Math.max(1, Math.min(maxWanted, others));
    return 1 + this.#score * Math.max(0, 1 - Math.log(confirmations + 1) / Math.log(wanted + 1));
  }

  /**
   * Milliseconds in which this node listened until `atMs`. For the past it remembers only the last pause; time before
   * that counts as listened.
   */
  listenedMs(atMs: number): number {
    if (atMs >= this.#tickedMs) return this.#listenedMs + Math.min(atMs - this.#tickedMs, this.#maxTickMs + this.#dozeMs);
    const sinceMs = this.#tickedMs - Math.max(atMs, this.#resumedMs);
    return this.#listenedMs - sinceMs - Math.max(0, this.#stoppedMs - atMs);
  }

  /** False if the timer was late by more than half a heartbeat: then no peer is judged in this round. */
  tick(nowMs: number): boolean {
    const passedMs = Math.max(0, nowMs - this.#tickedMs);
    const onTime = passedMs <= this.#maxTickMs + this.#dozeMs;
    this.#dozeMs = 0;
    if (!onTime) {
      this.#stoppedMs = this.#tickedMs + this.#tickMs;
      this.#resumedMs = nowMs;
    }
    this.#tickedMs = nowMs;
    this.#listenedMs += onTime ? passedMs : this.#tickMs;
    if (!onTime) this.#worse();
    else this.#calm(passedMs);
    return onTime;
  }

  /** The node dozes: its next tick may come this much later, and it still listens meanwhile. */
  onDoze(ms: number): void {
    this.#dozeMs = ms;
  }

  /** Reports the longest delay of the event loop since the last call. */
  onLoopDelay(delayMs: number): void {
    if (delayMs > this.#heartbeatMs / 4) this.#worse();
  }

  /**
   * A probe was answered neither by its target nor by those who probed it for this node. This node itself may be the
   * cause.
   */
  onMissedAck(): void {
    this.#worse();
  }

  /** The node has started. Its slowness until now says nothing about its judgement from now on. */
  onStarted(): void {
    this.#score = 0;
  }

  onAck(): void {
    this.#score = Math.max(0, this.#score - 1);
  }

  #worse(): void {
    this.#score = Math.min(maxScore, this.#score + 1);
    this.#calmMs = 0;
  }

  #calm(passedMs: number): void {
    this.#calmMs += passedMs;
    if (this.#calmMs < this.#heartbeatMs + this.#calmEachMs) return;
    this.#calmMs -= this.#calmEachMs;
    this.onAck();
  }
}
