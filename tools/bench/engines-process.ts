import { lanes } from '../../daemon/bench/measuring.ts';
import { type EngineAddress, jobCaller, stepNames, startJobWorker } from './engine-jobs.ts';

// A child process of `bench engines`: either the worker, or the callers.

export interface EngineLoad {
  readonly outstanding: number;
  /** Both in seconds. */
  readonly warmUp: number;
  readonly seconds: number;
}

export interface EngineRate {
  readonly jobsPerSecond: number;
  readonly p99Ms: number;
  /** The median time of a job if no other is in flight. */
  readonly aloneMs: number;
}

export type EngineOrder = 'stop' | { readonly to: 'work' | 'call'; readonly address: EngineAddress; readonly load: EngineLoad };

/** @throws Error if a job fails, or has a wrong result. */
async function measure(address: EngineAddress, { outstanding, warmUp, seconds }: EngineLoad): Promise<EngineRate> {
  const call = await jobCaller(address);
  let jobs = 0;
  const run = async (inFlight: number, forSeconds: number) => {
    const endMs = performance.now() + 1000 * forSeconds;
    const next = async (): Promise<boolean> => {
      if (performance.now() >= endMs) return false;
      const start = jobs++;
      if ((await call(start)) !== start + stepNames.length) throw new Error('wrong result');
      return true;
    };
    const { figures, failed } = await lanes(inFlight, next, new AbortController().signal);
    if (failed > 0) throw new Error(`${failed} jobs of ${address.engine} have failed, or have a wrong result`);
    return figures;
  };
  await run(outstanding, warmUp);
  const { opsPerSecond, p99Ms } = await run(outstanding, seconds);
  return { jobsPerSecond: opsPerSecond, p99Ms, aloneMs: (await run(1, seconds / 4)).p50Ms };
}

async function carryOut(order: EngineOrder): Promise<void> {
  if (order === 'stop') process.exit();
  if (order.to === 'work') await startJobWorker(order.address, order.load.outstanding);
  process.send?.(order.to === 'work' ? 'ready' : await measure(order.address, order.load));
}

process.on('message', (order: EngineOrder) => void carryOut(order));
process.on('disconnect', () => process.exit());
