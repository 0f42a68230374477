import { AsyncLocalStorage } from 'node:async_hooks';
import { isStepName, stepArgument, stepKeyOf, type StepKind, stepLimits, stepNameRule, withdrawalOf } from '../../core/steps.ts';
import { maxNoteLength } from '../../state/bounds.ts';
import type { Submission } from '../../state/work-fields.ts';
import { jsonOf } from '../arguments.ts';
import type { LoadedStep, LoadedSteps, WaitRequest } from '../calls/steps.ts';
import { pause } from '../timers.ts';
import type { TaskSubmission, Usage } from '../types.ts';
import type { AttemptReport } from './attempt.ts';
import { FatalTaskError, WorkerUnavailableError } from './handler.ts';
import { outcomeOfThrown, shortenedText } from './outcome.ts';
import { RunEnding, type RunParts } from './run-ending.ts';
import type { AfterJson, ChildOutcome, ReceivedSignal, StepOptions, StepRun, WaitTime } from './step-context.ts';
import { errorDetailsOf, fatalIfThrown, savedError } from './step-errors.ts';
import { type RetryPolicy, retryPolicyOf, waitMsOf, withStepTimeout } from './step-options.ts';
import { StepOrder } from './step-order.ts';
import { StepWriter } from './step-writer.ts';

type StepFunction = (step: StepRun) => unknown;
type StepTexts = { readonly value: string; readonly error: string | undefined };
/** A step in the logbook. */
type Placed = Pick<LoadedStep, 'value' | 'error'> & { readonly position: number };

/** The end of a call that may not begin. Any other report of the run outranks it. */
const released = { is: 'released' } as const;

/** The step whose function is running. A wait in there would wait for its own step. */
const enclosing = new AsyncLocalStorage<{ readonly runner: StepRunner; readonly name: string }>();

/**
 * Carries out the calls of one handler's `StepContext`, so that the handler gives the same result whether it runs
 * through or is resumed after any step. `#once` keeps that rule: a call either settles with what the logbook has under
 * its name, in the order of the logbook, or it ends the run (`RunEnding`).
 */
export class StepRunner {
  /** By the name of a step: the text that was saved with it, or is to be. */
  readonly notes = new Map<string, string>();
  readonly #parts: RunParts;
  readonly #saved = new Map<string, LoadedStep & Placed>();
  readonly #retries: LoadedSteps['retries'];
  readonly #order: StepOrder;
  readonly #writer: StepWriter;
  readonly #ending: RunEnding;
  /** The names that this run has used. */
  readonly #names = new Set<string>();
  #checkpoints = 0;

  constructor(parts: RunParts, { items, retries }: LoadedSteps) {
    this.#parts = parts;
    this.#retries = retries;
    for (const [position, step] of items.entries()) {
      this.#saved.set(step.name, { ...step, position });
      if (typeof step.note === 'string') this.notes.set(step.name, step.note);
    }
    this.#order = new StepOrder(parts.client.surroundings);
    this.#writer = new StepWriter(parts, items);
    this.#ending = new RunEnding(parts, this.#order);
  }

  /** True while a write waits for the cluster. */
  get isSaving(): boolean {
    return this.#writer.isSaving;
  }

  step<Value>(name: string, run: (step: StepRun) => Value | Promise<Value>, options?: StepOptions): Promise<AfterJson<Value>> {
    return this.#once(name, 'run', () => this.#ending.track(this.#run(name, run, options)));
  }

  /** Resolves to the checkpoint as JSON returns it. */
  async save(value: unknown, stay: boolean): Promise<unknown> {
    const seq = ++this.#checkpoints;
    const write = async (): Promise<string> => {
      const text = fatalIfThrown('the checkpoint', () => jsonOf('value', value, stepLimits.valueLength));
      await this.#writer.write('the checkpoint', { op: 'SaveCheckpoint', value: text, seq, stay });
      return text;
    };
    // The step around it has to end before the attempt can pause.
    if (this.#enclosingStep() !== undefined) return JSON.parse(await this.#ending.track(write()));
    // The handler may have caught an error that is not saved, and moved its checkpoint beyond that step.
    if (this.#ending.isUnwinding) return await this.#ending.end(released);
    const text = await this.#ending.track(write()).catch((thrown: unknown) => this.#ending.fail(thrown));
    return this.#writer.next === 'continue' ? JSON.parse(text) : await this.#ending.end(released);
  }

  async sleep(name: string, time: WaitTime): Promise<void> {
    await this.#wait(name, 'sleep', () => ({ kind: 'sleep', names: [], ms: waitMsOf(time) }));
  }

  async waitFor<Name extends string>(
    name: string,
    signals: Name | readonly Name[] | undefined,
    timeout: WaitTime | undefined,
  ): Promise<ReceivedSignal<Name> | undefined> {
    const request = () =>
      ({ kind: 'signal', names: [signals ?? name].flat(), ms: timeout === undefined ? undefined : waitMsOf(timeout) }) as const;
    return (await this.#wait<ReceivedSignal<Name> | null>(name, 'signal', request)) ?? undefined;
  }

  spawn(name: string, children: readonly TaskSubmission[], detached: boolean): Promise<string[]> {
    return this.#once(name, 'spawn', async () => {
      const tasks = this.#submissionsOf(name, children);
      const position = await this.#ending.track(this.#writer.append({ op: 'SpawnTasks', name, detached, tasks }, this.#order.seen));
      return { value: JSON.stringify(tasks.map(({ task }) => task)), position };
    });
  }

  join(name: string, spawns: string | readonly string[], first: boolean): Promise<ChildOutcome[]> {
    return this.#wait(name, 'join', () => ({ kind: first ? 'race' : 'join', names: [spawns].flat(), ms: undefined }));
  }

  async ask(name: string, question: string): Promise<unknown> {
    if (typeof question !== 'string' || question === '')
      return await this.#ending.fail(new FatalTaskError('ask takes a name and a question'));
    await this.spawn(
      name,
      [{ type: 'question', title: shortenedText(question, maxNoteLength), payload: question, requires: ['person'] }],
      false,
    );
    const [answer] = await this.join(`${name}:answer`, name, false);
    if (answer?.state !== 'succeeded')
      throw new FatalTaskError(
        `step ${name} got no answer: its question is ${answer?.state}; to ask again, retry the task with --from ${stepArgument(name)}`,
      );
    return answer.result;
  }

  async onCancel(name: string, task: TaskSubmission | null): Promise<void> {
    await this.#once(task === null ? withdrawalOf(name) : name, 'cleanup', async () => {
      // A `finally` block must not withdraw the clean-up that the cancel calls for.
      if (task === null && this.#parts.signal.aborted) return released;
      const tasks = this.#submissionsOf(name, task === null ? [] : [task]);
      return {
        value: 'null',
        position: await this.#ending.track(this.#writer.append({ op: 'SaveCleanUp', name, tasks }, this.#order.seen)),
      };
    });
  }

  /** The function runs like a step that saves nothing. */
  onPause(cleanUp: (why: string) => unknown): void {
    this.#ending.onPause(async (why) => await enclosing.run({ runner: this, name: 'onPause()' }, cleanUp, why));
  }

  /** Resolves once the handler's result may be reported: after the writes that it has not awaited. */
  onReturned(): Promise<void> | undefined {
    this.#ending.onReturned();
    return this.#writer.untilSaved();
  }

  /** Resolves once the handler's error may be reported. */
  onThrown(thrown: unknown): Promise<void> {
    return this.#ending.onThrown(thrown, this.#writer.hasFailedStep);
  }

  /** The value that is saved under the name. If there is none, `make` saves one, or returns the end of the run. */
  async #once<Value>(name: string, kind: StepKind, make: () => AttemptReport | Promise<Placed | AttemptReport>): Promise<Value> {
    const outer = this.#enclosingStep();
    if (outer !== undefined) throw new FatalTaskError(`step ${name} is inside step ${outer}; call it before or after that one`);
    let step: Placed | AttemptReport;
    try {
      const made = this.#ending.isUnwinding ? released : (this.#take(name, kind) ?? (this.#mayBegin(kind) ? make() : released));
      step = 'then' in made ? await made : made;
    } catch (thrown) {
      return await this.#ending.fail(thrown);
    }
    if ('is' in step) return await this.#ending.end(step);
    await this.#order.turnOf(step.position);
    if (typeof step.error === 'string') throw savedError(step.error, step.value);
    return JSON.parse(step.value);
  }

  /** Uses up the name, and returns its saved step. @throws FatalTaskError if the handler misuses it. */
  #take(name: string, kind: StepKind): Placed | undefined {
    if (!isStepName(name)) throw new FatalTaskError(`the name of a step must be ${stepNameRule}: ${JSON.stringify(name)}`);
    if (this.#names.has(name)) throw new FatalTaskError(`step ${name} occurs twice in one run; in a loop, add a number to its name`);
    this.#names.add(name);
    const saved = this.#saved.get(name);
    if (saved === undefined || saved.kind === kind) return saved;
    throw new FatalTaskError(`step ${name} was saved as a ${saved.kind}, and is now a ${kind}; give it a new name`);
  }

  /** A wait or a clean-up task costs nothing, so it may always begin. The attempt decides if it has two waits. */
  #mayBegin(kind: StepKind): boolean {
    return (kind !== 'run' && kind !== 'spawn') || (this.#parts.attempt.phase.is === 'running' && this.#mayGoOn);
  }

  /** Whether an open step may begin an attempt. A wait doesn't prevent that. */
  get #mayGoOn(): boolean {
    return this.#parts.attempt.isAtWork && !this.#ending.failed.aborted && this.#writer.next === 'continue';
  }

  #enclosingStep(): string | undefined {
    const step = enclosing.getStore();
    return step?.runner === this ? step.name : undefined;
  }

  #submissionsOf(name: string, tasks: readonly TaskSubmission[]): readonly Submission[] {
    const { attempt, client } = this.#parts;
    return fatalIfThrown(`step ${name}`, () => client.steps.children(attempt.task, name, tasks));
  }

  async #run(name: string, run: StepFunction, options: StepOptions | undefined): Promise<Placed | typeof released> {
    const { surroundings } = this.#parts.client;
    if (typeof run !== 'function') throw new FatalTaskError(`step ${name} needs a function: ctx.step(name, () => …)`);
    const policy = fatalIfThrown(`step ${name}`, () => retryPolicyOf(options));
    const [beganMs, { seen }] = [surroundings.now(), this.#order];
    // A limiter calls its next step while the error of its last is still on its way out of the handler.
    if (this.#writer.hasFailedStep) await this.#order.nextTurn();
    const texts = await this.#attemptAll(name, run, policy);
    if (texts === undefined) return released;
    const [ms, note] = [Math.round(surroundings.now() - beganMs), this.notes.get(name)];
    const { value, error } = texts;
    return { value, error, position: await this.#writer.append({ op: 'SaveStep', name, value, error, ms, note }, seen) };
  }

  /** The outcome to save; undefined if the run ends first. @throws an error that fails the attempt of the task. */
  async #attemptAll(name: string, run: StepFunction, policy: RetryPolicy | undefined): Promise<StepTexts | undefined> {
    const { client, signal } = this.#parts;
    for (let attempt = (this.#retries?.find((each) => each.name === name)?.attempts ?? 0) + 1; ; attempt++) {
      if (attempt > 1 && this.#mayGoOn)
        await pause(client.surroundings, policy?.pauseMs(attempt - 1) ?? 0, signal, this.#ending.failed.signal);
      if (!this.#mayGoOn) return undefined;
      let result: unknown;
      try {
        result = await this.#call(name, run, attempt, policy?.timeoutMs);
      } catch (thrown) {
        const attempts = thrown instanceof FatalTaskError ? attempt : policy?.attempts;
        // After a stop, the error may only say that the step was interrupted.
        if (attempts === undefined || signal.aborted || thrown instanceof WorkerUnavailableError) throw thrown;
        const { error } = outcomeOfThrown(thrown, client.surroundings);
        if (attempt >= attempts) return { value: errorDetailsOf(thrown), error };
        await this.#writer.write(`step ${name}`, { op: 'FailStep', name, attempt, error });
        continue;
      }
      return { value: fatalIfThrown(`step ${name}`, () => jsonOf('value', result, stepLimits.valueLength)), error: undefined };
    }
  }

  #call(name: string, run: StepFunction, number: number, timeoutMs: number | undefined): unknown {
    const { attempt, client, signal } = this.#parts;
    const spend = (amounts: Usage): void => attempt.news.addUsage(amounts);
    const call = (own: AbortSignal): unknown =>
      enclosing.run({ runner: this, name }, run, { key: stepKeyOf(attempt.task, name), attempt: number, signal: own, spend });
    return timeoutMs === undefined ? call(signal) : withStepTimeout(client.surroundings, { name, timeoutMs, signal }, call);
  }

  #wait<Value>(name: string, kind: StepKind, request: () => Omit<WaitRequest, 'name'>): Promise<Value> {
    return this.#once(name, kind, () => ({ is: 'wait', wait: { name, ...fatalIfThrown(`step ${name}`, request) } }));
  }
}
