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

/** Thousands of calls may share a signal. They share one listener too, because Node.js searches all to add one. */
const abortJobs = new WeakMap<AbortSignal, Set<() => void>>();

function runAbortJobs(this: AbortSignal): void {
  for (const job of abortJobs.get(this) ?? []) job();
}

/** Runs the job when the signal aborts. The returned function cancels that. */
export function onAbort(signal: AbortSignal, job: () => void): () => void {
  const jobs = abortJobs.get(signal) ?? new Set();
  if (jobs.size === 0) {
    abortJobs.set(signal, jobs);
    signal.addEventListener('abort', runAbortJobs);
  }
  jobs.add(job);
  return () => {
    if (jobs.delete(job) && jobs.size === 0) signal.removeEventListener('abort', runAbortJobs);
  };
}
