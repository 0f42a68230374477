/** More than Raft has in flight to one peer. Frames beyond it are lost, as at a router with a full queue. */
const maxBytes = 32 * 1024 * 1024;
/** Counted for each event, so that their number has a limit too. */
const eventBytes = 64;

/** Holds back the events of one link for a while, as a long way would. They keep their order. */
export class DelayLine {
  readonly #waiting: { dueMs: number; readonly bytes: number; readonly job: () => void }[] = [];
  #bytes = 0;
  #timer: NodeJS.Timeout | undefined;

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  get isFull(): boolean {
    return this.#bytes >= maxBytes;
  }

  /** Runs the job after `ms`, and after all earlier ones. */
  add(ms: number, bytes: number, job: () => void): void {
    this.#waiting.push({ dueMs: performance.now() + ms, bytes: bytes + eventBytes, job });
    this.#bytes += bytes + eventBytes;
    this.#timer ??= setTimeout(() => this.#run(), ms);
  }

  /** Lets no job wait for more than `ms` from now. */
  hasten(ms: number): void {
    if (this.#timer === undefined) return;
    const latestMs = performance.now() + ms;
    for (const each of this.#waiting) each.dueMs = Math.min(each.dueMs, latestMs);
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#run(), 0);
  }

  /** Drops the jobs that wait. */
  clear(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#waiting.length = 0;
    this.#bytes = 0;
  }

  #run(): void {
    const nowMs = performance.now();
    for (let next = this.#waiting[0]; next !== undefined && next.dueMs <= nowMs; next = this.#waiting[0]) {
      this.#waiting.shift();
      this.#bytes -= next.bytes;
      next.job();
    }
    const [first] = this.#waiting;
    this.#timer = first && setTimeout(() => this.#run(), Math.max(1, first.dueMs - performance.now()));
  }
}
