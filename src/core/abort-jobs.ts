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
