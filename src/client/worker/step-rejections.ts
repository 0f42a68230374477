// In `const a = f(ctx), b = g(ctx); await a; await b`, nothing awaits `b` once `a` has thrown. Node.js would end the
// process for the rejection of `b`, and with it all other tasks of the worker.

/** Copies of this library in one process share the set, and so one listener. */
const key = Symbol.for('quorate.stepRejections');

/** Whether a call of a handler's context has rejected with this error, or with its cause. */
export function isStepRejection(error: unknown): boolean {
  const known: WeakSet<object> | undefined = Reflect.get(globalThis, key);
  return error instanceof Error && [error, error.cause].some((each) => each instanceof Error && known?.has(each));
}

/** Keeps the error of this call from ending the process, also through promises that are derived from the call. */
export function excused<Value>(call: Promise<Value>): Promise<Value> {
  call.catch(excuse);
  return call;
}

function excuse(error: unknown): void {
  if (!(error instanceof Error)) return;
  if (!Reflect.has(globalThis, key)) {
    Reflect.set(globalThis, key, new WeakSet());
    // The simulator also runs in a browser, which has no process.
    const host: NodeJS.Process | undefined = Reflect.get(globalThis, 'process');
    host?.on('unhandledRejection', (reason) => onUnhandledRejection(host, reason));
  }
  const known: WeakSet<object> = Reflect.get(globalThis, key);
  known.add(error);
}

/** Any other rejection has the effect that it would have without this listener. */
function onUnhandledRejection(process: NodeJS.Process, error: unknown): void {
  if (isStepRejection(error) || process.listenerCount('unhandledRejection') > 1) return;
  const flags = `${process.execArgv.join(' ')} ${process.env['NODE_OPTIONS']}`;
  const mode = /--unhandled-rejections[= ](\S+)/.exec(flags)?.[1] ?? 'throw';
  if (mode === 'throw') throw error;
  if (mode !== 'warn-with-error-code') return;
  process.emitWarning(error instanceof Error ? error : String(error));
  process.exitCode = 1;
}
