import { AsyncLocalStorage } from 'node:async_hooks';
import { defined } from '../../core/assert.ts';
import { isStepName, stepArgument, stepKeyOf, type StepKind, stepLimits, stepNameRule, withdrawalOf } from '../../core/steps.ts';
import { maxNoteLength } from '../../state/bounds.ts';
import type { Submission } from '../../state/work-fields.ts';
import type { VoteDecision } from '../../verify/document.ts';
import { reasonIn } from '../answers.ts';
import { jsonOf } from '../arguments.ts';
import type { LoadedSteps } from '../calls/steps.ts';
import { type DefinedSubmission, type TaskDefinition, type TaskTerms, validated, withDefaults } from '../task-definition.ts';
import { pause } from '../timers.ts';
import type { TaskSubmission, Usage } from '../types.ts';
import type { AttemptReport } from './attempt.ts';
import { FatalTaskError, isFinalError, TaskFailedError, WorkerUnavailableError } from './handler.ts';
import { LogbookCopy, type PlacedStep } from './logbook-copy.ts';
import { outcomeOfThrown, shortenedText } from './outcome.ts';
import { asWorker } from './own-work.ts';
import { ReplayedOutput } from './replayed-output.ts';
import { RunEnding, type RunParts } from './run-ending.ts';
import type { AfterJson, AwaitedVote, ChildOutcome, ReceivedSignal, StepOptions, StepRun, WaitTime } from './step-context.ts';
import { errorDetailsOf, fatalIfInvalid, fatalIfThrown, savedError } from './step-errors.ts';
import { type RetryPolicy, retryPolicyOf, waitMsOf, withStepTimeout } from './step-options.ts';
import { StepOrder } from './step-order.ts';
import { StepVote } from './step-vote.ts';
import { StepWaits, type WaitRequest } from './step-waits.ts';
import { StepWriter } from './step-writer.ts';

type StepFunction = (step: StepRun) => unknown;
type StepTexts = { readonly value: string; readonly error: string | undefined };
type Making = () => AttemptReport | Promise<PlacedStep | AttemptReport>;

/** The end of a call that may not begin. Any other report of the run outranks it. */
const released = { is: 'released' } as const;

/** The name of the join with which `ask` waits. */
const answerOf = (name: string): string => `${name}:answer`;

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
  readonly #logbook: LogbookCopy;
  readonly #retries: LoadedSteps['retries'];
  readonly #order: StepOrder;
  readonly #writer: StepWriter;
  readonly #ending: RunEnding;
  readonly #replayed: ReplayedOutput;
  /** The names that this run has used. */
  readonly #names = new Set<string>();
  /** Made for the first wait. */
  #stepWaits: StepWaits | undefined;
  #checkpoints = 0;

  constructor(parts: RunParts, loaded: LoadedSteps) {
    this.#parts = parts;
    this.#retries = loaded.retries;
    this.#logbook = new LogbookCopy(loaded);
    for (const { name, note } of loaded.items) if (typeof note === 'string') this.notes.set(name, note);
    this.#order = new StepOrder(parts.client.surroundings, () => this.#stepWaits?.onHanding());
    this.#writer = new StepWriter(parts, this.#logbook, (steps) => this.#stepWaits?.onRead(steps));
    this.#ending = new RunEnding(parts, this.#order);
    this.#replayed = new ReplayedOutput(loaded, (text) => parts.attempt.news.write(text));
  }

  /** From now on, all output is written. */
  endReplay(): void {
    this.#replayed.end();
  }

  output(text: string): void {
    if (this.#enclosingStep() === undefined) this.#replayed.write(text);
    else this.#parts.attempt.news.write(text);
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
    this.#replayed.end();
    const write = async (): Promise<string> => {
      const text = fatalIfThrown('the checkpoint', () => jsonOf('value', value, stepLimits.valueLength));
      await this.#writer.write('the checkpoint', { op: 'SaveCheckpoint', value: text, seq, stay });
      return text;
    };
    // The step around it has to end before the attempt can pause.
    if (this.#enclosingStep() !== undefined) return JSON.parse(await this.#ending.track(write()));
    // The handler may have caught an error that is not saved, and moved its checkpoint beyond that step.
    if (this.#ending.isUnwinding) return await this.#ending.end(released);
    const text = await this.#ending.track(asWorker(write)).catch((thrown: unknown) => this.#ending.fail(thrown));
    if (this.#writer.next !== 'continue') return await this.#ending.end(released);
    return JSON.parse(text);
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

  call<Result>(
    name: string,
    type: string | TaskDefinition<unknown, unknown, unknown, Result>,
    payload: unknown,
    terms?: TaskTerms,
  ): Promise<Result> {
    const definition: TaskDefinition<unknown, unknown, unknown, Result> = typeof type === 'string' ? { type } : type;
    const request = async (): Promise<WaitRequest> => {
      const [task] = await this.#checkedChildren(name, [{ ...terms, type: definition, payload }]);
      return { kind: 'call', names: [], ms: undefined, task: defined(task, 'a call has a child') };
    };
    const resultOf = async ({ value, error }: PlacedStep): Promise<Result> => {
      const { task, state, result } = JSON.parse(value);
      if (typeof error === 'string') throw new TaskFailedError(error, { task, state });
      return await validated('result', definition.result, result).catch((thrown: unknown) =>
        fatalIfInvalid(thrown, `step ${name} has a wrong result: `),
      );
    };
    return this.#once(name, 'call', () => this.#outcomeOf(name, request), resultOf);
  }

  async vote(name: string, given: AwaitedVote): Promise<VoteDecision> {
    const voteOf = (): StepVote => fatalIfThrown(`step ${name}`, () => new StepVote(given, this.#parts.client.votes));
    let asked: StepVote | undefined;
    const request = async (): Promise<WaitRequest> => {
      asked = voteOf();
      await asked.verifier().catch((thrown: unknown) => fatalIfInvalid(thrown, `step ${name} can't be saved: `));
      return { kind: 'vote', names: [], ms: undefined, vote: asked.terms };
    };
    const read = async ({ value, position }: PlacedStep): Promise<VoteDecision | FatalTaskError> => {
      const isNew = position === this.#logbook.size - 1 && this.#logbook.openWaits.size === 0;
      try {
        return await (asked ?? voteOf()).checked(JSON.parse(value), isNew);
      } catch (cause) {
        const next = `to vote again, retry the task with --from ${stepArgument(name)}`;
        return new FatalTaskError(`step ${name} has no usable decision: ${reasonIn(cause)}; ${next}`, { cause });
      }
    };
    const decision = await this.#once(name, 'vote', () => this.#outcomeOf(name, request), read);
    // The handler can't catch this error, because another run may not meet it.
    return decision instanceof FatalTaskError ? await this.#ending.fail(decision) : decision;
  }

  spawn(name: string, children: readonly DefinedSubmission[], detached: boolean): Promise<string[]> {
    return this.#once(name, 'spawn', async () => {
      const tasks = await this.#ending.track(this.#checkedChildren(name, children));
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
    const [answer] = await this.join(answerOf(name), name, false);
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

  /** The handler has begun to await a call that it has made before. */
  onAwaited(name: string): void {
    this.#stepWaits?.onAwaited(name);
    this.#stepWaits?.onAwaited(answerOf(name));
  }

  /** See `StepWaits.hold`. */
  hold(ms: number): void {
    this.#waits.hold(ms);
  }

  /** Resolves once the handler's result may be reported: after the writes that it has not awaited. */
  onReturned(): Promise<void> | undefined {
    this.#replayed.end();
    this.#ending.onReturned();
    return this.#writer.untilSaved();
  }

  /** Resolves once the handler's error may be reported. */
  onThrown(thrown: unknown): Promise<void> {
    this.#replayed.end();
    return this.#ending.onThrown(thrown, this.#logbook.hasFailedStep);
  }

  /**
   * The value that is saved under the name. If there is none, `make` saves one, or returns the end of the run. `read`
   * runs before the step's turn, so the time that it takes changes no race.
   */
  async #once<Value>(name: string, kind: StepKind, make: Making, read?: (step: PlacedStep) => Promise<Value>): Promise<Value> {
    const outer = this.#enclosingStep();
    if (outer !== undefined) throw new FatalTaskError(`step ${name} is inside step ${outer}; call it before or after that one`);
    let step: PlacedStep | AttemptReport;
    try {
      const made = this.#ending.isUnwinding
        ? released
        : (this.#take(name, kind) ?? (this.#mayBegin(name, kind) ? asWorker(make) : released));
      step = 'then' in made ? await made : made;
    } catch (thrown) {
      return await this.#ending.fail(thrown);
    }
    if ('is' in step) return await this.#ending.end(step);
    const value = read?.(step);
    await this.#order.turnOf(step.position, value);
    this.#replayed.onOutcome(step.position);
    if (value !== undefined) return await value;
    if (typeof step.error === 'string') throw savedError(step.error, step.value);
    return JSON.parse(step.value);
  }

  /** Uses up the name, and returns its saved step. @throws FatalTaskError if the handler misuses it. */
  #take(name: string, kind: StepKind): PlacedStep | undefined {
    if (!isStepName(name)) throw new FatalTaskError(`the name of a step must be ${stepNameRule}: ${JSON.stringify(name)}`);
    if (this.#names.has(name)) throw new FatalTaskError(`step ${name} occurs twice in one run; in a loop, add a number to its name`);
    this.#names.add(name);
    this.#replayed.onCall(name);
    const saved = this.#logbook.stepNamed(name);
    const savedKind = saved?.kind ?? this.#logbook.openWaits.get(name) ?? kind;
    if (savedKind === kind) return saved;
    throw new FatalTaskError(`step ${name} was saved as a ${savedKind}, and is now a ${kind}; give it a new name`);
  }

  /** A clean-up task may always begin, and a wait that costs nothing also after the budget is used up. */
  #mayBegin(name: string, kind: StepKind): boolean {
    if (kind === 'cleanup') return true;
    const startsWork = kind === 'run' || kind === 'spawn' || (kind === 'call' && !this.#logbook.openWaits.has(name));
    return this.#parts.attempt.phase.is === 'running' && (!startsWork || this.#mayGoOn);
  }

  /** Whether an open step may begin an attempt. */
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

  /** The same for children whose type may be a definition, which checks their payloads. */
  async #checkedChildren(name: string, children: readonly DefinedSubmission[]): Promise<readonly Submission[]> {
    const tasks = this.#submissionsOf(
      name,
      fatalIfThrown(`step ${name}`, () => plainChildren(children)),
    );
    for (const [at, { type }] of children.entries()) {
      if (typeof type === 'string') continue;
      const payload: unknown = JSON.parse(tasks[at]?.payload ?? 'null');
      await validated('payload', type.payload, payload).catch((thrown: unknown) => fatalIfInvalid(thrown, `step ${name} can't be saved: `));
    }
    return tasks;
  }

  async #run(name: string, run: StepFunction, options: StepOptions | undefined): Promise<PlacedStep | typeof released> {
    const { surroundings } = this.#parts.client;
    if (typeof run !== 'function') throw new FatalTaskError(`step ${name} needs a function: ctx.step(name, () => …)`);
    const policy = fatalIfThrown(`step ${name}`, () => retryPolicyOf(options));
    const beganMs = surroundings.now();
    const { seen } = this.#order;
    // A limiter calls its next step while the error of its last is still on its way out of the handler.
    if (this.#logbook.hasFailedStep) await this.#order.nextTurn();
    const texts = await this.#attemptAll(name, run, policy);
    if (texts === undefined) return released;
    const ms = Math.round(surroundings.now() - beganMs);
    const note = this.notes.get(name);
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
        const attempts = isFinalError(thrown) ? attempt : policy?.attempts;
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

  get #waits(): StepWaits {
    this.#stepWaits ??= new StepWaits({
      ...this.#parts,
      logbook: this.#logbook,
      order: this.#order,
      writer: this.#writer,
      ending: this.#ending,
      onSuspended: () => this.#replayed.onSuspended(),
    });
    return this.#stepWaits;
  }

  #wait<Value>(name: string, kind: StepKind, request: () => WaitRequest): Promise<Value> {
    return this.#once(name, kind, () => this.#outcomeOf(name, () => fatalIfThrown(`step ${name}`, request)));
  }

  async #outcomeOf(name: string, request: () => WaitRequest | Promise<WaitRequest>): Promise<PlacedStep | AttemptReport> {
    return (await this.#waits.outcomeOf(name, request)) ?? released;
  }
}

/** @throws RangeError if a program without types has passed no list. */
function plainChildren(children: readonly DefinedSubmission[]): readonly TaskSubmission[] {
  if (!Array.isArray(children) || children.length > stepLimits.childrenAtOnce)
    throw new RangeError(`a spawn takes a list of at most ${stepLimits.childrenAtOnce} tasks`);
  return children.map(withDefaults);
}
