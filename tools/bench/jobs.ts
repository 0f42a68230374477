import { type JobLoad, type JobRate, type JobSystem, measureJobs, systemAt, withRedis } from '../../daemon/bench/jobs.ts';
import { type LatencyFigures, withOwnCluster } from '../../daemon/bench/measuring.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { median } from '../../daemon/cli/median.ts';
import { openBareQueue } from './bare-queue.ts';
import { withBareNodes } from './floor.ts';

export interface JobsFlags {
  readonly slots: readonly number[];
  readonly load: readonly JobLoad['load'][];
  readonly jobs: number;
  /** Jobs that each new cluster or server completes first, while V8 compiles its code. */
  readonly warmUp: number;
  /** Longest time for each measurement. */
  readonly seconds: number;
  readonly rounds: number;
  /** Also measure BullMQ on one Redis server, in turn. */
  readonly besideBullmq: boolean;
  /** Also measure three bare processes, in turn. */
  readonly besideBare: boolean;
  readonly packages: boolean;
}

export interface JobsFigures extends JobRate, Pick<JobLoad, 'slots' | 'load'> {
  readonly bench: 'jobs';
  readonly queue: 'quorate' | 'bullmq' | 'bare';
}

/**
 * Jobs from being added to completed: one process adds them, another works on them with a handler that does nothing.
 * BullMQ with Redis as it comes acknowledges what is in the memory of one process. The bare processes of `floor.ts`
 * write each job and its completion to the disks of two of three, and do nothing else: no cluster can be faster here.
 * Reports the medians of all rounds.
 */
export async function benchJobs(
  flags: JobsFlags,
  { executable, interrupt }: Context,
  report: (figures: JobsFigures) => void,
): Promise<void> {
  const { jobs, seconds } = flags;
  const measured: JobsFigures[] = [];
  async function measureAll<Address>(queue: JobsFigures['queue'], system: JobSystem<Address>): Promise<void> {
    await measureJobs(system, { load: 'singly', workers: 1, slots: 50, jobs: flags.warmUp, seconds: 600, valueBytes: 256 }, interrupt);
    for (const slots of flags.slots)
      for (const load of flags.load) {
        const rate = await measureJobs(system, { load, workers: 1, slots, jobs, seconds, valueBytes: 256 }, interrupt);
        measured.push({ bench: 'jobs', queue, slots, load, ...rate });
        const same = measured.filter((one) => one.queue === queue && one.slots === slots && one.load === load);
        if (same.length < flags.rounds) continue;
        const took = mediansOf(same.map((one) => one.took));
        const waited = mediansOf(same.map((one) => one.waited));
        report({ bench: 'jobs', queue, slots, load, jobsPerSecond: median(same.map((one) => one.jobsPerSecond)), took, waited });
      }
  }
  const script = new URL('jobs-worker.js', import.meta.url);
  for (let round = 0; round < flags.rounds; round++) {
    await withOwnCluster(executable, 3, (endpoints) => measureAll('quorate', systemAt({ kind: 'quorate', endpoints })));
    if (flags.besideBare)
      await withBareNodes(interrupt, flags.packages, ({ port }) => measureAll('bare', { address: port, open: openBareQueue, script }));
    if (flags.besideBullmq) await withRedis(interrupt, (address) => measureAll('bullmq', systemAt(address)));
  }
}

function mediansOf(rounds: readonly LatencyFigures[]): LatencyFigures {
  const of = (field: keyof LatencyFigures): number => median(rounds.map((round) => round[field]));
  return { p50Ms: of('p50Ms'), p99Ms: of('p99Ms'), p999Ms: of('p999Ms') };
}
