import { isOmitted } from '../../tasks/handed-texts.ts';
import { defaultQueue } from '../../tasks/task.ts';
import { failedWith } from '../answers.ts';
import type { QuorateClient } from '../client.ts';
import type { AttachedFile } from '../types.ts';
import type { Attempt } from './attempt.ts';
import type { TaskContext, TaskHandler, WorkerTask } from './handler.ts';
import { type HandlerOutcome, outcomeOfResult, outcomeOfThrown } from './outcome.ts';

/** The task as the handler will get it. Only one with large predecessors needs more than its claim. */
type Input =
  | { readonly is: 'claimed' | 'fetching' }
  | { readonly is: 'fetched'; readonly task: WorkerTask }
  | { readonly is: 'failed'; readonly error: unknown };

export interface HandlerEnd {
  readonly attempt: Attempt;
  readonly outcome: HandlerOutcome;
}

/** One call of the user's handler: its task, its context and its signal. */
export class HandlerCall {
  readonly #attempt: Attempt;
  readonly #client: QuorateClient;
  #input: Input = { is: 'claimed' };
  /** Made on first use, because it costs more than a quick handler. */
  #abort: AbortController | undefined;

  constructor(attempt: Attempt, client: QuorateClient) {
    this.#attempt = attempt;
    this.#client = client;
  }

  get abort(): AbortController {
    return (this.#abort ??= new AbortController());
  }

  /** Undefined if the input is ready. Otherwise resolves once the results that the claim has omitted are read. */
  prepare(): Promise<void> | undefined {
    const isPartial = this.#attempt.task.after?.some(({ state, result }) => isOmitted(state, result)) === true;
    return isPartial && this.#input.is === 'claimed' ? this.#fetch() : undefined;
  }

  attach(name: string, content: Uint8Array | string): Promise<AttachedFile> {
    const { taskId, fence } = this.#attempt.task;
    return this.#client.tasks.attach(taskId, fence, name, content, { signal: this.abort.signal });
  }

  /** Ends a `prepare` that is under way. */
  discard(): void {
    if (this.#input.is === 'fetching') this.abort.abort();
  }

  /** Begins the handler at once. Calls `onEnd` once, possibly before it returns. */
  run(handler: TaskHandler | undefined, onEnd: (end: HandlerEnd) => void): void {
    const attempt = this.#attempt;
    const onResult = (result: unknown): void => onEnd({ attempt, outcome: outcomeOfResult(result) });
    const onThrown = (thrown: unknown): void => onEnd({ attempt, outcome: outcomeOfThrown(thrown, this.#client.surroundings) });
    try {
      if (handler === undefined) throw new Error(`this worker has no handler for tasks of type ${attempt.task.type}`);
      if (this.#input.is === 'failed') throw this.#input.error;
      const task = this.#input.is === 'fetched' ? this.#input.task : workerTask(attempt);
      Promise.resolve(handler(task, new HandlerContext(attempt, this))).then(onResult, onThrown);
    } catch (thrown) {
      onThrown(thrown);
    }
  }

  async #fetch(): Promise<void> {
    this.#input = { is: 'fetching' };
    try {
      this.#input = { is: 'fetched', task: await withOmittedResults(workerTask(this.#attempt), this.#client, this.abort.signal) };
    } catch (error) {
      this.#input = { is: 'failed', error };
    }
  }
}

const callKey = Symbol('call');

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
  readonly deadlineMs: number | undefined;
  readonly progress: TaskContext['progress'];
  readonly output: TaskContext['output'];
  readonly attach: TaskContext['attach'];

  constructor({ task, news }: Attempt, call: HandlerCall) {
    this.attempt = task.attempt;
    this.fence = task.fence;
    this.traceparent = task.traceparent ?? undefined;
    this.deadlineMs = task.deadlineMs ?? undefined;
    this.progress = (fraction, note) => news.setProgress(fraction, note);
    this.output = (text) => news.write(text);
    this.attach = (name, content) => call.attach(name, content);
    Object.defineProperty(this, callKey, { value: call });
    Object.defineProperty(this, 'signal', lazySignal);
  }
}

/** The task as its handler sees it. */
function workerTask({ task, news }: Attempt): WorkerTask {
  const { taskId: id, type, payload, queue = defaultQueue, correlation, traceparent, baggage, after } = task;
  return {
    id,
    type,
    payload: JSON.parse(payload),
    queue,
    correlation: correlation ?? undefined,
    traceparent: traceparent ?? undefined,
    baggage: baggage ?? undefined,
    after: (after ?? []).map(({ result, ...before }) => ({
      ...before,
      result: typeof result === 'string' ? JSON.parse(result) : undefined,
      ...(isOmitted(before.state, result) && { omitted: true }),
    })),
    usage: (totals) => news.setUsage(totals),
  };
}

/** The task with the results that did not fit into its claim, as far as the client may read them. */
async function withOmittedResults(task: WorkerTask, { tasks }: QuorateClient, signal: AbortSignal): Promise<WorkerTask> {
  const after = [...task.after];
  try {
    for (const [at, { id, state, omitted }] of after.entries())
      if (omitted) after[at] = { id, state, result: (await tasks.result(id, { signal })).result };
  } catch (error) {
    if (!failedWith(error, 'forbidden')) throw error;
  }
  return { ...task, after };
}
