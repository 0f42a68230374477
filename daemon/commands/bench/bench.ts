import { availableParallelism } from 'node:os';
import { type Command, Option } from 'commander';
import { duration, durationFrom, seedNumber, someOf, wholeNumber, wholeNumbers } from '../../cli/arguments.ts';
import { BenchProgress } from '../../bench/progress.ts';
import { admitOwnClients } from '../../bench/open-nodes.ts';
import type { Context } from '../../cli/context.ts';
import { CliError, exitCodes, usageError } from '../../cli/errors.ts';
import { example } from '../../cli/example.ts';
import { bytesIn, percentIn, secondsIn } from '../../../src/core/quantities.ts';
import { wantsJson } from '../../cli/session.ts';
import { warnOfMemoryFolder } from '../../bench/bench-folder.ts';
import { addCellsBench } from './cells-command.ts';
import type { GossipBenchFlags } from '../../bench/gossip.ts';
import type { RoundFigures } from '../../bench/chaos.ts';
import type { FailoverBench } from '../../bench/failover.ts';
import type { Figure } from '../../bench/figure.ts';
import { addHaBench } from './ha-command.ts';
import type { KvBench, KvFigures } from '../../bench/kv.ts';
import { loadNames } from '../../bench/loads.ts';
import type { ClusterFigures, LatencyFigures } from '../../bench/measuring.ts';
import { addMembersBench } from './members-command.ts';
import { addPartitionBench } from './partition-command.ts';
import type { RegistryBench, RegistryFigures } from '../../bench/registry.ts';
import type { SessionBench, SessionFigures } from '../../bench/session.ts';
import type { SnapshotBenchFlags } from '../../bench/snapshot.ts';
import type { BalanceBench, TasksBench, TasksFigures } from '../../bench/tasks.ts';
import type { VoteBench, VoteFigures } from '../../bench/vote.ts';

type Flags<Bench> = Omit<Bench, 'env' | 'executable' | 'interrupt'>;
type TasksFlags = Flags<TasksBench> & Parts & { readonly beside?: 'bullmq' };
type RegistryFlags = Omit<Flags<RegistryBench>, 'outstanding'> & { readonly outstanding: readonly number[] };
type BalanceFlags = Omit<Flags<BalanceBench>, 'workMs' | 'outstanding'> & {
  readonly work: number;
  readonly outstanding?: readonly (number | undefined)[];
};

/** The parts of a benchmark that are run. */
interface Parts {
  readonly parts: readonly string[];
}

interface ChaosFlags {
  readonly duration: number;
  readonly seed: number;
  readonly nodes: number;
  readonly rate: number;
  readonly tasks: number;
}

/** `quorate bench`: measures a new cluster of real daemons on loopback. They share the machine with the load. */
export function addBenchCommands(program: Command, outer: Context): void {
  const progress = new BenchProgress(outer);
  const { context } = progress;
  const bench = program.command('bench').description('benchmark a new cluster on loopback');
  bench.hook('preAction', () => warnOfMemoryFolder(context)).hook('preAction', admitOwnClients);
  withLoad(bench.command('kv'))
    .description('writes per second, each on the disks of a majority, or other calls; also beside etcd')
    .option('--load <list>', `comma-separated kinds of calls: ${loadNames.join(', ')}`, someOf(loadNames), ['writes'])
    .option(
      '--outstanding <list>',
      'comma-separated numbers of calls in flight, or of watchers (default 1,64,256,1024 writes, 100 watchers, 16 clients of one lock, 256 other calls)',
      wholeNumbers(1, 100_000),
    )
    .addOption(new Option('--beside <system>', 'also measure another system, in turn').choices(['etcd']))
    .option('--rounds <n>', 'how often all is measured, for medians (default 3 with --beside, else 1)', wholeNumber(1, 100))
    .option(
      '--warm-up <n>',
      'seconds of load on each new cluster before it is measured; 0 for no warm-up at all',
      wholeNumber(0, 3600, secondsIn),
      4,
    )
    .addHelpText('after', example('quorate bench kv --load writes,reads --beside etcd'))
    .action(
      progress.of(async (flags: Flags<KvBench>, command: Command) => {
        const { benchKv } = await import('../../bench/kv.ts');
        const report = table<KvFigures>(command, context, {
          system: ({ system }) => system,
          load: ({ load }) => load,
          outstanding,
          'ops/s': perSecond,
          ...latency,
          'p99.9 ms': ({ p999Ms }) => p999Ms,
          failed,
          'ops/s when new': ({ newOpsPerSecond = '-' }) => newOpsPerSecond,
        });
        await benchKv({ ...flags, ...context }, report);
      }),
    );
  addVoteBench(bench, progress);
  addTasksBench(bench, progress);
  addRegistryBench(bench, progress);
  addBalanceBench(bench, progress);
  addSessionBench(bench, progress);
  addFailoverBench(bench, progress);
  addChaosBench(bench, progress);
  addHaBench(bench, progress);
  addGossipBench(bench, progress);
  addCellsBench(bench, progress, lines);
  addMembersBench(bench, progress);
  addPartitionBench(bench, progress);
  addSnapshotBench(bench, progress);
}

function addVoteBench(bench: Command, progress: BenchProgress): void {
  const { context } = progress;
  bench
    .command('vote')
    .description('votes per second, each from the request to a verified certificate')
    .option('--nodes <list>', 'comma-separated numbers of nodes, at least 4; a cluster for each', wholeNumbers(4, 128), [4])
    .option('--outstanding <list>', 'comma-separated numbers of requests in flight', wholeNumbers(1, 4096), [1, 16, 64, 256])
    .option('--callers <list>', 'library: all share one client; http: each sends its own requests', someOf(['library', 'http']), [
      'library',
      'http',
    ])
    .option('--items <n>', 'items in each request', wholeNumber(1, 1000), 1)
    .option('--value-bytes <n>', 'bytes of each payload', wholeNumber(0, 65_536, bytesIn), 0)
    .option('--alone', 'never bundle several items in one vote', false)
    .option('--seconds <n>', 'seconds for each measurement, after a warm-up of 3 s', wholeNumber(1, 3600, secondsIn), 5)
    .option('--kill', 'kill the last node first', false)
    .option('--liar <script>', 'script that replaces the last node and may be Byzantine')
    .addHelpText('after', example('quorate bench vote --nodes 4,7'))
    .action(
      progress.of(async (flags: Flags<VoteBench>, command: Command) => {
        const { benchVote } = await import('../../bench/vote.ts');
        const report = table<VoteFigures>(command, context, {
          nodes: ({ nodes }) => nodes,
          callers: ({ callers }) => callers,
          outstanding,
          'decisions/s': perSecond,
          'certs/s': ({ certificatesPerSecond }) => certificatesPerSecond,
          ...latency,
          failed,
        });
        await benchVote({ ...flags, ...context }, report);
      }),
    );
}

const withLoad = (command: Command, seconds = 5): Command =>
  command
    .option('--nodes <n>', 'daemons', wholeNumber(1, 99), 3)
    .option('--seconds <n>', 'seconds for each measurement, after a warm-up of 1 s', wholeNumber(1, 3600, secondsIn), seconds)
    .option('--value-bytes <n>', 'length of each payload or value', wholeNumber(0, 65_536, bytesIn), 256);

/** Prints figures as JSON, or else as a text. */
const print = (command: Command, context: Context, figures: unknown, text: string): void =>
  context.out(`${wantsJson(command, context) ? JSON.stringify(figures) : text}\n`);

/** Cells of a row of figures, by the heads of their columns. */
type Columns<Figures> = Readonly<Record<string, (figures: Figures) => string | number>>;

/** Prints the heads of a table, unless the output is JSON, and returns the function that prints a row. */
function table<Figures>(command: Command, context: Context, columns: Columns<Figures>): (figures: Figures) => void {
  const heads = Object.keys(columns);
  const line = (cells: readonly (string | number)[]): string =>
    cells.map((cell, i) => String(cell).padStart(Math.max(11, heads[i]?.length ?? 0))).join('  ');
  if (!wantsJson(command, context)) context.out(`${line(heads)}\n`);
  return (figures) => print(command, context, figures, line(Object.values(columns).map((cell) => cell(figures))));
}

// Columns that several tables have.
const outstanding = (figures: ClusterFigures): number => figures.outstanding;
const perSecond = ({ opsPerSecond }: ClusterFigures): number => opsPerSecond;
const failed = (figures: ClusterFigures): number => figures.failed;
const latency = { 'p50 ms': ({ p50Ms }: LatencyFigures) => p50Ms, 'p99 ms': ({ p99Ms }: LatencyFigures) => p99Ms };
const both = ({ p50Ms, p99Ms }: LatencyFigures): string => `${p50Ms}/${p99Ms}`;

const partsOption = (...names: string[]): Option =>
  new Option('--parts <list>', `comma-separated parts to run: ${names.join(', ')}`).argParser(someOf(names)).default(names, 'all');

/** Returns the function that prints a figure on a line of its own. */
const lines =
  (command: Command, context: Context) =>
  (figure: Figure): void => {
    const { what, value, unit, target, note } = figure;
    const remarks = [target && `target: ${target}`, note].filter((remark) => remark !== undefined).join('; ');
    const text = `${what.padEnd(60)} ${value.toLocaleString('en-US').padStart(11)} ${unit.padEnd(14)} ${remarks}`;
    print(command, context, { bench: command.name(), ...figure }, text.trimEnd());
  };

function addTasksBench(bench: Command, progress: BenchProgress): void {
  const { context } = progress;
  const tasks = withLoad(bench.command('tasks'))
    .description('tasks per second that are submitted, claimed, started and completed; p50 and p99 of each step in ms')
    .addHelpText('after', example('quorate bench tasks --outstanding 1,10,50'))
    .option(
      '--outstanding <list>',
      'comma-separated numbers of tasks in flight, each with an agent of its own',
      wholeNumbers(1, 4096),
      [1, 10, 50],
    )
    .addOption(partsOption('steps', 'workers'))
    .addOption(
      new Option('--beside <system>', 'also measure the workers of another system; needs redis-server and npm').choices(['bullmq']),
    );
  tasks.action(
    progress.of(async (flags: TasksFlags, command: Command) => {
      const { benchTasks } = await import('../../bench/tasks.ts');
      const steps = () =>
        table<TasksFigures>(command, context, {
          outstanding,
          'tasks/s': perSecond,
          whole: both,
          submit: ({ submit }) => both(submit),
          claim: ({ claim }) => both(claim),
          start: ({ start }) => both(start),
          complete: ({ complete }) => both(complete),
        });
      if (flags.parts.includes('steps')) await benchTasks({ ...flags, ...context }, steps());
      const { benchWorkers } = await import('../../bench/workers.ts');
      if (flags.parts.includes('workers')) await benchWorkers({ ...flags, ...context }, flags.beside, lines(command, context));
    }),
  );
}

function addRegistryBench(bench: Command, progress: BenchProgress): void {
  const { context } = progress;
  withLoad(bench.command('registry'), 3)
    .description('lookups and memory of 100,000 agents, broadcasts, and writes per second with and without idle agents')
    .option('--agents <n>', 'agents', wholeNumber(1, 30_000), 10_000)
    .option('--outstanding <list>', 'comma-separated numbers of calls in flight', wholeNumbers(1, 4096), [256])
    .option('--rounds <n>', 'how often both are measured', wholeNumber(1, 1000), 3)
    .addOption(partsOption('lookups', 'broadcast', 'cost'))
    .addHelpText('after', example('quorate bench registry --agents 10000'))
    .action(
      progress.of(async (flags: RegistryFlags & Parts, command: Command) => {
        const { benchLookups } = await import('../../bench/in-process.ts');
        if (flags.parts.includes('lookups')) await benchLookups(context.interrupt, lines(command, context));
        const { benchBroadcast } = await import('../../bench/broadcast.ts');
        if (flags.parts.includes('broadcast')) await benchBroadcast({ ...flags, ...context }, lines(command, context));
        if (!flags.parts.includes('cost')) return;
        const { benchRegistry } = await import('../../bench/registry.ts');
        const report = table<RegistryFigures>(command, context, {
          phase: ({ phase }) => phase,
          agents: ({ agents }) => agents,
          'ops/s': perSecond,
          ...latency,
        });
        for (const calls of flags.outstanding) {
          const cost = await benchRegistry({ ...flags, ...context, outstanding: calls }, report);
          const text = `${cost.agents} idle agents cost ${cost.lossPercent} % of the writes (${cost.lossPercents.join(', ')})`;
          print(command, context, cost, text);
        }
      }),
    );
}

function addBalanceBench(bench: Command, progress: BenchProgress): void {
  const { context } = progress;
  withLoad(bench.command('balance'))
    .description('the speed of strategies and rules, the gain of learning, and how evenly tasks spread over agents of 1 to 8 slots')
    .option('--agents <n>', 'agents', wholeNumber(1, 1000), 16)
    .option('--busy-percent <n>', 'share of their places that is in use', wholeNumber(1, 100, percentIn), 50)
    .option('--outstanding <list>', 'comma-separated numbers of tasks in flight, instead of --busy-percent', wholeNumbers(1, 4096))
    .option('--work <duration>', 'how long an agent works on a task', duration, 20)
    .addOption(partsOption('choices', 'routes', 'learned', 'spread'))
    .addHelpText('after', example('quorate bench balance --agents 16'))
    .action(
      progress.of(async ({ work: workMs, outstanding: numbers = [undefined], ...flags }: BalanceFlags & Parts, command: Command) => {
        const { balanceParts } = await import('../../bench/in-process.ts');
        for (const [part, measure] of Object.entries(balanceParts))
          if (flags.parts.includes(part)) await measure(context.interrupt, lines(command, context));
        if (!flags.parts.includes('spread')) return;
        const { benchBalance } = await import('../../bench/tasks.ts');
        for (const tasksInFlight of numbers) {
          const figures = await benchBalance({ ...flags, ...context, workMs, outstanding: tasksInFlight });
          const { agents, opsPerSecond, p50Ms, p99Ms, leastPercent, mostPercent } = figures;
          const spread = `the least used agent did ${leastPercent} % of its share, the most used one ${mostPercent} %`;
          const text = `${opsPerSecond} tasks/s at ${agents} agents, ${p50Ms} ms at the median, ${p99Ms} ms at p99; ${spread}`;
          print(command, context, figures, text);
        }
      }),
    );
}

function addSessionBench(bench: Command, progress: BenchProgress): void {
  const { context } = progress;
  withLoad(bench.command('session'))
    .description('latency of sessions, also while leaders are killed; fails if one is lost or ends early')
    .option('--outstanding <list>', 'comma-separated numbers of writes in flight', wholeNumbers(1, 4096), [1, 64])
    .option('--rate <n>', 'calls per second after that, half of them renewals', wholeNumber(1, 100_000), 1000)
    .option('--sessions <n>', 'sessions that are kept alive', wholeNumber(1, 100_000), 500)
    .option('--ttl <duration>', 'their time to live in milliseconds, or with a unit', durationFrom('100ms', '1m'), 2000)
    .option('--kills <n>', 'leaders to kill at that rate, each restarted before the next', wholeNumber(0, 1000), 3)
    .option(
      '--warm-up <n>',
      'seconds of load on the new cluster before it is measured; 0 for no warm-up at all',
      wholeNumber(0, 3600, secondsIn),
      4,
    )
    .addHelpText('after', example('quorate bench session --seconds 30 --kills 5'))
    .action(
      progress.of(async ({ ttl: ttlMs, ...flags }: Omit<Flags<SessionBench>, 'ttlMs'> & { readonly ttl: number }, command: Command) => {
        if (flags.kills > 0 && flags.nodes < 3) throw usageError('fewer than 3 nodes stop without their leader', 'set --kills 0');
        const { benchSession, sessionText } = await import('../../bench/session.ts');
        const report = table<SessionFigures>(command, context, {
          phase: ({ phase }) => phase,
          outstanding,
          'ops/s': perSecond,
          'write p50/p99': both,
          'touch p50/p99': ({ touch }) => (touch === null ? '-' : both(touch)),
          slowest: ({ maxMs }) => maxMs,
          failed,
        });
        const rows: SessionFigures[] = [];
        await benchSession({ ...flags, ...context, ttlMs }, (row) => {
          rows.push(row);
          report(row);
        });
        if (!wantsJson(command, context)) context.out(`${sessionText(rows)}\n`);
        if (rows.some(({ lost, endedEarly, neverEnded }) => lost + endedEarly + neverEnded > 0))
          throw new CliError(exitCodes.unhealthy, 'a session was lost, ended early or never ended', 'report this as a bug');
      }),
    );
}

function addFailoverBench(bench: Command, progress: BenchProgress): void {
  const { context } = progress;
  bench
    .command('failover')
    .description("time to elect a group's leader, and to requeue the tasks and refill the seat of a lost agent")
    .option('--nodes <n>', 'daemons', wholeNumber(1, 99), 3)
    .option('--trials <n>', 'elections, and lost agents', wholeNumber(1, 10_000), 200)
    .addHelpText('after', example('quorate bench failover --trials 200'))
    .action(
      progress.of(async (flags: Flags<FailoverBench>, command: Command) => {
        const { benchFailover } = await import('../../bench/failover.ts');
        await benchFailover({ ...flags, ...context }, lines(command, context));
      }),
    );
}

function addChaosBench(bench: Command, progress: BenchProgress): void {
  const { context } = progress;
  bench
    .command('chaos')
    .description('random partitions, kills and pauses under load: lost writes, tasks done twice, nodes that differ')
    .option('--duration <duration>', 'keep starting rounds of faults for this long', duration, 600_000)
    .option('--seed <n>', 'seed of the faults', seedNumber, 1)
    .option('--nodes <n>', 'daemons', wholeNumber(3, 9), 5)
    .option('--rate <n>', 'maximum writes per second', wholeNumber(1, 10_000), 200)
    .option('--tasks <n>', 'maximum tasks per second', wholeNumber(1, 1000), 20)
    .addHelpText('after', example('quorate bench chaos --duration 10m'))
    .action(
      progress.of(async ({ duration: durationMs, rate, tasks, ...flags }: ChaosFlags, command: Command) => {
        const { benchChaos, chaosText, maxDurationMs } = await import('../../bench/chaos.ts');
        if (durationMs > maxDurationMs)
          throw usageError(`the longest duration is ${maxDurationMs / 60_000} minutes`, 'tasks that ended are kept for an hour');
        const report = table<RoundFigures>(command, context, {
          round: ({ round }) => round,
          leader: ({ leader }) => leader,
          writes: ({ acknowledged }) => acknowledged,
          'longest wait ms': ({ longestMs }) => longestMs,
          'heal ms': ({ healMs }) => healMs ?? '-',
          reports: ({ reports }) => reports.length,
          faults: ({ faults, reports }) =>
            [faults.join('; '), ...(reports.length === 0 ? [] : [[...new Set(reports)].join(', ')])].join('  → '),
        });
        const options = { ...flags, ...context, durationMs, writesPerSecond: rate, tasksPerSecond: tasks };
        const total = await benchChaos(options, report);
        print(command, context, total, chaosText(total));
        if (total.violations.length > 0)
          throw new CliError(exitCodes.unhealthy, total.violations[0] ?? '', `the nodes' logs are in ${total.directory ?? ''}`);
      }),
    );
}

function addSnapshotBench(bench: Command, progress: BenchProgress): void {
  const { context } = progress;
  bench
    .command('snapshot')
    .description('snapshots of a large state: duration, and longest pause of a node')
    .option('--megabytes <n>', 'size of the state, half of it keys and half tasks, at most 1000', wholeNumber(1, 1000), 200)
    .option('--value-bytes <n>', 'bytes of each value and payload', wholeNumber(1, 65_536), 4096)
    .option('--round-trip <ms>', 'round trip between the nodes', wholeNumber(0, 10_000), 0)
    .option('--mbit <n>', "speed of a node's link to the others, in Mbit/s", wholeNumber(1, 10_000), 10_000)
    .addHelpText('after', example('quorate bench snapshot --megabytes 1000'))
    .action(
      progress.of(async (flags: SnapshotBenchFlags, command: Command) => {
        const { benchSnapshot } = await import('../../bench/snapshot.ts');
        const json = wantsJson(command, context);
        await benchSnapshot(flags, context, (figures, text) =>
          context.out(`${json ? JSON.stringify({ bench: 'snapshot', ...figures }) : text}\n`),
        );
      }),
    );
}

function addGossipBench(bench: Command, progress: BenchProgress): void {
  const { context } = progress;
  bench
    .command('gossip')
    .description('latency and throughput of gossip between libp2p hosts on loopback, and its latency in the simulator')
    .option('--nodes <n>', 'number of hosts, all connected to each other', wholeNumber(2, 200), 60)
    .addOption(
      new Option('--processes <n>', 'number of processes for the hosts')
        .argParser(wholeNumber(1, 64))
        .default(Math.max(2, availableParallelism()), 'one per processor, at least 2'),
    )
    .option('--updates <n>', 'number of updates for the latency', wholeNumber(1, 10_000), 200)
    .option('--outstanding <list>', 'comma-separated numbers of updates in flight', wholeNumbers(1, 1024), [1])
    .option('--value-bytes <n>', 'bytes of each update (a status has 40)', wholeNumber(0, 512, bytesIn), 40)
    .option('--loss <percent>', 'percentage of frames to drop', wholeNumber(0, 90, percentIn), 0)
    .option('--rate <n>', 'updates per second for the throughput, by all writers together', wholeNumber(1, 1_000_000), 2000)
    .option('--writers <n>', 'number of hosts that write at that rate', wholeNumber(1, 200), 2)
    .option('--seconds <n>', 'seconds at that rate', wholeNumber(1, 3600, secondsIn), 10)
    .addOption(new Option('--carrier <kind>', 'transport of the gossip').choices(['auto', 'mesh', 'gossipsub']).default('auto'))
    .addHelpText('after', example('quorate bench gossip --nodes 60'))
    .action(
      progress.of(async (flags: GossipBenchFlags, command: Command) => {
        const { benchGossip } = await import('../../bench/gossip.ts');
        await benchGossip(flags, context, (figures, text) => print(command, context, figures, text));
      }),
    );
}
