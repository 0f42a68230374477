import type { TaskState } from '../../tasks/task.ts';
import type { TaskDefinition, TaskTerms } from '../task-definition.ts';
import type { VoteDecision } from '../../verify/document.ts';
import type { VoteSubmission } from '../calls/vote-types.ts';
import type { TaskSubmission, Usage } from '../types.ts';

/** Milliseconds, or a text such as `90s`, `1h30m` or `3d`; 365 days at most. */
export type WaitTime = number | string;

/** A value as JSON returns it: a date is a text, and nothing is null. */
export type AfterJson<Value> = unknown extends Value ? Value : Value extends void ? null : InJson<Value>;
type InJson<Value> = Value extends { toJSON(): infer Text }
  ? Text
  : Value extends object
    ? { [Name in keyof Value]: InJson<Value[Name]> }
    : Value;

/** The argument of a step's function. */
export interface StepRun {
  /**
   * An idempotency key for this step. If the worker crashes before the result is saved, the step runs again with the
   * same key. Send the key to external services, so that they can ignore the duplicate request.
   */
  readonly key: string;
  /** The number of this attempt of the step, from 1. It rises only for a step with the option `attempts`. */
  readonly attempt: number;
  /** Aborts with the handler's signal, and after the step's `timeout`. */
  readonly signal: AbortSignal;
  /** Adds to the attempt's usage, which is saved with the step: `{ usd: 0.02 }`. */
  readonly spend: (amounts: Usage) => void;
}

/** With `attempts` or `timeout`, the last error of a step is saved, and thrown into the handler in each run. */
export interface StepOptions {
  /** How often the function may fail: 1 to 1,000, by default 1. A `FatalTaskError` ends the step at once. */
  readonly attempts?: number | undefined;
  /** The pause after the first failure, by default 1 s. It doubles up to a minute. The task keeps its slot. */
  readonly backoff?: WaitTime | { readonly baseMs?: number; readonly factor?: number; readonly maxMs?: number } | undefined;
  /** The time for one attempt. After it, the attempt fails with an error named `TimeoutError`. */
  readonly timeout?: WaitTime | undefined;
}

/** A handler's question for the members. It has a certificate of its own, whatever `bundle` says. */
export interface AwaitedVote extends VoteSubmission {
  /** How long the members have for their ballots, up to 7 days. Without it and `timeoutMs`, they have a day. */
  readonly openFor?: WaitTime | undefined;
  /** The text of a `genesis.json` that you trust. With it, the worker verifies the certificate. */
  readonly genesis?: string | undefined;
  /** The text of a current chain of epochs. It is needed beside `genesis` once the voters have changed. */
  readonly chain?: string | undefined;
}

export interface ReceivedSignal<Name extends string = string> {
  readonly name: Name;
  readonly value: unknown;
}

/** A child of `spawn`. With a definition as its type, it has that one's defaults, and its payload is checked. */
export type ChildSubmission<Given = unknown> = TaskTerms &
  (
    | { readonly type: string; readonly payload?: unknown }
    | { readonly type: TaskDefinition<Given, unknown, unknown, unknown>; readonly payload: NoInfer<Given> }
  );

export interface ChildOutcome {
  readonly id: string;
  readonly state: TaskState;
  readonly result?: unknown;
  readonly error?: string;
  /** Never set in a handler, because the worker reads all results before the handler begins. */
  readonly omitted?: true;
}

/**
 * Lets a task go on where it was (docs/guide/steps.md). The handler always starts at its top, and a call whose name is
 * saved returns its value at once. Each name may occur once in a run.
 *
 * Waits combine like any promises. Once only waits are open, the run ends: their promises never settle, the signal
 * aborts, and the slot is free. The next run begins when one of them has ended.
 */
export interface StepContext {
  /**
   * Runs the function, and resolves once its value is saved. A `FatalTaskError` is saved too, and thrown in each run.
   * Without options, any other error fails the attempt of the task, whatever the handler catches.
   */
  readonly step: <Value>(name: string, run: (step: StepRun) => Value | Promise<Value>, options?: StepOptions) => Promise<AfterJson<Value>>;
  /** Replaces the task's one checkpoint. With `stay`, the task prefers this agent after a wait or a restart. */
  readonly save: (value: unknown, options?: { readonly stay?: boolean }) => Promise<void>;
  /** The newest checkpoint; undefined if there is none. */
  readonly saved: unknown;
  readonly sleep: (name: string, time: WaitTime) => Promise<void>;
  /** Takes the oldest signal with one of these names, by default the step's own. Undefined after the timeout. */
  readonly waitFor: <Name extends string>(
    name: string,
    signals?: Name | readonly Name[],
    options?: { readonly timeout?: WaitTime | undefined },
  ) => Promise<ReceivedSignal<Name> | undefined>;
  /** Waits for `quorate answer`. @throws FatalTaskError if the question is cancelled. */
  readonly ask: (name: string, question: string) => Promise<unknown>;
  /** Opens one vote, and waits for its end. Check `outcome`: it may be a rejection, `split` or `expired`. */
  readonly vote: (name: string, vote: AwaitedVote) => Promise<VoteDecision>;
  /**
   * Submits one child, waits for it, and returns its result. A definition checks the payload and the result.
   * @throws TaskFailedError if the child doesn't succeed.
   */
  readonly call: <Given = unknown, Result = unknown>(
    name: string,
    type: string | TaskDefinition<Given, unknown, unknown, Result>,
    payload: NoInfer<Given>,
    options?: TaskTerms,
  ) => Promise<Result>;
  /** Submits all children or none, and returns their ids. Unless `detached`, they end with their parent. */
  readonly spawn: {
    (name: string, tasks: readonly TaskSubmission[], options?: { readonly detached?: boolean }): Promise<string[]>;
    <Given extends readonly unknown[]>(
      name: string,
      tasks: { readonly [At in keyof Given]: ChildSubmission<Given[At]> },
      options?: { readonly detached?: boolean },
    ): Promise<string[]>;
  };
  /**
   * Waits until the children of these spawns have ended, and returns them in order. With `first`, returns only the
   * first that succeeds, and cancels the others; if none does, returns all.
   */
  readonly join: (name: string, spawns: string | readonly string[], options?: { readonly first?: boolean }) => Promise<ChildOutcome[]>;
  /**
   * Saves a clean-up task, which the cluster submits once if this task is cancelled or expires. A later call with the
   * same name and `null` withdraws it.
   */
  readonly onCancel: (name: string, task: TaskSubmission | null) => Promise<void>;
  /**
   * A wait runs no `finally`. If a wait, a failed step or the budget ends the run, this function is awaited after the
   * open steps, while the task is still held. It may save a checkpoint, but begin no step. An error fails the attempt.
   */
  readonly onPause: (cleanUp: (why: string) => unknown) => void;
}
