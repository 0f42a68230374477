import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import * as z from 'zod';
import { statusAnswer } from '../../src/contract/answers/status.ts';
import { pickFields } from '../../src/contract/lenient.ts';
import { historySchema, type SplitAnswer } from '../cli/answers/partition.ts';
import { statusSchema } from '../cli/answers/status.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { CliHttp, pause } from '../cli/http.ts';
import { DevCluster } from '../dev/dev-cluster.ts';
import { freeRange } from '../node/addresses.ts';
import { type LoadFigures, type LoadSize, PartitionLoad } from './partition-load.ts';
import { announce } from './progress.ts';

export interface PartitionBench extends LoadSize {
  readonly executable: string;
  /** Number of splits, and of nodes to kill. */
  readonly trials: number;
  readonly kills: number;
  /** Seconds during which another process uses a whole core. */
  readonly busySeconds: number;
  readonly interrupt: AbortSignal;
}

/** Result of one split or one killed node, in milliseconds until the last node noticed. */
export interface TrialFigures {
  readonly bench: 'partition';
  readonly trial: number;
  /** The split in the notation of `dev partition`, or `kill` with the node. */
  readonly what: string;
  /** Time until every node reported the class of the split or the loss of the killed node. */
  readonly knownMs: number;
  /** Time from restoring the links until the last node was healthy; none for a killed node. */
  readonly healedMs: number | undefined;
  /** Number of nodes with the heal report. */
  readonly reports: number;
}

export interface BusyFigures {
  readonly bench: 'partition';
  readonly busySeconds: number;
  /** False alarms: links between running nodes that were reported as lost. */
  readonly falselyLost: number;
}

const nodes = 5;
const cuts = ['1,2/3,4,5', '4,5/1,2,3', '1/2,3,4,5', '1,2,3/3,4,5', '2,4/1,3/5', '1/2/3/4/5'] as const;
/** Duration of each split and of the pause after it. Three lost links in ten seconds would count as flapping. */
const splitMs = 3_000;
const quietMs = 8_000;
const wholeMs = 60_000;

/**
 * Splits, heals and kills five real daemons under load. Times come from the nodes' own records, starting when the last
 * file of faults was written.
 */
export async function benchPartition(
  options: PartitionBench,
  report: (figures: TrialFigures | BusyFigures) => void,
): Promise<LoadFigures & { readonly bench: 'partition'; readonly isEqual: boolean }> {
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'quorate-bench-'));
  const directory = temporary.path;
  const cluster = new DevCluster(directory, options.executable, options.interrupt);
  const httpPort = await freeRange(nodes);
  const peerPort = await freeRange(nodes);
  try {
    const flags = ['--heartbeat', '100ms'];
    const members = await cluster.up({ nodes, httpPort, peerPort, guardMembership: undefined, startFlags: flags, detach: true });
    const trials = new Trials(
      cluster,
      members.map(({ name }, i) => ({ name, endpoint: `http://127.0.0.1:${httpPort + i}` })),
      options,
    );
    const load = new PartitionLoad(trials.endpoints, options);
    try {
      announce(`registering ${options.agents} agents`);
      await load.start(options.interrupt);
      await trials.whole();
      for (let trial = 1; trial <= options.trials; trial++) report(await trials.split(trial));
      for (let trial = 1; trial <= options.kills; trial++) report(await trials.kill(trial));
      if (options.busySeconds > 0) report(await trials.busy());
    } finally {
      await load.stop();
    }
    announce('checking the data');
    return { bench: 'partition', ...(await load.check(trials.http(trials.endpoints))), isEqual: await trials.areEqual() };
  } finally {
    await cluster.down();
  }
}

interface TestedNode {
  readonly name: string;
  readonly endpoint: string;
}

class Trials {
  readonly #cluster: DevCluster;
  readonly #nodes: readonly TestedNode[];
  readonly #options: PartitionBench;

  constructor(cluster: DevCluster, tested: readonly TestedNode[], options: PartitionBench) {
    this.#cluster = cluster;
    this.#nodes = tested;
    this.#options = options;
  }

  get endpoints(): readonly string[] {
    return this.#nodes.map(({ endpoint }) => endpoint);
  }

  async split(trial: number): Promise<TrialFigures> {
    announce(`split ${trial} of ${this.#options.trials}`);
    const what = cuts[(trial - 1) % cuts.length] ?? '';
    await this.#cluster.partition(what);
    const cutMs = Date.now();
    await pause(splitMs, this.#options.interrupt);
    await this.#cluster.partition(undefined);
    const backMs = Date.now();
    await this.whole();
    const seen = await Promise.all(this.#nodes.map((node) => this.#lastSplit(node, cutMs)));
    await pause(quietMs, this.#options.interrupt);
    return {
      bench: 'partition',
      trial,
      what,
      knownMs: Math.max(...seen.map((split) => classifiedAtMs(split, backMs) - cutMs)),
      healedMs: Math.max(...seen.map(({ endMs }) => (endMs ?? Infinity) - backMs)),
      reports: seen.filter((split) => split.report !== null).length,
    };
  }

  async kill(trial: number): Promise<TrialFigures> {
    announce(`kill ${trial} of ${this.#options.kills}`);
    const killed = this.#nodes[(trial - 1) % nodes];
    if (killed === undefined) throw new Error('there are five nodes');
    const others = this.#nodes.filter((node) => node !== killed);
    const atMs = Date.now();
    await this.#cluster.kill(this.#nodes.indexOf(killed) + 1);
    await this.#until('all to know of the killed node', async () =>
      (await this.#states(others)).every((state) => state !== 'healthy' && state !== 'suspect'),
    );
    const knewMs = await Promise.all(others.map(async (node) => missedAtMs(await this.#lastSplit(node, atMs), node.name, killed.name)));
    await this.#cluster.restart(this.#nodes.indexOf(killed) + 1);
    await this.whole();
    await pause(quietMs, this.#options.interrupt);
    const knownMs = Math.max(...knewMs) - atMs;
    return { bench: 'partition', trial, what: `kill ${killed.name}`, knownMs, healedMs: undefined, reports: 0 };
  }

  async busy(): Promise<BusyFigures> {
    const { busySeconds, interrupt } = this.#options;
    const before = await this.#countLost();
    announce('beside a busy process');
    const hog = new Worker('for (;;);', { eval: true });
    await pause(busySeconds * 1000, interrupt);
    await hog.terminate();
    return { bench: 'partition', busySeconds, falselyLost: (await this.#countLost()) - before };
  }

  /** Resolves when all nodes are healthy. */
  whole(): Promise<void> {
    return this.#until('the cluster to be whole', async () => (await this.#states(this.#nodes)).every((state) => state === 'healthy'));
  }

  /** Whether all nodes reach the same state once the load has stopped. */
  async areEqual(): Promise<boolean> {
    const isSo = async (): Promise<boolean> => {
      const hashes = await Promise.all(
        this.endpoints.map(async (endpoint) => chainOf(await this.http([endpoint]).request('GET', '/v1/status'))),
      );
      return new Set(hashes).size === 1;
    };
    return await this.#until('the nodes to be equal', isSo).then(
      () => true,
      () => false,
    );
  }

  http(endpoints: readonly string[]): CliHttp {
    return new CliHttp({ endpoints, timeoutMs: 10_000, signal: this.#options.interrupt });
  }

  async #states(of: readonly TestedNode[]): Promise<readonly string[]> {
    const asked = of.map(({ endpoint }) => this.http([endpoint]).request('GET', '/v1/status'));
    return (await Promise.all(asked)).map((answer) => statusSchema.parse(answer).partition.state);
  }

  async #splits({ endpoint }: TestedNode): Promise<readonly SplitAnswer[]> {
    return historySchema.parse(await this.http([endpoint]).request('GET', '/v1/partition/history')).items;
  }

  async #lastSplit(node: TestedNode, fromMs: number): Promise<SplitAnswer> {
    // By its end, because a busy node may have opened the record at an earlier suspicion.
    const split = (await this.#splits(node)).find(({ endMs }) => (endMs ?? Infinity) >= fromMs);
    if (split === undefined) throw new CliError(exitCodes.unhealthy, `${node.name} has no record of the split`);
    return split;
  }

  async #countLost(): Promise<number> {
    const splits = (await Promise.all(this.#nodes.map((node) => this.#splits(node)))).flat();
    return splits.flatMap(({ happenings }) => happenings.filter(({ kind, heard }) => kind === 'edge' && heard === false)).length;
  }

  async #until(what: string, isSo: () => Promise<boolean>): Promise<void> {
    const endMs = performance.now() + wholeMs;
    while (!(await isSo().catch(() => false))) {
      if (performance.now() > endMs) throw new CliError(exitCodes.timeout, `waited ${wholeMs / 1000} s for ${what}`);
      await pause(50, this.#options.interrupt);
      this.#options.interrupt.throwIfAborted();
    }
  }
}

const logSchema = z.object({ logChain: pickFields(statusAnswer.shape.logChain, 'chain') });

/** Returns the hash chain of a node's log, which represents its state too. */
const chainOf = (status: unknown): string => logSchema.parse(status).logChain.chain;

const isVerdict = (state: string | undefined): boolean => state === 'majority' || state === 'minority' || state === 'no_quorum';

/** Returns when the node last changed the class of the split before the links were restored. */
const classifiedAtMs = ({ happenings }: SplitAnswer, backMs: number): number =>
  happenings.findLast(({ kind, state, atMs }) => kind === 'state' && isVerdict(state) && atMs <= backMs)?.atMs ?? Infinity;

/** Returns when the node first reported that it doesn't hear the peer. */
const missedAtMs = ({ happenings }: SplitAnswer, node: string, peer: string): number =>
  happenings.find((one) => one.kind === 'edge' && one.node === node && one.peer === peer && one.heard === false)?.atMs ?? Infinity;
