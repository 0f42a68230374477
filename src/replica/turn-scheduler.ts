import type { ReplicaPorts } from './replica-options.ts';

/**
 * Schedules a node's turns, which never overlap. However often a turn is requested, one follows soon; none begins
 * during a write. If a job throws, it is the last one: a node must not continue with inconsistent memory.
 */
export class TurnScheduler {
  readonly #ports: Pick<ReplicaPorts, 'clock' | 'defer' | 'onFatal' | 'ticker'>;
  readonly #turn: () => void;
  #isDue = false;
  #isSaving = false;
  #savingSinceMs = 0;
  #isStopped = false;

  /** @param turn runs one turn. */
  constructor(ports: Pick<ReplicaPorts, 'clock' | 'defer' | 'onFatal' | 'ticker'>, turn: () => void) {
    this.#ports = ports;
    this.#turn = turn;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  get isSaving(): boolean {
    return this.#isSaving;
  }

  /** Time that the disk has taken for the current write. If it hangs, no turn begins any more. */
  get savingMs(): number {
    return this.#isSaving ? this.#ports.clock.monotonicMs() - this.#savingSinceMs : 0;
  }

  /** Requests a turn, and ends a doze. One follows each write anyway. */
  request(): void {
    this.#ports.ticker?.wake();
    this.requestForFrames();
  }

  /** Requests a turn for frames. If they are only heartbeats, a doze goes on. */
  requestForFrames(): void {
    if (this.#isDue || this.#isSaving || this.#isStopped) return;
    this.#isDue = true;
    this.defer(() => {
      this.#isDue = false;
      if (!this.#isSaving) this.#turn();
    });
  }

  /** Runs a turn at once, unless one follows anyway. Only for callers that no turn has called. */
  runNow(): void {
    if (!this.#isDue && !this.#isSaving) this.run(this.#turn);
  }

  /** Marks the start of a write, which ends the turn. */
  beginSave(): void {
    this.#isSaving = true;
    this.#savingSinceMs = this.#ports.clock.monotonicMs();
  }

  /** Marks the end of a write. The caller finishes the work that waited for it, and begins the next turn. */
  endSave(): void {
    this.#isSaving = false;
  }

  /** Runs a job soon, between turns or during a write. */
  defer(job: () => void): void {
    this.#ports.defer(() => this.run(job));
  }

  /** Runs a job now, unless the node has stopped. */
  run(job: () => void): void {
    if (this.#isStopped) return;
    try {
      job();
    } catch (error) {
      this.fail(error instanceof Error ? error : new Error(String(error)));
    }
  }

  /** Stops the node: the disk failed or an invariant broke. */
  fail(error: Error): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#ports.onFatal(error);
  }

  stop(): void {
    this.#isStopped = true;
  }
}
