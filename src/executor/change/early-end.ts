import { anySignal } from '../../core/any-signal.ts';
import { dayMs } from '../../state/bounds.ts';
import type { Execution } from '../execution/execution.ts';

/** Time to stop the tool, save its files and attach the diff. A short attempt gives a fifth of its time. */
const handInMs = 10_000;
/** A timer of Node.js can't wait much longer. */
const maxTimeoutMs = 24 * dayMs;

/** Ends the run shortly before the attempt times out, because the cluster takes no diff after that. */
export async function withEarlyEnd<Value>(execution: Execution, work: (execution: Execution) => Promise<Value>): Promise<Value> {
  const { attemptTimeoutMs: timeoutMs } = execution.context;
  if (timeoutMs === undefined || timeoutMs > maxTimeoutMs) return await work(execution);
  const early = new AbortController();
  const why = "the attempt timed out; a retry by hand goes on with its files, and gets the queue's --attempt-timeout if that is longer";
  const timer = setTimeout(() => early.abort(new Error(why)), timeoutMs - Math.min(handInMs, timeoutMs / 5));
  return await work({ ...execution, ended: anySignal(execution.ended, early.signal) }).finally(() => clearTimeout(timer));
}
