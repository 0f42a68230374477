import type { TaskState } from '../../tasks/task.ts';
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
  /** Equal for all runs of this step. A step runs again if its worker dies before the save, so pass it on. */
  readonly key: string;
  /** That of the handler. */
  readonly signal: AbortSignal;
  /** Adds to the attempt's usage, which is saved with the step: `{ usd: 0.02 }`. */
  readonly spend: (amounts: Usage) => void;
}

export interface ReceivedSignal<Name extends string = string> {
  readonly name: Name;
  readonly value: unknown;
}

export interface ChildOutcome {
  readonly id: string;
  readonly state: TaskState;
  readonly result?: unknown;
  readonly error?: string;
  /** Its result or error did not fit into the 256 KiB of the step. `client.tasks.get` has it. */
  readonly omitted?: true;
}

/**
 * Lets a task go on where it was (docs/guide/steps.md). The handler always starts at its top, and a call whose name is
 * saved returns its value at once. Each name may occur once in a run.
 *
 * A wait that has no outcome yet ends the run: its promise never settles, the signal aborts, and the slot is free.
 */
export interface StepContext {
  /**
   * Runs the function, and resolves once its value is saved. A `FatalTaskError` is saved too, and thrown in each run.
   * Any other error ends the attempt, and can't be caught.
   */
  readonly step: <Value>(name: string, run: (step: StepRun) => Value | Promise<Value>) => Promise<AfterJson<Value>>;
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
  /** Submits all children or none, and returns their ids. Unless `detached`, they end with their parent. */
  readonly spawn: (name: string, tasks: readonly TaskSubmission[], options?: { readonly detached?: boolean }) => Promise<string[]>;
  /**
   * Waits until the children of these spawns have ended, and returns them in order. With `first`, returns only the
   * first that succeeds, and cancels the others; if none does, returns all.
   */
  readonly join: (name: string, spawns: string | readonly string[], options?: { readonly first?: boolean }) => Promise<ChildOutcome[]>;
  /**
   * Stands in for a `finally`. If a wait, a failed step or the budget ends the run, the function is awaited after the
   * open steps, while the task is still held. It may save a checkpoint, but begin no step. An error fails the attempt.
   */
  readonly onPause: (cleanUp: (why: string) => unknown) => void;
}
