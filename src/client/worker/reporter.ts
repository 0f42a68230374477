import { type Backoff, retryPauseMs } from '../../core/backoff.ts';
import { QuorateError } from '../../core/errors.ts';
import { asUnknown, isTemporary } from '../../core/retry.ts';
import { failedWith, reasonIn } from '../answers.ts';
import type { QuorateClient } from '../client.ts';
import { afterSending, pause } from '../timers.ts';
import { type Attempt, type AttemptReport, isOutcome } from './attempt.ts';
import { Condition } from './condition.ts';
import { gathered } from './gathered.ts';
import { renewalTimeoutMs } from './lease.ts';
import { bytesOfOutcome } from './outcome.ts';
import { commandBytes, newUpload, type SendWindow, sendWindowOf, type Upload } from './send-window.ts';
import { cellOfTask, leaveSilentNode } from './silent-node.ts';

const retries: Backoff = { firstMs: 250, maxMs: 2000 };
/** How long a report may fail although the cluster serves and has room, unless the task's lease is longer. */
const minPatienceMs = 60_000;
/** How long a report waits at least for the last output before it. */
const minOutputMs = 1000;
/** The time for which an outcome waits for output that needs many heartbeats. */
const catchUpMs = 10_000;
/** A heartbeat that takes this long shows that the link is slow. The outcome then waits no longer. */
const slowPieceMs = 1000;
/** Least time between two uploads of a handler's output. A worker that crashes loses what it has written since. */
const outputEveryMs = 250;

export interface ReporterParts {
  readonly client: QuorateClient;
  /** The agent's time to live. */
  readonly ttlMs: number;
  /** Called with the attempts whose reports the cluster has accepted together. */
  readonly onAccepted: (attempts: readonly Attempt[]) => void;
  /** Called when the cluster has refused a report, or the retries have run out. */
  readonly onFailed: (attempt: Attempt, report: AttemptReport, error: unknown) => void;
}

/** A report on its way to the cluster. */
interface Sending {
  readonly attempt: Attempt;
  readonly report: AttemptReport;
  /** With its command and the last output. */
  readonly bytes: number;
  /** Until when its output may go first, if one heartbeat can't carry that. */
  readonly catchUpEndsMs?: number | undefined;
  /** Absent in the first try. */
  readonly failures?: { readonly count: number; readonly sinceMs: number; readonly mayHaveArrived: boolean };
}

/**
 * The only owner of a worker's uploads: the report that ends each attempt, and the output of running handlers.
 *
 * Renewals share the link with them, so uploads take turns in the client's `SendWindow`. No handler begins while that
 * has more to send than a drain could wait for. A report carries its task's fence, and so is repeated whatever has
 * become of the lease: until the cluster accepts or refuses it, or until it has failed for `minPatienceMs`.
 */
export class Reporter {
  readonly #parts: ReporterParts;
  readonly #window: SendWindow;
  readonly #onAccepted: (attempt: Attempt) => void;
  /** The output of running handlers that is on its way, or waits for its turn. */
  readonly #outputs = new Map<Attempt, Upload>();
  /** When the last upload of each attempt's output ended. */
  readonly #outputSentMs = new WeakMap<Attempt, number>();
  /** Attempts whose report waits for its turn, or for their last output. */
  readonly #unsent = new Set<Attempt>();
  readonly #whenSent: Condition;
  /** Attempts for whose result the cluster had no room. */
  readonly #refused = new Set<Attempt>();
  /** Moving average of the bytes of an outcome, with the last output. */
  #usualBytes: number | undefined;

  constructor(parts: ReporterParts) {
    this.#parts = parts;
    this.#window = sendWindowOf(parts.client);
    this.#whenSent = new Condition(parts.client.surroundings);
    this.#onAccepted = gathered((attempts) => {
      this.#window.confirm(attempts.map(({ upload }) => upload));
      parts.onAccepted(attempts);
    });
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
    return this.#window.backlog.enter(attempt.upload.inBacklog, () => Math.round(this.#usualBytes ?? 0));
  }

  /** Whether the attempt waits in `admit`. */
  holdsBack(attempt: Attempt): boolean {
    return this.#window.backlog.isWaiting(attempt.upload.inBacklog);
  }

  /** Ends the reservation of a handler that takes long, and sends its new output. */
  tick(attempt: Attempt, nowMs: number): void {
    const { phase } = attempt;
    if (phase.is === 'running' || phase.is === 'pausing' || phase.is === 'stopping')
      this.#window.onRunning(attempt.upload, nowMs - phase.sinceMs);
    if (!attempt.isAtWork || attempt.news.untaken === 0 || attempt.news.waitsForRenewal) return;
    const sentMs = this.#outputSentMs.get(attempt);
    if (sentMs === undefined || nowMs >= sentMs + outputEveryMs) void this.sendOutput(attempt);
  }

  /** Sends the report. Unless the attempt ends first, `onAccepted` or `onFailed` follows. */
  report(attempt: Attempt, report: AttemptReport): void {
    const { upload, news } = attempt;
    news.repeatLastWords();
    const textBytes = (isOutcome(report) ? bytesOfOutcome(report) : 0) + news.untaken;
    const catchUpEndsMs = news.isBehind ? this.#nowMs + (isOutcome(report) ? catchUpMs : minOutputMs) : undefined;
    const sending = { attempt, report, bytes: commandBytes + textBytes, catchUpEndsMs };
    if (isOutcome(report)) {
      this.#usualBytes = (7 * (this.#usualBytes ?? textBytes) + textBytes) / 8;
      this.#window.backlog.set(upload.inBacklog, sending.bytes);
      return this.#sendInTurn(sending);
    }
    this.#window.leave(upload);
    if (attempt.isPatient && textBytes > 0) return this.#sendInTurn(sending);
    // Its lease isn't renewed, so it waits for no turn, and loses its last output if the link is busy.
    if (textBytes === 0 || this.#window.enter(upload, () => sending.bytes) !== undefined) return this.#send(sending);
    return void this.#sendAfterOutput(sending, minOutputMs);
  }

  /**
   * Sends the output of a running handler in its turn. If handlers write more than the link takes, readers miss some.
   * After a failure, the next call tries again.
   */
  async sendOutput(attempt: Attempt): Promise<void> {
    const { news } = attempt;
    // Once the handler has ended, its report brings the rest.
    const pendingBytes = (): number => (attempt.phase.is === 'reporting' || attempt.phase.is === 'done' ? 0 : news.untaken);
    if (pendingBytes() === 0 || this.#outputs.has(attempt)) return;
    const upload = newUpload();
    this.#outputs.set(attempt, upload);
    await this.#window.enter(upload, () => commandBytes + pendingBytes());
    const { isBehind } = news;
    const isTaken = pendingBytes() > 0 && !this.#isCellSilent(attempt) && (await this.#sendPiece(attempt)) === 'taken';
    if (isTaken) this.#window.confirm([upload]);
    this.#window.leave(upload);
    this.#outputs.delete(attempt);
    this.#outputSentMs.set(attempt, this.#nowMs);
    if (isTaken && isBehind) void this.sendOutput(attempt);
  }

  /** Resolves when no report waits to be handed to the client. */
  async allSent(): Promise<void> {
    while (this.#unsent.size > 0) await this.#whenSent.wait();
  }

  /** Takes the uploads for a cell that doesn't answer out of the way of the other cells. */
  setAside(attempt: Attempt): void {
    this.#window.leave(attempt.upload);
    const output = this.#outputs.get(attempt);
    if (output !== undefined) this.#window.leave(output);
    this.#markSent(attempt);
  }

  forget(attempt: Attempt): void {
    this.#window.leave(attempt.upload);
    this.#refused.delete(attempt);
    this.#markSent(attempt);
  }

  /** Sends an outcome once its cell answers and the window has room. Usually that is at once. */
  #sendInTurn(sending: Sending): void {
    const { attempt, bytes } = sending;
    if (attempt.phase.is === 'done') return;
    if (this.#isCellSilent(attempt)) return void this.#sendLater(sending, retries.firstMs);
    const wait = this.#window.enter(attempt.upload, () => bytes);
    if (wait === undefined && attempt.news.untaken === 0) return this.#send(sending);
    this.#unsent.add(attempt);
    if (wait !== undefined) return void this.#sendAfterWait(sending, wait);
    // As long as for a renewal: if the stream moves to another node, it repeats only the calls that still wait.
    void this.#sendAfterOutput(sending, Math.max(minOutputMs, renewalTimeoutMs(attempt.task.leaseMs, this.#parts.ttlMs)));
  }

  /** The link is busy. So the receipts and renewals of that moment leave first, in a short message of their own. */
  async #sendAfterWait(sending: Sending, turn: Promise<void>): Promise<void> {
    await turn;
    await afterSending(this.#parts.client.surroundings);
    this.#sendInTurn(sending);
  }

  /** Sends the next piece of the output. */
  async #sendPiece({ task, news }: Attempt, timeoutMs?: number): Promise<'taken' | 'unanswered' | 'refused'> {
    const { progress, note, output, onTaken } = news.tell();
    const { tasks } = this.#parts.client;
    const [sent] = await Promise.allSettled([tasks.heartbeat(task.taskId, task.fence, progress, { note, output, timeoutMs })]);
    if (sent.status === 'rejected') return isTemporary(sent.reason, 'outage') ? 'unanswered' : 'refused';
    onTaken();
    return 'taken';
  }

  /** The report ends the fence under which output has to be sent. So the rest goes first, and its end gets one try. */
  async #sendAfterOutput(sending: Sending, timeoutMs: number): Promise<void> {
    const { attempt, catchUpEndsMs = 0 } = sending;
    if (attempt.isPatient) return await this.#sendAfterWholeOutput(sending);
    while (attempt.news.isBehind && this.#nowMs < catchUpEndsMs) {
      const sentMs = this.#nowMs;
      if ((await this.#sendPiece(attempt, timeoutMs)) !== 'taken' || this.#nowMs > sentMs + slowPieceMs) break;
    }
    attempt.news.skipAhead();
    await this.#sendPiece(attempt, timeoutMs);
    if (!this.#isOver(sending.attempt)) this.#send(sending);
  }

  /** A patient worker may have the output of a long outage. So only the time in which pieces arrive counts. */
  async #sendAfterWholeOutput(sending: Sending): Promise<void> {
    const { attempt } = sending;
    const { surroundings, closed } = this.#parts.client;
    for (let sendingMs = 0; attempt.news.untaken > 0 && !this.#isOver(attempt);) {
      if (sendingMs >= catchUpMs) attempt.news.skipAhead();
      const sentMs = this.#nowMs;
      const outcome = await this.#sendPiece(attempt);
      if (outcome === 'refused' || (outcome === 'taken' && sendingMs >= catchUpMs)) break;
      // One answer may have waited for the end of the outage.
      if (outcome === 'taken') sendingMs += Math.min(this.#nowMs - sentMs, 2 * slowPieceMs);
      else await pause(surroundings, retries.firstMs, closed);
    }
    if (!this.#isOver(attempt)) this.#send(sending);
  }

  #send(sending: Sending): void {
    const { attempt, report } = sending;
    this.#markSent(attempt);
    this.#call(attempt, report).then(
      () => this.#onAccepted(attempt),
      (error: unknown) => this.#onError(sending, error),
    );
  }

  /** Repeats the report, unless the cluster has refused it or the patience is used up. */
  #onError({ attempt, report, bytes, failures }: Sending, error: unknown): void {
    const { client, onFailed } = this.#parts;
    if (this.#isOver(attempt)) return;
    const substitute = substituteFor(report, error);
    if (substitute !== undefined) return this.#sendInTurn({ attempt, report: substitute, bytes });
    // The cluster accepts the repeat of a result that it has. It refuses that of any other report.
    if (report.is === 'result' && !isTemporary(error)) return onFailed(attempt, report, error);
    const nowMs = client.surroundings.now();
    const sinceMs = failures === undefined || isTemporary(error, 'overload') ? nowMs : failures.sinceMs;
    if (!isTemporary(error) || nowMs >= sinceMs + Math.max(minPatienceMs, attempt.task.leaseMs))
      return onFailed(attempt, report, failures?.mayHaveArrived === true ? asUnknown(error) : error);
    if (report.is === 'result' && failedWith(error, 'overloaded')) this.#onRefused(attempt);
    leaveSilentNode(client, error, cellOfTask(client, attempt.task));
    const count = (failures?.count ?? 0) + 1;
    const mayHaveArrived = failures?.mayHaveArrived === true || (error instanceof QuorateError && !error.isDefinite);
    void this.#sendLater({ attempt, report, bytes, failures: { count, sinceMs, mayHaveArrived } }, retryPauseMs(retries, count));
  }

  async #sendLater(sending: Sending, pauseMs: number): Promise<void> {
    const { surroundings, closed } = this.#parts.client;
    await pause(surroundings, pauseMs, closed);
    if (this.#isOver(sending.attempt)) return;
    if (isOutcome(sending.report)) this.#sendInTurn(sending);
    else this.#send(sending);
  }

  #call({ task, news: { usage, model } }: Attempt, report: AttemptReport): Promise<unknown> {
    const { taskId, fence } = task;
    const { tasks, steps } = this.#parts.client;
    switch (report.is) {
      case 'wait':
        return steps.suspend(task, report.suspension, usage);
      case 'result':
        return tasks.complete(taskId, fence, report.result, { usage, model, serialized: report });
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
    this.#window.leave(attempt.upload);
  }

  get #nowMs(): number {
    return this.#parts.client.surroundings.now();
  }

  #markSent(attempt: Attempt): void {
    if (this.#unsent.delete(attempt)) this.#whenSent.notify();
  }

  #isCellSilent({ task }: Attempt): boolean {
    return this.#parts.client.isCutOffFrom(task.taskId);
  }

  #isOver({ phase }: Attempt): boolean {
    return phase.is === 'done' || this.#parts.client.closed.aborted;
  }
}

/** The failure to report in place of an outcome that would be rejected every time. */
function substituteFor(report: AttemptReport, error: unknown): AttemptReport | undefined {
  if (report.is === 'wait' && failedWith(error, 'too_large', 'invalid_argument', 'step_conflict'))
    return { is: 'failure', error: `step ${report.name} can't be saved: ${reasonIn(error)}`, isRetryable: false };
  if (report.is === 'result' && (!(error instanceof QuorateError) || failedWith(error, 'too_large', 'invalid_argument')))
    return { is: 'failure', error: `the result was rejected: ${reasonIn(error)}`, isRetryable: false };
  return undefined;
}
