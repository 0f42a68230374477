import { renderTemplate } from '../../contract/template.ts';
import { QuorateError } from '../../core/errors.ts';
import { isTemporary } from '../../core/retry.ts';
import { pickTraceHeaders } from '../../core/trace-headers.ts';
import { maxModelLength } from '../../state/bounds.ts';
import { isOmitted } from '../../tasks/handed-texts.ts';
import { handlerOptions, pickOptions } from '../../tasks/task-options.ts';
import { defaultQueue } from '../../tasks/task.ts';
import { failedWith } from '../answers.ts';
import { flawOfOptions, type Names } from '../known-options.ts';
import type { LoadedSteps } from '../calls/steps.ts';
import type { QuorateClient } from '../client.ts';
import { type DefinedSubmission, taskTerms } from '../task-definition.ts';
import { pause } from '../timers.ts';
import type { AttachedFile } from '../types.ts';
import type { Attempt, AttemptEvent } from './attempt.ts';
import { FatalTaskError, RefusedFileError, type TaskContext, type TaskHandler, type WorkerTask } from './handler.ts';
import type { Leases } from './leases.ts';
import { type HandlerOutcome, outcomeOfResult, outcomeOfThrown } from './outcome.ts';
import { asHandler } from './own-work.ts';
import { excused } from './step-rejections.ts';
import { StepRunner } from './step-runner.ts';

/** The task as the handler will get it. Only one with saved steps or large predecessors needs more than its claim. */
type Input =
  | { readonly is: 'claimed' | 'fetching' }
  | { readonly is: 'fetched'; readonly task: WorkerTask; readonly loaded: LoadedSteps }
  | { readonly is: 'failed'; readonly error: unknown };

/** The pause between two looks at something that waits for the end of an outage. */
const lookMs = 250;
const noSteps: LoadedSteps = { items: [] };

export interface HandlerEnd {
  readonly attempt: Attempt;
  readonly outcome: HandlerOutcome;
}

/** One call of the user's handler: its task, its context and its signal. */
export class HandlerCall {
  readonly #attempt: Attempt;
  readonly #client: QuorateClient;
  readonly #tell: (attempt: Attempt, event: AttemptEvent) => void;
  readonly #leases: Pick<Leases, 'isCertain' | 'watch'>;
  #input: Input = { is: 'claimed' };
  /** Both are made on first use, because they cost more than a quick handler. */
  #abort: AbortController | undefined;
  #steps: StepRunner | undefined;

  constructor(
    attempt: Attempt,
    client: QuorateClient,
    tell: (attempt: Attempt, event: AttemptEvent) => void,
    leases: Pick<Leases, 'isCertain' | 'watch'>,
  ) {
    this.#leases = leases;
    this.#attempt = attempt;
    this.#client = client;
    this.#tell = tell;
  }

  get abort(): AbortController {
    return (this.#abort ??= new AbortController());
  }

  get loaded(): LoadedSteps {
    return this.#input.is === 'fetched' ? this.#input.loaded : noSteps;
  }

  output(text: string): void {
    if (this.#input.is === 'fetched') this.steps.output(text);
    else this.#attempt.news.write(text);
  }

  keepAllOutput(): void {
    if (this.#input.is === 'fetched') this.steps.endReplay();
  }

  noteModel(name: string): void {
    this.#attempt.news.model = name;
  }

  get isSaving(): boolean {
    return this.#steps?.isSaving === true;
  }

  get steps(): StepRunner {
    const attempt = this.#attempt;
    const tell = (event: AttemptEvent): void => this.#tell(attempt, event);
    return (this.#steps ??= new StepRunner({ attempt, client: this.#client, signal: this.abort.signal, tell }, this.loaded));
  }

  /** Undefined if the input is ready. Otherwise resolves once the steps and results that the claim lacks are read. */
  prepare(): Promise<void> | undefined {
    const { task } = this.#attempt;
    const isPartial = hasSaved(task) || task.after?.some(({ state, result }) => isOmitted(state, result)) === true;
    return isPartial && this.#input.is === 'claimed' ? this.#fetch() : undefined;
  }

  /** A patient worker repeats the upload until the handler is stopped. */
  async attach(name: string, content: Uint8Array | string): Promise<AttachedFile> {
    const { taskId, fence } = this.#attempt.task;
    const { signal } = this.abort;
    for (;;) {
      try {
        return await this.#client.tasks.attach(taskId, fence, name, content, { signal });
      } catch (error) {
        if (error instanceof QuorateError && failedWith(error, 'too_large', 'invalid_argument')) throw new RefusedFileError(error.failure);
        if (!this.#attempt.isPatient || !this.#attempt.isAtWork || !isTemporary(error, 'outage')) throw error;
      }
      await pause(this.#client.surroundings, lookMs, signal);
    }
  }

  /** Resolves when no write of a step waits for the cluster. One write may lead to the next, so it looks twice. */
  async untilSaved(): Promise<void> {
    const { surroundings, closed } = this.#client;
    for (let quiet = 0; quiet < 2 && !closed.aborted; quiet = this.isSaving ? 0 : quiet + 1) await pause(surroundings, lookMs, closed);
  }

  async asWork<Value>(work: () => Promise<Value>): Promise<Value> {
    const attempt = this.#attempt;
    if (!attempt.isPatient) return await work();
    while (attempt.isAtWork && !this.#leases.isCertain(attempt)) await pause(this.#client.surroundings, lookMs, this.abort.signal);
    attempt.activity = 'work';
    try {
      return await work();
    } finally {
      attempt.activity = 'bookkeeping';
    }
  }

  watchLease(onTime: (leftMs: number) => void): () => void {
    return this.#leases.watch(this.#attempt, onTime);
  }

  /** Ends a `prepare` that is under way. */
  discard(): void {
    if (this.#input.is === 'fetching') this.abort.abort();
  }

  /** Begins the handler at once. Calls `onEnd` once, possibly before it returns. */
  run(handler: TaskHandler | undefined, onEnd: (end: HandlerEnd) => void): void {
    const attempt = this.#attempt;
    const end = (outcome: HandlerOutcome, saving: Promise<void> | undefined): void =>
      saving === undefined ? onEnd({ attempt, outcome }) : void saving.then(() => onEnd({ attempt, outcome }));
    const onResult = (result: unknown): void => end(outcomeOfResult(result), this.#steps?.onReturned());
    const onThrown = (thrown: unknown): void => end(outcomeOfThrown(thrown, this.#client.surroundings), this.#steps?.onThrown(thrown));
    try {
      if (handler === undefined) throw new Error(`this worker has no handler for tasks of type ${attempt.task.type}`);
      if (this.#input.is === 'failed') throw this.#input.error;
      const task = this.#input.is === 'fetched' ? this.#input.task : workerTask(attempt);
      const context = new HandlerContext(attempt, this);
      Promise.resolve(asHandler(attempt, () => handler(task, context))).then(onResult, onThrown);
    } catch (thrown) {
      onThrown(thrown);
    }
  }

  async #fetch(): Promise<void> {
    this.#input = { is: 'fetching' };
    try {
      const { task } = this.#attempt;
      const loaded = hasSaved(task) ? await this.#client.steps.load(task, this.abort.signal) : noSteps;
      this.#input = { is: 'fetched', loaded, task: await withOmittedResults(this.#attempt, this.#client, this.abort.signal) };
    } catch (error) {
      this.#input = { is: 'failed', error };
    }
  }
}

const hasSaved = ({ steps = 0, hasCheckpoint = false }: Attempt['task']): boolean => steps > 0 || hasCheckpoint;

const callKey = Symbol('call');

/** The texts that are saved with the steps of a worker's own context, by name. `quorate step` replays by them. */
export function stepNotesOf(context: TaskContext): Map<string, string> {
  const call: HandlerCall = Reflect.get(context, callKey);
  return call.steps.notes;
}

/** Tells the steps of a worker's own context that the handler awaits the call with this name. */
export function noteAwaited(context: TaskContext, name: string): void {
  const call: HandlerCall | undefined = Reflect.get(context, callKey);
  call?.steps.onAwaited(name);
}

/** Keeps a task at its worker for this time, or until its next wait. No promise shows a script's work. */
export function holdRun(context: TaskContext, ms: number): void {
  const call: HandlerCall | undefined = Reflect.get(context, callKey);
  call?.steps.hold(ms);
}

/**
 * Runs a part of a handler that two agents must never do at once, such as a command. Such parts must not overlap. After
 * a part, no outage stops the handler of a patient worker, so it can hand in its work. The next part waits for a lease.
 */
export function asWork<Value>(context: object, work: () => Promise<Value>): Promise<Value> {
  const call: HandlerCall | undefined = Reflect.get(context, callKey);
  return call === undefined ? work() : call.asWork(work);
}

/** Tells the time within which work must end, now and at each change, until the returned function is called. */
export type LeaseWatch = (onTime: (leftMs: number) => void) => () => void;

/** For one part of `asWork` at a time. Undefined for a context that no worker has made. */
export function leaseWatchOf(context: object): LeaseWatch | undefined {
  const call: HandlerCall | undefined = Reflect.get(context, callKey);
  return call && ((onTime) => call.watchLease(onTime));
}

/** Lets a replay write all its output. A process prints through a pipe, which doesn't tell the step of a text. */
export function keepAllOutput(context: object): void {
  const call: HandlerCall | undefined = Reflect.get(context, callKey);
  call?.keepAllOutput();
}

/** Names the model whose answer the handler returns. */
export function reportModel(context: object, model: string): void {
  const call: HandlerCall | undefined = Reflect.get(context, callKey);
  call?.noteModel(model.slice(0, maxModelLength).replaceAll(/[\p{Cs}\p{Cc}]/gu, '\uFFFD'));
}

/** @throws FatalTaskError for an unknown option, which would be the same in every attempt. */
function checked<Options>(verb: string, given: Options, known: NoInfer<Names<Options>>): Options {
  const flaw = flawOfOptions(`ctx.${verb}`, given, known);
  if (flaw !== undefined) throw new FatalTaskError(flaw);
  return given;
}

/** One getter for all contexts. V8 would keep a getter of its own, and so the task, until a full garbage collection. */
const lazySignal = {
  enumerable: true,
  configurable: true,
  get(this: { readonly [callKey]: HandlerCall }): AbortSignal {
    return this[callKey].abort.signal;
  },
};

/** All fields are its own, and its functions need no `this`, because handlers destructure and spread it. */
class HandlerContext implements TaskContext {
  declare readonly signal: AbortSignal;
  readonly attempt: number;
  readonly fence: number;
  readonly traceparent: string | undefined;
  readonly tracestate: string | undefined;
  readonly deadlineMs: number | undefined;
  readonly attemptTimeoutMs: number | undefined;
  readonly progress: TaskContext['progress'];
  readonly output: TaskContext['output'];
  readonly attach: TaskContext['attach'];
  readonly step: TaskContext['step'];
  readonly save: TaskContext['save'];
  readonly sleep: TaskContext['sleep'];
  readonly waitFor: TaskContext['waitFor'];
  readonly ask: TaskContext['ask'];
  readonly vote: TaskContext['vote'];
  readonly call: TaskContext['call'];
  readonly spawn: TaskContext['spawn'];
  readonly join: TaskContext['join'];
  readonly onCancel: TaskContext['onCancel'];
  readonly onPause: TaskContext['onPause'];
  saved: unknown;

  constructor({ task, news }: Attempt, call: HandlerCall) {
    this.attempt = task.attempt;
    this.fence = task.fence;
    this.traceparent = task.traceparent ?? undefined;
    this.tracestate = task.tracestate ?? undefined;
    this.deadlineMs = task.deadlineMs ?? undefined;
    this.attemptTimeoutMs = task.attemptTimeoutMs ?? undefined;
    this.progress = (fraction, note) => news.setProgress(fraction, note);
    this.output = (text) => call.output(text);
    this.attach = (name, content) => call.attach(name, content);
    this.step = (name, run, options) => excused(call.steps.step(name, run, options));
    this.save = (value, options) =>
      excused(call.steps.save(value, checked('save', options, { stay: true })?.stay === true).then((saved) => void (this.saved = saved)));
    this.sleep = (name, time) => excused(call.steps.sleep(name, time));
    this.waitFor = (name, signals, options) =>
      excused(call.steps.waitFor(name, signals, checked('waitFor', options, { timeout: true })?.timeout));
    this.ask = (name, question) => excused(call.steps.ask(name, question));
    this.vote = (name, vote) => excused(call.steps.vote(name, vote));
    this.call = (name, type, payload, options) => {
      checked<unknown>('call', options, taskTerms);
      return excused(call.steps.call(name, type, payload, options));
    };
    this.spawn = (name: string, tasks: readonly DefinedSubmission[], options?: { readonly detached?: boolean }) =>
      excused(call.steps.spawn(name, tasks, checked('spawn', options, { detached: true })?.detached === true));
    this.join = (name, spawns, options) =>
      excused(call.steps.join(name, spawns, checked('join', options, { first: true })?.first === true));
    this.onCancel = (name, cleanUp) => excused(call.steps.onCancel(name, cleanUp));
    this.onPause = (cleanUp) => call.steps.onPause(cleanUp);
    const { saved } = call.loaded;
    this.saved = typeof saved === 'string' ? JSON.parse(saved) : undefined;
    Object.defineProperty(this, callKey, { value: call });
    Object.defineProperty(this, 'signal', lazySignal);
  }
}

/** The task as its handler sees it. */
function workerTask({ task, news }: Attempt): WorkerTask {
  const { taskId: id, createdIndex, type, payload, queue = defaultQueue, correlation, after } = task;
  return {
    id,
    createdIndex,
    type,
    payload: JSON.parse(payload),
    queue,
    correlation: correlation ?? undefined,
    ...pickTraceHeaders(task),
    after: (after ?? []).map(({ result, ...before }) => ({
      ...before,
      result: typeof result === 'string' ? JSON.parse(result) : undefined,
      ...(isOmitted(before.state, result) && { omitted: true }),
    })),
    usage: (totals) => news.setUsage(totals),
    ...pickOptions(task, handlerOptions),
    ...(typeof task.prompt === 'string' && { prompt: renderTemplate(task.prompt, JSON.parse(payload)) }),
    ...(typeof task.answerSchema === 'string' && { answerSchema: JSON.parse(task.answerSchema) }),
  };
}

/** The task with the results that did not fit into its claim. */
async function withOmittedResults(attempt: Attempt, { steps }: QuorateClient, signal: AbortSignal): Promise<WorkerTask> {
  const task = workerTask(attempt);
  const after = [...task.after];
  for (const [at, { id, state, omitted }] of after.entries())
    if (omitted) after[at] = { id, state, result: (await steps.input(attempt.task, id, signal)).result };
  return { ...task, after };
}
