import { type ChildProcess, spawn } from 'node:child_process';
import { type TaskHandler, WorkerUnavailableError } from '../client/index.ts';
import type { TimeSource } from '../core/awake-timer.ts';
import type { Environment } from '../core/environment.ts';
import { backgroundTime } from '../core/system-time.ts';

/**
 * Runs the first inhibitor that works, until stdin ends. So no inhibitor outlives a killed worker. Desktops suspend in
 * spite of an `idle` lock, but a remote login may not take a `sleep` lock.
 */
const inhibitors = `caffeinate -i cat ||
for what in idle:sleep idle; do systemd-inhibit --what=$what --who=Quorate --why='A worker has tasks' cat && exit; done`;

/** Time for the next task to arrive. A machine whose user has left falls asleep as soon as it may. */
const nextTaskMs = 5000;
/** The longest default delay of a retry. */
const retryMs = 60_000;
/** Covers a rest of unknown length, and the delay by which the agents of an account begin one after the other. */
const restMs = 15 * 60_000;
/** A rest that is longer than a night is not worth staying awake for. */
const maxRestMs = 12 * 3_600_000;

/** Keeps the machine from idle sleep while the handler has a task, or expects one back. */
export function keepingAwake(handler: TaskHandler, env: Environment, time: TimeSource = backgroundTime): TaskHandler {
  /** The running tasks, and one more while `linger` is set. */
  let holds = 0;
  let inhibitor: ChildProcess | undefined;
  /** One timer for all ended tasks, because a timer keeps its task in memory. */
  let linger: { readonly untilMs: number; readonly cancel: () => void } | undefined;
  const release = (): void => {
    if (--holds === 0) inhibitor?.stdin?.end();
  };
  const releaseAfter = (ms: number): void => {
    const untilMs = time.now() + ms;
    const earlier = linger;
    if (earlier !== undefined) release();
    if (earlier !== undefined && earlier.untilMs >= untilMs) return;
    earlier?.cancel();
    const cancel = time.after(ms, () => {
      linger = undefined;
      release();
    });
    linger = { untilMs, cancel };
  };
  return async (task, context) => {
    if (holds++ === 0) inhibitor = inhibit(env);
    let lingerMs = nextTaskMs;
    try {
      return await handler(task, context);
    } catch (error) {
      if (!context.signal.aborted) lingerMs += returnMsAfter(error);
      throw error;
    } finally {
      releaseAfter(lingerMs);
    }
  };
}

function returnMsAfter(error: unknown): number {
  if (!(error instanceof WorkerUnavailableError)) return retryMs;
  const { retryAfterMs = 0 } = error;
  return retryAfterMs > maxRestMs ? 0 : retryAfterMs + restMs;
}

/** Most servers have no inhibitor and need none, so a failure is no error. */
function inhibit(env: Environment): ChildProcess {
  // In a session of its own, because Ctrl-C lets running tasks finish.
  const shell: ChildProcess = spawn('/bin/sh', ['-c', inhibitors], {
    cwd: '/',
    env: { ...env },
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  shell.on('error', () => {}).stdin?.on('error', () => {});
  shell.unref();
  return shell;
}
