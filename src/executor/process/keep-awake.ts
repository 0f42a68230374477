import { type ChildProcess, spawn } from 'node:child_process';
import { type TaskHandler, WorkerUnavailableError } from '../../client/index.ts';
import type { Timers } from '../../core/clock.ts';
import type { Environment } from '../../core/environment.ts';
import { backgroundTimers } from '../../core/system-time.ts';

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
export function keepingAwake(handler: TaskHandler, env: Environment, timers: Pick<Timers, 'after'> = backgroundTimers): TaskHandler {
  let holds = 0;
  let inhibitor: ChildProcess | undefined;
  const release = (): void => {
    if (--holds === 0) inhibitor?.stdin?.end();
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
      timers.after(lingerMs, release);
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
