import { onAbort } from './abort-jobs.ts';

/**
 * Aborts when one of the signals does. Until then, each of them keeps the result in memory. So if one signal outlives
 * the work, abort another when the work ends.
 *
 * Not `AbortSignal.any`: Node.js keeps its result for as long as that has a listener. With it, a worker on Node.js 26
 * kept 22 KB of each ended task (`test/end-to-end/workers/leaks.test.ts`).
 */
export function anySignal(...signals: readonly AbortSignal[]): AbortSignal {
  const aborted = signals.find((signal) => signal.aborted);
  if (aborted !== undefined) return AbortSignal.abort(aborted.reason);
  const any = new AbortController();
  const cancels = signals.map((signal) =>
    onAbort(signal, () => {
      for (const cancel of cancels) cancel();
      any.abort(signal.reason);
    }),
  );
  return any.signal;
}
