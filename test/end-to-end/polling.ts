// Apart from dev-cluster.ts, whose import makes `fetch` check each answer against one release's `/openapi.json`.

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
