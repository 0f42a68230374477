import { fileURLToPath } from 'node:url';
import { Command } from 'commander';
import { someOf, wholeNumber, wholeNumbers } from '../../daemon/cli/arguments.ts';
import type { Context } from '../../daemon/cli/context.ts';
import { warnOfMemoryFolder } from '../../daemon/bench/bench-folder.ts';
import { loadNames } from '../../daemon/bench/loads.ts';
import { runProgram } from '../../daemon/cli/run-program.ts';
import { addConnectionsBench } from './connections.ts';
import { addCountsBench } from './counts.ts';
import { addEnginesBench } from './engines.ts';
import { addFleetBench } from './fleet.ts';
import { addHistoryBench } from './history.ts';
import { addModelBench } from './model.ts';
import { addPythonBench } from './python.ts';
import { addRatioBenches } from './ratios.ts';
import type { CallsFlags } from './calls.ts';
import type { StepsFlags } from './steps.ts';
import { addUpgradeBench } from './upgrade.ts';
import { addWidthBench } from './width/width.ts';
import { addWorkbookBench } from './workbook.ts';
import type { CompareFlags } from './compare.ts';
import type { DoorsFlags } from './doors.ts';
import type { FloorFlags } from './floor.ts';
import { jobLoads } from '../../daemon/bench/jobs.ts';
import type { BacklogFlags } from './backlog.ts';
import type { JobsFlags } from './jobs.ts';
import type { IdleOptions } from './idle.ts';
import type { McpBenchFlags } from './mcp.ts';
import type { RestartBenchFlags } from './restart.ts';
import type { SearchFlags } from './search.ts';
import type { TracesFlags } from './traces.ts';

const executable = fileURLToPath(new URL('../../../bin/quorate.js', import.meta.url));

const floorLoads = loadNames.filter((name) => name !== 'locks' && name !== 'prefix');

/** Benchmarks of the project itself. Those that users need are `quorate bench`. */
function createTools(main: Context): Command {
  const context = { ...main, executable };
  const bench = new Command('npm run bench --').description('benchmark daemons on loopback').exitOverride();
  bench.hook('preAction', () => warnOfMemoryFolder(context));
  bench.option('-o, --output <format>', 'table or json', 'table');
  const isJson = (): boolean => bench.opts<{ readonly output: string }>().output === 'json';
  const print = (line: string): void => context.out(`${line}\n`);
  bench
    .command('restart')
    .description('time until a killed node serves again with many commands in its log')
    .option('--commands <n>', 'number of writes in the log', wholeNumber(1, 10_000_000), 1_000_000)
    .option('--value-bytes <n>', 'bytes of each value', wholeNumber(1, 65_536), 100)
    .option('--rounds <n>', 'number of restarts', wholeNumber(1, 100), 3)
    .action(async (flags: RestartBenchFlags) => {
      const { benchRestart } = await import('./restart.ts');
      const json = isJson();
      await benchRestart(flags, context, (figures) =>
        print(json ? JSON.stringify(figures) : `answers after ${figures.answersMs} ms, serves after ${figures.servesMs} ms`),
      );
    });
  bench
    .command('elections')
    .description('how much longer an election takes because votes are signed and checked')
    .option('--voters <list>', 'comma-separated numbers of voters', wholeNumbers(2, 128), [3, 5, 128])
    .action(async ({ voters }: { readonly voters: readonly number[] }) => {
      const { benchElections } = await import('./elections.ts');
      for (const figures of voters.map(benchElections)) {
        const { signMs, countMs, checkMs, totalMs } = figures;
        const text = `${String(figures.voters).padStart(3)} voters: ${totalMs} ms (sign ${signMs}, count ${countMs}, check ${checkMs})`;
        print(isJson() ? JSON.stringify(figures) : text);
      }
    });
  bench
    .command('floor')
    .description('the loads of `quorate bench kv` on three bare Node processes: the most that this machine allows')
    .option('--load <list>', `comma-separated kinds of calls: ${floorLoads.join(', ')}`, someOf(floorLoads), floorLoads)
    .option('--outstanding <list>', 'comma-separated numbers of calls in flight; by default those of the load', wholeNumbers(1, 65_536))
    .option('--seconds <n>', 'seconds for each measurement', wholeNumber(1, 3600), 3)
    .option('--value-bytes <n>', 'bytes of each value', wholeNumber(1, 65_536), 256)
    .option('--packages', 'the bare processes use TLS, LevelDB and the other packages of a node', false)
    .action(async (flags: FloorFlags) => {
      const { benchFloor } = await import('./floor.ts');
      const json = isJson();
      await benchFloor(flags, context.interrupt, (figures) => {
        const { load, outstanding, opsPerSecond, p50Ms, p99Ms } = figures;
        const count = `${load.padEnd(10)} ${String(outstanding).padStart(5)} in flight  ${String(opsPerSecond).padStart(7)}/s`;
        const text = `${count}, ${p50Ms} ms at the median, ${p99Ms} ms at p99`;
        print(json ? JSON.stringify(figures) : text);
      });
    });
  addCountsBench(bench, context, isJson);
  addFootprintBench(bench, context, isJson);
  addConnectionsBench(bench, context, isJson);
  addFleetBench(bench, context, isJson);
  addWidthBench(bench, context, isJson);
  addWorkbookBench(bench, context, isJson);
  addHistoryBench(bench, context, isJson);
  addComparisons(bench, context, isJson);
  addEnginesBench(bench, context, isJson);
  addPythonBench(bench, context, isJson);
  addMcpBench(bench, context, isJson);
  addModelBench(bench, context, isJson);
  addUpgradeBench(bench, context);
  addDoorsBench(bench, context, isJson);
  addSearchBench(bench, context, isJson);
  addRatioBenches(bench, context, isJson);
  return bench;
}

function addFootprintBench(bench: Command, context: Context, isJson: () => boolean): void {
  bench
    .command('footprint')
    .description('idle nodes beside a release and etcd; then starts, and memory after 200,000 writes, beside three bare processes')
    .option('--beside <commit>', 'the commit to compare idle nodes with, or its bin/quorate.js', '3e9b502e')
    .option('--settle-seconds <n>', 'time after their start that is not measured', wholeNumber(0, 3600), 100)
    .option('--seconds <n>', 'how long the idle nodes are measured', wholeNumber(1, 3600), 120)
    .option('--rounds <n>', 'how often the rest is measured, for medians', wholeNumber(0, 100), 3)
    .action(async ({ rounds, ...flags }: IdleOptions & { readonly rounds: number }) => {
      for (const row of await (await import('./idle.ts')).benchIdle(flags, context)) {
        const { figure, own, other, ratio, target } = row;
        const verdict = target === undefined ? '' : `, ${ratio <= target ? 'within' : 'MISSES'} the target of ${target}`;
        const line = `${figure}: ${own.toFixed(2)} and ${other.toFixed(2)}; ratio ${ratio.toFixed(2)}${verdict}`;
        context.out(`${isJson() ? JSON.stringify({ bench: 'footprint', ...row }) : line}\n`);
      }
      if (rounds === 0) return;
      const { benchFootprint } = await import('./footprint.ts');
      for (const [subject, figures] of Object.entries(await benchFootprint(rounds, context))) {
        const { versionMs, firstWriteMs, idlePercent, idleMegabytes, busyMegabytes } = figures;
        const lines = [
          `${subject.padEnd(8)} a command: ${versionMs} ms; first write of three new nodes: ${firstWriteMs} ms`,
          `         a node: ${idlePercent} % of a core and ${idleMegabytes} MB when idle, ${busyMegabytes} MB after 200,000 writes`,
        ];
        context.out(`${isJson() ? JSON.stringify({ bench: 'footprint', subject, ...figures }) : lines.join('\n')}\n`);
      }
    });
}

function addMcpBench(bench: Command, context: Context, isJson: () => boolean): void {
  bench
    .command('mcp')
    .description("the bridge's start, and the processor time of three nodes without and with sessions that do nothing")
    .option('--sessions <n>', 'number of sessions, all at the first node', wholeNumber(1, 1000), 100)
    .option('--seconds <n>', 'seconds for each measurement', wholeNumber(1, 3600), 30)
    .action(async (flags: McpBenchFlags) => {
      const figures = await (await import('./mcp.ts')).benchMcp(flags, context);
      const lines = (['alone', 'idle', 'waiting'] as const).map((phase) => `${phase.padEnd(8)} ${figures[phase].join(', ')} % of a core`);
      const text = [`a bridge answers after ${figures.startMs} ms`, ...lines].join('\n');
      context.out(`${isJson() ? JSON.stringify({ bench: 'mcp', ...figures }) : text}\n`);
    });
}

function addDoorsBench(bench: Command, context: Context, isJson: () => boolean): void {
  bench
    .command('doors')
    .description('processor time of a node without and with open dashboards and idle MCP sessions, in one run')
    .option('--dashboards <n>', 'number of tabs in Chromium, on the seven pages in turn', wholeNumber(0, 100), 10)
    .option('--sessions <n>', 'number of MCP sessions', wholeNumber(0, 1000), 100)
    .option('--seconds <n>', 'seconds for each measurement', wholeNumber(1, 3600), 30)
    .action(async (flags: DoorsFlags) => {
      const figures = await (await import('./doors.ts')).benchDoors(flags, context);
      const { node, without, dashboards, both, withoutAgain, cost } = figures;
      const lines = [
        `${node}, which serves all of them, in % of a core:`,
        `  without: ${without}`,
        `  with ${flags.dashboards} dashboards: ${dashboards}`,
        `  with these and ${flags.sessions} idle MCP sessions: ${both}`,
        `  without again: ${withoutAgain}`,
        `both cost ${cost} % of a core, against the lower of the two figures without`,
      ];
      context.out(`${isJson() ? JSON.stringify({ bench: 'doors', ...figures }) : lines.join('\n')}\n`);
    });
}

function addSteps(bench: Command, context: Context, print: (figures: unknown, text: string) => void): void {
  bench
    .command('steps')
    .description('steps a second beside plain tasks, the commits of a step, and the cost of sleeping tasks')
    .option('--steps <n>', 'steps, and plain tasks, for each measurement', wholeNumber(10, 1_000_000), 20_000)
    .option('--sleepers <n>', 'number of sleeping tasks', wholeNumber(1, 1_000_000), 100_000)
    .option('--rounds <n>', 'number of measurements of both', wholeNumber(1, 100), 3)
    .action(async (flags: StepsFlags) => {
      const { benchSteps } = await import('./steps.ts');
      const figures = await benchSteps(flags, context);
      const { stepsPerSecond, tasksPerSecond, commitsPerStep, idlePercent, sleepersAfterRestart } = figures;
      const sleep = `idle ${idlePercent[0]} % without sleepers and ${idlePercent[1]} % with them; ${sleepersAfterRestart} after a restart`;
      print(figures, `${stepsPerSecond} steps/s beside ${tasksPerSecond} tasks/s; ${commitsPerStep} commits a step; ${sleep}`);
    });
  bench
    .command('calls')
    .description('200 and 1,000 calls in one Promise.all, beside one spawn and join of 200 children')
    .option('--rounds <n>', 'number of measurements of each', wholeNumber(1, 100), 9)
    .option('--concurrency <n>', 'slots of the worker of the children', wholeNumber(1, 1000), 50)
    .action(async (flags: CallsFlags) => {
      const { benchCalls } = await import('./calls.ts');
      const figures = await benchCalls(flags, context);
      const { join200, calls200, calls1000 } = figures;
      const lines = [
        `a spawn and join of 200: ${join200.ms} ms`,
        `200 calls: ${calls200.ms} ms in ${calls200.runs} runs, ${(calls200.ms / join200.ms).toFixed(2)} times the join`,
        `1,000 calls: ${calls1000.ms} ms in ${calls1000.runs} runs, ${(calls1000.ms / calls200.ms).toFixed(2)} times 200 calls`,
      ];
      print(figures, lines.join('\n'));
    });
}

function addSearchBench(bench: Command, context: Context, isJson: () => boolean): void {
  bench
    .command('search')
    .description("the time of the dashboard's searches in Chromium, beside that of their commands")
    .option('--agents <n>', 'number of agents', wholeNumber(1, 100_000), 10_000)
    .option('--votes <n>', 'number of votes', wholeNumber(1, 100_000), 10_000)
    .option('--keys <n>', 'number of keys', wholeNumber(1, 1_000_000), 100_000)
    .action(async (flags: SearchFlags) => {
      for (const figures of await (await import('./search.ts')).benchSearch(flags, context)) {
        const { page, pageMs, command, commandMs } = figures;
        const line = `${page}: ${pageMs} ms; quorate ${command}: ${commandMs} ms; ratio ${(pageMs / commandMs).toFixed(2)}`;
        context.out(`${isJson() ? JSON.stringify({ bench: 'search', ...figures }) : line}\n`);
      }
    });
}

/** Measurements beside another queue and another commit. */
function addComparisons(bench: Command, context: Context, isJson: () => boolean): void {
  const print = (figures: unknown, text: string): void => context.out(`${isJson() ? JSON.stringify(figures) : text}\n`);
  bench
    .command('jobs')
    .description('tasks from being added to completed by a worker of the client library')
    .option('--slots <list>', 'comma-separated numbers of handlers of the worker', wholeNumbers(1, 512), [50])
    .option('--load <list>', `comma-separated ways to add tasks: ${jobLoads.join(', ')}`, someOf(jobLoads), [...jobLoads])
    .option('--jobs <n>', 'tasks for each measurement', wholeNumber(1, 1_000_000), 100_000)
    .option('--warm-up <n>', 'tasks before the first measurement of a round', wholeNumber(1, 1_000_000), 30_000)
    .option('--seconds <n>', 'longest time for each measurement', wholeNumber(1, 3600), 120)
    .option('--rounds <n>', 'how often all is measured', wholeNumber(1, 100), 3)
    .option('--beside-bullmq', 'also measure BullMQ on one Redis server, in turn', false)
    .option('--beside-bare', 'also measure three bare Node processes, in turn: the most that this machine allows', false)
    .option('--packages', 'the bare processes use TLS, LevelDB and the other packages of a node', false)
    .action(async (flags: JobsFlags) => {
      const { benchJobs } = await import('./jobs.ts');
      await benchJobs(flags, context, (figures) => {
        const { queue, slots, load, jobsPerSecond, took, waited } = figures;
        const name = `${queue.padEnd(8)} ${String(slots).padStart(4)} slots, ${load.padEnd(8)}`;
        const times = `begun after ${waited.p50Ms} ms and completed after ${took.p50Ms} ms at the median, ${took.p99Ms} ms at p99`;
        print(figures, `${name} ${String(jobsPerSecond).padStart(6)} jobs/s, ${times}`);
      });
    });
  bench
    .command('backlog')
    .description('memory of three nodes with many waiting tasks, and the time until a killed one has them all again')
    .option('--tasks <n>', 'number of waiting tasks', wholeNumber(1, 1_000_000), 1_000_000)
    .option('--rounds <n>', 'number of restarts', wholeNumber(1, 100), 3)
    .action(async (flags: BacklogFlags) => {
      const { benchBacklog } = await import('./backlog.ts');
      const figures = await benchBacklog(flags, context);
      const { filledMB, restartMs, restartedMB } = figures;
      print(figures, `resident: ${filledMB.join(', ')} MB; a restart takes ${restartMs} ms, and leaves ${restartedMB} MB`);
    });
  addSteps(bench, context, print);
  bench
    .command('traces')
    .description('throughput of tasks at full load with and without traces, in alternation')
    .option('--jobs <n>', 'tasks for each measurement', wholeNumber(1, 1_000_000), 80_000)
    .option('--rounds <n>', 'number of measurements of both', wholeNumber(1, 100), 6)
    .option('--sample <shares>', "the nodes' trace-sample (default: their own)")
    .option('--hang', 'the collector never answers', false)
    .action(async (flags: TracesFlags) => (await import('./traces.ts')).benchTraces(flags, context, print));
  bench
    .command('compare')
    .description('measures this working tree beside a commit, in alternation')
    .argument('<commit>', 'the commit to compare with, or the bin/quorate.js of a built checkout')
    .option('--bench <command>', 'a `quorate bench` command with its options', 'kv --seconds 3')
    .option('--rounds <n>', 'number of measurements of both', wholeNumber(1, 100), 3)
    .action(async (commit: string, flags: CompareFlags) => {
      const { compareWith } = await import('./compare.ts');
      await compareWith(commit, flags, context, (figures) => {
        const { what, opsPerSecond, p99Ms, ratio, ratios } = figures;
        const tail = p99Ms === undefined ? '' : `, p99 ${p99Ms.join(' -> ')} ms`;
        print(figures, `${what}: ${ratio} times as fast (${ratios.join(', ')}), ${opsPerSecond.join(' -> ')}/s${tail}`);
      });
    });
}

await runProgram(createTools);
