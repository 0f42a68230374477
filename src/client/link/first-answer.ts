import type { Timers } from '../../core/clock.ts';

/**
 * Asks one endpoint after the other, and returns the first answer. The next one is asked when an earlier one has
 * failed, or when the latest has had its head start. `ask` must not reject; its signal aborts once there is an answer.
 */
export function firstAnswer<T>(
  endpoints: readonly string[],
  ask: (endpoint: string, signal: AbortSignal) => Promise<T | undefined>,
  headStartMs: (endpoint: string) => number,
  timers: Pick<Timers, 'after'>,
): Promise<T | undefined> {
  const waiting = [...endpoints];
  const open = new Set<AbortController>();
  let cancelTimer = (): void => {};
  return new Promise((resolve) => {
    const askNext = async (): Promise<void> => {
      cancelTimer();
      const endpoint = waiting.shift();
      if (endpoint === undefined) return open.size === 0 ? resolve(undefined) : undefined;
      const request = new AbortController();
      open.add(request);
      cancelTimer = timers.after(headStartMs(endpoint), () => void askNext());
      const answer = await ask(endpoint, request.signal);
      open.delete(request);
      if (answer === undefined) return await askNext();
      waiting.length = 0;
      cancelTimer();
      for (const other of open) other.abort();
      return resolve(answer);
    };
    void askNext();
  });
}
