import { AssertionError, expect } from 'chai';
import { FatalTaskError, type TaskContext, type Usage, type WorkerTask, WorkerUnavailableError } from '../../../src/client/index.ts';
import { Conversation, type ConversationParts } from '../../../src/coding/tools/conversation.ts';
import type { PresetChoice } from '../../../src/coding/tools/preset-run.ts';
import type { Turn } from '../../../src/executor/drivers/driver.ts';
import type { TaskCommand } from '../../../src/executor/drivers/task-command.ts';
import { Checkpoint } from '../../../src/executor/execution/checkpoint.ts';
import type { Execution } from '../../../src/executor/execution/execution.ts';
import { WorkerBrokenError } from '../../../src/executor/execution/unavailable.ts';
import { addUsage, usageMeterOf } from '../../../src/executor/execution/usage-meter.ts';
import { SecretValues } from '../../../src/process/secret-values.ts';
import type { Capture } from '../../support/coding-tools/captures.ts';
import type { Outcome } from '../../support/coding-tools/cases.ts';

export interface Played extends Capture {
  /** The worker dies after this output, so only what it has saved remains. */
  readonly killsWorker?: boolean;
  /** Does to the files what the tool would. */
  readonly onRun?: (() => void) | undefined;
}

interface AttemptOptions extends Partial<PresetChoice>, Partial<Omit<ConversationParts, 'timers'>> {
  readonly turns?: readonly Omit<Turn, 'workspace'>[];
  readonly folder?: string;
}

const printed = (text: string) => ({ bytes: Buffer.from(text), droppedBytes: 0 });

function kindOf(error: unknown): Outcome['is'] {
  if (error instanceof WorkerUnavailableError) return error instanceof WorkerBrokenError ? 'stops' : 'rests';
  return error instanceof FatalTaskError ? 'dead' : 'failed';
}

/** A task whose runs get captured output in place of a tool's. */
export class ReplayedTask {
  readonly runs: { readonly args: string; readonly stdin: string }[] = [];
  /** The checkpoint as JSON. */
  saved = 'null';
  /** The usage of all attempts, as the cluster has it. */
  spent: Usage = {};
  error: unknown;
  readonly #choice: PresetChoice;
  readonly #due = new Set<() => void>();

  constructor(choice: Pick<PresetChoice, 'name'> & Partial<PresetChoice>) {
    this.#choice = { args: [], budget: {}, ...choice };
  }

  /** One attempt, which must start a run for each output. */
  async attempt(outputs: readonly Played[], options: AttemptOptions = {}): Promise<Outcome> {
    const { turns = [{ round: 1 }], folder = '/shop', reserves = {}, usersSessions = new Map(), env = { HOME: '/dev/null' } } = options;
    const left = [...outputs];
    const notes = new Array<string>();
    const earlier = this.spent;
    const death = new AbortController();
    let usage: Usage = {};
    const given: Partial<WorkerTask> = {
      id: 't',
      type: 'code',
      payload: 'Fix it.',
      after: [],
      createdIndex: 1,
      usage: (totals) => void (usage = totals),
    };
    const { task, carryOver } = usageMeterOf(given as WorkerTask);
    const save = (value: unknown): Promise<void> => {
      if (!death.signal.aborted) {
        this.saved = JSON.stringify(value);
        this.spent = addUsage(earlier, usage);
      }
      return Promise.resolve();
    };
    const partial: Partial<TaskContext> = { output: () => {}, signal: death.signal, saved: JSON.parse(this.saved), save };
    const context = partial as TaskContext;
    const runCommand = (job: TaskCommand) =>
      Promise.resolve()
        .then(() => this.#play(job, left.shift() ?? expect.fail('one run too many'), death))
        .finally(carryOver);
    const after = (_ms: number, callback: () => void) => {
      this.#due.add(callback);
      return () => void this.#due.delete(callback);
    };
    const checkpoint = new Checkpoint(context, new Promise(() => {}));
    const host = { secrets: new SecretValues(env) } as Execution['host'];
    const execution: Partial<Execution> = {
      host,
      filesFolder: '',
      task,
      context,
      checkpoint,
      ended: death.signal,
      note: (text: string) => void notes.push(text),
    };
    const conversation = new Conversation({ ...this.#choice, ...options }, execution as Execution, {
      runCommand,
      machine: { id: 'm1', name: 'laptop' },
      env,
      reserves,
      usersSessions,
      accountCheck: options.accountCheck ?? { judge: (failure) => Promise.resolve(failure), onAnswer: () => {} },
      timers: { after },
    });
    let is: Outcome['is'] = 'answered';
    let text: unknown = '';
    try {
      for (const turn of turns) text = await conversation.take({ ...turn, workspace: { folder } });
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      is = kindOf(error);
      text = error;
      this.error = error;
    }
    expect(left, 'outputs without a run').to.be.empty;
    if (!death.signal.aborted) this.spent = addUsage(earlier, usage);
    return { is, text: [text, ...notes].join('\n'), tokens: usage['tokens'] };
  }

  /** Feeds a run in small pieces. If the tool didn't exit, all time passes. */
  #play(job: TaskCommand, { exit, stdout, stderr, killsWorker = false, onRun }: Played, death: AbortController): Buffer {
    this.runs.push({ args: [job.command].flat().join(' '), stdin: job.stdin });
    onRun?.();
    for (const piece of stderr.match(/.{1,50}/gs) ?? []) job.onStderr?.(piece);
    for (const piece of stdout.match(/.{1,50}/gs) ?? []) job.onStdout(piece);
    if (killsWorker) death.abort();
    death.signal.throwIfAborted();
    if (exit === undefined) for (const callback of this.#due) callback();
    expect(job.stop?.aborted, 'the tool is stopped').to.equal(exit === undefined);
    return job.outputOf({ exit: exit ?? 'SIGTERM', stdout: printed(stdout), stderr: printed(stderr), isCut: false }).bytes;
  }
}
