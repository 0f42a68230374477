import { stepLimits } from '../../core/steps.ts';
import type { QuorateClient } from '../client.ts';
import { pause } from '../timers.ts';
import { type Attempt, type AttemptEvent, type AttemptReport, stopPatienceMs } from './attempt.ts';
import { FatalTaskError } from './handler.ts';
import { outcomeOfThrown } from './outcome.ts';
import type { StepOrder } from './step-order.ts';
import { isStepRejection } from './step-rejections.ts';

export interface RunParts {
  readonly attempt: Attempt;
  readonly client: QuorateClient;
  readonly signal: AbortSignal;
  /** Passes an event to the attempt. */
  readonly tell: (event: AttemptEvent) => void;
}

type Phase =
  | { readonly is: 'running' }
  /** The open steps finish, and the functions of `onPause` run. Refused calls wait: after a wait, for good. */
  | { readonly is: 'closing'; readonly refused: ((reason: Error) => void)[] }
  /** All calls reject, so that `finally` blocks run and limiters get their slots back. */
  | { readonly is: 'unwinding'; readonly reason: Error };

/** How long an error waits for the open steps. They may wait for the handler in turn, or never end. */
const openStepsPatienceMs = 5000;
/** A handler that catches so many rejections is in an endless loop. Its further calls never settle. */
const maxRejections = 10 * stepLimits.steps;
/** One for all runs, because a stack costs more than a quick step. */
const handlerEnded = new Error('the handler of the task has ended');

/**
 * Ends one run of a handler that has steps. A suspension, a failure or the budget ends it in this order:
 *
 * 1. No further step begins. The open steps finish and are saved, while all that they use is still in place.
 * 2. The functions of `onPause` run.
 * 3. The signal aborts. After a suspension, that is all.
 * 4. The refused calls reject, and the handler unwinds. Nothing that it does now changes the report, or is saved.
 */
export class RunEnding {
  readonly #parts: RunParts;
  readonly #order: StepOrder;
  /** Steps and checkpoints, from their start to their save. */
  readonly #open = new Set<Promise<unknown>>();
  /** The functions of `onPause`. */
  readonly #cleanUps: ((why: string) => Promise<unknown>)[] = [];
  readonly #failed = new LazyAbort();
  readonly #handlerEnded = new LazyAbort();
  #phase: Phase = { is: 'running' };
  #rejections = 0;
  /** Called when work has ended, and when the run begins to end. */
  onChange: (() => void) | undefined;

  constructor(parts: RunParts, order: StepOrder) {
    this.#parts = parts;
    this.#order = order;
  }

  get isRunning(): boolean {
    return this.#phase.is === 'running';
  }

  get hasOpenWork(): boolean {
    return this.#open.size > 0;
  }

  get hasHandlerEnded(): boolean {
    return this.#handlerEnded.aborted;
  }

  get isUnwinding(): boolean {
    return this.#phase.is === 'unwinding';
  }

  /** Aborts once the run ends for another reason than a wait. Open steps then begin no further attempt. */
  get failed(): Omit<LazyAbort, 'abort'> {
    return this.#failed;
  }

  /** Keeps the run from ending before this work. */
  track<Value>(work: Promise<Value>): Promise<Value> {
    const close = (): void => {
      this.#open.delete(open);
      this.onChange?.();
    };
    const open: Promise<unknown> = work.then(close, close);
    this.#open.add(open);
    return work;
  }

  onPause(cleanUp: (why: string) => Promise<unknown>): void {
    this.#cleanUps.push(cleanUp);
  }

  /** Ends the run with this error, and refuses the call that has met it. */
  fail(thrown: unknown): Promise<never> {
    return this.end(outcomeOfThrown(thrown, this.#parts.client.surroundings), thrown);
  }

  /** Ends the run with this report, unless it has a graver one. */
  pause(report: AttemptReport, thrown?: unknown): void {
    if (this.#parts.attempt.isAtWork && !this.isUnwinding) this.#pause(report, thrown);
  }

  pauseFor(thrown: unknown): void {
    this.pause(outcomeOfThrown(thrown, this.#parts.client.surroundings), thrown);
  }

  /** Ends the run like `pause`, and refuses the call. */
  async end(report: AttemptReport, thrown?: unknown): Promise<never> {
    const { attempt, signal } = this.#parts;
    this.pause(report, thrown);
    const phase = this.#phase;
    if (phase.is === 'closing' && attempt.phase.is !== 'stopping') return await new Promise((_, reject) => phase.refused.push(reject));
    if (++this.#rejections > maxRejections) return await new Promise(() => {});
    await this.#order.nextTurn();
    throw phase.is === 'unwinding' ? phase.reason : signal.reason;
  }

  /** The handler has returned. Steps that it has left behind, such as the losers of a race, are not awaited. */
  onReturned(): void {
    this.#handlerEnded.abort(handlerEnded);
    if (this.#phase.is === 'running') this.#unwind(handlerEnded);
  }

  /** Resolves once the handler's error may be reported. Open steps are saved first, or a retry would repeat them. */
  async onThrown(thrown: unknown, isAfterFailedStep: boolean): Promise<void> {
    const { attempt, client } = this.#parts;
    // Otherwise the task would sit out a parallel wait, only to die of the same saved error.
    if (this.#phase.is === 'closing' && thrown instanceof FatalTaskError && isStepRejection(thrown))
      this.#pause(outcomeOfThrown(thrown, client.surroundings), thrown);
    this.onReturned();
    if (attempt.phase.is !== 'running' || this.#open.size === 0) return;
    // An error of its own may be the handler's timeout for a step that hangs.
    await this.#untilSaved(isAfterFailedStep ? Infinity : openStepsPatienceMs);
  }

  #pause(report: AttemptReport, thrown: unknown): void {
    const { attempt, tell } = this.#parts;
    tell({ is: 'pause', report });
    if (!isWaiting(attempt) && !this.failed.aborted) {
      this.#failed.abort(thrown instanceof Error ? thrown : new Error(`the task ${pauseText(attempt)}`));
      void this.#breakDeadlock();
    }
    if (this.#phase.is !== 'running') return;
    this.#phase = { is: 'closing', refused: [] };
    this.onChange?.();
    void this.#close();
  }

  async #close(): Promise<void> {
    const { attempt, client, signal, tell } = this.#parts;
    await this.#untilQuiet();
    for (const cleanUp of this.#cleanUps.toReversed()) {
      await cleanUp(pauseText(attempt)).catch((thrown: unknown) => this.#pause(outcomeOfThrown(thrown, client.surroundings), thrown));
      await this.#untilQuiet();
    }
    if (!isWaiting(attempt)) {
      tell({ is: 'unwind' });
      this.#unwind(this.failed.reason ?? signal.reason);
      await pause(client.surroundings, stopPatienceMs, this.#handlerEnded.signal, client.closed);
    }
    tell({ is: 'steps-ended' });
  }

  /** Takes at least one turn, so that the other calls of this turn are heard first. */
  async #untilQuiet(): Promise<void> {
    do {
      await Promise.all(this.#open);
      await this.#order.untilHanded();
    } while (this.#open.size > 0);
  }

  /** Unwinds beside the open steps, because one may await a refused call. Functions of `onPause` always come first. */
  async #breakDeadlock(): Promise<void> {
    if (this.#cleanUps.length > 0 || this.#open.size === 0) return;
    await this.#untilSaved(openStepsPatienceMs);
    if (this.#open.size > 0) this.#unwind(this.failed.signal.reason);
  }

  /** Resolves when the steps that are open now have ended, or after this time. */
  #untilSaved(patienceMs: number): Promise<void> {
    const saved = new AbortController();
    void Promise.all(this.#open).then(() => saved.abort());
    return pause(this.#parts.client.surroundings, patienceMs, saved.signal, this.#parts.signal);
  }

  #unwind(reason: Error): void {
    const phase = this.#phase;
    this.#phase = { is: 'unwinding', reason };
    this.#failed.abort(reason);
    this.onChange?.();
    if (phase.is === 'closing') for (const reject of phase.refused) reject(reason);
  }
}

const isWaiting = ({ phase }: Attempt): boolean => phase.is === 'pausing' && phase.report.is === 'wait';

function pauseText({ phase }: Attempt): string {
  if (phase.is !== 'pausing') return 'was stopped';
  if (phase.report.is === 'wait') return `waits at step ${phase.report.name}`;
  if (phase.report.is === 'unavailable') return `given back without using the attempt: ${phase.report.error}`;
  return 'error' in phase.report ? `failed: ${phase.report.error}` : 'waits, because its budget is used up';
}

/** An `AbortController` that makes its signal on first use. A signal and its event cost more than a quick step. */
class LazyAbort {
  #controller: AbortController | undefined;
  #reason: Error | undefined;

  get aborted(): boolean {
    return this.#reason !== undefined;
  }

  get reason(): Error | undefined {
    return this.#reason;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.aborted) this.#controller.abort(this.#reason);
    return this.#controller.signal;
  }

  abort(reason: Error): void {
    this.#reason ??= reason;
    this.#controller?.abort(this.#reason);
  }
}
