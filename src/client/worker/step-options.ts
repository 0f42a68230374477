import { anySignal } from '../../core/abort-signals.ts';
import { afterAwake, type TimeSource } from '../../core/awake-timer.ts';
import { isObject } from '../../core/object-of.ts';
import { millisecondsIn } from '../../core/quantities.ts';
import { stepLimits } from '../../core/steps.ts';
import { dayMs } from '../../core/time.ts';
import { maxDelayMs } from '../../state/bounds.ts';
import type { StepOptions, WaitTime } from './step-context.ts';

/** The checked options of a step. */
export interface RetryPolicy {
  readonly attempts: number;
  readonly timeoutMs: number | undefined;
  /** The pause after so many failed attempts. */
  readonly pauseMs: (failures: number) => number;
}

const defaultBackoff = { baseMs: 1000, factor: 2, maxMs: 60_000 };

/** A time that has passed, as from `date - Date.now()`, is 0. */
export function waitMsOf(time: WaitTime, what = 'time'): number {
  const ms = typeof time === 'string' ? millisecondsIn(time) : time;
  if (typeof ms === 'number' && ms <= maxDelayMs) return Math.max(0, Math.ceil(ms));
  throw new RangeError(`its ${what} is ${time}; give milliseconds or a text such as 90s or 3d, up to ${maxDelayMs / dayMs} days`);
}

/** Undefined for a step without options, whose error fails the attempt of its task. @throws RangeError */
export function retryPolicyOf(options: StepOptions | undefined): RetryPolicy | undefined {
  if (options === undefined) return undefined;
  checkNames(options, ['attempts', 'backoff', 'timeout']);
  const { attempts = 1, backoff = {}, timeout } = options;
  if (options.attempts === undefined && options.backoff !== undefined) throw new RangeError('its backoff needs attempts');
  if ((options.attempts ?? timeout) === undefined) return undefined;
  if (!Number.isInteger(attempts) || attempts < 1 || attempts > stepLimits.attempts)
    throw new RangeError(`its attempts are ${attempts}; give a whole number from 1 to ${stepLimits.attempts}`);
  const timeoutMs = timeout === undefined ? undefined : waitMsOf(timeout, 'timeout');
  if (timeoutMs === 0) throw new RangeError(`its timeout is ${timeout}; give at least 1 ms`);
  const terms = typeof backoff === 'object' ? backoff : { baseMs: waitMsOf(backoff, 'backoff') };
  checkNames(terms, Object.keys(defaultBackoff));
  const { baseMs = defaultBackoff.baseMs, factor = defaultBackoff.factor, maxMs = Math.max(baseMs, defaultBackoff.maxMs) } = terms;
  if (![baseMs, maxMs, factor - 1].every((each) => Number.isFinite(each) && each >= 0))
    throw new RangeError('its backoff needs times of at least 0, and a factor of at least 1');
  return { attempts, timeoutMs, pauseMs: (failures) => baseMs && Math.min(maxMs, baseMs * factor ** (failures - 1)) };
}

function checkNames(given: unknown, names: readonly string[]): void {
  const stray = isObject(given) ? Object.keys(given).find((name) => !names.includes(name)) : String(given);
  if (stray !== undefined) throw new RangeError(`${stray} is not among its options ${names.join(', ')}`);
}

/** Calls `run` with a signal that also aborts after the timeout. Rejects then, even if `run` goes on. */
export async function withStepTimeout(
  timers: TimeSource,
  { name, timeoutMs, signal }: { readonly name: string; readonly timeoutMs: number; readonly signal: AbortSignal },
  run: (signal: AbortSignal) => unknown,
): Promise<unknown> {
  const late = new AbortController();
  let cancel = (): void => {};
  const timeout = new Promise<never>((_, reject) => {
    cancel = afterAwake(timers, timeoutMs, () => {
      const error = Object.assign(new Error(`step ${name} timed out after ${timeoutMs} ms`), { name: 'TimeoutError' });
      reject(error);
      late.abort(error);
    });
  });
  try {
    return await Promise.race([timeout, run(anySignal(signal, late.signal))]);
  } finally {
    cancel();
  }
}
