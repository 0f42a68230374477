import { codeOf } from '../../src/core/errors.ts';

/** Polls until the probe returns a value. Fails after a minute, far longer than any healthy run takes. */
export async function until<T>(what: string, probe: () => Promise<T | undefined> | T | undefined): Promise<T> {
  const endMs = performance.now() + 60_000;
  for (let pauseMs = 10; ; pauseMs = Math.min(100, pauseMs + 2)) {
    const found = await probe();
    if (found !== undefined) return found;
    if (performance.now() > endMs) throw new Error(`waited a minute for ${what}`);
    // A tight loop would take the processor from the process that it waits for.
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

/** Like `until`, for a probe that costs more than a request. */
export const untilSlowly = <T>(what: string, probe: () => Promise<T | undefined>): Promise<T> =>
  until(what, async () => (await probe()) ?? new Promise<undefined>((resolve) => setTimeout(() => resolve(undefined), 300)));

export async function json(url: string, init?: RequestInit): Promise<Record<string, unknown> | undefined> {
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(10_000), ...init });
    return (await response.json()) as Record<string, unknown>;
  } catch {
    return undefined;
  }
}

/** The answer to a request that may be repeated. A stall can cause an election at any time, and nodes refuse meanwhile. */
export const served = (url: string, init?: RequestInit): Promise<Record<string, unknown>> =>
  until(`${url} to be served`, async () => {
    const answer = await json(url, init);
    return answer?.['status'] === 503 || answer?.['status'] === 504 ? undefined : answer;
  });

export const posting = (body: unknown): RequestInit => ({
  method: 'POST',
  headers: { 'content-type': 'application/json' },
  body: JSON.stringify(body),
});

export const post = (url: string, body: unknown): Promise<Record<string, unknown> | undefined> => json(url, posting(body));

/** Codes of errors that pass with an election. */
export const passing: ReadonlySet<unknown> = new Set(['no_quorum', 'no_leader', 'outcome_unknown']);

/** Like `served`, for a call of the library. Also, no vote is opened until the node hears a quorum. */
export const servedCall = <T>(call: () => Promise<T>): Promise<T> =>
  until('a call to be served', () =>
    call().catch((error: unknown) => {
      if (passing.has(codeOf(error))) return undefined;
      throw error;
    }),
  );

/** Resolves when the node has acknowledged the write. */
export async function putKey(endpoint: string | undefined, key: string, value: string): Promise<void> {
  const answer = await served(`${endpoint}/v1/kv/${key}`, { method: 'PUT', body: JSON.stringify({ value }) });
  if (answer['version'] === undefined) throw new Error(`${key} was not written: ${JSON.stringify(answer)}`);
}
