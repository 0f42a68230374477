import type { Timers } from '../../core/time.ts';
import { pause } from '../timers.ts';
import { noteAwaited } from './handler-call.ts';
import { FatalTaskError, type TaskContext, type TaskHandler } from './handler.ts';
import { excused } from './step-rejections.ts';
import type { TypedHandler } from './typed-handler.ts';

// A task doesn't succeed if its handler has begun a step, a wait or a question, and has never awaited it
// (docs/decisions/0097-a-forgotten-await-kills-the-task.md).

interface Call {
  readonly verb: string;
  readonly name: string;
  /** Something has asked for its value: an `await`, a `then`, or a combinator such as `Promise.race`. */
  isAwaited: boolean;
  isOpen: boolean;
  /** Since the call, the handler has had no chance to wait for anything. */
  isFresh: boolean;
}

/** Microtasks in which a limiter reacts to the end of one step by beginning the next. */
const reactionTicks = 16;
/** How long the loser of a race may take to reach the `await` of a call that it has begun. */
const losersPatience = { looks: 100, lookMs: 50 };
const resolved = Promise.resolve();
const ignore = (): void => {};

function afterTicks(ticks: number, job: () => void): void {
  let last = resolved;
  for (let tick = 1; tick < ticks; tick++) last = last.then(ignore);
  void last.then(job);
}

/** A promise that notices an `await`, which calls `then` only for a subclass. `catch` and `finally` await nothing. */
class WatchedPromise<Value> extends Promise<Value> {
  static override readonly [Symbol.species] = Promise;
  readonly #source: Promise<Value>;
  readonly #onAwaited: (source: Promise<unknown>) => void;

  constructor(source: Promise<Value>, onAwaited: (source: Promise<unknown>) => void) {
    super((resolve, reject) => void source.then(resolve, reject));
    void super.then(undefined, ignore);
    this.#source = source;
    this.#onAwaited = onAwaited;
  }

  // oxlint-disable-next-line unicorn/no-thenable -- it is a promise
  override then<A = Value, B = never>(
    onValue?: ((value: Value) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    const next = this.#source.then(onValue, onError);
    this.#onAwaited(this.#source);
    return next;
  }

  override catch<B = never>(onError?: ((error: unknown) => B | PromiseLike<B>) | null): Promise<Value | B> {
    return this.#derived(this.#source.catch(onError));
  }

  override finally(onEnd?: (() => void) | null): Promise<Value> {
    return this.#derived(this.#source.finally(onEnd));
  }

  #derived<Next>(next: Promise<Next>): Promise<Next> {
    return new WatchedPromise(next, this.#onAwaited);
  }
}

/** The calls of one run of a handler. */
class Calls {
  readonly #context: TaskContext;
  readonly #all: Call[] = [];
  /** A plain function may return the promise of a race, which settles without a resumption of its own. */
  readonly #isAsync: boolean;
  /** The outcomes to which code may still be reacting, and those whose own `await` is returning now. */
  #reactions = 0;
  #resumptions = 0;

  constructor(handler: TypedHandler<unknown, unknown>, context: TaskContext) {
    this.#context = context;
    this.#isAsync = Reflect.get(handler, Symbol.toStringTag) === 'AsyncFunction';
  }

  watch<Value>(verb: string, name: string, promise: Promise<Value>): Promise<Value> {
    // A limiter may begin the loser of a race in the same microtasks in which the handler returns with the winner.
    const call: Call = { verb, name, isAwaited: false, isOpen: true, isFresh: this.#reactions === 0 || this.#resumptions > 0 };
    this.#all.push(call);
    afterTicks(2, () => (call.isFresh = false));
    const onEnd = (): void => {
      call.isOpen = false;
      this.#reactions++;
      afterTicks(reactionTicks, () => this.#reactions--);
    };
    promise.then(onEnd, onEnd);
    return new WatchedPromise(promise, (source) => {
      call.isAwaited = true;
      noteAwaited(this.#context, name);
      if (this.#isAsync) source.then(this.#onResumed, this.#onResumed);
    });
  }

  readonly #onResumed = (): void => {
    this.#resumptions++;
    afterTicks(1, () => this.#resumptions--);
  };

  /** True if a branch of the handler still waits for a call, as the loser of a race does. */
  get hasLoser(): boolean {
    return this.#all.some(({ isAwaited, isOpen, isFresh }) => isAwaited && isOpen && !isFresh);
  }

  /** A call whose only `await`, if any, is in a function that the handler has left behind, as with `forEach`. */
  get leftBehind(): Call | undefined {
    return this.hasLoser ? undefined : this.#all.find(({ isFresh }) => isFresh);
  }

  get unawaited(): Call | undefined {
    return this.#all.find(({ isAwaited }) => !isAwaited);
  }
}

/** The handler, which fails for good if it returns without having awaited one of its calls. */
export const demandingAwaits =
  (handler: TypedHandler<unknown, unknown>, timers: Pick<Timers, 'after'>): TaskHandler =>
  (task, context) => {
    let calls: Calls | undefined;
    const watched =
      <Rest extends unknown[], Value>(verb: string, call: (name: string, ...rest: Rest) => Promise<Value>) =>
      (name: string, ...rest: Rest): Promise<Value> =>
        (calls ??= new Calls(handler, context)).watch(verb, name, call(name, ...rest));
    // The context itself changes, because the worker sets its `saved`.
    const own: { -readonly [Verb in keyof TaskContext]: TaskContext[Verb] } = context;
    own.step = watched('step', own.step);
    own.sleep = watched('sleep', own.sleep);
    own.waitFor = watched('waitFor', own.waitFor);
    own.ask = watched('ask', own.ask);
    own.vote = watched('vote', own.vote);
    own.call = watched('call', own.call);
    own.spawn = watched('spawn', own.spawn);
    own.join = watched('join', own.join);
    own.onCancel = watched('onCancel', own.onCancel);
    return Promise.resolve(handler(task, context)).then((result) =>
      calls === undefined || (calls.leftBehind ?? calls.unawaited) === undefined
        ? result
        : excused(refuse(calls, context, timers)).then(() => result),
    );
  };

/** Rejects, unless the loser of a race comes to await the calls that are left. */
async function refuse(calls: Calls, { signal }: TaskContext, timers: Pick<Timers, 'after'>): Promise<void> {
  const { leftBehind } = calls;
  if (leftBehind !== undefined) throw errorOf(leftBehind);
  // An `await` calls `then` only in a later microtask.
  await new Promise<void>((resolve) => afterTicks(reactionTicks, resolve));
  for (let looks = 0; calls.unawaited !== undefined; looks++) {
    if (!calls.hasLoser || looks === losersPatience.looks || signal.aborted) throw errorOf(calls.unawaited);
    await pause(timers, losersPatience.lookMs, signal);
  }
}

const errorOf = ({ verb, name }: Call): Error =>
  new FatalTaskError(
    `the handler has returned without awaiting ctx.${verb}(${JSON.stringify(name)}); put await before that call, and before each function that leads to it`,
  );
