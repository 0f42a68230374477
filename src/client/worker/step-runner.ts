import { AsyncLocalStorage } from 'node:async_hooks';
import { type Backoff, retryPauseMs } from '../../core/backoff.ts';
import { isName, namePattern } from '../../core/ids.ts';
import { millisecondsIn } from '../../core/quantities.ts';
import { isTemporary } from '../../core/retry.ts';
import { stepKeyOf, type StepKind, stepLimits } from '../../core/steps.ts';
import { dayMs, maxDelayMs, maxNoteLength } from '../../state/bounds.ts';
import type { MoveAfterSave } from '../../state/results.ts';
import { failedWith, reasonIn } from '../answers.ts';
import { jsonOf } from '../arguments.ts';
import type { LoadedStep, LoadedSteps, StepWrite, WaitRequest } from '../calls/steps.ts';
import type { QuorateClient } from '../client.ts';
import { pause } from '../timers.ts';
import type { TaskSubmission, Usage } from '../types.ts';
import type { Attempt, AttemptEvent, AttemptReport } from './attempt.ts';
import { FatalTaskError } from './handler.ts';
import { outcomeOfThrown, shortenedText } from './outcome.ts';
import type { AfterJson, ChildOutcome, ReceivedSignal, StepRun, WaitTime } from './step-context.ts';

export interface StepRunnerParts {
  readonly attempt: Attempt;
  readonly client: QuorateClient;
  readonly signal: AbortSignal;
  readonly loaded: LoadedSteps;
  /** Passes an event to the attempt. */
  readonly tell: (event: AttemptEvent) => void;
}

const retries: Backoff = { firstMs: 100, maxMs: 2000 };
/** How long a save waits for room in the cluster. */
const roomPatienceMs = 60_000;

/** The step whose function is running. A wait in there would wait for its own step. */
const enclosing = new AsyncLocalStorage<{ readonly runner: StepRunner; readonly name: string }>();

/**
 * Carries out the calls of one handler's `StepContext`. A call ends in one of two ways: with what is saved under its
 * name, or never, because it has paused the attempt. So no handler takes a branch that its next run would not take.
 * Only a handler that is stopped gets the reason of its signal, so that it can clean up.
 */
export class StepRunner {
  readonly #parts: StepRunnerParts;
  readonly #saved: ReadonlyMap<string, LoadedStep>;
  /** The names that this run has used. */
  readonly #names = new Set<string>();
  /** Steps by name and checkpoints by number, from their start to their save. */
  readonly #open = new Map<string | number, Promise<unknown>>();
  /** The functions of `onPause` that have yet to run. */
  readonly #cleanUps: ((why: string) => unknown)[] = [];
  #checkpoints = 0;
  #writes = 0;
  /** The cluster's answer to the newest save. */
  #next: MoveAfterSave = 'continue';

  constructor(parts: StepRunnerParts) {
    this.#parts = parts;
    this.#saved = new Map(parts.loaded.items.map((step) => [step.name, step]));
  }

  /** True while a write waits for the cluster. */
  get isSaving(): boolean {
    return this.#writes > 0;
  }

  step<Value>(name: string, run: (step: StepRun) => Value | Promise<Value>): Promise<AfterJson<Value>> {
    return this.#once(name, 'run', () => this.#track(name, this.#run(name, run)));
  }

  /** Resolves to the checkpoint as JSON returns it. */
  async save(value: unknown, stay: boolean): Promise<unknown> {
    const seq = ++this.#checkpoints;
    const write = async (): Promise<string> => {
      this.#checkVersion();
      const text = fatalIfThrown('the checkpoint', () => jsonOf('value', value, stepLimits.valueLength));
      await this.#write('the checkpoint', { op: 'SaveCheckpoint', value: text, seq, stay });
      return text;
    };
    const saving = this.#track(seq, write());
    // The step around it has to end before the attempt can pause.
    if (this.#enclosingStep() !== undefined) return JSON.parse(await saving);
    const text = await saving.catch((thrown: unknown) => this.#fail(thrown));
    return this.#next === 'continue' ? JSON.parse(text) : await this.#pause({ is: 'released' });
  }

  async sleep(name: string, time: WaitTime): Promise<void> {
    await this.#wait(name, 'sleep', () => ({ kind: 'sleep', names: [], ms: msOf(time) }));
  }

  async waitFor<Name extends string>(
    name: string,
    signals: Name | readonly Name[] | undefined,
    timeout: WaitTime | undefined,
  ): Promise<ReceivedSignal<Name> | undefined> {
    const request = () =>
      ({ kind: 'signal', names: [signals ?? name].flat(), ms: timeout === undefined ? undefined : msOf(timeout) }) as const;
    return (await this.#wait<ReceivedSignal<Name> | null>(name, 'signal', request)) ?? undefined;
  }

  spawn(name: string, children: readonly TaskSubmission[], detached: boolean): Promise<string[]> {
    const { attempt, client } = this.#parts;
    return this.#once(name, 'spawn', async () => {
      const tasks = fatalIfThrown(`step ${name}`, () => client.steps.children(attempt.task, name, children));
      await this.#track(name, this.#write(`step ${name}`, { op: 'SpawnTasks', name, detached, tasks }));
      return { value: JSON.stringify(tasks.map(({ task }) => task)) };
    });
  }

  join(name: string, spawns: string | readonly string[], first: boolean): Promise<ChildOutcome[]> {
    return this.#wait(name, 'join', () => ({ kind: first ? 'race' : 'join', names: [spawns].flat(), ms: undefined }));
  }

  async ask(name: string, question: string): Promise<unknown> {
    if (typeof question !== 'string' || question === '') return await this.#fail(new FatalTaskError('ask takes a name and a question'));
    await this.spawn(
      name,
      [{ type: 'question', title: shortenedText(question, maxNoteLength), payload: question, requires: ['person'] }],
      false,
    );
    const [answer] = await this.join(`${name}:answer`, name, false);
    if (answer?.state !== 'succeeded')
      throw new FatalTaskError(
        `step ${name} got no answer: its question is ${answer?.state}; to ask again, retry the task with --from ${name}`,
      );
    return answer.omitted ? (await this.#parts.client.tasks.get(answer.id)).result : answer.result;
  }

  onPause(cleanUp: (why: string) => unknown): void {
    this.#cleanUps.push(cleanUp);
  }

  /** The value that is saved under the name. If there is none, `make` saves one. */
  async #once<Value>(name: string, kind: StepKind, make: () => Promise<Pick<LoadedStep, 'value' | 'error'>>): Promise<Value> {
    const outer = this.#enclosingStep();
    if (outer !== undefined) throw new FatalTaskError(`step ${name} is inside step ${outer}; call it before or after that one`);
    let step: Pick<LoadedStep, 'value' | 'error'>;
    try {
      step = this.#take(name, kind) ?? (await (this.#mayBegin(kind) ? make() : this.#pause({ is: 'released' })));
    } catch (thrown) {
      return await this.#fail(thrown);
    }
    if (typeof step.error === 'string') throw new FatalTaskError(step.error);
    return JSON.parse(step.value);
  }

  /** Uses up the name, and returns its saved step. @throws FatalTaskError if the handler misuses it. */
  #take(name: string, kind: StepKind): LoadedStep | undefined {
    this.#checkVersion();
    if (typeof name !== 'string' || !isName(name))
      throw new FatalTaskError(`the name of a step must match ${namePattern.source}: ${JSON.stringify(name)}`);
    if (this.#names.has(name)) throw new FatalTaskError(`step ${name} occurs twice in one run; in a loop, add a number to its name`);
    this.#names.add(name);
    const saved = this.#saved.get(name);
    if (saved === undefined || saved.kind === kind) return saved;
    throw new FatalTaskError(`step ${name} was saved as a ${saved.kind}, and is now a ${kind}; give it a new name`);
  }

  #checkVersion(): void {
    if (this.#parts.attempt.task.steps === undefined)
      throw new Error('steps need state version 6: upgrade every node, then run quorate upgrade finish');
  }

  /** A wait costs nothing, so it may always begin. The attempt decides if it has two. */
  #mayBegin(kind: StepKind): boolean {
    return (kind !== 'run' && kind !== 'spawn') || (this.#parts.attempt.phase.is === 'running' && this.#next === 'continue');
  }

  #enclosingStep(): string | undefined {
    const step = enclosing.getStore();
    return step?.runner === this ? step.name : undefined;
  }

  async #run(name: string, run: (step: StepRun) => unknown): Promise<Pick<LoadedStep, 'value' | 'error'>> {
    const { attempt, client, signal } = this.#parts;
    if (typeof run !== 'function') throw new FatalTaskError(`step ${name} needs a function: ctx.step(name, () => …)`);
    const beganMs = client.surroundings.now();
    const spend = (amounts: Usage): void => attempt.news.addUsage(amounts);
    let result: unknown;
    let error: string | undefined;
    try {
      result = await enclosing.run({ runner: this, name }, run, { key: stepKeyOf(attempt.task, name), signal, spend });
    } catch (thrown) {
      // After a stop, the error may only say that the step was interrupted.
      if (!(thrown instanceof FatalTaskError) || signal.aborted) throw thrown;
      ({ error } = outcomeOfThrown(thrown, client.surroundings));
    }
    const value = fatalIfThrown(`step ${name}`, () => jsonOf('value', result, stepLimits.valueLength));
    await this.#write(`step ${name}`, { op: 'SaveStep', name, value, error, ms: Math.round(client.surroundings.now() - beganMs) });
    return { value, error };
  }

  #wait<Value>(name: string, kind: StepKind, request: () => Omit<WaitRequest, 'name'>): Promise<Value> {
    return this.#once(name, kind, () => this.#pause({ is: 'wait', wait: { name, ...fatalIfThrown(`step ${name}`, request) } }));
  }

  /** Repeats the write for as long as the attempt lasts, because the step's effect has happened. */
  async #write(what: string, write: StepWrite): Promise<void> {
    const { attempt, client, tell } = this.#parts;
    const roomUntilMs = client.surroundings.now() + roomPatienceMs;
    this.#writes++;
    try {
      for (let failures = 1; ; failures++) {
        try {
          this.#next = await client.steps.save(attempt.task, write, attempt.news.usage);
          if (this.#next === 'cancel') tell({ is: 'stop', reason: 'cancelled' });
          return;
        } catch (error) {
          const detail = `${what} can't be saved: ${reasonIn(error)}`;
          if (failedWith(error, 'stale_fence')) tell({ is: 'stop', reason: 'lost' });
          if (!isTemporary(error)) throw new FatalTaskError(detail, { cause: error });
          const isOver = attempt.phase.is === 'done' || (failedWith(error, 'overloaded') && client.surroundings.now() >= roomUntilMs);
          if (isOver) throw new Error(detail, { cause: error });
        }
        await pause(client.surroundings, retryPauseMs(retries, failures), client.closed);
      }
    } finally {
      this.#writes--;
    }
  }

  #track<Value>(name: string | number, work: Promise<Value>): Promise<Value> {
    const close = (): boolean => this.#open.delete(name);
    this.#open.set(name, work.then(close, close));
    return work;
  }

  #fail(thrown: unknown): Promise<never> {
    return this.#pause(outcomeOfThrown(thrown, this.#parts.client.surroundings));
  }

  /** Ends the run with this report, once the open steps are saved. */
  async #pause(report: AttemptReport): Promise<never> {
    const { attempt, signal, tell } = this.#parts;
    if (attempt.phase.is === 'stopping') throw signal.reason;
    tell({ is: 'pause', report });
    // Also without open steps, so that the other calls of this turn are heard first.
    do {
      await Promise.all(this.#open.values());
      if (this.#open.size === 0) this.#beginCleanUp();
    } while (this.#open.size > 0);
    tell({ is: 'steps-ended' });
    return await new Promise(() => {});
  }

  /** Runs the newest function of `onPause` like a step that saves nothing. */
  #beginCleanUp(): void {
    const { attempt, client, tell } = this.#parts;
    const [cleanUp, name] = [this.#cleanUps.pop(), 'onPause()'];
    if (cleanUp === undefined) return;
    const run = async (): Promise<unknown> => await enclosing.run({ runner: this, name }, cleanUp, pauseText(attempt));
    void this.#track(
      name,
      run().catch((thrown: unknown) => tell({ is: 'pause', report: outcomeOfThrown(thrown, client.surroundings) })),
    );
  }
}

function pauseText({ phase }: Attempt): string {
  if (phase.is !== 'pausing') return 'was stopped';
  if (phase.report.is === 'wait') return `waits at step ${phase.report.wait.name}`;
  if (phase.report.is === 'unavailable') return `given back without using the attempt: ${phase.report.error}`;
  return 'error' in phase.report ? `failed: ${phase.report.error}` : 'waits, because its budget is used up';
}

/** An argument that is not valid would be the same in every attempt. */
function fatalIfThrown<Value>(what: string, make: () => Value): Value {
  try {
    return make();
  } catch (error) {
    throw new FatalTaskError(`${what} can't be saved: ${reasonIn(error)}`, { cause: error });
  }
}

/** A time that has passed, as from `date - Date.now()`, is 0. */
function msOf(time: WaitTime): number {
  const ms = typeof time === 'string' ? millisecondsIn(time) : time;
  if (typeof ms === 'number' && ms <= maxDelayMs) return Math.max(0, Math.ceil(ms));
  throw new RangeError(`its time is ${time}; give milliseconds or a text such as 90s or 3d, up to ${maxDelayMs / dayMs} days`);
}
