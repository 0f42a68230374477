import { defined } from '../../core/assert.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import type { QuorateClient } from '../client.ts';
import type { AgentReport, ClaimedTask } from '../types.ts';
import {
  type Attempt,
  type AttemptAction,
  type AttemptEvent,
  type AttemptReport,
  isOutcome,
  maxSlotWaitMs,
  type HeldRun,
  stopPatienceMs,
  type StopReason,
} from './attempt.ts';
import { gathered } from './gathered.ts';
import { HandlerCall, type HandlerEnd } from './handler-call.ts';
import { HandlerFigures } from './handler-figures.ts';
import type { TaskHandler } from './handler.ts';
import { Leases } from './leases.ts';
import type { HandlerOutcome } from './outcome.ts';
import { Pacer } from './pacer.ts';
import { Prefetch, prefetchMs } from './prefetch.ts';
import { Reporter } from './reporter.ts';
import { Runs } from './runs.ts';
import { cellOfTask } from './silent-node.ts';

export interface TaskRunnerParts {
  readonly client: QuorateClient;
  readonly concurrency: number;
  /** The agent's time to live. */
  readonly ttlMs: number;
  /** The handler for tasks of this type. */
  readonly handlerOf: (type: string) => TaskHandler | undefined;
  /** True once no further handler may begin. */
  readonly isLeaving: () => boolean;
  /** Called when the worker may have more room, or fewer tasks. */
  readonly onChange: () => void;
  /** Called when the open claims ask for more tasks than handlers will begin soon. */
  readonly onBehind: () => void;
  /** Called when a renewal is about to leave for a crowded node of this cell. */
  readonly onUnhurriedRenewal: (cell: number | undefined) => void;
  readonly onError: (error: unknown) => void;
}

interface Slot {
  readonly sinceMs: number;
  readonly call: HandlerCall;
}

const release: AttemptEvent = { is: 'stop', reason: 'released' };

/** The reasons of a handler's signal. */
const stopMessages: Readonly<Record<StopReason | 'paused', string>> = {
  paused: 'the task waits, or one of its steps has failed',
  cancelled: 'the task was cancelled',
  released: 'the worker stops, is drained or is cut off',
  'cut-off': 'the worker stops, is drained or is cut off',
  lost: 'the lease is lost',
  'timed-out': 'the attempt timed out',
};

/** Whether a handler's signal has aborted because its task was cancelled. */
export const isCancelled = ({ reason }: AbortSignal): boolean => reason instanceof Error && reason.message === stopMessages.cancelled;

/**
 * Drives the attempts of a worker, and owns its slots. It passes each event to its `Attempt`, and each action that
 * comes back to its owner: `Leases`, `Reporter` or the user's handler. To follow a task, read `attempt.ts` first.
 *
 * Tasks arrive together, and quick ones end and are confirmed together. Each such group costs one pass over the slots.
 */
export class TaskRunner {
  readonly #parts: TaskRunnerParts;
  readonly #leases: Leases;
  readonly #reporter: Reporter;
  readonly #figures = new HandlerFigures();
  readonly #prefetch = new Prefetch();
  readonly #pacer: Pacer;
  readonly #runs = new Runs();
  /** The attempts that need a slot, in order of arrival. */
  #line = new Set<Attempt>();
  #slots = new Map<Attempt, Slot>();
  /** Their reports will begin a rest. They count as held, or a claim could overtake them and bring another task. */
  readonly #unavailable = new Set<Attempt>();
  /** The calls that an outage has stopped after the worker's patience. They may outlast their slots. */
  readonly #cutOff = new WeakMap<Attempt, HandlerCall>();
  readonly #onHandlerEnd = gathered<HandlerEnd>((ends) => this.#onHandlersEnded(ends));
  readonly #tell = (attempt: Attempt, event: AttemptEvent): void => {
    this.#countOutcome(attempt, event);
    this.#stepAll([attempt], event);
  };

  constructor(parts: TaskRunnerParts) {
    const { client, ttlMs } = parts;
    this.#parts = parts;
    this.#reporter = new Reporter({
      client,
      ttlMs,
      onAccepted: (attempts) => this.#stepAll(attempts, { is: 'reported' }),
      onFailed: (attempt, report, error) => {
        // An untouched task has lost nothing: the cluster has taken it back, or will.
        if (report.is !== 'untouched') this.#onReportFailed(attempt, error);
        this.#stepAll([attempt], { is: 'reported' });
      },
    });
    this.#leases = new Leases({
      client,
      ttlMs,
      step: (attempt, event) => this.#step(attempt, event),
      onRenewing: (attempt) => {
        if (attempt.news.isUnhurried) parts.onUnhurriedRenewal(cellOfTask(client, attempt.task));
        if (!attempt.news.waitsForRenewal) void this.#reporter.sendOutput(attempt);
      },
    });
    this.#pacer = new Pacer({
      surroundings: client.surroundings,
      onTick: (nowMs, lateMs) => this.#tick(nowMs, lateMs),
      restMs: () => this.#restMs,
      allSent: () => this.#reporter.allSent(),
    });
  }

  /** Number of attempts that are not done. */
  get size(): number {
    return this.#runs.size;
  }

  /** Number of slots that are taken. */
  get busy(): number {
    return this.#slots.size;
  }

  get haveAllBegun(): boolean {
    return this.#line.size === 0 && !this.#slots.keys().some((attempt) => attempt.isBeforeHandler);
  }

  get measured(): Pick<AgentReport, 'latencyMs' | 'successRate'> {
    return this.#figures.measured;
  }

  /** Number of tasks to claim. */
  get room(): number {
    return this.#roomWithin(prefetchMs, this.#line.size);
  }

  /** Takes the answer to a claim. `holdMs`: that of the registration. */
  take(tasks: readonly ClaimedTask[], holdMs?: number): void {
    const attempts = this.#runs.add(tasks, this.#nowMs, holdMs);
    if (attempts.length === 0) return;
    // New tables, because old ones would keep each task until a full garbage collection (see `TransientMap`).
    this.#line = new Set([...this.#line, ...attempts]);
    this.#slots = new Map(this.#slots);
    this.#pacer.start();
    void this.#leases.receive(attempts).then(() => this.#stepAll(attempts, { is: 'receipt-answered' }));
  }

  /**
   * Some attempt of each of these tasks was cancelled, and a renewal says whether it is this one. Those that have not
   * begun go back: that ends a cancelled attempt, and costs another one nothing.
   */
  onCancelled(tasks: ReadonlySet<string>): void {
    for (const attempt of this.#where(({ task }) => tasks.has(task.taskId)))
      if (attempt.isBeforeHandler) this.#step(attempt, release);
      else this.#leases.hasten(attempt);
  }

  /** The cell has forgotten this worker's registration, and given its tasks to others. */
  onForgotten(cell: number | undefined): void {
    const lost = this.#where(({ task }) => cellOfTask(this.#parts.client, task) === cell);
    this.#stepAll(lost, { is: 'stop', reason: 'lost' });
  }

  /** Returns the tasks that no handler has begun. */
  giveBack(): void {
    const untouched = this.#where((attempt) => attempt.isBeforeHandler);
    this.#stepAll(untouched, release);
  }

  /** Stops all handlers. Each task is released when its handler has ended. */
  releaseAll(): void {
    this.#stepAll(this.#runs.attempts(), release);
  }

  /** Releases the tasks whose handlers were stopped and still run. */
  endGrace(): void {
    this.#stepAll(this.#runs.attempts(), { is: 'grace-over' });
  }

  /** Tells `onError` of each outcome that the cluster has not confirmed, because the program may end now. */
  warnOfUnconfirmed(): void {
    const error = new QuorateError(failure('outcome_unknown', 'no node confirmed it before the drain ended; the task may run again'));
    for (const attempt of this.#where(({ phase }) => phase.is === 'reporting' && isOutcome(phase.report)))
      this.#onReportFailed(attempt, error);
  }

  /** Stops all handlers, and sends nothing more. */
  end(): void {
    this.#stepAll(this.#runs.attempts(), { is: 'worker-ended' });
  }

  get #nowMs(): number {
    return this.#parts.client.surroundings.now();
  }

  get #restMs(): number {
    if (this.#line.size > 0 || this.#slots.size === 0) return 0;
    return Math.min(...[...this.#slots.keys()].map((attempt) => this.#leases.restMsOf(attempt)));
  }

  /** Number of further tasks that handlers would begin within this time, if so many are in line before them. */
  #roomWithin(withinMs: number, inLine: number): number {
    const nowMs = this.#nowMs;
    let slow = 0;
    for (const [attempt, { sinceMs }] of this.#slots) {
      if (attempt.isBeforeHandler && this.#reporter.holdsBack(attempt)) return 0;
      if (nowMs - sinceMs > prefetchMs) slow++;
    }
    const { refused, room: linkRoom } = this.#reporter;
    return this.#prefetch.roomWithin(withinMs, {
      concurrency: this.#parts.concurrency,
      held: this.#slots.size + inLine + this.#unavailable.size,
      slow,
      refused,
      linkRoom,
    });
  }

  #where(matches: (attempt: Attempt) => boolean): Attempt[] {
    return this.#runs.attempts().filter(matches);
  }

  #step(attempt: Attempt, event: AttemptEvent, nowMs = this.#nowMs): void {
    for (const action of attempt.step(event, nowMs)) this.#perform(attempt, action, nowMs);
  }

  /** Fills slots only afterwards, so that no handler begins a task that the event is about to stop. */
  #stepAll(attempts: Iterable<Attempt>, event: AttemptEvent): void {
    const nowMs = this.#nowMs;
    for (const attempt of attempts) this.#step(attempt, event, nowMs);
    this.#fillSlots();
  }

  #perform(attempt: Attempt, action: AttemptAction, nowMs: number): void {
    switch (action.is) {
      case 'start':
        return this.#start(attempt, nowMs);
      case 'call-handler':
        return this.#call(attempt);
      case 'abort-handler':
        return this.#abort(attempt, action.reason);
      case 'vacate':
        return this.#vacate(attempt, nowMs);
      case 'report':
        if (action.report.is === 'unavailable') this.#unavailable.add(attempt);
        return this.#report(attempt, action.report);
      case 'warn':
        // A handler that waits for the cluster to save its step is not at fault.
        if (action.of === 'stuck-handler' && this.#slots.get(attempt)?.call.isSaving === true) return undefined;
        return this.#parts.onError(action.of === 'cut-off' ? cutOffError(attempt) : this.#stuckError(attempt));
      case 'forget':
        this.#unavailable.delete(attempt);
        this.#runs.delete(attempt);
        this.#reporter.forget(attempt);
        if (attempt.run.attempts.size === 0) this.#parts.onChange();
    }
  }

  /** A release ends the fence. So the steps that a patient worker has finished during an outage are saved first. */
  #report(attempt: Attempt, report: AttemptReport): void {
    const call = report.is === 'released' ? this.#cutOff.get(attempt) : undefined;
    if (call === undefined) this.#reporter.report(attempt, report);
    else void call.untilSaved().then(() => attempt.phase.is === 'done' || this.#reporter.report(attempt, report));
  }

  #abort(attempt: Attempt, reason: StopReason | 'paused'): void {
    const call = this.#slots.get(attempt)?.call;
    if (call !== undefined && reason === 'cut-off' && attempt.isPatient) this.#cutOff.set(attempt, call);
    call?.abort.abort(new Error(stopMessages[reason]));
  }

  #fillSlots(): void {
    for (const attempt of this.#line) {
      if (this.#slots.size >= this.#parts.concurrency) break;
      if (attempt.phase.is !== 'waiting') continue;
      // The last handler may have blocked the process for longer than a lease.
      const nowMs = this.#nowMs;
      this.#line.delete(attempt);
      this.#slots.set(attempt, { sinceMs: nowMs, call: new HandlerCall(attempt, this.#parts.client, this.#tell, this.#leases) });
      this.#step(attempt, { is: 'slot-taken' }, nowMs);
    }
    this.#parts.onChange();
  }

  /**
   * Begins the handler once its input is whole, the link has room for its report, the event loop needs no break, and
   * the lease is fresh. After each wait all is asked again, because the process may have been blocked meanwhile.
   */
  #start(attempt: Attempt, nowMs: number): void {
    if (this.#parts.isLeaving()) return this.#step(attempt, release);
    const wait =
      this.#callOf(attempt).prepare() ??
      this.#reporter.admit(attempt) ??
      this.#pacer.admit(attempt.task.leaseMs, nowMs) ??
      this.#leases.admit(attempt, nowMs);
    if (wait === undefined) this.#step(attempt, { is: 'ready' }, nowMs);
    else void wait.then(() => this.#resume(attempt));
  }

  #resume(attempt: Attempt): void {
    if (attempt.phase.is === 'starting') this.#start(attempt, this.#nowMs);
    this.#fillSlots();
  }

  #callOf(attempt: Attempt): HandlerCall {
    return defined(this.#slots.get(attempt), 'an attempt that starts has a slot').call;
  }

  #call(attempt: Attempt): void {
    this.#pacer.onBegin(attempt.task.leaseMs);
    this.#callOf(attempt).run(this.#parts.handlerOf(attempt.task.type), this.#onHandlerEnd);
  }

  #onHandlersEnded(ends: readonly HandlerEnd[]): void {
    const nowMs = this.#nowMs;
    for (const { attempt, outcome } of ends) {
      const wasSuspended = this.#prefetch.isSuspended;
      if (attempt.phase.is === 'running') this.#onOutcome(attempt, outcome);
      this.#step(attempt, { is: 'handler-ended', outcome }, nowMs);
      if (!this.#prefetch.isSuspended) continue;
      for (const ahead of this.#line) if (ahead.phase.is === 'waiting') this.#step(ahead, release);
      if (!wasSuspended) this.#parts.onBehind();
    }
    this.#fillSlots();
  }

  /** A failed step counts like a failed handler, so that no tasks are claimed ahead while steps keep failing. */
  #countOutcome(attempt: Attempt, event: AttemptEvent): void {
    const { phase } = attempt;
    if (event.is === 'steps-ended' && phase.is === 'pausing' && isOutcome(phase.report)) this.#onOutcome(attempt, phase.report);
  }

  #onOutcome(attempt: Attempt, outcome: HandlerOutcome): void {
    this.#prefetch.onOutcome(outcome);
    this.#figures.onOutcome(outcome.is === 'result', this.#slots.get(attempt)?.sinceMs ?? 0);
  }

  #vacate(attempt: Attempt, nowMs: number): void {
    const slot = this.#slots.get(attempt);
    if (slot !== undefined) {
      this.#prefetch.onSlotFreed(nowMs - slot.sinceMs);
      this.#figures.onSlotFreed(slot.sinceMs, nowMs);
    }
    slot?.call.discard();
    this.#slots.delete(attempt);
    this.#line.delete(attempt);
  }

  #tick(nowMs: number, lateMs: number): boolean {
    const { client, isLeaving, onBehind, onChange } = this.#parts;
    const inLine = this.#line.size;
    const busy = this.#slots.size;
    const waiting = [...this.#line].filter(({ phase }) => phase.is === 'waiting');
    for (const attempt of new Set([...this.#runs.attempts((run) => !this.#canSkipTick(run, nowMs)), ...this.#slots.keys(), ...waiting])) {
      this.#leases.tick(attempt, nowMs, lateMs);
      this.#step(attempt, { is: 'tick', lateMs }, nowMs);
      this.#reporter.tick(attempt, nowMs);
      if (!client.isCutOffFrom(attempt.task.taskId)) continue;
      // Its cell doesn't answer. It must take up neither a slot nor the link, which the other cells could use.
      if (attempt.isBeforeHandler) this.#step(attempt, release);
      this.#reporter.setAside(attempt);
      this.#unavailable.delete(attempt);
      onChange();
    }
    // Each task that came now would be returned. If dozens of workers return it one after the other, it is dead.
    // Less is no reason to withdraw a claim, because the tasks that are on their way to it would be requeued.
    if (this.#line.size < inLine || this.#roomWithin(maxSlotWaitMs, waiting.length) <= 0) onBehind();
    if (this.#slots.size < busy) this.#fillSlots();
    return this.#runs.size > 0 || (this.#slots.size > 0 && !isLeaving());
  }

  /** True while time means nothing to those of its tasks that wait for the cluster. Quick tasks end within that. */
  #canSkipTick(run: HeldRun, nowMs: number): boolean {
    const [some] = run.attempts.values();
    return this.#leases.isFresh(run, nowMs) && some !== undefined && !this.#parts.client.isCutOffFrom(some.task.taskId);
  }

  /** Names the task, and why its lease may have ended before the report. */
  #onReportFailed(attempt: Attempt, error: unknown): void {
    if (!(error instanceof QuorateError)) return this.#parts.onError(error);
    const { code, detail, data } = error.failure;
    const isLate = error.isDefinite && !this.#leases.isCertain(attempt);
    const why = isLate ? '; its lease ended first: no node could take the result, or a handler blocked this process' : '';
    const named = `reporting attempt ${attempt.task.attempt} of task ${attempt.task.taskId} failed: ${detail}${why}`;
    this.#parts.onError(new QuorateError(failure(code, named, data), { cause: error }));
  }

  #stuckError(attempt: Attempt): Error {
    const why = `still runs ${stopPatienceMs / 1000} s after its signal aborted, so its slot goes to the next task`;
    return new Error(`the handler of task ${attempt.task.taskId} ${why}`, { cause: this.#slots.get(attempt)?.call.abort.signal.reason });
  }
}

function cutOffError({ task, isPatient }: Attempt): Error {
  const time = isPatient ? "longer than the worker's patience or the task's lease" : "most of the task's lease or the agent's ttlMs";
  const why = `no node answered, or this process was blocked, for ${time}`;
  return new QuorateError(failure('unavailable', `task ${task.taskId} is stopped: ${why}`));
}
