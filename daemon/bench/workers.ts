import type { ReportFigure } from './figure.ts';
import type { QueueAddress } from './job-queues.ts';
import { measureJobs, systemAt, withRedis } from './jobs.ts';
import { type ClusterBench, withOwnCluster } from './measuring.ts';
import { announce } from './progress.ts';

const acknowledged = {
  quorate: 'acknowledged: on the disks of a majority',
  bullmq: 'acknowledged: in the memory of one Redis server',
};

/** Measures tasks from submission to success, with 50 workers that have one slot and a connection each. */
export async function benchWorkers(options: ClusterBench, beside: 'bullmq' | undefined, report: ReportFigure): Promise<void> {
  const { executable, nodes, seconds, valueBytes, interrupt } = options;
  const measure = async (address: QueueAddress): Promise<void> => {
    const { kind } = address;
    for (const load of ['singly', 'in bulk'] as const) {
      announce(`${kind}: 50 workers, submitted ${load}`);
      // As many tasks as the target allows in this time. A run that is cut short pays for submissions that don't count.
      const jobs = { load, workers: 50, slots: 1, jobs: Math.ceil(5000 * seconds), seconds: 4 * seconds, valueBytes };
      const { jobsPerSecond: value } = await measureJobs(systemAt(address), jobs, interrupt);
      const what = `${kind}, 50 workers of one slot, submitted ${load}`;
      const target = kind === 'quorate' ? '5,000' : undefined;
      report({ what, value, unit: 'tasks/s', target, note: acknowledged[kind] });
    }
  };
  await withOwnCluster(executable, nodes, (endpoints) => measure({ kind: 'quorate', endpoints }));
  if (beside !== undefined) await withRedis(interrupt, measure);
}
