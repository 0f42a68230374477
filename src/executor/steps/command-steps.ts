import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { FatalTaskError, type StepRun, type TaskContext } from '../../client/index.ts';
import { holdRun, stepNotesOf } from '../../client/worker/handler-call.ts';
import { messageOf } from '../../core/errors.ts';
import { landingType } from '../../core/landing.ts';
import { withdrawalOf } from '../../core/steps.ts';
import { leakText, type SecretValues } from '../../process/secret-values.ts';
import { scheduleOfTask } from '../../state/schedules.ts';
import type { Checkpoint } from '../execution/checkpoint.ts';
import { reportable } from '../execution/execution.ts';
import type { UsageMeter } from '../execution/usage-meter.ts';
import type { BackgroundSteps } from './background-steps.ts';
import {
  type ChildBody,
  endSchema,
  type StepCall,
  type StepEnd,
  type StepLink,
  type StepReply,
  stepRequestSchema,
  stdoutOfValue,
} from './step-link.ts';

export interface CommandStepsParts {
  readonly context: TaskContext;
  readonly checkpoint: Checkpoint;
  /** The outcomes of the attempt's steps by name, which the commands of its rounds share. */
  readonly values: Map<string, Promise<unknown>>;
  /** Saves the command's files, because a run that skips a saved step needs them. */
  readonly saveFiles: (() => Promise<void>) | undefined;
  readonly background: BackgroundSteps;
  readonly maySpawn: boolean;
  readonly secrets: SecretValues;
  /** Matches the names that are the worker's own. */
  readonly workersSteps: RegExp | undefined;
  readonly spend: UsageMeter['spend'];
  /** Takes in what the command has written to its usage file, so that the next save carries it. */
  readonly readUsage: () => void;
  /** The error of the attempt if its command had this exit. */
  readonly errorOf: (exit: number | string) => Error;
}

/** Saved with a step whose command has read its stdin to the end. */
const drainedNote = 'read stdin';

/** How long a script may work outside steps after an answer, beside an open wait that may have lost a race. */
const scriptPatienceMs = 60_000;
const waitVerbs: ReadonlySet<string> = new Set(['sleep', 'wait', 'ask', 'vote', 'call', 'join']);

/** The tasks that a call submits; undefined if its verb submits none. */
function tasksOf(call: StepCall): readonly ChildBody[] | undefined {
  if (call.is === 'spawn') return call.tasks;
  return call.is === 'call' || call.is === 'on-cancel' ? [call.task ?? []].flat() : undefined;
}

/** The worker submits a command's tasks with its own token. So it refuses those that need more than `submit`. */
function excessOfRights(call: StepCall): string | undefined {
  const tasks = tasksOf(call) ?? [];
  if (tasks.some(({ type }) => type === landingType)) return 'a step starts no landing; a person does that with `quorate land`';
  const dated = tasks.map(({ id }) => String(id)).find((id) => scheduleOfTask(id) !== undefined);
  return dated && `the id ${dated} has the form of a schedule's tasks; choose another`;
}

/** Turns the calls of `quorate step` by one command into those of its handler's context, which has all the rules. */
export class CommandSteps {
  readonly #parts: CommandStepsParts;
  /** By the key of each running step: makes a call as if from within that step's function. */
  readonly #scopes = new Map<string, ReturnType<typeof AsyncLocalStorage.snapshot>>();
  /** A handler may use each name once, so the steps of earlier rounds are answered from here. */
  readonly #earlier: ReadonlyMap<string, Promise<unknown>>;
  #outcomes = 0;

  constructor(parts: CommandStepsParts) {
    this.#parts = parts;
    this.#earlier = new Map(parts.values);
  }

  /** Answers the request of one connection. If that ends the run, the command is ended before it has an answer. */
  async serve(link: StepLink): Promise<void> {
    link.send(await this.#replyOn(link).catch((error: unknown) => ({ is: 'error', why: messageOf(error) })));
  }

  /** The waits that are still open have lost a race, and must not hold up the work after the script. */
  onScriptEnded(): void {
    if (this.#parts.values.size > 0) holdRun(this.#parts.context, Infinity);
  }

  async #replyOn(link: StepLink): Promise<StepReply> {
    const { call, within = '', isBackground = false } = await link.read(stepRequestSchema);
    if (tasksOf(call) !== undefined && !this.#parts.maySpawn)
      return { is: 'forbidden', why: 'the commands of this worker may not submit tasks; start `agent run` with --allow-spawn' };
    // A policy may approve without a person, and the certificate would have the worker's rights behind it.
    if (call.is === 'vote' && !this.#parts.maySpawn)
      return { is: 'forbidden', why: 'the commands of this worker may not open votes; start `agent run` with --allow-spawn' };
    const excess = excessOfRights(call);
    if (excess !== undefined) return { is: 'forbidden', why: excess };
    if ('name' in call && this.#parts.workersSteps?.test(call.name) === true)
      return { is: 'forbidden', why: `the worker keeps the name ${call.name} for a step of its own; choose another` };
    const variable = this.#parts.secrets.variableIn(JSON.stringify(call));
    if (variable !== undefined) return { is: 'error', why: leakText(`\`step ${call.is}\``, variable) };
    this.#parts.readUsage();
    const scope = this.#scopes.get(within);
    const begin = (): Promise<unknown> => (scope === undefined ? this.#call(call, link) : scope(() => this.#call(call, link)));
    if (!('name' in call)) return { is: 'value', value: await begin() };
    const name = call.is === 'on-cancel' && call.task === null ? withdrawalOf(call.name) : call.name;
    const words = `${call.is} ${call.name}`.split(' ', 2).join(' ');
    if (!this.#parts.background.admits(words)) return { is: 'error', why: 'the script of this step has ended' };
    const outcome = this.#earlier.get(name) ?? begin();
    this.#parts.values.set(name, outcome);
    const isWait = waitVerbs.has(call.is);
    if (isWait) void this.#holdForWait(words);
    outcome.then(this.#onOutcome, this.#onOutcome);
    const [end] = await Promise.allSettled([this.#parts.background.track(words, outcome, { isBackground, isWait })]);
    const hasDrained = stepNotesOf(this.#parts.context).get(name) === drainedNote;
    return end.status === 'fulfilled'
      ? { is: 'value', value: end.value, hasDrained }
      : { is: 'error', why: messageOf(end.reason), hasDrained };
  }

  /** Keeps the task until the calls beside this wait have arrived, and longer if the wait may have lost a race. */
  async #holdForWait(call: string): Promise<void> {
    const { context, background } = this.#parts;
    const outcomes = this.#outcomes;
    holdRun(context, scriptPatienceMs);
    if (!(await background.mayHaveLost(call)) && this.#outcomes === outcomes) holdRun(context, 0);
  }

  readonly #onOutcome = (): void => {
    this.#outcomes++;
    holdRun(this.#parts.context, scriptPatienceMs);
  };

  async #call(call: StepCall, link: StepLink): Promise<unknown> {
    const { context, checkpoint, spend, saveFiles } = this.#parts;
    switch (call.is) {
      case 'run':
        return context.step(call.name, (step) => this.#run(call.name, step, link), { attempts: call.attempts, backoff: call.backoff });
      case 'on-cancel':
        return context.onCancel(call.name, call.task);
      case 'sleep':
        return context.sleep(call.name, call.ms);
      case 'wait':
        return context.waitFor(call.name, call.signals, { timeout: call.ms });
      case 'ask':
        return context.ask(call.name, call.question);
      case 'vote':
        return context.vote(call.name, call.vote);
      case 'call': {
        const { type, payload, ...terms } = call.task;
        return context.call(call.name, type, payload, terms);
      }
      case 'spawn':
        return context.spawn(call.name, call.tasks, { detached: call.detached });
      case 'join':
        return context.join(call.name, call.spawns, { first: call.first });
      case 'save':
        await saveFiles?.();
        return checkpoint.saveOfCommand(call.value, call.stay);
      case 'saved':
        return checkpoint.ofCommand;
      case 'spend':
        return spend(call.amounts);
    }
  }

  /** The function of a step. The caller runs the command, so that has the script's folder, variables and stdin. */
  async #run(name: string, { key, attempt }: StepRun, link: StepLink): Promise<unknown> {
    this.#scopes.set(key, AsyncLocalStorage.snapshot());
    link.send({ is: 'run', key, attempt });
    // A caller that has gone was told to end, as by `timeout`, or by the end of its script.
    const end = await link.read(endSchema).catch((): StepEnd => ({ is: 'failed', exit: 'SIGTERM', isFatal: false }));
    this.#scopes.delete(key);
    this.#parts.readUsage();
    if (end.hasDrained === true) stepNotesOf(this.#parts.context).set(name, drainedNote);
    if (end.is === 'printed') {
      const variable = this.#parts.secrets.variableIn(stdoutOfValue(end.value));
      // Not fatal, because the script would go on after a failure that is saved.
      if (variable !== undefined) throw reportable(new Error(leakText(`the output of step ${name}`, variable)), this.#parts);
      await this.#parts.saveFiles?.();
      return end.value;
    }
    // The command's stderr comes through another pipe, which this turn may have yet to read.
    await nextTurn();
    const cause = this.#parts.errorOf(end.exit);
    const error = end.isFatal ? new FatalTaskError() : cause;
    error.message = `step ${name}: ${cause.message}`;
    throw reportable(error, this.#parts);
  }
}
