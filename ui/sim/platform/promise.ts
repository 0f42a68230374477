type Job = () => void;
type Settle = (value: unknown) => void;

const ticks: Job[] = [];
const microtasks: Job[] = [];
/** Rejected promises that have no handler yet, with their reasons. */
const unhandled = new Map<object, unknown>();

export const nextTick = (job: Job): void => void ticks.push(job);
export const queueMicrotask = (job: Job): void => void microtasks.push(job);

/** Runs all ticks and microtasks in the order of Node. Throws the reason of a rejection that no one has handled. */
export function runTicks(): void {
  while (ticks.length + microtasks.length > 0)
    for (const jobs of [ticks, microtasks]) while (jobs.length > 0) for (const job of jobs.splice(0)) job();
  for (const [promise, reason] of unhandled) {
    unhandled.delete(promise);
    throw reason;
  }
}

/**
 * A promise whose jobs run in `runTicks`. The simulator settles promises after each event, without returning to the
 * event loop. Node has a function for that, and a browser has none. So the build turns `await` into calls of `then`.
 * Each step takes as many jobs as in ECMAScript §27.2, because their order decides the run.
 */
export class SteppedPromise {
  #outcome: { readonly isKept: boolean; readonly value: unknown } | undefined;
  readonly #waiting: Job[] = [];

  constructor(begin: (resolve: Settle, reject: Settle) => void) {
    this.#follow(begin);
  }

  static resolve(value: unknown): SteppedPromise {
    return value instanceof SteppedPromise ? value : new SteppedPromise((resolve) => resolve(value));
  }

  // oxlint-disable-next-line unicorn/no-thenable
  then(onKept?: unknown, onBroken?: unknown): SteppedPromise {
    unhandled.delete(this);
    return new SteppedPromise((resolve, reject) => {
      const react = (): void => {
        const { isKept = false, value } = this.#outcome ?? {};
        const handler = isKept ? onKept : onBroken;
        try {
          if (typeof handler === 'function') resolve(Reflect.apply(handler, undefined, [value]));
          else (isKept ? resolve : reject)(value);
        } catch (error) {
          reject(error);
        }
      };
      (this.#outcome === undefined ? this.#waiting : microtasks).push(react);
    });
  }

  #follow(begin: (resolve: Settle, reject: Settle) => void): void {
    let isOpen = true;
    const once =
      (settle: Settle): Settle =>
      (value) => {
        if (!isOpen) return;
        isOpen = false;
        settle(value);
      };
    const reject = once((reason) => this.#settle(false, reason));
    const resolve = once((value) => {
      const then: unknown = typeof value === 'object' && value !== null ? Reflect.get(value, 'then') : undefined;
      if (typeof then === 'function') microtasks.push(() => this.#follow((...settles) => void Reflect.apply(then, value, settles)));
      else this.#settle(true, value);
    });
    try {
      begin(resolve, reject);
    } catch (error) {
      reject(error);
    }
  }

  #settle(isKept: boolean, value: unknown): void {
    this.#outcome = { isKept, value };
    if (!isKept && this.#waiting.length === 0) unhandled.set(this, value);
    for (const react of this.#waiting.splice(0)) microtasks.push(react);
  }
}

// `all`, `race`, `catch`, `finally` and the others are the browser's own: they work on any class that has `then`.
Object.setPrototypeOf(SteppedPromise, Promise);
Object.setPrototypeOf(SteppedPromise.prototype, Promise.prototype);
