import type { TimeSource } from './awake-timer.ts';
import type { Clock, Timers } from './time.ts';

/** The global is a getter, which takes as long as reading the clock. */
const { performance } = globalThis;

/** The longest delay of `setTimeout`, 24 days. Longer ones would fire at once. */
export const maxTimerMs = 2 ** 31 - 1;

/** Node.js prints a warning for a time that has passed. */
const delayOf = (ms: number): number => Math.min(Math.max(0, ms), maxTimerMs);

/** The timers of the event loop. */
export const systemTimers: Timers = {
  after(ms, job) {
    const timer = setTimeout(job, delayOf(ms));
    return () => clearTimeout(timer);
  },
  defer: (job) => void setImmediate(job),
};

/** Like `systemTimers`, but a pending timer doesn't keep the process running. */
export const backgroundTimers: Timers = {
  ...systemTimers,
  after(ms, job) {
    const timer = setTimeout(job, delayOf(ms)).unref();
    return () => clearTimeout(timer);
  },
};

/** For an `AwakeTimer` that doesn't keep the process running. */
export const backgroundTime: TimeSource = { ...backgroundTimers, now: () => performance.now() };

/** The clocks of the process and of the machine. */
export const systemClock: Clock = { monotonicMs: () => performance.now(), unixMs: () => Date.now() };

/**
 * Runs the job each time `ms` milliseconds have passed. A timer that is late fires before its process reads its
 * sockets, so a tick at that moment would find the peers silent. The job then waits until they are read. It is told how
 * late the timer was: the event loop, or the whole process, stood still for about that long. The returned function ends
 * it.
 */
export function everyTick(ms: number, job: (lateMs: number) => void): () => void {
  let due: NodeJS.Immediate | undefined;
  let firedMs = performance.now();
  const runDue = (lateMs: number): void => {
    due = undefined;
    job(lateMs);
  };
  const timer = setInterval(() => {
    // After slow timers this one may fire again, still before the sockets are read.
    if (due !== undefined) return;
    const nowMs = performance.now();
    const lateMs = Math.max(0, nowMs - firedMs - ms);
    firedMs = nowMs;
    if (lateMs < ms / 4) job(lateMs);
    else due = setImmediate(runDue, lateMs);
  }, ms);
  return () => {
    clearInterval(timer);
    clearImmediate(due);
  };
}

/** Runs the job after `ms` milliseconds; below 1, after the work that the event loop already has. */
export const runLater = (job: () => void, ms: number): void => void (ms < 1 ? setImmediate(job) : setTimeout(job, ms));
