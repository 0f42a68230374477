import { Subprocess, type SubprocessOptions, type SubprocessResult } from './subprocess.ts';

export interface BoundedOptions extends SubprocessOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** The fate of the processes that it leaves behind. */
  readonly leftovers: 'stay' | 'end';
}

/** Runs a command to its end. Undefined if it has timed out. @throws the signal's reason, once it is killed. */
export async function runBounded({ timeoutMs, signal, leftovers, ...options }: BoundedOptions): Promise<SubprocessResult | undefined> {
  signal?.throwIfAborted();
  const command = new Subprocess(options);
  const kill = (): void => command.kill();
  const timeout = AbortSignal.timeout(timeoutMs);
  for (const each of [timeout, signal]) each?.addEventListener('abort', kill);
  try {
    const ended = await command.result;
    signal?.throwIfAborted();
    return timeout.aborted ? undefined : ended;
  } finally {
    for (const each of [timeout, signal]) each?.removeEventListener('abort', kill);
    if (leftovers === 'end') kill();
    await command.gone();
  }
}
