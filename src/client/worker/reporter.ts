import { type Backoff, retryPauseMs } from '../../core/backoff.ts';
import { QuorateError } from '../../core/errors.ts';
import { asUnknown, isTemporary } from '../../core/retry.ts';
import { failedWith, isOfEarlierRelease, messageOf } from '../answers.ts';
import type { QuorateClient } from '../client.ts';
import { pause } from '../timers.ts';
import { type Attempt, type AttemptReport, isOutcome } from './attempt.ts';
import { Condition } from './condition.ts';
import { renewalTimeoutMs } from './lease.ts';
import { bytesOfOutcome } from './outcome.ts';
import { commandBytes, type SendWindow, sendWindowOf } from './send-window.ts';
import { cellOfTask, leaveSilentNode } from './silent-node.ts';

const retries: Backoff = { firstMs: 250, maxMs: 2000 };
/** How long a report may fail at nodes that are reachable and have room, unless the task's lease is longer. */
const minPatienceMs = 60_000;
/** How long a report waits at least for the last output before it. */
const minOutputMs = 1000;

/**
 * The only owner of a worker's uploads: the report that ends each attempt, and the output of running handlers.
 *
 * Renewals share the link with them, so uploads take turns in the client's `SendWindow`. No handler begins while that
 * has more to send than a drain could wait for. A report carries its task's fence, and so is repeated whatever has
 * become of the lease: until the cluster accepts or refuses it, or until it has failed for `minPatienceMs`.
 */
export class Reporter {
  readonly #client: QuorateClient;
  readonly #ttlMs: number;
  readonly #window: SendWindow;
  /** Attempts whose report waits for its turn, or for their last output. */
  readonly #unsent = new Set<Attempt>();
  readonly #whenSent: Condition;
  /** Attempts for whose result the cluster had no room. */
  readonly #refused = new Set<Attempt>();
  /** Moving average of the bytes of an outcome, with the last output. */
  #usualBytes: number | undefined;

  constructor(client: QuorateClient, ttlMs: number) {
    this.#client = client;
    this.#ttlMs = ttlMs;
    this.#window = sendWindowOf(client);
    this.#whenSent = new Condition(client.surroundings);
  }

  /** Number of results that wait until the cluster has room. */
  get refused(): number {
    return this.#refused.size;
  }

  /** Number of further reports of the usual size for which the link has room. */
  get room(): number {
    return this.#window.backlog.freeBytes / (commandBytes + (this.#usualBytes ?? 0));
  }

  /** Reserves room on the link for a handler's report. Undefined if there is some; otherwise resolves in its turn. */
  admit(attempt: Attempt): Promise<void> | undefined {
    return this.#window.backlog.enter(attempt, () => Math.round(this.#usualBytes ?? 0));
  }

  /** Whether the attempt waits in `admit`. */
  holdsBack(attempt: Attempt): boolean {
    return this.#window.backlog.isWaiting(attempt);
  }

  /** Ends the reservation of a handler that takes long. */
  tick(attempt: Attempt, nowMs: number): void {
    const { phase } = attempt;
    if (phase.is === 'running' || phase.is === 'stopping') this.#window.onRunning(attempt, nowMs - phase.sinceMs);
  }

  /** Resolves when the cluster has accepted the report, or the worker has ended. @throws QuorateError otherwise. */
  async report(attempt: Attempt, report: AttemptReport): Promise<void> {
    const bytes = (isOutcome(report) ? bytesOfOutcome(report) : 0) + attempt.news.untaken;
    if (!isOutcome(report)) {
      this.#window.leave(attempt);
      // Its lease isn't renewed, so it waits for no turn, and loses its last output if the link is busy.
      if (bytes > 0 && this.#window.enter(attempt, () => bytes) === undefined) await this.#sendLastOutput(attempt, minOutputMs);
      return await this.#deliver(attempt, report, bytes);
    }
    this.#usualBytes = (7 * (this.#usualBytes ?? bytes) + bytes) / 8;
    this.#window.backlog.set(attempt, commandBytes + bytes);
    await this.#deliver(attempt, report, bytes);
    this.#window.confirm(attempt);
  }

  /**
   * Sends the output of a running handler in its turn. If handlers write more than the link takes, readers miss some.
   * After a failure, the next call tries again.
   */
  async sendOutput(attempt: Attempt): Promise<void> {
    const { task, news } = attempt;
    // Once the handler has ended, its report brings the rest.
    const pendingBytes = (): number => (attempt.phase.is === 'reporting' || attempt.phase.is === 'done' ? 0 : news.untaken);
    if (pendingBytes() === 0 || this.#window.has(news)) return;
    await this.#window.enter(news, pendingBytes);
    if (pendingBytes() > 0 && !this.#isCellSilent(attempt)) {
      const { progress, note, output, onTaken } = news.tell();
      const [sent] = await Promise.allSettled([this.#client.tasks.heartbeat(task.taskId, task.fence, progress, { note, output })]);
      if (sent.status === 'fulfilled') {
        onTaken();
        this.#window.confirm(news);
      }
    }
    this.#window.leave(news);
  }

  /** Resolves when no report waits to be handed to the client. */
  async allSent(): Promise<void> {
    while (this.#unsent.size > 0) await this.#whenSent.wait();
  }

  /** Takes the uploads for a cell that doesn't answer out of the way of the other cells. */
  setAside(attempt: Attempt): void {
    this.#window.leave(attempt);
    this.#window.leave(attempt.news);
    this.#markSent(attempt);
  }

  forget(attempt: Attempt): void {
    this.#window.leave(attempt);
    this.#refused.delete(attempt);
  }

  /** Repeats the report until the cluster accepts or refuses it, or the patience is used up. */
  async #deliver(attempt: Attempt, report: AttemptReport, bytes: number): Promise<void> {
    const { surroundings, closed } = this.#client;
    const patienceMs = Math.max(minPatienceMs, attempt.task.leaseMs);
    let failingSinceMs: number | undefined;
    let mayHaveArrived = false;
    for (let failures = 1; ; failures++) {
      if (isOutcome(report) && !this.#takeTurn(attempt, bytes)) await this.#prepare(attempt, bytes);
      if (this.#isOver(attempt)) return;
      try {
        await this.#send(attempt, report);
        return;
      } catch (error) {
        if (this.#isOver(attempt)) return;
        const substitute = substituteFor(report, error);
        if (substitute !== undefined) return await this.#deliver(attempt, substitute, bytes);
        // The cluster accepts the repeat of a result that it has. It refuses that of any other report.
        if (report.is === 'result' && !isTemporary(error)) throw error;
        if (failingSinceMs === undefined || failedWith(error, 'overloaded', 'unavailable')) failingSinceMs = surroundings.now();
        if (!isTemporary(error) || surroundings.now() >= failingSinceMs + patienceMs) throw mayHaveArrived ? asUnknown(error) : error;
        mayHaveArrived ||= error instanceof QuorateError && !error.isDefinite;
        if (report.is === 'result' && failedWith(error, 'overloaded')) this.#onRefused(attempt);
        leaveSilentNode(this.#client, error, cellOfTask(this.#client, attempt.task));
      }
      await pause(surroundings, retryPauseMs(retries, failures), closed);
    }
  }

  /** Takes a place in the window. True in the usual case, in which the report has nothing to wait for. */
  #takeTurn(attempt: Attempt, bytes: number): boolean {
    return !this.#isCellSilent(attempt) && this.#window.enter(attempt, () => bytes) === undefined && attempt.news.untaken === 0;
  }

  /** Waits for the task's cell and for a turn, and sends the last output. */
  async #prepare(attempt: Attempt, bytes: number): Promise<void> {
    const { surroundings, closed } = this.#client;
    this.#unsent.add(attempt);
    while (!this.#isOver(attempt)) {
      const wait = this.#isCellSilent(attempt) ? pause(surroundings, retries.firstMs, closed) : this.#window.enter(attempt, () => bytes);
      if (wait === undefined) break;
      await wait;
    }
    // As long as for a renewal: if the stream moves to another node, it repeats only the calls that still wait.
    await this.#sendLastOutput(attempt, Math.max(minOutputMs, renewalTimeoutMs(attempt.task.leaseMs, this.#ttlMs)));
    this.#markSent(attempt);
  }

  /** The report ends the fence under which output has to be sent. So the rest goes first, with one try. */
  async #sendLastOutput(attempt: Attempt, timeoutMs: number): Promise<void> {
    const { task, news } = attempt;
    const { progress, note, output, onTaken } = news.tell();
    if (output === undefined || this.#isOver(attempt)) return;
    onTaken();
    await this.#client.tasks.heartbeat(task.taskId, task.fence, progress, { note, output, timeoutMs }).catch(() => {});
  }

  #send({ task: { taskId, fence }, news: { usage } }: Attempt, report: AttemptReport): Promise<unknown> {
    const { tasks } = this.#client;
    switch (report.is) {
      case 'result':
        return tasks.complete(taskId, fence, report.result, { usage });
      case 'failure':
        return tasks.fail(taskId, fence, report.error, report.isRetryable, { usage, stack: report.stack });
      case 'unavailable':
        return tasks.release(taskId, fence, { usage, rest: report.rest });
      case 'untouched':
        return tasks.release(taskId, fence, { begun: false });
      case 'released':
        return tasks.release(taskId, fence, { usage });
      case 'cancelled':
        return tasks.fail(taskId, fence, 'cancelled', false, { usage });
    }
  }

  /** The result yields its turn, because the tasks of another worker of this client may make room for it. */
  #onRefused(attempt: Attempt): void {
    this.#refused.add(attempt);
    this.#window.leave(attempt);
  }

  #markSent(attempt: Attempt): void {
    if (this.#unsent.delete(attempt)) this.#whenSent.notify();
  }

  #isCellSilent({ task }: Attempt): boolean {
    return this.#client.isCutOffFrom(task.taskId);
  }

  #isOver({ phase }: Attempt): boolean {
    return phase.is === 'done' || this.#client.closed.aborted;
  }
}

/** The failure to report in place of an outcome that would be rejected every time. */
function substituteFor(report: AttemptReport, error: unknown): AttemptReport | undefined {
  if (report.is === 'unavailable' && isOfEarlierRelease(error)) return { is: 'failure', error: report.error, isRetryable: true };
  if (report.is === 'result' && (!(error instanceof QuorateError) || failedWith(error, 'too_large', 'invalid_argument')))
    return { is: 'failure', error: `the result was rejected: ${messageOf(error)}`, isRetryable: false };
  return undefined;
}
