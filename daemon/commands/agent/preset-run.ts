import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { FatalTaskError, type QuorateClient, WorkerUnavailableError } from '../../../src/client/index.ts';
import { systemTimers } from '../../../src/core/system-time.ts';
import { maxAmount } from '../../../src/state/bounds.ts';
import { messageOf, usageError } from '../../cli/errors.ts';
import type { Environment } from '../../cli/settings.ts';
import { type Attempt, ExitError, type Job, type Performer, unavailable, WorkerBrokenError } from './job.ts';
import { type PresetName, presets, promptOf } from './presets.ts';
import type { Printed, SubprocessResult } from './subprocess.ts';
import { JsonValues, Lines } from './tools/lines.ts';
import type { Phase, Report } from './tools/preset.ts';
import type { Trouble } from './tools/trouble.ts';

export const presetUnits = ['usd', 'tokens'] as const;
type Amounts = Readonly<Record<string, number>>;

export interface PresetChoice {
  readonly name: PresetName;
  /** The user's own arguments for the tool. */
  readonly args: readonly string[];
  /** The most that one attempt may use, by unit. */
  readonly budget: Amounts;
}

/** Time that a tool has to exit after its answer or its error. */
const exitMs = 10_000;
/** Time that a tool may wait for its provider: before the model has begun, and once there is work to lose. */
const [firstWaitMs, laterWaitMs] = [20_000, 90_000];
/** Length of the end of stderr in which an error is looked for. */
const maxLogLength = 65_536;
/** Units that an attempt may report. */
const maxUnits = 4;

/** @throws CliError if the tool is not installed. Otherwise every task would fail. */
export function checkInstalled(name: PresetName, env: Environment): void {
  const isIn = (folder: string): boolean => {
    try {
      accessSync(join(folder, name), constants.X_OK);
      return true;
    } catch {
      return false;
    }
  };
  if (!(env['PATH'] ?? '').split(delimiter).some(isIn))
    throw usageError(`there is no program ${name} on the PATH`, 'install it and sign in, or run another one with --exec');
}

/** The reserve of each unit in the budget of a queue. @throws QuorateError */
async function reservesOf(client: QuorateClient, queue: string): Promise<Amounts> {
  const { budget = {} } = await client.queues.get(queue, { consistency: 'local', timeoutMs: 2000 });
  return Object.fromEntries(
    Object.entries(budget).flatMap(([unit, part]) =>
      typeof part === 'object' && typeof part?.reserve === 'number' ? [[unit, part.reserve]] : [],
    ),
  );
}

export function presetPerformer(choice: PresetChoice, client: QuorateClient, log: (text: string) => void): Performer {
  const sessions = new Map<string, Amounts>();
  let hasWarned = false;
  return async (attempt) => {
    const { queue } = attempt.task;
    const reserves = await reservesOf(client, queue).catch((error: unknown) => {
      if (!hasWarned) log(`queue ${queue} can't be read, so only what ${choice.name} reports counts for budgets: ${messageOf(error)}`);
      hasWarned = true;
      return {};
    });
    return () => attempt.run(new PresetRun(choice, attempt, { reserves, sessions, timers: systemTimers }));
  };
}

interface PresetRunParts {
  readonly reserves: Amounts;
  /** The totals of the sessions that this worker resumes, as of their last runs. */
  readonly sessions: Map<string, Amounts>;
  readonly timers: Pick<typeof systemTimers, 'after'>;
}

/**
 * One run of a coding agent. It reads the tool's output as it arrives, and reports its messages and its usage. It
 * stops a tool that has used its budget, waits too long for its provider, or doesn't exit.
 */
export class PresetRun implements Job {
  readonly command: readonly string[];
  readonly stdin: string;
  /** A file could replace the figures of the tool, or leave no room for its units. */
  readonly env = { QUORATE_USAGE_FILE: undefined };
  readonly leftovers = 'end';
  readonly #choice: PresetChoice;
  readonly #attempt: Pick<Attempt, 'task' | 'context' | 'note'>;
  readonly #parts: PresetRunParts;
  readonly #report: Report = { notes: new Set() };
  readonly #read: (value: unknown) => string | undefined;
  readonly #stopping = new AbortController();
  readonly #values = new JsonValues();
  readonly #logLines = new Lines();
  #log = '';
  /** True once the model has said or done something. */
  #hasBegun = false;
  /** The time limit of the present phase. */
  #limit: { readonly of: Phase['is']; readonly cancel: () => void } | undefined;
  /** The phase in which the tool was stopped. An error that it prints after that comes from the signal. */
  #stoppedIn: Phase | undefined;

  constructor(choice: PresetChoice, attempt: Pick<Attempt, 'task' | 'context' | 'note'>, parts: PresetRunParts) {
    const { args, stdin = String, reader } = presets[choice.name];
    this.command = [choice.name, ...args(choice.args, choice.budget['usd'])];
    this.stdin = stdin(promptOf(attempt.task));
    [this.#choice, this.#attempt, this.#parts] = [choice, attempt, parts];
    this.#read = reader(this.#report);
  }

  get stop(): AbortSignal {
    return this.#stopping.signal;
  }

  onStdout(text: string): void {
    for (const value of this.#values.take(text)) {
      const said = this.#read(value);
      this.#limitPhase();
      if (said === undefined || said === '') continue;
      this.#hasBegun = true;
      this.#attempt.context.output(`${said}\n`);
    }
    const used = this.#used();
    if (Object.keys(used).length > 0) this.#attempt.task.usage(used);
    // An answer that is paid for already is kept.
    if (this.#report.phase?.is !== 'answered' && this.#excess() !== undefined) this.#stopTool();
  }

  onStderr(text: string): void {
    this.#log = `${this.#log}${text}`.slice(-maxLogLength);
    for (const line of this.#logLines.take(text)) presets[this.#choice.name].onLogLine?.(this.#report, stripVTControlCharacters(line));
    this.#limitPhase();
  }

  outputOf(ended: SubprocessResult): Printed {
    this.onStdout('\n');
    this.#limit?.cancel();
    const { name } = this.#choice;
    for (const text of this.#report.notes) this.#attempt.note(`${name}: ${text}`);
    const [trouble, excess] = [this.#troubleOf(ended), this.#excess()];
    const isFree = trouble?.fault === 'passing' && !this.#hasBegun;
    if (!isFree) this.#chargeUnreported();
    this.#rememberSession();
    if (trouble === undefined) return { bytes: Buffer.from(this.#report.answer ?? ''), droppedBytes: 0 };
    // Another attempt would use as much again.
    if (excess !== undefined) throw new FatalTaskError(`${name} has used ${excess}. Split the task, or raise --budget`);
    const [reason, { fault, retryAfterMs }] = [`${name}: ${trouble.message}`, trouble];
    if (fault === 'task') throw new Error(reason);
    if (fault === 'setup') throw new WorkerBrokenError(reason);
    throw isFree
      ? unavailable(this.#attempt.task, reason, { retryAfterMs, scope: 'account' })
      : new WorkerUnavailableError(reason, { retryAfterMs });
  }

  #limitPhase(): void {
    const is = this.#report.phase?.is ?? 'working';
    if (is === this.#limit?.of) return;
    this.#limit?.cancel();
    const retrying = this.#hasBegun ? laterWaitMs : firstWaitMs;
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
    const logged = ended.exit === 0 ? undefined : presets[this.#choice.name].troubleIn?.(log);
    if (logged !== undefined) return logged;
    if (phase !== undefined && 'trouble' in phase) return phase.trouble;
    if (ended.exit !== 0) {
      const { message } = new ExitError(ended, this.#attempt.task.id);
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

  #rememberSession(): void {
    const { name, args } = this.#choice;
    const { session, tokens = 0, usd = 0 } = this.#report;
    if (session !== undefined && tokens > 0 && args.some((each) => presets[name].resuming?.test(each) === true))
      this.#parts.sessions.set(session, { tokens, usd });
  }

  #used(): Amounts {
    const earlier = this.#parts.sessions.get(this.#report.session ?? '') ?? {};
    const known = presetUnits.flatMap((unit) => {
      const [total, before = 0] = [this.#report[unit], earlier[unit]];
      return total === undefined ? [] : [[unit, Math.min(total < before ? total : total - before, maxAmount)] as const];
    });
    return Object.fromEntries(known);
  }

  #excess(): string | undefined {
    const { budget } = this.#choice;
    const [unit, used] = Object.entries(this.#used()).find(([name, amount]) => amount >= (budget[name] ?? Infinity)) ?? [];
    return unit === undefined ? undefined : `${Number(used?.toFixed(6))} ${unit}; the limit of one attempt is ${budget[unit]}`;
  }

  /**
   * The cluster charges nothing for a unit that a last report leaves out. So a tool that counts only tokens would never
   * use up a budget in usd. Without any report, the cluster charges the reserves itself.
   */
  #chargeUnreported(): void {
    const used = this.#used();
    const { length } = Object.keys(used);
    const missing = Object.entries(this.#parts.reserves).filter(([unit]) => used[unit.toLowerCase()] === undefined);
    if (length > 0) this.#attempt.task.usage(Object.fromEntries(missing.slice(0, maxUnits - length)));
  }
}
