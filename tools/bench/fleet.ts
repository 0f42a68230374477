import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Command } from 'commander';
import { wholeNumber } from '../../daemon/cli/arguments.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { interrupted } from '../../daemon/cli/errors.ts';
import { pause } from '../../daemon/cli/http.ts';
import { median } from '../../daemon/cli/median.ts';
import { withOwnCluster } from '../../daemon/bench/measuring.ts';
import { type FleetLibrary, type FleetShape, FleetWorkers } from './fleet-workers.ts';
import { useOf } from './footprint.ts';

interface FleetFlags extends FleetShape {
  readonly seconds: number;
  readonly rounds: number;
  readonly beside?: string;
}

interface FleetPhase {
  /** Share of a core that all living nodes take together. */
  readonly cpuPercent: number;
  /** Resident memory of the largest node at the end of the phase. */
  readonly megabytes: number;
  /** Share of the agents that had a running handler, on average. */
  readonly busyPercent: number;
  readonly ended: number;
  readonly aborted: number;
  readonly errors: number;
}

type FleetRound = Readonly<Record<'start' | 'steady' | 'failover', FleetPhase>>;

export function addFleetBench(bench: Command, context: Context, isJson: () => boolean): void {
  const print = (figures: object, text: string): void =>
    context.out(`${isJson() ? JSON.stringify({ bench: 'fleet', ...figures }) : text}\n`);
  bench
    .command('fleet')
    .description("many workers with long tasks on three nodes: the nodes' cost, and the tasks that the leader's death aborts")
    .option('--agents <n>', 'number of workers, each with its own connection', wholeNumber(1, 10_000), 1000)
    .option('--task-seconds <n>', 'mean duration of a task', wholeNumber(1, 3600), 20)
    .option('--patience-seconds <n>', "the workers' patience", wholeNumber(0, 3600), 0)
    .option('--seconds <n>', 'seconds that are measured before the leader is killed, and after that', wholeNumber(1, 3600), 30)
    .option('--rounds <n>', 'how often it is measured', wholeNumber(1, 100), 3)
    .option('--beside <dir>', 'also measure the nodes and the library of this built checkout, in alternation')
    .action((flags: FleetFlags) => benchFleet(flags, context, print));
}

async function benchFleet(
  flags: FleetFlags,
  { executable, interrupt }: Context,
  print: (figures: object, text: string) => void,
): Promise<void> {
  const measure = async (build: 'this' | 'other', checkout: string): Promise<number> => {
    const round = await roundOf(checkout, flags, interrupt);
    for (const [phase, figures] of Object.entries(round)) {
      const { cpuPercent, megabytes, busyPercent, ended, aborted, errors } = figures;
      const tasks = `${busyPercent} % of the agents busy, ${ended} tasks ended, ${aborted} aborted, ${errors} errors`;
      print(
        { build, phase, ...figures },
        `${build.padEnd(5)} ${phase.padEnd(8)} ${cpuPercent} % of a core, up to ${megabytes} MB a node; ${tasks}`,
      );
    }
    return round.steady.cpuPercent;
  };
  const ratios: number[] = [];
  for (let round = 0; round < flags.rounds; round++) {
    const own = await measure('this', resolve(executable, '../..'));
    if (flags.beside !== undefined) ratios.push(Number((own / (await measure('other', resolve(flags.beside)))).toFixed(2)));
  }
  if (ratios.length > 0)
    print({ ratio: median(ratios), ratios }, `steady processor time beside the other build: ${median(ratios)} (${ratios.join(', ')})`);
}

async function roundOf(checkout: string, flags: FleetFlags, interrupt: AbortSignal): Promise<FleetRound> {
  const { agents, seconds, taskSeconds } = flags;
  const library: FleetLibrary = await import(pathToFileURL(join(checkout, 'dist/src/quorate.js')).href);
  return await withOwnCluster(join(checkout, 'bin/quorate.js'), 3, async (endpoints, { dev }) => {
    const client = library.createClient({ endpoints, timeoutMs: 60_000 });
    const workers = new FleetWorkers(flags);
    try {
      await client.queues.set('default', { maxWaiting: 1_000_000 });
      await workers.start(library, endpoints, interrupt);
      const phase = phasesOf(workers, agents, interrupt);
      const tasks = agents * (1 + Math.ceil((6 * seconds) / taskSeconds));
      await client.tasks.submitAll(Array.from({ length: tasks }, (_, n) => ({ type: 'fleet', title: `task ${n}`, payload: n })));
      const start = await phase(endpoints, Math.min(seconds, 10));
      const steady = await phase(endpoints, seconds);
      const leader = endpoints.indexOf((await client.status()).leader?.http ?? '');
      if (leader < 0) throw new Error('the cluster has lost its leader by itself');
      await dev('kill', String(leader + 1));
      return { start, steady, failover: await phase(endpoints.toSpliced(leader, 1), seconds) };
    } finally {
      workers.stop();
      client.close();
    }
  });
}

/** Returns a function that measures the next phase. Each phase counts the tasks since the end of the phase before. */
function phasesOf({ tally }: FleetWorkers, agents: number, interrupt: AbortSignal) {
  let counted = { ...tally };
  return async (endpoints: readonly string[], seconds: number): Promise<FleetPhase> => {
    const before = await Promise.all(endpoints.map(useOf));
    const beganMs = performance.now();
    let busy = 0;
    for (let second = 0; second < seconds; second++) {
      await pause(1000, interrupt);
      if (interrupt.aborted) throw interrupted();
      busy += tally.running;
    }
    const after = await Promise.all(endpoints.map(useOf));
    const cpuMs = after.reduce((sum, use, at) => sum + use.cpuMs - (before[at]?.cpuMs ?? 0), 0);
    const earlier = counted;
    counted = { ...tally };
    return {
      cpuPercent: Math.round((100 * cpuMs) / (performance.now() - beganMs)),
      megabytes: Math.round(Math.max(...after.map(({ bytes }) => bytes)) / 2 ** 20),
      busyPercent: Math.round((100 * busy) / (seconds * agents)),
      ended: tally.ended - earlier.ended,
      aborted: tally.aborted - earlier.aborted,
      errors: tally.errors - earlier.errors,
    };
  };
}
