import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { messageOf } from '../../src/core/errors.ts';
import { newestStateVersion } from '../../src/index.ts';
import { textOfByRegion, totalOf } from '../../src/placement/layout.ts';
import { budgetShare, eventsThatFit } from '../cli/error-budget.ts';
import { CliError, exitCodes, interrupted, usageError } from '../cli/errors.ts';
import { CliHttp, pause } from '../cli/http.ts';
import { type RegionPlan, textOfLayout } from '../cli/regions.ts';
import type { WriteGapFigures } from '../cli/write-gaps.ts';
import type { DevCluster } from '../dev/dev-cluster.ts';
import { parseGenesis, withChecksum } from '../node/genesis.ts';
import { BusyCores, sampleMs } from './busy-cores.ts';
import { ChaosChecks, type Verdict } from './chaos-checks.ts';
import { withChaosCluster } from './chaos-cluster.ts';
import { ChaosLoad, type RequestFigures } from './chaos-load.ts';
import type { ScenarioName } from './ha-names.ts';
import { scenarios, type Stage, upAndBack } from './ha-scenarios.ts';
import { announce } from './progress.ts';

export interface HaOptions {
  readonly executable: string;
  readonly interrupt: AbortSignal;
  /** Script of the release with which `upgrade` begins. */
  readonly from: string | undefined;
  readonly nodes: number;
  /** The cluster of `region_failure`, and the round trip between its regions. */
  readonly regions: RegionPlan;
  readonly rttMs: number;
  /** Duration of the baseline, and of each failure. */
  readonly seconds: number;
  readonly writesPerSecond: number;
  readonly tasksPerSecond: number;
  readonly objective: number;
}

interface Cost extends WriteGapFigures {
  readonly requests: number;
  readonly failures: number;
  readonly library: RequestFigures;
  /** Plain HTTP. A request has failed if its one retry has failed too. */
  readonly http: RequestFigures;
  /** Share of a month's error budget: 1 is all of it. */
  readonly budgetShare: number;
}

export interface EventFigures extends Cost {
  readonly event: string;
  /** Number of such events that fit into a month's budget; null for the baseline. */
  readonly fit: number | null;
  /** Time in which all cores of the machine were busy. */
  readonly busyMs: number;
}

/** The cost of all events of a scenario together, and the checks after the last. */
export interface HaFigures extends Cost, Verdict {
  readonly bench: 'ha';
  readonly scenario: ScenarioName;
  readonly nodes: number;
  readonly objective: number;
  readonly events: readonly EventFigures[];
  readonly notes: readonly string[];
  /** Directory with the nodes' logs; null if it was removed. */
  readonly directory: string | null;
}

/** Load before the first event, in which connections are opened and code is compiled, and after each event. */
const calmMs = 1000;

/** Runs one scenario on a new cluster of real daemons, with the load and the checks of `bench chaos`. */
export function benchHa(scenario: ScenarioName, options: HaOptions): Promise<HaFigures> {
  const { interrupt, from, regions, rttMs } = options;
  const shape =
    scenario === 'region_failure' ? { nodes: totalOf(regions.nodes), regions, rttMs } : { nodes: options.nodes, rttMs: undefined };
  const isUpgrade = scenario === 'upgrade';
  const executable = (isUpgrade ? from : undefined) ?? options.executable;
  const found = (directory: string, flags: readonly string[]): Promise<void> => foundEarlier(directory, flags, options);
  return withChaosCluster({ executable, interrupt, ...shape, found: isUpgrade ? found : undefined }, async (cluster, endpoints) => {
    const load = new ChaosLoad({ ...options, endpoints, rttMs: shape.rttMs, hasMisbehaviour: false });
    try {
      await load.start();
      return await measure(scenario, options, load, stageOf(cluster, endpoints, options, load));
    } finally {
      await load.close();
    }
  });
}

/** Founds the cluster with the earlier release. Without one, this release founds it at the previous state version. */
async function foundEarlier(directory: string, flags: readonly string[], { from, executable, interrupt }: HaOptions): Promise<void> {
  await promisify(execFile)(process.execPath, [from ?? executable, 'cluster', 'init', ...flags], { signal: interrupt }).catch(
    (error: unknown) => {
      if (interrupt.aborted) throw interrupted();
      const [why = 'it has failed'] = /^(quorate:|\w*Error\b).*/m.exec(messageOf(error)) ?? [];
      throw usageError(
        `${from ?? executable} can't create a cluster: ${why.slice(0, 200)}`,
        'name bin/quorate.js of a release that is built',
      );
    },
  );
  const path = join(directory, 'genesis.json');
  const text = await readFile(path, 'utf8').catch(() => {
    throw usageError(`${from ?? executable} has created no cluster`, 'name bin/quorate.js of a release that is built');
  });
  if (from === undefined)
    await writeFile(path, JSON.stringify(withChecksum({ ...parseGenesis(text, path), stateVersion: newestStateVersion - 1 })));
}

export function stageOf(
  cluster: DevCluster,
  endpoints: readonly string[],
  { executable, interrupt, seconds }: Pick<HaOptions, 'executable' | 'interrupt' | 'seconds'>,
  load?: Pick<ChaosLoad, 'untilAnswered'>,
): Stage {
  const checks = new ChaosChecks(endpoints, interrupt);
  const wait = async (ms: number): Promise<void> => {
    await pause(ms, interrupt);
    if (interrupt.aborted) throw interrupted();
  };
  return {
    cluster,
    checks,
    executable,
    nodes: endpoints.length,
    http: new CliHttp({ endpoints, timeoutMs: 10_000, signal: interrupt }),
    wait,
    upgrade: async (...args) => {
      const flags = ['--endpoints', endpoints.join(','), '--timeout', '30s', '-o', 'table'];
      const { stdout } = await promisify(execFile)(process.execPath, [executable, ...flags, 'upgrade', ...args], {
        signal: interrupt,
      }).catch((error: unknown) => {
        throw interrupt.aborted ? interrupted() : new CliError(exitCodes.unhealthy, messageOf(error).trim().split('\n').at(-1) ?? '');
      });
      return stdout;
    },
    hold: () => wait(1000 * seconds),
    settle: async () => {
      if ((await checks.healed()) === undefined || !(await checks.areReady()))
        throw new CliError(exitCodes.unhealthy, 'the nodes did not become healthy', `see ${await cluster.logOf(1)} and the other logs`);
      // A write may have waited at a node that was starting. Its one retry must not meet the next failure.
      await load?.untilAnswered();
    },
  };
}

async function measure(
  scenario: ScenarioName,
  { objective, from, regions, rttMs }: HaOptions,
  load: ChaosLoad,
  stage: Stage,
): Promise<Omit<HaFigures, 'directory'>> {
  const events: EventFigures[] = [];
  const notes: string[] = [];
  if (scenario === 'upgrade') notes.push(from === undefined ? 'without --from, this release runs before and after' : `from ${from}`);
  if (scenario === 'region_failure') notes.push(`nodes ${textOfByRegion(regions.nodes)}, ${rttMs} ms apart`, textOfLayout(regions.layout));
  await stage.settle();
  await stage.wait(calmMs);
  for (const [event, happen] of Object.entries(scenario === 'upgrade' && from !== undefined ? upAndBack(from) : scenarios[scenario])) {
    announce(`${scenario}: ${event}`);
    load.takeFigures();
    const cores = new BusyCores(performance.now());
    const sampling = setInterval(() => cores.sample(performance.now()), sampleMs);
    try {
      const note = await happen(stage);
      if (typeof note === 'string') notes.push(note);
      await stage.settle();
      await stage.wait(calmMs);
      await load.untilAnswered();
    } finally {
      clearInterval(sampling);
    }
    const cost = costOf([load.takeFigures()], objective);
    events.push({ event, ...cost, fit: scenario === 'baseline' ? null : eventsThatFit(cost.downMs, objective), busyMs: cores.busyMs });
  }
  announce(`${scenario}: checking the data`);
  const verdict = await stage.checks.judge(load);
  return { bench: 'ha', scenario, nodes: stage.nodes, objective, ...costOf(events, objective), events, notes, ...verdict };
}

function costOf(spans: readonly (WriteGapFigures & Pick<Cost, 'library' | 'http'>)[], objective: number): Cost {
  const sum = (of: (span: (typeof spans)[number]) => number): number => spans.reduce((total, span) => total + of(span), 0);
  const through = (door: 'library' | 'http'): RequestFigures => ({
    requests: sum((span) => span[door].requests),
    failures: sum((span) => span[door].failures),
    slowestMs: Math.max(...spans.map((span) => span[door].slowestMs)),
    firstError: spans.find((span) => span[door].failures > 0)?.[door].firstError,
  });
  const library = through('library');
  const http = through('http');
  const downMs = sum((span) => span.downMs);
  return {
    requests: library.requests + http.requests,
    failures: library.failures + http.failures,
    library,
    http,
    longestMs: Math.max(...spans.map(({ longestMs }) => longestMs)),
    downMs,
    budgetShare: budgetShare(downMs, objective),
  };
}
