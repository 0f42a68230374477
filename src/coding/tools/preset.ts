import * as z from 'zod';
import type { Environment } from '../../core/environment.ts';
import type { Trouble } from '../../executor/drivers/trouble.ts';
import type { ToolNeeds } from '../sandbox/tool-home.ts';
import type { CodingCall } from './denial.ts';
import type { SessionFormat } from './session-file.ts';

export type ToolPhase =
  | { readonly is: 'working' | 'answered' }
  /** `unfinished`: it may go on, but has failed if it ends here. `retrying`: it waits for its provider. */
  | { readonly is: 'unfinished' | 'retrying' | 'failed'; readonly trouble: Trouble };

/** The facts that a tool has printed so far. */
export interface ToolReport {
  /** Undefined until it has shown that it runs. */
  phase?: ToolPhase;
  /** Its last message. */
  answer?: string | undefined;
  /** Its calls, in their order. */
  readonly calls: CodingCall[];
  /** The cost of this run. */
  usd?: number | undefined;
  /** Read and written, cached ones included. */
  tokens?: number | undefined;
  /** The id by which it resumes this conversation. */
  session?: string | undefined;
  /** The amounts of the whole session, which may have begun before this run. */
  totals?: Pick<ToolReport, 'usd' | 'tokens'>;
  /** Usage that `usd` doesn't cover yet, as the number of input tokens that would cost as much. */
  unpriced?: number;
  /** The usd of one input token. */
  price?: number | undefined;
  /** Remarks for the worker's log and the task's output. */
  readonly notes: Set<string>;
}

interface Invocation {
  /** The user's arguments. */
  readonly own: readonly string[];
  readonly maxUsd: number | undefined;
  /** The session to resume. */
  readonly session: string | undefined;
}

/** A coding agent's headless mode. Each reads its prompt from stdin, so no text of a task is on a command line. */
export interface Preset {
  /** The arguments after the tool's name, around those of the user. */
  readonly args: (invocation: Invocation) => readonly string[];
  /** When the tool reports its usage. Only usage that is reported `while-running` lets a budget stop the tool. */
  readonly reportsUsage: 'while-running' | 'at-end';
  /** The variables that the tool needs in this folder, besides those of the worker and of the workspace. */
  readonly variables?: (env: Environment, folder: string) => Environment;
  /** Its stdin, if that is not the plain prompt. */
  readonly stdin?: (prompt: string) => string;
  /** Matches an argument with which it continues a session. */
  readonly resuming: RegExp;
  /** Matches its stderr if it refuses its arguments or settings. */
  readonly refusal: RegExp;
  /** The advice after a denied edit, and after any other denied call. */
  readonly toPermit: { readonly edit: string; readonly other: string };
  /** The signal at which it prints its cost and exits. A cancelled task has no later run that could tell it. */
  readonly cancelSignal?: NodeJS.Signals;
  /** Set if its session's file has the usage sooner than its output. */
  readonly sessionFormat?: SessionFormat;
  /** Its share of the user's home and variables under `--sandbox-tool`. */
  readonly needs: ToolNeeds;
  /** Returns a function that adds one JSON value of stdout to the report, and returns the text in it for people. */
  readonly reader: (report: ToolReport, prompt: string) => (value: unknown) => string | undefined;
  /** Adds a line of stderr to the report. */
  readonly onLogLine?: (report: ToolReport, line: string) => void;
  /** The error in the stderr or exit code of a failed run, if that says more than the one `printed` on stdout. */
  readonly troubleIn?: (stderr: string, exit: number | string, printed: Trouble | undefined) => Trouble | undefined;
}

export const uncountedSubagents = "it has used a subagent, whose usage it doesn't report, so no budget counts that";

// The tools add fields and events with each release. A field of another type counts as missing, so that it doesn't cost
// the rest of its event.
export const maybe = <T extends z.ZodType>(schema: T) => schema.optional().catch(undefined);
export const maybeText = maybe(z.string());
export const amount = maybe(z.number().min(0));
export const fields = <T extends z.ZodRawShape>(shape: T) => maybe(z.object(shape));
export const models = <T extends z.ZodType>(model: T) => maybe(z.record(z.string(), model));

/** Undefined if there is no amount, because an unknown cost is not a cost of 0. */
export const sum = (amounts: readonly (number | undefined)[]): number | undefined =>
  amounts.reduce<number | undefined>((total, each) => (each === undefined ? total : (total ?? 0) + each), undefined);
export const sumOfCounts = (counts: Readonly<Record<string, number | undefined>> = {}): number | undefined => sum(Object.values(counts));
