import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import { nextTick } from 'node:process';
import { setImmediate } from 'node:timers';
import type { QuorateClient } from '../../src/client/client.ts';

/** A simulated process, as the code that runs in it sees it. */
export interface Host {
  readonly client: QuorateClient;
  /** Returns the function that cancels the job. */
  after(ms: number, job: () => void): () => void;
  now(): number;
  unixMs(): number;
  random(): number;
}

/** The place in a simulation at which code runs. It follows the code through all its awaits. */
export interface Place {
  readonly host: Host;
  /** For messages: `the handler of order-1`. */
  readonly who: string;
  /** Called when the code begins to wait for simulated time, or for the cluster. */
  readonly onWait?: () => void;
}

/** A new one for each run: real I/O may resume the code of an earlier run. */
let places = new AsyncLocalStorage<Place | undefined>();

/** Undefined in all code that is not simulated, and in that of the simulated nodes. */
export const placeHere = (): Place | undefined => places.getStore();

export const runAt = <T>(place: Place | undefined, job: () => T): T => places.run(place, job);

/** A test has waited for something that is not simulated, so no seed can repeat its run. */
export class RealWaitError extends Error {
  override readonly name = 'RealWaitError';
}

/** Kinds of Node's asynchronous resources that always mean a real wait. Others also occur in synchronous calls. */
const realWaits: Readonly<Record<string, string>> = {
  FSREQCALLBACK: 'a file',
  FSREQPROMISE: 'a file',
  GETADDRINFOREQWRAP: 'the network',
  QUERYWRAP: 'the network',
  TCPWRAP: 'the network',
  PIPECONNECTWRAP: 'the network',
  HTTPCLIENTREQUEST: 'the network',
  PROCESSWRAP: 'a child process',
  WORKER: 'a thread',
  Timeout: 'a real timer',
  Immediate: 'a real timer',
};

const advice = 'which no seed can repeat; use a fake, or wrap the call: await real(() => …)';

/** Taken before a test or a simulation replaces it. */
const realImmediate = setImmediate;

/**
 * Joins the synchronous simulator with code that uses promises. It notices when an event has touched a promise, and
 * lets all of them settle before the next event. It also notices when simulated code waits for the real world.
 */
export class Ambient {
  /** A promise was made or resolved since the last `settle`. */
  isStirred = true;
  /** Simulated code has asked for a tick. */
  #hasTick = false;
  /** The event loop is running, so only something real can resume simulated code. */
  #isResting = false;
  readonly #places = new WeakMap<object, Place>();
  readonly #onReal: (error: RealWaitError) => void;
  readonly #hook = createHook({
    init: (_id, type, _trigger, resource) => this.#onResource(type, resource),
    promiseResolve: () => void (this.isStirred = true),
  });

  constructor(onReal: (error: RealWaitError) => void) {
    this.#onReal = onReal;
  }

  begin(): void {
    this.#hook.enable();
  }

  /** The place at which the promise was made. */
  placeOf(promise: unknown): Place | undefined {
    return typeof promise === 'object' && promise !== null ? this.#places.get(promise) : undefined;
  }

  /** Called whenever simulated code acts. */
  check(who: string): void {
    if (this.#isResting) this.#onReal(errorAt(`${who} has waited for something outside the simulation, ${advice}`));
  }

  /** Runs all promise jobs and ticks, and then the event loop once, so that Node reports unhandled rejections. */
  async settle(): Promise<void> {
    // A tick that a promise job asks for comes after all promise jobs.
    await Promise.resolve();
    do {
      this.#hasTick = false;
      await new Promise((resolve) => nextTick(resolve));
    } while (this.#hasTick);
    await this.rest(new Promise((resolve) => realImmediate(resolve)));
  }

  /** Waits for something real. */
  async rest<T>(real: Promise<T>): Promise<T> {
    this.#isResting = true;
    const result = await real;
    this.#isResting = false;
    return result;
  }

  end(): void {
    this.#hook.disable();
    places.disable();
    places = new AsyncLocalStorage();
  }

  #onResource(type: string, resource: object): void {
    this.isStirred = true;
    const place = placeHere();
    if (place === undefined) return;
    const what = realWaits[type];
    if (type === 'PROMISE') this.#places.set(resource, place);
    else if (type === 'TickObject') this.#hasTick = true;
    else if (what !== undefined) this.#onReal(errorAt(`${place.who} waits for ${what}, ${advice}`));
  }
}

/** With a stack that is deep enough to reach the test's own code. */
function errorAt(message: string): RealWaitError {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 40;
  const error = new RealWaitError(message);
  Error.stackTraceLimit = stackTraceLimit;
  const frames = (error.stack ?? '').split('\n').filter((line) => !/^ +at .*(node:internal|sim[/\\]testing[/\\])/.test(line));
  error.stack = frames.join('\n');
  return error;
}
