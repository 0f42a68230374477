/** Fetches a node's metrics, and returns the function that reads one of them. */
export async function metricsAt(url: string): Promise<(name: string) => number> {
  const text = await (await fetch(`${url}/metrics`)).text();
  return (name) => Number(new RegExp(`^${name}(?:\\{.*\\})? (.*)$`, 'm').exec(text)?.[1]);
}

/** A cost beside another one, from the same run. */
export interface Ratio {
  readonly what: string;
  readonly ms: number;
  readonly besideMs: number;
  /** The most that `ms / besideMs` should be. */
  readonly target: number;
}
