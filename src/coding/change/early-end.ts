import { anySignal } from '../../core/any-signal.ts';
import type { Execution } from '../../executor/execution/execution.ts';
import { timeLimits } from '../../process/time-limits.ts';

/** Time to stop the tool, save its files and attach the diff. A short attempt gives a fifth of its time. */
const handInMs = 10_000;

/** Ends the run shortly before the attempt times out, because the cluster takes no diff after that. */
export async function withEarlyEnd<Value>(execution: Execution, work: (execution: Execution) => Promise<Value>): Promise<Value> {
  const { attemptTimeoutMs: timeoutMs } = execution.context;
  if (timeoutMs === undefined) return await work(execution);
  const early = new AbortController();
  const why = "the attempt timed out; a retry by hand goes on with its files, and gets the queue's --attempt-timeout if that is longer";
  const cancel = timeLimits.after(timeoutMs - Math.min(handInMs, timeoutMs / 5), () => early.abort(new Error(why)));
  return await work({ ...execution, ended: anySignal(execution.ended, early.signal) }).finally(cancel);
}
