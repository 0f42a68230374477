import type { RaftOptions } from './config.ts';

/** Election timeouts without a message for which parts of frames show that a node is alive. */
export const patience = 5;

/**
 * Candidates that stand in order do so within this many turns, which make an election timeout. A turn must outlast the
 * way between two voters and a heartbeat interval, because one of them may have missed the leader's last heartbeat.
 */
const turns = 6;

/** Counts the ticks that a node waits to hear from its leader before it campaigns (§5.2). Not used on a leader. */
export class ElectionTimer {
  readonly #options: RaftOptions;
  #elapsed = 0;
  #timeout = 0;
  /**
   * Set while the leader's connection is known to be lost: timeouts are drawn from this many ticks, doubling, until
   * they are ordinary again.
   */
  #hastenedTicks = 0;
  /**
   * Ticks since a leader was last heard. At a start it begins at 0, because the node may have heard one just before.
   * Nothing else resets it.
   */
  #unheardTicks = 0;
  /** True until this node has stood or seen a new term since it started, heard a leader, or was hastened. */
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

  /** True if the timeout has passed. */
  tick(): boolean {
    this.#unheardTicks++;
    const { electionTicks, campaignDelay } = this.#options;
    if (++this.#elapsed < electionTicks && this.#hastenedTicks === 0 && this.#elapsed < this.#timeout) return false;
    const timeout = this.#inOrder ?? this.#timeout;
    return this.#elapsed >= timeout && this.#elapsed >= timeout + Math.min(electionTicks, campaignDelay?.() ?? 0);
  }

  /** The timeout by this node's place among the candidates, if they stand in order. */
  get #inOrder(): number | undefined {
    const { electionTicks, campaignPlace } = this.#options;
    const place = this.#isFirstTry ? campaignPlace?.() : undefined;
    if (place === undefined) return undefined;
    const turn = Math.ceil(electionTicks / turns);
    // The first waits a turn too: voters that heard the leader a moment later would ignore it.
    const first = this.#hastenedTicks > 0 && this.#hastenedTicks < electionTicks ? 1 : electionTicks + turn;
    return first + Math.min(place, turns - 1) * turn;
  }

  /** Restarts with a newly drawn timeout. */
  reset(): void {
    // Candidates stand in order where round trips are long. Short timeouts would end an election that is under way.
    if (this.#hastenedTicks > 0 && this.#options.campaignPlace?.() !== undefined) this.calm();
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

  /** A part of a frame of the leader arrived. Its heartbeats may wait behind that, or its disk hangs. */
  hearPart(): void {
    if (this.#unheardTicks < patience * this.#options.electionTicks) this.restart();
  }

  /** The leader was heard. */
  hear(): void {
    this.#elapsed = 0;
    this.#unheardTicks = 0;
    this.#isFirstTry = true;
    if (this.#hastenedTicks === 0) return;
    this.#hastenedTicks = 0;
    this.#draw();
  }

  /** The timeout has passed: the next one is ordinary again, or closer to it. */
  slacken(): void {
    this.#hastenedTicks *= 2;
    this.reset();
  }

  /** The next timeouts are ordinary. */
  calm(): void {
    this.#hastenedTicks = 0;
  }

  /**
   * The leader's connection was lost. Nodes that lose it at the same time may split the vote, hence short timeouts that
   * double.
   */
  hasten(): void {
    const { electionTicks, heartbeatTicks, random, campaignDelay } = this.#options;
    const letsOthersFirst = (campaignDelay?.() ?? 0) > 0;
    this.#hastenedTicks = letsOthersFirst ? electionTicks : heartbeatTicks;
    // It votes for them at once, but keeps its full timeout: they may not have noticed the loss yet.
    if (letsOthersFirst) return;
    this.#isFirstTry = true;
    this.#elapsed = 0;
    this.#timeout = 1 + random.below(heartbeatTicks);
  }

  /** For scripts: fixes the current timeout. */
  fix(ticks: number): void {
    this.#timeout = ticks;
  }
}
