import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { FatalTaskError, type QuorateClient, type TaskContext, type WorkerTask } from '../../../src/client/index.ts';
import { maxAmount } from '../../../src/state/bounds.ts';
import { usageError } from '../../cli/errors.ts';
import type { Environment } from '../../cli/settings.ts';
import { type PresetName, presets, promptOf, type Report } from './presets.ts';
import type { Job, Output, SubprocessResult } from './subprocess.ts';

export const presetUnits = ['usd', 'tokens'] as const;
type Amounts = Readonly<Record<string, number>>;

export interface PresetChoice {
  readonly name: PresetName;
  /** The user's own arguments for the tool. */
  readonly args: readonly string[];
  /** The most that one attempt may use, by unit. */
  readonly budget: Amounts;
}

/** Longest JSON value of a tool that is read. An event with the whole output of a command may be longer. */
const maxValueLength = 8 * 1024 * 1024;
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
export async function reservesOf(client: QuorateClient, queue: string): Promise<Amounts> {
  const { budget = {} } = await client.queues.get(queue, { consistency: 'local', timeoutMs: 2000 });
  return Object.fromEntries(
    Object.entries(budget).flatMap(([unit, part]) =>
      typeof part === 'object' && typeof part?.reserve === 'number' ? [[unit, part.reserve]] : [],
    ),
  );
}

/** One run of a coding agent. It reads the tool's output as it arrives, and reports its messages and its usage. */
export class PresetRun implements Job {
  readonly command: readonly string[];
  readonly stdin: string;
  readonly #choice: PresetChoice;
  readonly #task: WorkerTask;
  readonly #context: TaskContext;
  readonly #reserves: Amounts;
  readonly #report: Report = {};
  readonly #read: (value: unknown) => string | undefined;
  readonly #stopping = new AbortController();
  /** The line that has not ended yet. */
  #line = '';
  /** The lines of a value that is printed over several. */
  #lines = '';

  constructor(choice: PresetChoice, task: WorkerTask, context: TaskContext, reserves: Amounts) {
    const { args, reader } = presets[choice.name];
    this.command = [choice.name, ...args(choice.args, choice.budget['usd'])];
    this.stdin = promptOf(task);
    [this.#choice, this.#task, this.#context, this.#reserves] = [choice, task, context, reserves];
    this.#read = reader(this.#report);
  }

  get stop(): AbortSignal {
    return this.#stopping.signal;
  }

  onStdout(text: string): void {
    const lines = text.split('\n');
    lines[0] = this.#line.length > maxValueLength ? '' : `${this.#line}${lines[0]}`;
    this.#line = lines.pop() ?? '';
    for (const line of lines) this.#onLine(line);
    const used = this.#used();
    if (Object.keys(used).length > 0) this.#task.usage(used);
    // An answer that is paid for already is kept.
    if (this.#report.isOver !== true && this.#excess() !== undefined) this.#stopping.abort();
  }

  outputOf({ exitCode, stderr }: SubprocessResult): Output {
    const wasStopped = this.stop.aborted;
    // Gemini CLI prints its error to stderr.
    this.onStdout(exitCode === 0 ? '\n' : `\n${stderr}\n`);
    this.#chargeUnreported();
    const { name } = this.#choice;
    const { answer, error, isOver } = this.#report;
    // A tool that was stopped may exit with 0. Its last message is then no answer.
    const hasAnswered = isOver === true || (answer !== undefined && !wasStopped);
    if (exitCode === 0 && error === undefined && hasAnswered)
      return { stdout: answer ?? '', stdoutBytes: Buffer.byteLength(answer ?? ''), isText: true };
    const excess = this.#excess();
    // Another attempt would use as much again.
    if (excess !== undefined) throw new FatalTaskError(`${name} has used ${excess}. Split the task, or raise --budget`);
    const why = exitCode === 0 ? 'it printed no answer in its JSON format' : `exit ${exitCode ?? 'by signal'}`;
    throw new Error(`${name}: ${error ?? (stderr === '' ? why : `${why}: ${stderr}`)}`);
  }

  /** Each event is one line. Gemini CLI indents its only value, so that ends with the first } at the margin. */
  #onLine(line: string): void {
    if (/^[{[]/.test(line)) this.#lines = '';
    if (this.#lines.length <= maxValueLength) this.#lines += `${line}\n`;
    if (!/^[{[}\]]/.test(line)) return;
    let value: unknown;
    try {
      value = JSON.parse(this.#lines);
    } catch {
      return;
    }
    this.#lines = '';
    for (const text of [value].flat().map(this.#read)) if (text !== undefined && text !== '') this.#context.output(`${text}\n`);
  }

  #used(): Amounts {
    const known = presetUnits.flatMap((unit) => {
      const amount = this.#report[unit];
      return amount === undefined ? [] : [[unit, Math.min(amount, maxAmount)] as const];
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
    const missing = Object.entries(this.#reserves).filter(([unit]) => used[unit] === undefined);
    if (length > 0) this.#task.usage(Object.fromEntries(missing.slice(0, maxUnits - length)));
  }
}
