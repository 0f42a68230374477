import { once } from 'node:events';
import { createServer } from 'node:http';
import { measureJobs, systemAt, warmUp } from '../../daemon/bench/jobs.ts';
import { withOwnCluster } from '../../daemon/bench/measuring.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { median } from '../../daemon/cli/median.ts';
import { freeRange } from '../../daemon/node/addresses.ts';

export interface TracesFlags {
  readonly rounds: number;
  readonly jobs: number;
  /** The nodes' `trace-sample`; by default their own. */
  readonly sample?: string;
  /** The collector accepts requests and never answers. */
  readonly hang: boolean;
}

interface Figures {
  readonly tasksPerSecond: number;
  /** Processor time of all three nodes for a task. Other programs disturb it less than the throughput. */
  readonly nodeMicros: number;
  readonly spansSent: number;
  readonly spansDropped: number;
}

/**
 * Tasks at full load on new clusters of three nodes, with and without traces. The order changes with each round, so
 * that a machine which gets slower favours neither.
 */
export async function benchTraces(flags: TracesFlags, context: Context, report: (figures: object, text: string) => void): Promise<void> {
  const collector = createServer((request, response) => request.resume().on('end', () => flags.hang || response.end('{}')));
  const port = await freeRange(1);
  await once(collector.listen(port, '127.0.0.1'), 'listening');
  const costs: number[] = [];
  const cpuCosts: number[] = [];
  try {
    for (let round = 1; round <= flags.rounds; round++) {
      const run = async (isTraced: boolean): Promise<Figures> => {
        const figures = await measure(isTraced ? `http://127.0.0.1:${port}` : '', flags, context);
        const { tasksPerSecond, nodeMicros, spansSent, spansDropped } = figures;
        const text = `${tasksPerSecond} tasks/s, ${nodeMicros} µs of the nodes for each; ${spansSent} spans sent, ${spansDropped} dropped`;
        report({ bench: 'traces', round, isTraced, ...figures }, `round ${round}, ${isTraced ? 'with:   ' : 'without:'} ${text}`);
        return figures;
      };
      const isTracedFirst = round % 2 === 0;
      const first = await run(isTracedFirst);
      const second = await run(!isTracedFirst);
      const [traced, plain] = isTracedFirst ? [first, second] : [second, first];
      costs.push(1 - traced.tasksPerSecond / plain.tasksPerSecond);
      cpuCosts.push(traced.nodeMicros / plain.nodeMicros - 1);
    }
  } finally {
    collector.closeAllConnections();
    collector.close();
  }
  const costPercent = percent(median(costs));
  const cpuPercent = percent(median(cpuCosts));
  const rounds = costs.map(percent);
  const text = `at the median, traces cost ${costPercent} % of the throughput (${rounds.join(', ')}) and ${cpuPercent} % more processor time`;
  report({ bench: 'traces', costPercent, rounds, cpuPercent }, text);
}

const percent = (share: number): number => Math.round(1000 * share) / 10;

function measure(collector: string, { jobs, sample }: TracesFlags, { executable, interrupt }: Context): Promise<Figures> {
  const run = async (endpoints: readonly string[]): Promise<Figures> => {
    const before = await scrape(endpoints);
    const load = { load: 'in bulk', workers: 1, slots: 512, jobs, seconds: 600, valueBytes: 75 } as const;
    const { jobsPerSecond } = await measureJobs(systemAt({ kind: 'quorate', endpoints }), load, interrupt);
    const after = await scrape(endpoints);
    return {
      tasksPerSecond: jobsPerSecond,
      nodeMicros: Math.round((1e7 * (after('process_cpu_seconds_total') - before('process_cpu_seconds_total'))) / (jobs + warmUp)) / 10,
      spansSent: after('quorate_spans_sent_total'),
      spansDropped: after('quorate_spans_dropped_total'),
    };
  };
  return withOwnCluster(executable, 3, run, sample === undefined ? [] : ['--trace-sample', sample], {
    OTEL_EXPORTER_OTLP_ENDPOINT: collector,
  });
}

/** Reads the metrics of all nodes. The result sums up one of them. */
export async function scrape(endpoints: readonly string[]): Promise<(name: string) => number> {
  const texts = await Promise.all(endpoints.map(async (endpoint) => (await fetch(`${endpoint}/metrics`)).text()));
  return (name) => texts.reduce((sum, text) => sum + Number(new RegExp(`^${name} (.*)$`, 'm').exec(text)?.[1]), 0);
}
