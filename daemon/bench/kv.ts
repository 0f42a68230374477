import { once } from 'node:events';
import { interrupted } from '../cli/errors.ts';
import type { Context } from '../cli/context.ts';
import { checkEtcd, withEtcd } from './etcd.ts';
import { type Call, type LoadName, loads, type Target } from './loads.ts';
import { median } from '../cli/median.ts';
import { type ClusterBench, type ClusterFigures, Latencies, warmUpCalls, withOwnCluster } from './measuring.ts';
import { quorateTarget } from './quorate-target.ts';
import { announce } from './progress.ts';

export interface KvBench extends ClusterBench {
  readonly env: Context['env'];
  readonly load: readonly LoadName[];
  /** Numbers of calls in flight, with a measurement for each. If absent, those of the load. */
  readonly outstanding?: readonly number[];
  /** Another system to measure in alternation. */
  readonly beside?: 'etcd';
  /** If absent, 3 with `beside` and else 1. */
  readonly rounds?: number;
  /** Seconds for which each new cluster works before it is measured. Node.js compiles what runs often meanwhile. */
  readonly warmUp: number;
}

export interface KvFigures extends ClusterFigures {
  readonly bench: 'kv';
  readonly system: 'quorate' | 'etcd';
  readonly load: LoadName;
  /** With one write in flight: the rate of the same cluster in its first seconds, before the warm-up. */
  readonly newOpsPerSecond?: number | undefined;
}

/**
 * Measures calls of clients, from the call to its answer. Each load and round has a new cluster, which has the machine
 * for itself. Reports the medians of all rounds.
 */
export async function benchKv(options: KvBench, report: (figures: KvFigures) => void): Promise<void> {
  const { nodes, valueBytes, beside, rounds = beside === undefined ? 1 : 3 } = options;
  if (beside === 'etcd') await checkEtcd(options.env);
  const systems = ['quorate', ...(beside === undefined ? [] : [beside])] as const;
  for (const load of new Set(options.load.flatMap((each) => (each === 'watchers' ? ([each, 'prefix'] as const) : each)))) {
    const measured: KvFigures[] = [];
    for (let round = 1; round <= rounds; round++)
      for (const system of systems)
        await withTarget(system, options, async (target) => {
          const counts = options.outstanding ?? loads[load].outstanding;
          announce(`${system}, ${load}: warming up`);
          // V8 compiles a node's code while it works, which a single writer feels most.
          const first = load === 'writes' && counts.includes(1) && options.warmUp > 0 ? await measure(target, load, 1, options) : undefined;
          await warmUp(target, load, { ...options, seconds: options.warmUp });
          for (const outstanding of counts) {
            announce(`${system}, ${load}: ${outstanding} in flight, round ${round} of ${rounds}`);
            const newOpsPerSecond = outstanding === 1 ? first?.opsPerSecond : undefined;
            const about = { bench: 'kv', system, load, nodes, outstanding, valueBytes, durability: 'sync' } as const;
            measured.push({ ...about, ...(await measure(target, load, outstanding, options)), newOpsPerSecond });
            const same = measured.filter((one) => one.system === system && one.outstanding === outstanding);
            const firsts = same.flatMap((one) => one.newOpsPerSecond ?? []);
            if (round === rounds) report({ ...about, ...medians(same), newOpsPerSecond: firsts.length === 0 ? undefined : median(firsts) });
          }
        });
  }
}

/** Starts a cluster, and removes it after its use. */
export async function withTarget(
  system: KvFigures['system'],
  options: Pick<KvBench, 'executable' | 'nodes' | 'env' | 'interrupt'>,
  use: (target: Target) => Promise<void>,
): Promise<void> {
  const closing = (target: Target): Promise<void> => use(target).finally(() => target.close());
  if (system === 'etcd') await withEtcd(options.nodes, options, closing);
  else await withOwnCluster(options.executable, options.nodes, async (endpoints) => closing(await quorateTarget(endpoints)));
}

export type Figures = Pick<KvFigures, 'opsPerSecond' | 'p50Ms' | 'p99Ms' | 'p999Ms' | 'failed'>;

type LoadOptions = Pick<KvBench, 'seconds' | 'valueBytes' | 'interrupt'> & { readonly warmUp?: number };

export const warmUp = (target: Target, load: LoadName, options: LoadOptions): Promise<unknown> =>
  measure(target, load, load === 'locks' || load === 'prefix' ? Math.max(...loads[load].outstanding) : warmUpCalls, options);

export async function measure(
  target: Target,
  load: LoadName,
  outstanding: number,
  { seconds, valueBytes, interrupt, warmUp: warmUpSeconds }: LoadOptions,
): Promise<Figures> {
  const call = await loads[load].start(target, 'v'.repeat(valueBytes), outstanding);
  // One write or burst at a time reaches all watchers.
  const lanes = load === 'watchers' || load === 'prefix' ? 1 : outstanding;
  if (warmUpSeconds !== 0) await repeat(call, lanes, 1000, interrupt);
  return await repeat(call, lanes, 1000 * seconds, interrupt);
}

/** Closed loop with so many calls in flight. */
async function repeat(call: Call, lanes: number, durationMs: number, interrupt: AbortSignal): Promise<Figures> {
  const latencies = new Latencies();
  const startedMs = performance.now();
  let started = 0;
  let inFlight = lanes;
  let failed = 0;
  const isOver = new Promise<void>((resolve) => {
    const next = (): void => {
      const beganMs = performance.now();
      if (interrupt.aborted || beganMs - startedMs >= durationMs) {
        if (--inFlight === 0) resolve();
        return;
      }
      call(started++, (isOk) => {
        if (isOk) latencies.record(performance.now() - beganMs);
        else failed++;
        next();
      });
    };
    for (let i = 0; i < lanes; i++) next();
  });
  const ended = new AbortController();
  await Promise.race([isOver, once(interrupt, 'abort', { signal: ended.signal })]).finally(() => ended.abort());
  if (interrupt.aborted) throw interrupted();
  const rate = (1000 * latencies.count) / (performance.now() - startedMs);
  const opsPerSecond = rate < 10 ? Number(rate.toFixed(2)) : Math.round(rate);
  return { opsPerSecond, ...latencies.figures, failed };
}

function medians(rounds: readonly Figures[]): Figures {
  const of = (field: keyof Figures): number => median(rounds.map((figures) => figures[field]));
  const failed = rounds.reduce((sum, figures) => sum + figures.failed, 0);
  return { opsPerSecond: of('opsPerSecond'), p50Ms: of('p50Ms'), p99Ms: of('p99Ms'), p999Ms: of('p999Ms'), failed };
}
