import { setMaxListeners } from 'node:events';
import { onAbort } from '../core/abort-signals.ts';
import { failure, type Failure, QuorateError } from '../core/errors.ts';
import type { Timers } from '../core/time.ts';

export interface Limits {
  /** Aborts the wait. A request that was sent may still take effect. */
  readonly signal?: AbortSignal | undefined;
  /** `Infinity`: no limit. */
  readonly timeoutMs: number;
}

/**
 * @throws QuorateError for the mistakes of untyped programs: a controller in place of its signal, and a time that is
 * text or NaN. That would be endless, or over at once.
 */
export function checkLimits({ signal, timeoutMs }: Limits, name = 'timeoutMs'): void {
  if (signal && typeof signal.addEventListener !== 'function')
    throw new QuorateError(failure('invalid_argument', 'the signal is no AbortSignal; of a controller, pass controller.signal'));
  if (typeof timeoutMs === 'number' && !Number.isNaN(timeoutMs)) return;
  const given = typeof timeoutMs === 'string' ? 'text' : String(timeoutMs);
  throw new QuorateError(failure('invalid_argument', `${name} is ${given}; it must be a number of milliseconds`));
}

/**
 * Calls `giveUp` once: when the signal aborts or has aborted, or when the time is up. The returned function cancels
 * that.
 */
export function limit(timers: Pick<Timers, 'after'>, { signal, timeoutMs }: Limits, giveUp: (why: Failure) => void): () => void {
  checkLimits({ signal, timeoutMs });
  let end = (): void => {};
  const onSignal = (): void => {
    end();
    giveUp(failure('aborted', 'the caller aborted the request'));
  };
  const onTime = (): void => {
    end();
    giveUp(failure('timeout', `no answer within ${timeoutMs} ms`));
  };
  if (signal?.aborted === true) {
    onSignal();
    return end;
  }
  const cancel = Number.isFinite(timeoutMs) ? timers.after(timeoutMs, onTime) : undefined;
  const unlisten = signal ? onAbort(withoutListenerLimit(signal), onSignal) : undefined;
  end = () => {
    cancel?.();
    unlisten?.();
  };
  return end;
}

const unlimited = new WeakSet<AbortSignal>();

/** Calls over HTTP add listeners of their own to a shared signal, and Node.js would warn of a leak. */
function withoutListenerLimit(signal: AbortSignal): AbortSignal {
  if (!unlimited.has(signal)) setMaxListeners(0, signal);
  unlimited.add(signal);
  return signal;
}

/** Resolves after `ms`, or as soon as one of the signals aborts. */
export const pause = (timers: Pick<Timers, 'after'>, ms: number, ...signals: readonly (AbortSignal | undefined)[]): Promise<void> =>
  new Promise((resolve) => {
    if (signals.some((signal) => signal?.aborted === true)) return resolve();
    // Not `anySignal`: each call would take memory for as long as the signals live.
    const limits = [...signals.map((signal) => ({ signal, timeoutMs: Infinity })), { timeoutMs: ms }];
    const ends = limits.map((each) =>
      limit(timers, each, () => {
        for (const end of ends) end();
        resolve();
      }),
    );
    return undefined;
  });

/** Resolves when the requests of this turn have left, also those that its promises have yet to make. */
export const afterSending = (timers: Pick<Timers, 'defer'>): Promise<void> =>
  new Promise((resolve) => timers.defer(() => timers.defer(resolve)));

/** The pause of a poll. It begins short and grows by half, so it adds at most about half to the time so far. */
export const pauseAfterLooks = (looks: number, maxMs: number): number => Math.min(maxMs, 5 * 1.5 ** looks);
