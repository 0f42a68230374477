import { stripVTControlCharacters } from 'node:util';
import { FatalTaskError, type Usage, WorkerUnavailableError } from '../../client/index.ts';
import type { Environment } from '../../core/environment.ts';
import type { Timers } from '../../core/time.ts';
import type { TaskCommand } from '../../executor/drivers/task-command.ts';
import { type Trouble, UnexplainedError } from '../../executor/drivers/trouble.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import { unavailable, WorkerBrokenError } from '../../executor/execution/unavailable.ts';
import { ExitError } from '../../process/exit-error.ts';
import type { Printed, SubprocessResult } from '../../process/subprocess.ts';
import type { ToolConfinement } from '../sandbox/sandbox.ts';
import { type Denial, denialIn } from './denial.ts';
import { JsonValues, Lines } from './lines.ts';
import type { ToolPhase, ToolReport } from './preset.ts';
import { type PresetName, presets } from './presets.ts';
import { rounded, RunCost, type RunCostParts, type Spent } from './run-cost.ts';
import { SessionFile } from './session-file.ts';

export interface PresetChoice {
  readonly name: PresetName;
  /** The user's own arguments for the tool. */
  readonly args: readonly string[];
  /** The most that one attempt may use, with all runs that it continues. */
  readonly budget: Usage;
}

/** Time that a tool has to exit after its answer or its error. */
const exitMs = 10_000;
/** The time that a tool may wait for its provider before the model has begun. */
const firstWaitMs = 20_000;
/** The same once there is work to lose. */
const laterWaitMs = 90_000;
/** Length of the end of stderr in which an error is looked for. */
const maxLogLength = 65_536;

/** Undefined while something is left of `--budget`. It is fatal, because another attempt would use as much again. */
export function budgetError({ name, budget }: PresetChoice, { amounts }: Spent): FatalTaskError | undefined {
  const [unit, used = 0] = Object.entries(amounts).find(([each, amount]) => rounded(amount) >= (budget[each] ?? Infinity)) ?? [];
  if (unit === undefined) return undefined;
  const limit = `the limit of one attempt is ${budget[unit]}, with the runs that it continues`;
  return new FatalTaskError(`${name} has used ${rounded(used)} ${unit}; ${limit}. Split the task, or raise --budget`);
}

export interface PresetRunParts extends Pick<RunCostParts, 'spent' | 'sessions'> {
  readonly message: string;
  readonly folder: string;
  /** Set with `--sandbox-tool`. */
  readonly sandbox: ToolConfinement | undefined;
  /** The session to resume. */
  readonly session: string | undefined;
  /** The amounts to charge for units that the tool doesn't report. */
  readonly reserves: Usage;
  /** The variables of the worker and of the workspace. */
  readonly env: Environment;
  readonly timers: Pick<Timers, 'after'>;
  /** Called when its session or its cost may have changed. */
  readonly onProgress: () => void;
}

/**
 * One run of a coding agent. It reads the tool's output as it arrives, and reports its messages and its usage. It
 * stops a tool that has used its budget, waits too long for its provider, or doesn't exit.
 */
export class PresetRun implements TaskCommand {
  readonly command: readonly string[];
  readonly stdin: string;
  readonly env: Environment;
  readonly sandbox: TaskCommand['sandbox'];
  readonly leftovers = 'end';
  readonly cancelSignal: TaskCommand['cancelSignal'];
  readonly cost: RunCost;
  readonly #choice: PresetChoice;
  readonly #execution: Execution;
  readonly #parts: PresetRunParts;
  readonly #report: ToolReport = { calls: [], notes: new Set() };
  readonly #read: (value: unknown) => string | undefined;
  readonly #file: SessionFile | undefined;
  readonly #stopping = new AbortController();
  readonly #values = new JsonValues();
  readonly #logLines = new Lines();
  #log = '';
  #hasSpoken = false;
  /** The time limit of the present phase. */
  #limit: { readonly of: ToolPhase['is']; readonly cancel: () => void } | undefined;
  /** The phase in which the tool was stopped. An error that it prints after that comes from the signal. */
  #stoppedIn: ToolPhase | undefined;
  /** Set once it has ended without an answer. */
  #trouble: Trouble | undefined;

  constructor(choice: PresetChoice, execution: Execution, parts: PresetRunParts) {
    const { args, stdin = String, reader, sessionFormat, cancelSignal, variables } = presets[choice.name];
    const { message, session, spent, sessions, env, folder, sandbox } = parts;
    const maxUsd = choice.budget['usd'] && rounded(choice.budget['usd'] - (spent.amounts['usd'] ?? 0));
    this.command = [choice.name, ...args({ own: choice.args, maxUsd, session })];
    // A usage file could replace the figures of the tool, or leave no room for its units.
    this.env = { ...variables?.(env, folder), QUORATE_USAGE_FILE: undefined };
    this.stdin = stdin(message);
    this.sandbox = sandbox;
    this.cancelSignal = cancelSignal;
    this.#choice = choice;
    this.#execution = execution;
    this.#parts = parts;
    this.#read = reader(this.#report, message);
    this.#file =
      sessionFormat && new SessionFile(sessionFormat, { env, folder, stateHome: sandbox?.stateHome }, () => this.#reportProgress());
    this.cost = new RunCost({ report: this.#report, file: this.#file, spent, sessions });
  }

  get stop(): AbortSignal {
    return this.#stopping.signal;
  }

  /** The id that the tool has printed. */
  get session(): string | undefined {
    return this.#report.session;
  }

  /** True once the model has said or done something. */
  get hasBegun(): boolean {
    return this.#hasSpoken || (this.#report.tokens ?? 0) > 0;
  }

  get hasAnswered(): boolean {
    return this.#report.phase?.is === 'answered';
  }

  get denial(): Denial | undefined {
    return denialIn(this.#report.calls);
  }

  /** True if it has failed before the model began, and its session may be the cause: it is gone, or too long. */
  get hasRefused(): boolean {
    const fault = this.#trouble?.fault;
    return !this.hasBegun && (fault === 'task' || (fault === 'setup' && this.session === undefined));
  }

  onStdout(text: string): void {
    for (const value of this.#values.take(text)) {
      const said = this.#read(value);
      this.#limitPhase();
      if (said === undefined || said === '') continue;
      this.#hasSpoken = true;
      // A message that arrives in pieces may have a secret that no piece has.
      this.#execution.context.output(`${this.#execution.host.secrets.mask(said)}\n`);
    }
    this.#reportProgress();
  }

  onStderr(text: string): void {
    this.#log = `${this.#log}${text}`.slice(-maxLogLength);
    for (const line of this.#logLines.take(text)) presets[this.#choice.name].onLogLine?.(this.#report, stripVTControlCharacters(line));
    this.#limitPhase();
  }

  outputOf(ended: SubprocessResult): Printed {
    this.onStdout('\n');
    const { name } = this.#choice;
    for (const text of this.#report.notes) this.#execution.note(`${name}: ${text}`);
    const trouble = (this.#trouble = this.#troubleOf(ended));
    const isFree = trouble?.fault === 'passing' && !this.hasBegun;
    this.cost.settle(isFree ? {} : this.#parts.reserves);
    this.#reportProgress();
    this.close();
    if (trouble === undefined) return { bytes: Buffer.from(this.#report.answer ?? ''), droppedBytes: 0 };
    const overBudget = budgetError(this.#choice, this.cost.spent);
    if (overBudget !== undefined) throw overBudget;
    const reason = `${name}: ${trouble.message}`;
    const { fault, retryAfterMs, scope = 'agent' } = trouble;
    if (fault === 'task' && this.hasBegun && trouble.status === undefined) throw new Error(reason);
    if (fault === 'task') throw new UnexplainedError(reason, trouble.status, this.#report.phase?.is === 'failed' ? 'account' : 'agent');
    if (fault === 'setup') throw new WorkerBrokenError(reason);
    throw isFree
      ? unavailable(this.#execution.task, reason, { retryAfterMs, scope })
      : new WorkerUnavailableError(reason, { retryAfterMs, scope });
  }

  /** Ends its timer and its watch on the session's file. */
  close(): void {
    this.#limit?.cancel();
    this.#file?.close();
  }

  #reportProgress(): void {
    this.cost.readFile();
    const { used, reserved, spent } = this.cost;
    if (Object.keys(used).length > 0) this.#execution.task.usage({ ...used, ...reserved });
    this.#parts.onProgress();
    // An answer that is paid for already is kept.
    if (!this.hasAnswered && budgetError(this.#choice, spent) !== undefined) this.#stopTool();
  }

  #limitPhase(): void {
    const is = this.#report.phase?.is ?? 'working';
    if (is === this.#limit?.of) return;
    this.#limit?.cancel();
    const retrying = this.hasBegun ? laterWaitMs : firstWaitMs;
    const ms = { working: undefined, unfinished: undefined, retrying, answered: exitMs, failed: exitMs }[is];
    this.#limit = ms === undefined ? undefined : { of: is, cancel: this.#parts.timers.after(ms, () => this.#stopTool()) };
  }

  #stopTool(): void {
    this.#stoppedIn ??= this.#report.phase;
    this.#stopping.abort();
  }

  /** Undefined if the run has an answer. */
  #troubleOf(ended: SubprocessResult): Trouble | undefined {
    const { phase: last, answer } = this.#report;
    const phase = last?.is === 'answered' ? last : (this.#stoppedIn ?? last);
    const log = stripVTControlCharacters(this.#log).trim();
    if (phase?.is === 'answered' && (ended.exit === 0 || this.stop.aborted)) return undefined;
    const printed = phase !== undefined && 'trouble' in phase ? phase.trouble : undefined;
    const logged = ended.exit === 0 ? undefined : presets[this.#choice.name].troubleIn?.(log, ended.exit, printed);
    const reported = logged ?? printed;
    if (reported !== undefined) return reported;
    if (ended.exit !== 0) {
      const { message } = new ExitError(ended, this.#execution.task.id);
      return phase === undefined ? this.#troubleAtStart(ended, log, message) : { message, fault: 'task' };
    }
    // A tool that was stopped may exit with 0. Its last message is then no answer.
    if (answer !== undefined && !this.stop.aborted) return undefined;
    return { message: `it printed no answer in its JSON format${log === '' ? '' : `: ${log}`}`, fault: 'task' };
  }

  #troubleAtStart({ exit }: SubprocessResult, log: string, message: string): Trouble {
    const { name, args } = this.#choice;
    // The shell can't find or run the tool, as during its update. Or the machine lacks room.
    if (exit === 126 || exit === 127 || /\b(ENOSPC|ENOMEM|EMFILE)\b|No space left on device/.test(log))
      return { message, fault: 'passing' };
    if (!presets[name].refusal.test(log)) return { message, fault: 'task' };
    // The tool's whole help may follow.
    const why = log.replace(/^(Usage:|opencode run).*/ms, '').trim() || 'it prints its help';
    return { message: `it refuses to start${args.length === 0 ? '' : ` with ${args.join(' ')}`}: ${why}`, fault: 'setup' };
  }
}
