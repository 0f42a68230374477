import { minPauseMs } from '../../core/awake-timer.ts';
import type { Suspension } from '../calls/steps.ts';
import type { ClaimedTask } from '../types.ts';
import { AttemptUpdates } from './attempt-updates.ts';
import type { HandlerOutcome } from './outcome.ts';
import { newUpload } from './send-window.ts';

/** Tasks that have come in one answer, with leases of one length. They share a receipt, and at first a lease. */
export interface HeldRun {
  readonly arrivedMs: number;
  readonly leaseMs: number;
  /** Set if the agent is patient. */
  readonly holdMs?: number | undefined;
  /** Those that are not done, by fence. Only `Runs` changes it. */
  readonly attempts: Map<number, Attempt>;
}

/** Why an attempt ends before its handler does. */
export type StopReason =
  /** A client has cancelled the task. */
  | 'cancelled'
  /** The worker drains, or has more tasks than it can begin. */
  | 'released'
  /** No renewal was answered in time. The cluster may still hold the task for this worker. */
  | 'cut-off'
  /** The cluster has ended the lease, or the worker has ended. */
  | 'lost'
  | 'timed-out';

/** The last word to the cluster about an attempt. */
export type AttemptReport =
  | HandlerOutcome
  /** The task leaves the worker until a wait has its outcome. `name` is that of the newest wait. */
  | { readonly is: 'wait'; readonly name: string; readonly suspension: Suspension }
  /** No handler has seen the task, so its return must cost nothing. */
  | { readonly is: 'untouched' }
  | { readonly is: 'released' }
  | { readonly is: 'cancelled' };

export type AttemptPhase =
  /** The task has arrived. Until the log has its receipt, its node may still give it to another agent. */
  | { readonly is: 'received' }
  /** All slots are taken. */
  | { readonly is: 'waiting'; readonly sinceMs: number }
  /** It has a slot, and waits until its handler may safely begin (`TaskRunner.#start`). */
  | { readonly is: 'starting' }
  | { readonly is: 'running'; readonly sinceMs: number }
  /** The handler has only waits left, or a step has failed. Its open steps are saved, and no others begin. */
  | { readonly is: 'pausing'; readonly sinceMs: number; readonly report: AttemptReport }
  /** The handler's signal has aborted. Whatever it returns is ignored. */
  | { readonly is: 'stopping'; readonly sinceMs: number; readonly reason: StopReason }
  | { readonly is: 'reporting'; readonly report: AttemptReport }
  | { readonly is: 'done' };

export type AttemptEvent =
  | { readonly is: 'receipt-answered' }
  | { readonly is: 'slot-taken' }
  | { readonly is: 'ready' }
  | { readonly is: 'handler-ended'; readonly outcome: HandlerOutcome }
  /** A call of the handler's context ends its run. */
  | { readonly is: 'pause'; readonly report: AttemptReport }
  /** The pause is no wait, and no step is open any more. The calls of the handler are about to reject. */
  | { readonly is: 'unwind' }
  /** Ends each pause. It stands for the end of the handler. */
  | { readonly is: 'steps-ended' }
  /** The cluster has accepted or refused the report, or the reporter's retries have run out. */
  | { readonly is: 'reported' }
  /** `lateMs`: for how long the process has stood still before this tick. */
  | { readonly is: 'tick'; readonly lateMs?: number }
  /** The cluster or the worker has decided. */
  | { readonly is: 'stop'; readonly reason: StopReason }
  /** By the worker's clock, the cluster may soon give the task to another agent. */
  | { readonly is: 'lapse'; readonly reason: 'lost' | 'cut-off' }
  /** A drain waits no longer for handlers that ignore their signal. */
  | { readonly is: 'grace-over' }
  | { readonly is: 'worker-ended' };

export type AttemptAction =
  | { readonly is: 'start' }
  | { readonly is: 'call-handler' }
  | { readonly is: 'abort-handler'; readonly reason: StopReason | 'paused' }
  /** Frees its slot, or its place in the line for one. */
  | { readonly is: 'vacate' }
  | { readonly is: 'report'; readonly report: AttemptReport }
  | { readonly is: 'warn'; readonly of: 'cut-off' | 'stuck-handler' }
  | { readonly is: 'forget' };

type Actions = readonly AttemptAction[];
type Phase<Name> = Extract<AttemptPhase, { readonly is: Name }>;

/** A task that has waited for a slot for so long goes back to the cluster: another worker may be free. */
export const maxSlotWaitMs = 200;
/** How long a handler may go on after its signal has aborted. Then it loses its slot, and the attempt ends. */
export const stopPatienceMs = 10_000;
/** How long a handler keeps its slot after the attempt's timeout. It allows for killing a command. */
const overtimeMs = 3000;

export const isOutcome = (report: AttemptReport): report is HandlerOutcome =>
  report.is === 'result' || report.is === 'failure' || report.is === 'unavailable';

/** True for a report that brings the task further, so that its lease is renewed while it is on its way. */
export const isProgressReport = (report: AttemptReport): boolean => isOutcome(report) || report.is === 'wait';

const endsHandler = ({ is }: AttemptEvent): boolean => is === 'handler-ended' || is === 'steps-ended';

/** The report of a handler whose branches have paused for two reasons. A failure outranks a wait. */
const graverOf = (first: AttemptReport, second: AttemptReport): AttemptReport =>
  isOutcome(first) || second.is === 'released' ? first : second;

/**
 * One assignment of a task to this worker, as a pure state machine: events and time come in, and actions go out.
 *
 *                                        ↗ pausing  ↘
 *     received → waiting → starting → running → reporting → done
 *                                        ↘ stopping ↗
 *
 * The effect of a stop, such as the end of the lease, depends on the phase:
 *
 * - Before the handler, the task goes back untouched.
 * - While the handler runs, its signal aborts, and its outcome is dropped.
 * - After the handler, nothing changes. The report carries the task's fence, so the cluster decides whether it counts.
 *
 * An event that doesn't fit the phase comes from work that a stop has overtaken, and is ignored.
 */
export class Attempt {
  readonly task: ClaimedTask;
  readonly run: HeldRun;
  readonly news = new AttemptUpdates();
  /** The place of its report in the `SendWindow`. */
  readonly upload = newUpload();
  /** `bookkeeping`: the handler does nothing that could clash with another holder of the task (`asWork`). */
  activity: 'work' | 'bookkeeping' = 'work';
  #phase: AttemptPhase = { is: 'received' };
  /** The pauses of the process. The timeout doesn't count them; a cluster that was awake ends the attempt itself. */
  #sleptMs = 0;
  /** The time of the stop that has aborted the handler's signal. */
  #stoppedMs: number | undefined;

  constructor(task: ClaimedTask, run: HeldRun) {
    this.task = task;
    this.run = run;
  }

  get phase(): AttemptPhase {
    return this.#phase;
  }

  /** True if the cluster keeps the task beyond its lease, unless another agent asks for it. */
  get isPatient(): boolean {
    return this.run.holdMs !== undefined;
  }

  get isBeforeHandler(): boolean {
    const { is } = this.#phase;
    return is === 'received' || is === 'waiting' || is === 'starting';
  }

  /** True while the handler or its steps do work that counts. */
  get isAtWork(): boolean {
    return this.#phase.is === 'running' || this.#phase.is === 'pausing';
  }

  step(event: AttemptEvent, nowMs: number): Actions {
    const phase = this.#phase;
    if (event.is === 'tick' && event.lateMs !== undefined && event.lateMs >= minPauseMs) this.#sleptMs += event.lateMs;
    switch (phase.is) {
      case 'received':
        return event.is === 'receipt-answered' ? this.#become({ is: 'waiting', sinceMs: nowMs }) : this.#stepUntouched(event);
      case 'waiting':
        if (event.is === 'tick' && nowMs >= phase.sinceMs + maxSlotWaitMs) return this.#giveBack();
        return event.is === 'slot-taken' ? this.#become({ is: 'starting' }, { is: 'start' }) : this.#stepUntouched(event);
      case 'starting':
        if (event.is !== 'ready') return this.#stepUntouched(event);
        return this.#isTimedOut(nowMs) ? this.#giveBack() : this.#become({ is: 'running', sinceMs: nowMs }, { is: 'call-handler' });
      case 'running':
        if (event.is === 'pause') return this.#become({ is: 'pausing', sinceMs: phase.sinceMs, report: event.report });
        return this.#stepRunning(event, nowMs);
      case 'pausing':
        return this.#stepPausing(phase, event, nowMs);
      case 'stopping':
        return this.#stepStopping(phase, event, nowMs);
      case 'reporting':
        return this.#stepReporting(event, nowMs);
      case 'done':
        return this.#stepWithoutHandler(event, nowMs);
    }
  }

  #stepUntouched(event: AttemptEvent): Actions {
    if (event.is === 'stop' || event.is === 'lapse') return this.#giveBack();
    return event.is === 'worker-ended' ? [{ is: 'vacate' }, ...this.#finish()] : [];
  }

  #stepRunning(event: AttemptEvent, nowMs: number): Actions {
    if (event.is === 'handler-ended') return [{ is: 'vacate' }, ...this.#report(event.outcome)];
    if (event.is === 'lapse' && this.isPatient && this.activity === 'bookkeeping') return [];
    // Only the cluster can say that the lease is lost. If it was down, it still holds the task, and needs a release.
    if (event.is === 'lapse') return this.#stop('cut-off', nowMs);
    if (event.is === 'stop') return this.#stop(event.reason, nowMs);
    if (event.is === 'tick' && this.#isTimedOut(nowMs)) return this.#stop('timed-out', nowMs);
    return event.is === 'worker-ended' ? [...this.#stop('lost', nowMs), ...this.#finish()] : [];
  }

  #stepPausing({ sinceMs, report }: Phase<'pausing'>, event: AttemptEvent, nowMs: number): Actions {
    if (event.is === 'pause') return this.#become({ is: 'pausing', sinceMs, report: graverOf(report, event.report) });
    if (event.is === 'unwind') return [{ is: 'abort-handler', reason: 'paused' }];
    if (event.is === 'steps-ended') return [{ is: 'abort-handler', reason: 'paused' }, { is: 'vacate' }, ...this.#report(report)];
    // A handler that has not awaited its wait runs again after it.
    return event.is === 'handler-ended' ? [] : this.#stepRunning(event, nowMs);
  }

  #stepStopping({ reason, sinceMs }: Phase<'stopping'>, event: AttemptEvent, nowMs: number): Actions {
    if (endsHandler(event)) return [{ is: 'vacate' }, ...this.#reportStop(reason)];
    if (event.is === 'stop' && event.reason === 'lost') return this.#become({ is: 'stopping', sinceMs, reason: 'lost' });
    if (event.is === 'worker-ended') return this.#finish();
    // The rest ends the attempt although its handler goes on.
    if (event.is === 'grace-over') return this.#reportStop(reason);
    // A release costs the task no attempt, but the end of its lease would.
    if (event.is === 'lapse' && event.reason === 'lost' && (reason === 'released' || reason === 'cut-off')) return this.#reportStop(reason);
    if (event.is !== 'tick') return [];
    if (this.#isOvertime(nowMs)) return [{ is: 'vacate' }, ...this.#reportStop(reason)];
    return this.#isStuck(nowMs) ? [{ is: 'warn', of: 'stuck-handler' }, { is: 'vacate' }, ...this.#reportStop(reason)] : [];
  }

  /** Ignores stops and lapses. The cluster may still hold the task, or may have the report already. */
  #stepReporting(event: AttemptEvent, nowMs: number): Actions {
    return event.is === 'reported' || event.is === 'worker-ended' ? this.#finish() : this.#stepWithoutHandler(event, nowMs);
  }

  /** A handler that has outlasted its attempt takes up its slot until it ends, is stuck, or has timed out. */
  #stepWithoutHandler(event: AttemptEvent, nowMs: number): Actions {
    return endsHandler(event) || this.#isStuck(nowMs) || this.#isOvertime(nowMs) ? [{ is: 'vacate' }] : [];
  }

  #isStuck(nowMs: number): boolean {
    return this.#stoppedMs !== undefined && nowMs >= this.#stoppedMs + stopPatienceMs;
  }

  #isTimedOut(atMs: number): boolean {
    const { attemptTimeoutMs } = this.task;
    return attemptTimeoutMs !== undefined && atMs >= this.run.arrivedMs + this.#sleptMs + attemptTimeoutMs;
  }

  /** Whether a handler has to give up its slot. Otherwise one that hangs could stop a whole list. */
  #isOvertime(nowMs: number): boolean {
    return this.#isTimedOut(nowMs - overtimeMs);
  }

  #giveBack(): Actions {
    return [{ is: 'vacate' }, ...this.#report({ is: 'untouched' })];
  }

  #stop(reason: StopReason, nowMs: number): Actions {
    this.#stoppedMs = nowMs;
    const actions = this.#become({ is: 'stopping', sinceMs: nowMs, reason }, { is: 'abort-handler', reason });
    return reason === 'cut-off' ? [...actions, { is: 'warn', of: 'cut-off' }] : actions;
  }

  #reportStop(reason: StopReason): Actions {
    switch (reason) {
      case 'cancelled':
        return this.#report({ is: 'cancelled' });
      // After an outage of the whole cluster the agent isn't down, and the task would wait for the end of its lease.
      case 'cut-off':
      case 'released':
        return this.#report({ is: 'released' });
      // The cluster ends these attempts by its own clock.
      case 'lost':
      case 'timed-out':
        return this.#finish();
    }
  }

  #report(report: AttemptReport): Actions {
    return this.#become({ is: 'reporting', report }, { is: 'report', report });
  }

  #finish(): Actions {
    return this.#become({ is: 'done' }, { is: 'forget' });
  }

  #become(phase: AttemptPhase, ...actions: Actions): Actions {
    this.#phase = phase;
    return actions;
  }
}
