import { AsyncResource } from 'node:async_hooks';
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers';
import timerPromises from 'node:timers/promises';
import { isStepRejection } from '../../src/client/worker/step-rejections.ts';
import { type Ambient, placeHere, runAt, type Host, type Place } from './ambient.ts';

/** Stands in for a function in simulated code. `real` calls the function itself. */
type StandIn = (host: Host, args: readonly unknown[], real: () => unknown) => unknown;

export interface ErrorListeners {
  /** Called with an error that would end a real process. */
  onUncaught(place: Place, how: string, error: unknown): void;
  onWarning(place: Place, warning: unknown): void;
}

/** A timer in simulated time, with the methods of Node's. */
class SimulatedTimer {
  readonly #start: () => () => void;
  #cancel: () => void;

  constructor(host: Host, [job, ms, ...args]: readonly unknown[], isRepeated: boolean) {
    if (typeof job !== 'function') throw new TypeError('the first argument of a timer must be a function');
    // The job runs at the place, and in all other contexts, of the code that set the timer.
    const fire = AsyncResource.bind(() => {
      if (isRepeated) this.refresh();
      Reflect.apply(job, this, args);
    });
    this.#start = () => host.after(delayOf(ms), fire);
    this.#cancel = this.#start();
  }

  refresh(): this {
    this.#cancel();
    this.#cancel = this.#start();
    return this;
  }

  close(): this {
    this.#cancel();
    return this;
  }

  readonly ref = (): this => this;
  readonly unref = (): this => this;
  readonly hasRef = (): boolean => true;
}

/** At least 1 ms, as in Node: so a loop of timers lets simulated time pass. */
const delayOf = (ms: unknown): number => (Number(ms) >= 1 && Number(ms) < 2 ** 31 ? Number(ms) : 1);

/** Resolves after `ms`. If the signal aborts first, rejects with what `errorOf` makes of its reason. */
export const wait = (host: Host, ms: number, signal?: AbortSignal, errorOf = (reason: unknown) => reason): Promise<void> =>
  new Promise((resolve, reject) => {
    if (signal?.aborted === true) return reject(errorOf(signal.reason));
    const onAbort = (): void => {
      cancel();
      reject(errorOf(signal?.reason));
    };
    const cancel = host.after(Math.max(1, ms), () => {
      signal?.removeEventListener('abort', onAbort);
      resolve();
    });
    return signal?.addEventListener('abort', onAbort, { once: true });
  });

const abortError = (cause: unknown): Error =>
  Object.assign(new Error('The operation was aborted', { cause }), { name: 'AbortError', code: 'ABORT_ERR' });

const timerPromise: StandIn = async (host, [ms, value, options]) => {
  const signal: unknown = Reflect.get(Object(options), 'signal');
  await wait(host, delayOf(ms), signal instanceof AbortSignal ? signal : undefined, abortError);
  return value;
};

const timeoutSignal: StandIn = (host, [ms]) => {
  const controller = new AbortController();
  host.after(delayOf(ms), () => controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError')));
  return controller.signal;
};

const uuid: StandIn = (host) => 'xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx'.replaceAll('x', () => Math.floor(16 * host.random()).toString(16));

const clear: StandIn = (_host, [timer], real) => (timer instanceof SimulatedTimer ? void timer.close() : real());
/** Test runners that collect the output use real timers. */
const print: StandIn = (_host, _args, real) => runAt(undefined, real);

const timerFunctions: Readonly<Record<string, StandIn>> = {
  setTimeout: (host, args) => new SimulatedTimer(host, args, false),
  setInterval: (host, args) => new SimulatedTimer(host, args, true),
  setImmediate: (host, [job, ...args]) => new SimulatedTimer(host, [job, 0, ...args], false),
  clearTimeout: clear,
  clearInterval: clear,
  clearImmediate: clear,
};

const standIns = (): readonly (readonly [owner: object, functions: Readonly<Record<string, StandIn>>])[] => [
  [globalThis, timerFunctions],
  [timers, timerFunctions],
  [timerPromises, { setTimeout: timerPromise, setImmediate: (host, args, real) => timerPromise(host, [0, ...args], real) }],
  [AbortSignal, { timeout: timeoutSignal }],
  [Date, { now: (host) => host.unixMs() }],
  [performance, { now: (host) => host.now() }],
  [Math, { random: (host) => host.random() }],
  [crypto, { randomUUID: uuid }],
  [crypto.webcrypto, { randomUUID: uuid }],
  [console, { log: print, info: print, debug: print, warn: print, error: print }],
];

/**
 * Gives simulated code simulated timers, clocks and random numbers, and takes its uncaught errors. All other code of
 * the process still gets the real ones. The returned function puts everything back.
 */
export function replaceGlobals(ambient: Ambient, errorListeners: ErrorListeners): () => void {
  const restores = standIns().flatMap(([owner, functions]) =>
    Object.entries(functions).map(([name, standIn]) =>
      intercept(owner, name, {
        apply(target, self, args) {
          const host = placeHere()?.host;
          const real = (): unknown => Reflect.apply(target, self, args);
          return host === undefined ? real() : standIn(host, args, real);
        },
      }),
    ),
  );
  restores.push(
    intercept(globalThis, 'Date', {
      apply: (target) => String(Reflect.construct(target, placeHere() === undefined ? [] : [Date.now()])),
      construct(target, args, subclass) {
        const host = placeHere()?.host;
        return Reflect.construct(target, host === undefined || args.length > 0 ? args : [host.unixMs()], subclass);
      },
    }),
    intercept(process, 'emit', {
      apply: (target, self, args) => takes(args, ambient, errorListeners) || Reflect.apply(target, self, args),
    }),
    // Libraries that copy or compare values recognise a date by `value.constructor === Date`.
    replace(Date.prototype, 'constructor', Date),
  );
  syncBuiltinESMExports();
  return () => {
    for (const restore of restores) restore();
    syncBuiltinESMExports();
  };
}

/** True if an event of the process comes from simulated code. A test runner would report it without its seed. */
function takes([event, error, promise]: readonly unknown[], ambient: Ambient, errorListeners: ErrorListeners): boolean {
  const place = event === 'unhandledRejection' ? ambient.placeOf(promise) : placeHere();
  if (place === undefined) return false;
  if (event === 'unhandledRejection' && isStepRejection(error)) return true;
  if (event === 'unhandledRejection') errorListeners.onUncaught(place, 'an unhandled rejection', error);
  else if (event === 'uncaughtException') errorListeners.onUncaught(place, 'an uncaught exception', error);
  else if (event === 'warning') errorListeners.onWarning(place, error);
  else return false;
  // Node sets an immediate to run the ticks behind the one that threw, but would get a simulated one.
  if (event === 'uncaughtException') runAt(undefined, () => setImmediate(() => {}));
  return true;
}

function intercept(owner: object, name: string, traps: ProxyHandler<Function>): () => void {
  const real: unknown = Reflect.get(owner, name);
  return typeof real === 'function' ? replace(owner, name, new Proxy(real, traps)) : () => {};
}

function replace(owner: object, name: string, value: unknown): () => void {
  const before = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, { value, configurable: true, writable: true, enumerable: before?.enumerable ?? false });
  return () => void (before === undefined ? Reflect.deleteProperty(owner, name) : Object.defineProperty(owner, name, before));
}
