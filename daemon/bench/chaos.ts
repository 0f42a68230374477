import { interrupted } from '../cli/errors.ts';
import { pause } from '../cli/http.ts';
import type { DevCluster } from '../dev/dev-cluster.ts';
import { ChaosChecks, type Verdict } from './chaos-checks.ts';
import { withChaosCluster } from './chaos-cluster.ts';
import { ChaosLoad } from './chaos-load.ts';
import { drawRound, type FaultKind, faultKinds, type LinkFault, type NodeFault, type Round } from './chaos-plan.ts';
import { announce } from './progress.ts';

export interface ChaosOptions {
  readonly executable: string;
  readonly interrupt: AbortSignal;
  readonly seed: number;
  readonly nodes: number;
  /** New rounds of faults start during this time. The last one is completed. */
  readonly durationMs: number;
  readonly writesPerSecond: number;
  readonly tasksPerSecond: number;
}

export interface RoundFigures {
  readonly bench: 'chaos';
  readonly round: number;
  /** Number of the leader when the faults were drawn. */
  readonly leader: number;
  readonly faults: readonly string[];
  readonly acknowledged: number;
  /** Longest time without an acknowledged write. */
  readonly longestMs: number;
  /** Time from the end of the last fault until all nodes were healthy; null if they weren't. */
  readonly healMs: number | null;
  /** Class of the split in each node's heal report of this round. */
  readonly reports: readonly string[];
}

export interface ChaosFigures extends Verdict {
  readonly bench: 'chaos';
  readonly round: 'all';
  readonly seed: number;
  readonly seconds: number;
  readonly rounds: number;
  readonly faults: Readonly<Record<FaultKind, number>>;
  /** Failed attempts of clients, each of which was retried. */
  readonly repeated: number;
  readonly readBack: number;
  readonly longestMs: number;
  readonly healP50Ms: number;
  readonly healMaxMs: number;
  /** Directory with the nodes' logs; null if it was removed. */
  readonly directory: string | null;
}

/** Maximum duration. Ended tasks are kept for an hour and must still exist for the checks. */
export const maxDurationMs = 50 * 60_000;
/** Small enough that nodes need a snapshot after some seconds of absence. */
const snapshotBytes = 100_000;
/** Time that a check waits for the nodes' reports on a round. */
const recordMs = 10_000;

/**
 * Runs real daemons under load with random faults, in rounds. After each round the cluster must become healthy. At the
 * end no acknowledged write may be missing, no task may be completed twice, and all nodes must have the same state.
 * Uses a new cluster on loopback and removes it, but keeps its files if a check fails or a node doesn't start.
 */
export async function benchChaos(options: ChaosOptions, report: (figures: RoundFigures) => void): Promise<ChaosFigures> {
  const { SeededRandom } = await import('../../src/core/random.ts');
  const random = new SeededRandom(options.seed);
  const { executable, interrupt, nodes } = options;
  return withChaosCluster({ executable, interrupt, nodes, startFlags: ['--snapshot-bytes', String(snapshotBytes)] }, (cluster, endpoints) =>
    new ChaosRun(options, cluster, endpoints, (bound) => random.below(bound)).run(report),
  );
}

class ChaosRun {
  readonly #options: ChaosOptions;
  readonly #cluster: DevCluster;
  readonly #below: (bound: number) => number;
  readonly #load: ChaosLoad;
  readonly #checks: ChaosChecks;
  readonly #violations: string[] = [];
  readonly #rounds: RoundFigures[] = [];
  readonly #counts: Record<FaultKind, number> = { complete: 0, partial: 0, 'one-way': 0, bridge: 0, kill: 0, pause: 0 };

  constructor(options: ChaosOptions, cluster: DevCluster, endpoints: readonly string[], below: (bound: number) => number) {
    this.#options = options;
    this.#cluster = cluster;
    this.#below = below;
    this.#load = new ChaosLoad({ ...options, endpoints, hasMisbehaviour: true });
    this.#checks = new ChaosChecks(endpoints, options.interrupt);
  }

  async run(report: (figures: RoundFigures) => void): Promise<Omit<ChaosFigures, 'directory'>> {
    const startedMs = performance.now();
    try {
      await this.#load.start();
      while (performance.now() - startedMs < this.#options.durationMs && this.#violations.length === 0) {
        const figures = await this.#round();
        this.#rounds.push(figures);
        report(figures);
      }
      return await this.#judge(startedMs);
    } finally {
      await this.#load.close();
    }
  }

  async #round(): Promise<RoundFigures> {
    announce(`round ${this.#rounds.length + 1}`);
    const { interrupt, nodes } = this.#options;
    const startUnixMs = Date.now();
    const before = this.#acknowledged;
    this.#load.writers.takeLongest();
    const leader = await this.#checks.leader();
    const round = drawRound(this.#below, nodes, leader);
    await inflict(this.#cluster, round, (ms) => this.#pause(ms));
    for (const { kind } of [...round.links, ...round.nodes]) this.#counts[kind]++;
    const healMs = await this.#checks.healed();
    if (interrupt.aborted) throw interrupted();
    const number = this.#rounds.length + 1;
    if (healMs === undefined) this.#violations.push(`round ${number}: the nodes did not become healthy`);
    const reports = await this.#reports(round, number, startUnixMs);
    return {
      bench: 'chaos',
      round: number,
      leader,
      faults: [...round.links, ...round.nodes].toSorted((a, b) => a.atMs - b.atMs).map(faultText),
      acknowledged: this.#acknowledged - before,
      longestMs: this.#load.writers.takeLongest().gapMs,
      healMs: healMs === undefined ? null : Math.round(healMs),
      reports,
    };
  }

  /** Every split must be in the record of a node that lived through it, and no healthy node may have an open record. */
  async #reports({ links, nodes }: Round, number: number, sinceMs: number): Promise<readonly string[]> {
    let endMs = performance.now() + recordMs;
    const killed = new Set(nodes.flatMap((fault) => (fault.kind === 'kill' ? fault.nodes : [])));
    const isExpected = links.length > 0 && killed.size < this.#options.nodes;
    for (;;) {
      const splits = await this.#checks.splits(sinceMs);
      const reports = splits.flatMap((records) => records.findLast(({ report }) => report !== null)?.class ?? []);
      const open = splits.flatMap((records, i) => (records.some((record) => record.endMs === null) ? [`node-${i + 1}`] : []));
      if ((reports.length > 0 || !isExpected) && open.length === 0) return reports;
      if (performance.now() > endMs) {
        this.#violations.push(`round ${number}: ${reports.length} nodes have a report of the heal; open at ${open.join(', ') || 'none'}`);
        return reports;
      }
      await this.#pause(100);
      // A starved node may begin a new split, whose record is rightly open. Only the time of healthy nodes counts.
      endMs += (await this.#checks.healed()) ?? 0;
    }
  }

  async #judge(startedMs: number): Promise<Omit<ChaosFigures, 'directory'>> {
    const load = this.#load;
    const checks = this.#checks;
    const seconds = (performance.now() - startedMs) / 1000;
    const verdict = await checks.judge(load);
    const heals = this.#rounds.flatMap(({ healMs }) => healMs ?? []).toSorted((a, b) => a - b);
    return {
      bench: 'chaos',
      round: 'all',
      seed: this.#options.seed,
      seconds: Math.round(seconds),
      rounds: this.#rounds.length,
      faults: this.#counts,
      ...verdict,
      repeated: load.repeated,
      readBack: load.readBack,
      longestMs: Math.max(0, ...this.#rounds.map(({ longestMs }) => longestMs)),
      healP50Ms: heals[Math.floor(heals.length / 2)] ?? 0,
      healMaxMs: heals.at(-1) ?? 0,
      violations: [...this.#violations, ...verdict.violations],
    };
  }

  get #acknowledged(): number {
    return this.#load.writers.acknowledged;
  }

  async #pause(ms: number): Promise<void> {
    await pause(ms, this.#options.interrupt);
    if (this.#options.interrupt.aborted) throw interrupted();
  }
}

/** Applies the faults of links and, in parallel, those of nodes. If one fails, the others end first. */
export async function inflict(cluster: DevCluster, { links, nodes }: Round, wait: (ms: number) => Promise<void>): Promise<void> {
  const startedMs = performance.now();
  const each = async <Fault extends LinkFault | NodeFault>(
    faults: readonly Fault[],
    begin: (fault: Fault) => Promise<unknown>,
    end: (fault: Fault) => Promise<unknown>,
  ): Promise<void> => {
    for (const fault of faults) {
      await wait(startedMs + fault.atMs - performance.now());
      await begin(fault);
      await wait(fault.forMs);
      await end(fault);
    }
  };
  const ended = await Promise.allSettled([
    each(
      links,
      (fault) => cluster.partition(fault.links),
      () => cluster.partition(undefined),
    ),
    each(
      nodes,
      async (fault) => {
        for (const node of fault.nodes) await (fault.kind === 'kill' ? cluster.kill(node) : cluster.signal(node, 'SIGSTOP'));
      },
      async (fault) => {
        for (const node of fault.nodes) await (fault.kind === 'kill' ? cluster.restart(node) : cluster.signal(node, 'SIGCONT'));
      },
    ),
  ]);
  for (const outcome of ended) if (outcome.status === 'rejected') throw outcome.reason;
}

export const faultText = (fault: LinkFault | NodeFault): string =>
  `${fault.kind} ${'links' in fault ? fault.links : fault.nodes.join(',')} ${(fault.forMs / 1000).toFixed(1)} s`;

/** Formats the result for people. */
export function chaosText({ faults, tasks, ...total }: ChaosFigures): string {
  const done = faultKinds.filter((kind) => faults[kind] > 0).map((kind) => `${faults[kind]} ${kind}`);
  const { submitted, succeeded, givenUp } = tasks;
  return [
    `${total.rounds} rounds in ${total.seconds} s, seed ${total.seed}: ${done.join(', ')}`,
    `${total.acknowledged} acknowledged writes, ${total.lost} lost; ${total.readBack} read back at once; ${total.repeated} calls were repeated`,
    `${submitted} tasks accepted: ${succeeded} succeeded, ${givenUp} dead, ${tasks.unfinished} unfinished, ${tasks.completedTwice} completed twice`,
    `longest time without an acknowledged write ${total.longestMs} ms; healthy again after ${total.healP50Ms} ms (median), ${total.healMaxMs} ms (longest)`,
    `state at index ${total.index}: ${total.stateHash} on all nodes`,
    ...total.violations.map((text) => `WRONG: ${text}`),
  ].join('\n');
}
