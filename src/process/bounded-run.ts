import { realTime } from '../client/real-time.ts';
import { AwakeTimer } from '../core/awake-timer.ts';
import { Subprocess, type SubprocessOptions, type SubprocessResult } from './subprocess.ts';

export interface BoundedOptions extends SubprocessOptions {
  /** A pause of the machine doesn't count. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** The fate of the processes that it leaves behind. */
  readonly leftovers: 'stay' | 'end';
}

export interface BoundedResult {
  /** Undefined if the command has timed out. */
  readonly ended: SubprocessResult | undefined;
  /** The machine was paused meanwhile. A failure may then come from the command's own timers or connections. */
  readonly wasPaused: boolean;
}

/** Runs a command to its end. @throws the signal's reason, once the command is killed. */
export async function runBounded({ timeoutMs, signal, leftovers, ...options }: BoundedOptions): Promise<BoundedResult> {
  signal?.throwIfAborted();
  const command = new Subprocess(options);
  const kill = (): void => command.kill();
  let timedOut: BoundedResult | undefined;
  const timer: AwakeTimer = new AwakeTimer(realTime, timeoutMs, () => {
    timedOut = { ended: undefined, wasPaused: timer.hasSeenPause };
    kill();
  });
  signal?.addEventListener('abort', kill);
  try {
    const ended = await command.result;
    signal?.throwIfAborted();
    return timedOut ?? { ended, wasPaused: timer.hasSeenPause };
  } finally {
    timer.cancel();
    signal?.removeEventListener('abort', kill);
    if (leftovers === 'end') kill();
    await command.gone();
  }
}
