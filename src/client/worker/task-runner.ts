import { failure, QuorateError } from '../../core/errors.ts';
import { isTemporary } from '../../core/retry.ts';
import { TransientMap } from '../../core/transient-map.ts';
import { maxAhead } from '../../state/bounds.ts';
import { isOfEarlierRelease, messageOf } from '../answers.ts';
import type { QuorateClient } from '../client.ts';
import type { TaskHandler } from './handler.ts';
import {
  taskContext,
  copyOf,
  extend,
  type Held,
  newlyHeld,
  renewalMs,
  reportError,
  withinTimeout,
  withOmittedResults,
  workerTask,
} from './held-task.ts';
import { LeavingResults } from './leaving-results.ts';
import { type HandlerOutcome as Outcome, outcomeOfThrown } from './outcome.ts';
import { repeatReport, waitForCell } from './repeat-report.ts';
import { sendOutput } from './send-output.ts';
import { commandBytes, type SendWindow, sendWindowOf } from './send-window.ts';
import type { Surroundings } from '../surroundings.ts';
import { afterSending, pause } from '../timers.ts';
import type { AgentReport, ClaimedTask } from '../types.ts';

export interface TaskRunnerParts {
  readonly client: QuorateClient;
  readonly concurrency: number;
  /** The agent's time to live. */
  readonly ttlMs: number;
  /** The handler for tasks of this type. */
  readonly handlerOf: (type: string) => TaskHandler | undefined;
  /** True once no further handler may begin. */
  readonly isLeaving: () => boolean;
  /** Called when a task has ended, a handler is free, or the last task that waited has begun. */
  readonly onChange: () => void;
  /** Called when handlers take longer than before: the open claim asks for more tasks than they will begin soon. */
  readonly onBehind: () => void;
  /** A call has failed, perhaps because the node is silent. */
  readonly onTrouble: (error: unknown, task: string) => void;
  readonly onError: (error: unknown) => void;
}

/** The worker holds as many tasks ahead as its handlers will begin within this time. */
const aheadMs = 50;
/** A task that has waited for a handler for so long goes back to the cluster: another worker may be free. */
const maxWaitMs = 200;
/** Failures in a row after which tasks ahead go back. The agent's breaker opens only once the log has them. */
const maxFailures = 3;
/** How often to check waiting tasks, and the leases of running ones. */
const watchMs = 50;
/** How long the release of a task may take whose handler still runs. */
const releaseMs = 1000;
/** How long a handler may go on after its signal has aborted, before `onError` learns of it. */
const patienceMs = 10_000;
const retryMs = 250;
/** Longest time for which new progress or output waits for a renewal of the lease, which carries it. */
const progressMs = 1000;

const reasons = {
  lost: 'the lease is lost',
  cancelled: 'the task was cancelled',
  released: 'the worker stops, is drained or is cut off',
} as const;

/**
 * The tasks that a worker holds. It runs the handlers, renews the leases and reports the results. Quick tasks come
 * ahead of need: the next handler begins while the last result is on its way. A task that no handler begins soon goes
 * back without an attempt.
 *
 * No handler begins before the log says that the task has arrived here: until then, its node may give it to another
 * agent. Each lease is counted from when the last renewal was *sent*, less a tenth, so the handler stops before its
 * lease ends in the cluster. The time to live, after which the cluster takes all tasks, is counted less a fifth. A
 * result carries the task's fence, so it can safely be repeated until the cluster answers.
 */
export class TaskRunner {
  readonly #parts: TaskRunnerParts;
  readonly #surroundings: Surroundings;
  readonly #window: SendWindow;
  readonly #results: LeavingResults;
  /** By fence: the same task may be assigned to this worker again while the old attempt is still ending. */
  readonly #held = new TransientMap<number | string, Held>();
  /** Those without a handler, in order of arrival. */
  readonly #waiting = new Set<Held>();
  /** Those in the hands of a handler. */
  readonly #busy = new Set<Held>();
  /** Moving average of the time for which a task occupies a handler. */
  #handlerMs = Infinity;
  /** Moving average of the handlers' successes. */
  #successRate = 1;
  #failures = 0;
  /** Limit of the tasks ahead: the successes since the handlers last kept failing. */
  #credit = maxAhead;
  /** Moving average of the bytes of a result or error, with the last output. */
  #reportBytes: number | undefined;
  /** When `#watch` is due; Infinity while it has nothing to check. */
  #watchDueMs = Infinity;
  /** True from a `#watch` that came late until its renewals have left. */
  #hasLateRenewals = false;
  /** A handler has begun since then. Otherwise no task pauses: other code may make each `#watch` late. */
  #hasCalled = false;

  constructor(parts: TaskRunnerParts) {
    this.#parts = parts;
    this.#surroundings = parts.client.surroundings;
    this.#window = sendWindowOf(parts.client);
    this.#results = new LeavingResults(this.#surroundings, this.#window);
  }

  /** Number of tasks that it holds. */
  get size(): number {
    return this.#held.size;
  }

  get busy(): number {
    return this.#busy.size;
  }

  get haveAllBegun(): boolean {
    return this.#waiting.size === 0 && [...this.#busy].every(({ isBegun }) => isBegun);
  }

  /** The handlers' figures. Rounded, because a report that differs from the last one costs the cluster more. */
  get measured(): Pick<AgentReport, 'latencyMs' | 'successRate'> {
    if (this.#handlerMs === Infinity) return {};
    return { latencyMs: Number(Math.max(1, this.#handlerMs).toPrecision(2)), successRate: Math.round(100 * this.#successRate) / 100 };
  }

  /** Number of tasks to claim: for the free handlers, and for those that will be free soon. */
  get room(): number {
    const { concurrency } = this.#parts;
    const nowMs = this.#surroundings.now();
    let stuck = 0;
    for (const held of this.#busy) {
      if (!held.isBegun && this.#window.backlog.isWaiting(held)) return 0;
      if (nowMs - held.sinceMs > aheadMs) stuck++;
    }
    // Slow handlers that have just begun are not free soon. A task would be returned each time, and be dead in the end.
    const soonFree = this.#handlerMs > maxWaitMs ? 0 : ((concurrency - stuck) * aheadMs) / Math.max(this.#handlerMs, 0.01);
    const ahead = Math.floor(Math.min(this.#credit, soonFree, this.#window.backlog.freeBytes / (commandBytes + (this.#reportBytes ?? 0))));
    const { size: refused } = this.#results.refused;
    return concurrency + (refused > 0 ? -refused : ahead) - this.#busy.size - this.#waiting.size;
  }

  take(tasks: readonly ClaimedTask[]): void {
    const taken = tasks.filter((task) => !this.#held.has(this.#keyOf(task))).map((task) => newlyHeld(task, this.#surroundings.now()));
    if (taken.length === 0) return;
    for (const held of taken) {
      this.#held.set(this.#keyOf(held.task), held);
      this.#waiting.add(held);
    }
    void this.#receive(taken);
    this.#watch();
  }

  /** Returns the tasks that have waited for a handler for so long to the queue, without an attempt. */
  giveBack(waitedMs = 0): void {
    const beforeMs = this.#surroundings.now() - waitedMs;
    for (const held of this.#waiting)
      if (waitedMs === 0 || (held.begin !== undefined && held.sinceMs <= beforeMs)) this.#giveUp(held, 'released');
    if (waitedMs === 0) for (const held of this.#busy) if (this.#window.backlog.isWaiting(held)) this.#giveUp(held, 'released');
  }

  /**
   * Renews the leases of these tasks now, because some attempt of them was cancelled. The renewal says whether it is
   * this one. Otherwise a handler would learn of it after a third of the lease, which may be hours long. Those that
   * wait for a handler are returned: that ends a cancelled attempt, and costs another one nothing.
   */
  check(tasks: readonly string[]): void {
    if (tasks.length === 0) return;
    const cancelled = new Set(tasks);
    for (const held of this.#held.values()) {
      if (!cancelled.has(held.task.taskId)) continue;
      if (this.#waiting.has(held)) this.#giveUp(held, 'released');
      else if (held.renewMs < Infinity) held.renewMs = 0;
    }
  }

  /** Stops all handlers, or those of some tasks. */
  giveUpAll(why: 'lost' | 'released', isOf: (task: string) => boolean = () => true): void {
    for (const held of this.#held.values()) {
      if (!isOf(held.task.taskId)) continue;
      if (why === 'lost') this.#lose(held);
      else this.#giveUp(held, why);
    }
  }

  /** Reports handlers that ignore their signal: each takes up a slot until it ends. Their cancelled tasks end now. */
  reportStuck(): void {
    const nowMs = this.#surroundings.now();
    for (const held of this.#busy) {
      if (nowMs < held.stuckMs) continue;
      held.stuckMs = Infinity;
      const why = `still runs ${patienceMs / 1000} s after its signal aborted, and takes up 1 of ${this.#parts.concurrency} slots`;
      this.#parts.onError(new Error(`the handler of task ${held.task.taskId} ${why}`, { cause: held.abort.signal.reason }));
      if (held.givenUp !== 'cancelled') continue;
      // Otherwise the task would end only with its lease, which may be hours long. If this fails, it has ended already.
      void Promise.allSettled([this.#report(held, nothing)]).then(() => this.#window.leave(held));
      // The handler has nothing left to report.
      held.givenUp = 'lost';
    }
  }

  /**
   * Releases the tasks whose handlers are slow to stop, if their leases end by `untilMs`. They would lose an attempt at
   * the end of the lease, or when the agent leaves. Only then is a cancelled task released, which ends it.
   */
  async releaseStuck(untilMs = Infinity): Promise<void> {
    const stuck = [...this.#busy].filter(({ givenUp, leaseEndsMs }) =>
      givenUp === 'cancelled' ? untilMs === Infinity : givenUp === 'released' && leaseEndsMs <= untilMs,
    );
    for (const held of stuck) held.givenUp = 'lost';
    const { tasks } = this.#parts.client;
    await Promise.allSettled(stuck.map(({ task, usage }) => tasks.release(task.taskId, task.fence, { usage, timeoutMs: releaseMs })));
  }

  /** Reports the results that the cluster has not confirmed, because the program may end now. */
  reportUnconfirmed(): void {
    const error = new QuorateError(failure('outcome_unknown', 'no node confirmed it before the drain ended; the task may run again'));
    for (const held of this.#held.values()) {
      if (held.isUnconfirmed) this.#parts.onError(reportError(held, error));
      held.isUnconfirmed = false;
    }
  }

  /** Each cell counts its own fences. */
  #keyOf({ fence, taskId }: ClaimedTask): number | string {
    return this.#parts.client.home === undefined ? fence : `${fence} ${taskId}`;
  }

  /** Tells the cluster that the tasks have arrived. That renews their leases. */
  async #receive(taken: readonly Held[]): Promise<void> {
    const sentMs = this.#surroundings.now();
    const timeoutMs = this.#thirdOf(Math.min(...taken.map(({ task }) => task.leaseMs)));
    const isReceived = await this.#parts.client.tasks
      .receive(
        taken.map(({ task }) => task),
        { timeoutMs },
      )
      .then(
        () => true,
        () => false,
      );
    for (const held of taken) {
      // The first renewal begins the attempt, so that has to wait for a handler (`#occupy`).
      if (isReceived) extend(held, sentMs, held.task.leaseMs, this.#parts.ttlMs);
      // Some tasks have to begin in the log first, so that a crash counts (`mustBegin`).
      held.renewsFirst = !isReceived || held.task.mustBegin !== false;
      void this.#hold(held, sentMs + renewalMs(held.task.leaseMs, this.#parts.ttlMs));
    }
  }

  async #hold(held: Held, beginByMs: number): Promise<void> {
    const outcome = await this.#handle(held, beginByMs);
    held.isUnconfirmed = outcome !== nothing && held.givenUp === undefined;
    try {
      await this.#report(held, outcome, held.renewsFirst && !held.isBegun);
      if (held.isUnconfirmed) this.#window.confirm(held);
    } catch (error) {
      // If no handler has begun, nothing is lost: the cluster has taken the task back, or will.
      if (outcome !== nothing) this.#parts.onError(reportError(held, error));
    } finally {
      this.#window.leave(held);
      this.#results.refused.delete(held);
      this.#held.delete(this.#keyOf(held.task));
      this.#parts.onChange();
    }
  }

  /** `beginByMs`: until then, the hand-over leaves the handler as much time as a renewal would. */
  async #handle(held: Held, beginByMs: number): Promise<Outcome> {
    if (held.givenUp === undefined) {
      held.sinceMs = this.#surroundings.now();
      if (this.#busy.size < this.#parts.concurrency) this.#occupy(held);
      else await new Promise<void>((resolve) => (held.begin = resolve));
    }
    const turn = held.givenUp === undefined ? this.#window.backlog.enter(held, () => Math.round(this.#reportBytes ?? 0)) : undefined;
    if (turn !== undefined) {
      // It keeps its handler. If it went back each time, it could be dead without having begun.
      held.renewMs = beginByMs;
      await turn;
      held.renewsFirst ||= this.#surroundings.now() >= beginByMs;
      this.#occupy(held);
    }
    // After each wait all is checked again, because another handler may have blocked the process meanwhile.
    for (let isRenewed = false; held.givenUp === undefined; ) {
      const nowMs = this.#surroundings.now();
      held.renewsFirst ||= nowMs > beginByMs;
      // Handlers that only compute would follow each other without a pause: no result, heartbeat or task would leave.
      if (this.#hasCalled && (nowMs > this.#watchDueMs + watchMs || this.#hasLateRenewals)) await pause(this.#surroundings, 1);
      else if (held.renewsFirst && !isRenewed) {
        // This begins the attempt. Not earlier: a task that waits for a handler may still go to another worker.
        isRenewed = await this.#renew(held);
        if (!isRenewed) await pause(this.#surroundings, retryMs, held.abort.signal);
      } else if (this.#results.mustLeaveBefore(held)) {
        // This handler may block for longer than the leases of those before it, whose results have yet to leave.
        await this.#results.letOut(held);
      } else break;
    }
    // Handlers may have blocked this process, or it slept, so that `#watch` came too late.
    this.#expire(held, this.#surroundings.now());
    if (this.#parts.isLeaving()) this.#giveUp(held, 'released');
    const outcome = held.givenUp === undefined ? await this.#call(held) : nothing;
    if (outcome !== nothing && held.givenUp === undefined) this.#count(outcome);
    // Nothing is left to start.
    if (held.renewMs < Infinity) held.renewMs = held.leaseEndsMs - held.task.leaseMs / 2;
    if (this.#busy.delete(held)) this.#beginNext(this.#surroundings.now() - held.sinceMs);
    return outcome;
  }

  #count(outcome: Outcome): void {
    this.#successRate += (Number(outcome.is === 'result') - this.#successRate) / 16;
    if (outcome.is === 'result') [this.#failures, this.#credit] = [0, Math.min(maxAhead, this.#credit + 1)];
    if (outcome.is === 'result' || (outcome.is === 'failure' && (!outcome.isRetryable || ++this.#failures < maxFailures))) return;
    for (const held of this.#waiting) if (held.begin !== undefined) this.#giveUp(held, 'released');
    if (this.#credit > 0) this.#parts.onBehind();
    this.#credit = 0;
  }

  /** A handler is free again, after `tookMs`. */
  #beginNext(tookMs: number): void {
    this.#handlerMs = this.#handlerMs === Infinity ? tookMs : this.#handlerMs + (tookMs - this.#handlerMs) / 8;
    for (const next of this.#waiting) {
      if (next.begin === undefined) continue;
      this.#occupy(next);
      next.begin();
      break;
    }
    this.#parts.onChange();
  }

  /** A handler takes the task. If it isn't done soon, a renewal starts the task in the log. */
  #occupy(held: Held): void {
    this.#waiting.delete(held);
    this.#busy.add(held);
    held.sinceMs = this.#surroundings.now();
    held.renewMs = Math.min(held.renewMs, held.sinceMs + watchMs);
  }

  async #call(held: Held): Promise<Outcome> {
    const { task } = held;
    held.isBegun = true;
    this.#hasCalled = true;
    if (this.#waiting.size === 0) this.#parts.onChange();
    this.#results.lastLeaseMs = task.leaseMs;
    try {
      const handler = this.#parts.handlerOf(task.type);
      if (handler === undefined) throw new Error(`this worker has no handler for tasks of type ${task.type}`);
      const given = workerTask(held);
      const whole = given.after.some(({ omitted }) => omitted)
        ? await withOmittedResults(given, this.#parts.client, held.abort.signal)
        : given;
      const { result, length } = copyOf(await withinTimeout(handler(whole, taskContext(held)), held, this.#surroundings));
      held.untaken = length;
      return { is: 'result', result };
    } catch (thrown) {
      const outcome = outcomeOfThrown(thrown, this.#surroundings);
      held.untaken = Buffer.byteLength(JSON.stringify(outcome));
      return outcome;
    } finally {
      const bytes = held.untaken + held.news.untaken;
      this.#reportBytes = (7 * (this.#reportBytes ?? bytes) + bytes) / 8;
      this.#window.backlog.set(held, commandBytes + bytes);
    }
  }

  /** `isUntouched`: the log may have the task as running, but no handler has begun. So it must cost nothing. */
  async #report(held: Held, outcome: Outcome, isUntouched = false): Promise<void> {
    const { tasks } = this.#parts.client;
    const { taskId, fence } = held.task;
    const [givenUp, usage] = [held.givenUp, isUntouched ? {} : held.usage];
    const tell = (call: () => Promise<unknown>) => repeatReport(this.#parts, call, held);
    const fail = (error: string, isRetryable: boolean, stack?: string) =>
      tell(() => tasks.fail(taskId, fence, error, isRetryable, { usage, stack }));
    if (givenUp === 'lost' && outcome !== nothing) return undefined;
    // The result ends the fence under which the last output has to be sent. It is worth one try, in the result's turn.
    const last = held.news.untaken > 0 ? held.news.tell() : undefined;
    held.untaken += held.news.untaken;
    last?.onTaken();
    const turn = this.#window.enter(held);
    // A task that was stopped doesn't wait for the sake of its output: its lease isn't renewed.
    if (turn !== undefined && givenUp === undefined) await this.#results.waitFor(turn);
    if (this.#parts.client.isCutOffFrom(taskId)) await waitForCell(this.#parts.client, held);
    if (last !== undefined && (turn === undefined || givenUp === undefined)) {
      const { progress, note, output } = last;
      // As long as for a renewal: if the stream moves to another node, it repeats only the calls that still wait.
      const timeoutMs = givenUp === undefined ? Math.max(progressMs, this.#thirdOf(held.task.leaseMs)) : progressMs;
      this.#results.lastOutput = tasks.heartbeat(taskId, fence, progress, { note, output, timeoutMs }).catch(() => {});
      await this.#results.lastOutput;
    }
    // The cluster may still hold a lost task for this worker. If no handler has begun, the attempt must not count.
    if (givenUp === 'lost' || givenUp === 'released') return await tell(() => tasks.release(taskId, fence, { usage, begun: !isUntouched }));
    if (givenUp === 'cancelled') return await fail('cancelled', false);
    if (outcome.is === 'failure') return await fail(outcome.error, outcome.isRetryable, outcome.stack);
    if (outcome.is === 'unavailable')
      return await tell(() => tasks.release(taskId, fence, { usage, rest: outcome.rest })).catch((error: unknown) =>
        isOfEarlierRelease(error) ? fail(outcome.error, true) : Promise.reject(error),
      );
    try {
      const complete = () => tasks.complete(taskId, fence, outcome.result, { usage });
      await repeatReport(this.#parts, () => this.#results.send(held, complete), held, true);
    } catch (error) {
      // The result itself is invalid, so it would be rejected every time.
      if (error instanceof QuorateError && error.code !== 'too_large' && error.code !== 'invalid_argument') throw error;
      await fail(`the result was rejected: ${messageOf(error)}`, false);
    }
  }

  /** Checks the leases and the waiting tasks, as long as there are any. A handler that ignores its signal has none. */
  #watch(): void {
    if (this.#watchDueMs < Infinity) return;
    this.#watchDueMs = this.#surroundings.now() + watchMs;
    this.#surroundings.after(watchMs, () => {
      const nowMs = this.#surroundings.now();
      this.#hasLateRenewals = nowMs > this.#watchDueMs + watchMs;
      if (this.#hasLateRenewals) void afterSending(this.#surroundings).then(() => (this.#hasLateRenewals = this.#hasCalled = false));
      this.#watchDueMs = Infinity;
      for (const held of this.#held.values()) {
        this.#expire(held, nowMs);
        if (this.#parts.client.isCutOffFrom(held.task.taskId)) this.#setAside(held);
        if (held.isBegun && this.#busy.has(held)) this.#window.onRunning(held, nowMs - held.sinceMs);
        if (held.news.isFresh && held.renewMs < Infinity) held.renewMs = Math.min(held.renewMs, nowMs + progressMs);
        if (nowMs >= held.renewMs && this.#isRenewed(held)) void this.#renew(held);
      }
      void this.releaseStuck(nowMs + watchMs);
      const { size } = this.#waiting;
      this.giveBack(maxWaitMs);
      // Each task that came now would be returned. If dozens of workers return it one after the other, it is dead.
      if (this.#waiting.size < size || this.room <= 0) this.#parts.onBehind();
      if ([...this.#held.values()].some((it) => this.#isRenewed(it) || it.givenUp === 'released' || this.#window.has(it))) this.#watch();
    });
  }

  /** A cancelled task stays held while its handler runs. Otherwise its key would go to the next task. */
  #isRenewed(held: Held): boolean {
    return held.givenUp === undefined || (held.givenUp === 'cancelled' && this.#busy.has(held));
  }

  /** Its cell doesn't answer. It must not take up a slot, or the room for results, that the other cells could use. */
  #setAside(held: Held): void {
    if (!held.isBegun) this.#giveUp(held, 'released');
    for (const upload of [held, held.news]) this.#window.leave(upload);
    this.#parts.onChange();
  }

  /** False if the renewal has to be retried. */
  async #renew(held: Held): Promise<boolean> {
    const { task, abort } = held;
    if (held.news.untaken > 0) void sendOutput(this.#parts.client, held);
    const { progress, onTaken, note } = held.news.tell({ hasOutput: false });
    const sentMs = this.#surroundings.now();
    held.renewMs = Infinity;
    try {
      const { leaseMs, cancelRequested } = await this.#parts.client.tasks.heartbeat(task.taskId, task.fence, progress, {
        note,
        signal: held.givenUp === undefined ? abort.signal : undefined,
        usage: held.usage,
        timeoutMs: this.#thirdOf(task.leaseMs),
      });
      onTaken();
      extend(held, sentMs, leaseMs, this.#parts.ttlMs);
      held.renewMs = this.#surroundings.now() + renewalMs(leaseMs, this.#parts.ttlMs);
      if (cancelRequested) this.#giveUp(held, 'cancelled');
    } catch (error) {
      if (!this.#isRenewed(held)) return true;
      if (isTemporary(error)) {
        held.renewMs = this.#surroundings.now() + retryMs;
        this.#parts.onTrouble(error, held.task.taskId);
        return false;
      }
      this.#lose(held);
    }
    return true;
  }

  /** How long to wait for the answer to a renewal. */
  #thirdOf(leaseMs: number): number {
    return Math.ceil(Math.min(leaseMs, this.#parts.ttlMs) / 3);
  }

  #expire(held: Held, nowMs: number): void {
    if (nowMs >= (held.timesOutMs ?? Infinity) && this.#busy.has(held)) this.#giveUp(held, 'lost', 'the attempt timed out');
    // A result that waits for its turn has no handler to stop. Its renewals go on until the cluster refuses one.
    if (nowMs >= held.leaseEndsMs && !this.#window.isWaiting(held)) this.#giveUp(held, 'lost');
    if (nowMs < held.ttlEndsMs || held.givenUp !== undefined || !this.#busy.has(held)) return;
    // Released, because after an outage of the whole cluster the agent isn't down, and the lease may last for hours.
    this.#giveUp(held, 'released');
    const detail = `task ${held.task.taskId} is stopped: no node answered, or this process was blocked, for most of the agent's ttlMs`;
    this.#parts.onError(new QuorateError(failure('unavailable', detail)));
  }

  /** The cluster doesn't hold the task for this worker any more, also if it was cancelled. */
  #lose(held: Held): void {
    if (held.givenUp === 'cancelled') held.givenUp = 'lost';
    this.#giveUp(held, 'lost');
  }

  #giveUp(held: Held, why: keyof typeof reasons, reason: string = reasons[why]): void {
    if (held.givenUp !== undefined) return;
    held.givenUp = why;
    held.stuckMs = this.#surroundings.now() + patienceMs;
    // Not once its handler has ended: a refused renewal may only mean that the cluster already has the result.
    if (this.#busy.has(held) || this.#waiting.has(held)) held.abort.abort(new Error(reason));
    if (this.#busy.has(held)) this.#window.backlog.leave(held);
    this.#waiting.delete(held);
    held.begin?.();
  }
}

const nothing: Outcome = { is: 'result', result: undefined };
