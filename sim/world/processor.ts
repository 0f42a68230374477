import type { EventQueue } from '../event-queue.ts';

/** Maximum number of jobs that wait; further frames are lost, as with a full socket. */
const maxWaiting = 10_000;

/**
 * The event loop of one simulated process. It runs one job at a time. Jobs wait in order while the process is paused,
 * or busy with the time that earlier jobs took. After `end` it runs none.
 */
export class Processor {
  readonly #queue: EventQueue;
  readonly #jobUs: number;
  readonly #onJob: () => void;
  #waiting: (() => void)[] = [];
  #busyUntilUs = 0;
  #isPaused = false;
  #isWaking = false;
  /** While a tick waits: what has arrived too late for it. */
  #unnoticed: (() => void)[] | undefined;
  #hasEnded = false;

  /**
   * @param jobUs the time that each job takes at least.
   * @param onJob called before each job of `after`. Only these can run a turn of the node.
   */
  constructor(queue: EventQueue, jobUs: number, onJob: () => void) {
    this.#queue = queue;
    this.#jobUs = jobUs;
    this.#onJob = onJob;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  get isFull(): boolean {
    return this.#waiting.length >= maxWaiting;
  }

  /** Notes an arrival: at once, or after the tick that already waits, because that one can't know of it. */
  notice(note: () => void): void {
    if (this.#unnoticed === undefined || this.#isPaused) note();
    else this.#unnoticed.push(note);
  }

  run(job: () => void): void {
    if (this.#hasEnded) return;
    if (!this.#isPaused && this.#waiting.length === 0 && this.#queue.nowUs >= this.#busyUntilUs) return this.#do(job);
    this.#waiting.push(job);
    return this.#wake();
  }

  after(delayUs: number, job: () => void): void {
    const touching = (): void => {
      this.#onJob();
      job();
    };
    this.#queue.after(delayUs, () => this.run(touching));
  }

  /**
   * Like `everyTick`: a timer that is late runs its job once, after all that has arrived meanwhile. The job is told how
   * late it was. The returned function ends it.
   */
  every(firstUs: number, periodUs: () => number, job: (lateUs: number) => void): () => void {
    let isOver = false;
    const arm = (delayUs: number): void => {
      const dueUs = this.#queue.nowUs + delayUs;
      const fire = (): void => {
        if (isOver) return;
        const lateUs = this.#queue.nowUs - dueUs;
        arm(periodUs());
        if (this.#waiting.length === 0) return job(lateUs);
        this.#unnoticed ??= [];
        return void this.#waiting.push(() => {
          if (!isOver) job(lateUs);
          for (const note of this.#unnoticed ?? []) note();
          this.#unnoticed = undefined;
        });
      };
      this.#queue.after(delayUs, () => isOver || this.run(fire));
    };
    arm(firstUs);
    return () => void (isOver = true);
  }

  /** Keeps the process busy for this much longer. */
  spend(us: number): void {
    if (us > 0) this.#busyUntilUs = Math.max(this.#busyUntilUs, this.#queue.nowUs) + us;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#wake();
  }

  end(): void {
    this.#hasEnded = true;
    this.#isPaused = false;
    this.#waiting = [];
  }

  #do(job: () => void): void {
    this.spend(this.#jobUs);
    job();
  }

  /** Each waiting job is an event of its own, so that the invariants are checked after it. */
  #wake(): void {
    if (this.#isWaking || this.#isPaused || this.#waiting.length === 0) return;
    this.#isWaking = true;
    this.#queue.after(Math.max(0, Math.ceil(this.#busyUntilUs - this.#queue.nowUs)), () => {
      this.#isWaking = false;
      const job = this.#isPaused ? undefined : this.#waiting.shift();
      if (job !== undefined) this.#do(job);
      this.#wake();
    });
  }
}
