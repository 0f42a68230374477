import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { build, type Histogram } from 'hdr-histogram-js';
import { runSpread } from '../../sim/gossip/spread-run.ts';
import type { Context } from '../cli/context.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { pause } from '../cli/http.ts';
import type { Answers, Numbered, Order } from './gossip-hosts.ts';
import { announce } from './progress.ts';

export interface GossipBenchFlags {
  readonly nodes: number;
  readonly processes: number;
  readonly updates: number;
  readonly outstanding: readonly number[];
  readonly valueBytes: number;
  readonly seconds: number;
  readonly rate: number;
  readonly writers: number;
  readonly loss: number;
  readonly carrier: 'auto' | 'mesh' | 'gossipsub';
}

/** Milliseconds from a write to its arrival at another node. */
export interface SpreadFigures {
  readonly bench: 'gossip';
  readonly nodes: number;
  /** Updates in flight. */
  readonly outstanding: number;
  readonly valueBytes: number;
  /** Updates that reached all nodes. */
  readonly opsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly durability: 'memory';
  readonly lossPercent: number;
  readonly updates: number;
  /** Time until 99 % of the nodes have an update. */
  readonly mostP50Ms: number;
  readonly mostP99Ms: number;
  /** Updates that reached all nodes within two rounds of anti-entropy. */
  readonly inTwoRounds: number;
  readonly allMaxMs: number;
}

/** The time until 99 % of the nodes have an update, in the simulator's virtual milliseconds. */
interface SimulatedFigures {
  readonly simulatedMostP50Ms: number;
  readonly simulatedMostP99Ms: number;
}

export interface LoadFigures {
  readonly writers: number;
  readonly seconds: number;
  readonly writtenPerSecond: number;
  /** Total of all nodes. */
  readonly takenPerSecond: number;
  readonly takenPerSecondAndNode: number;
  /** Updates per second of one core, with all the work that a node does for an update. */
  readonly takenPerSecondOfACore: number;
  readonly updatesPerBatch: number;
}

const hostsModule = fileURLToPath(new URL('./gossip-hosts.js', import.meta.url));
const twoRoundsMs = 2 * 250 * 1.2;
const arrivalTimeoutMs = 10_000;
const warmUpUpdates = 20;
/** The simulation blocks this process, and with it the answer to a signal. */
const maxSimulatedUpdates = 100;

/** A child process with some of the hosts. */
class HostProcess {
  readonly #child: ChildProcess;
  readonly #open = new Map<number, { readonly resolve: (answer: never) => void; readonly reject: (error: Error) => void }>();
  #orders = 0;

  /** The process ends at once with `interrupt`, because it may be too busy to notice anything else. */
  constructor(interrupt: AbortSignal) {
    this.#child = fork(hostsModule);
    interrupt.addEventListener('abort', () => this.stop());
    this.#child.on('message', ({ id, answer, error }: { id: number; answer: never; error?: string }) => {
      const open = this.#open.get(id);
      this.#open.delete(id);
      if (error === undefined) open?.resolve(answer);
      else open?.reject(new CliError(exitCodes.error, error));
    });
    this.#child.on('exit', (code) => {
      for (const { reject } of this.#open.values()) reject(new CliError(exitCodes.error, `a process of hosts ended with code ${code}`));
    });
  }

  ask<Type extends Order['type']>(order: Extract<Order, { readonly type: Type }>): Promise<Answers[Type]> {
    const numbered: Numbered = { id: ++this.#orders, order };
    return new Promise((resolve, reject) => {
      this.#open.set(numbered.id, { resolve, reject });
      this.#child.send(numbered, (error) => error && reject(new CliError(exitCodes.error, 'a process of hosts has ended')));
    });
  }

  stop(): void {
    this.#child.kill('SIGKILL');
  }
}

/** Real libp2p hosts in several processes on loopback. All are connected to each other and only gossip. */
class Hosts {
  readonly #processes: readonly HostProcess[];
  readonly #flags: GossipBenchFlags;
  #written = 0;

  constructor(flags: GossipBenchFlags, interrupt: AbortSignal) {
    this.#flags = flags;
    this.#processes = Array.from({ length: Math.min(flags.processes, flags.nodes) }, () => new HostProcess(interrupt));
  }

  /** Splits `count` between the processes. */
  #shares(count: number): readonly number[] {
    const { length } = this.#processes;
    return this.#processes.map((_, i) => Math.floor(count / length) + Number(i < count % length));
  }

  #all<Type extends Order['type']>(
    order: (share: number) => Extract<Order, { readonly type: Type }>,
    count: number,
  ): Promise<Answers[Type][]> {
    const shares = this.#shares(count);
    return Promise.all(this.#processes.map((one, i) => one.ask<Type>(order(shares[i] ?? 0))));
  }

  async start({ interrupt }: Context): Promise<void> {
    const { nodes, loss, carrier } = this.#flags;
    const members = (await this.#all<'start'>((share) => ({ type: 'start', nodes: share, settings: { carrier }, loss }), nodes)).flat();
    // One host at a time, because all share the cores. Hundreds of handshakes at once would all exceed the time limit
    // of a dial, and begin again.
    for (let count = 2; count <= nodes; count++) {
      announce(`connecting ${count} of ${nodes} hosts`);
      const some = members.toSorted((a, b) => (a.nodeId < b.nodeId ? -1 : 1)).slice(0, count);
      await this.#all<'meet'>(() => ({ type: 'meet', members: some }), nodes);
    }
    announce('waiting for the hosts to settle');
    // Waits until the exchange after new connections is over and gossipsub has built its meshes.
    await pause(4000, interrupt);
  }

  stop(): void {
    for (const one of this.#processes) one.stop();
  }

  /** Keeps `outstanding` updates in flight, each written by another host. */
  async spread(outstanding: number, updates: number, { interrupt }: Context): Promise<SpreadFigures> {
    const { nodes, loss, valueBytes } = this.#flags;
    const one = histogram();
    const most = histogram();
    const all = histogram();
    const beganAtMs = performance.now();
    let inTwoRounds = 0;
    let next = 0;
    const lane = async (): Promise<void> => {
      for (let update = next++; update < updates && !interrupt.aborted; update = next++) await spreadOne(update);
    };
    const spreadOne = async (update: number): Promise<void> => {
      announce(`update ${update + 1} of ${updates}`);
      const key = `spread-${this.#written++}`;
      const arrived = this.#all<'arrivals'>((count) => ({ type: 'arrivals', key, count, timeoutMs: arrivalTimeoutMs }), nodes);
      const writer = update % this.#processes.length;
      const host = Math.floor(update / this.#processes.length) % (this.#shares(nodes)[writer] ?? 1);
      const written = this.#processes[writer]?.ask<'write'>({ type: 'write', host, key, valueBytes });
      const [beganMs = 0, arrivals] = await Promise.all([written, arrived]);
      // Doesn't count the writer itself.
      const times = arrivals
        .flat()
        .map((ms) => ms - beganMs)
        .toSorted((a, b) => a - b)
        .slice(1);
      for (const ms of times) record(one, ms);
      record(most, times[Math.ceil(0.99 * nodes) - 2] ?? arrivalTimeoutMs);
      const last = times.length === nodes - 1 ? (times.at(-1) ?? 0) : arrivalTimeoutMs;
      record(all, last);
      if (last <= twoRoundsMs) inTwoRounds++;
    };
    await Promise.all(Array.from({ length: outstanding }, lane));
    return {
      bench: 'gossip',
      nodes,
      outstanding,
      valueBytes,
      opsPerSecond: Math.round((1000 * all.totalCount) / (performance.now() - beganAtMs)),
      p50Ms: at(one, 50),
      p99Ms: at(one, 99),
      p999Ms: at(one, 99.9),
      durability: 'memory',
      lossPercent: loss,
      updates,
      mostP50Ms: at(most, 50),
      mostP99Ms: at(most, 99),
      inTwoRounds,
      allMaxMs: at(all, 100),
    };
  }

  /** Some hosts rewrite the status of their agents at the given total rate. */
  async load(): Promise<LoadFigures> {
    const { nodes, seconds, rate, writers, valueBytes } = this.#flags;
    const loads = await this.#all<'load'>(
      (share) => ({ type: 'load', writers: share, rate: rate / writers, seconds, valueBytes }),
      writers,
    );
    const sum = (of: (load: Answers['load']) => number): number => loads.reduce((total, load) => total + of(load), 0);
    const took = Math.max(...loads.map((load) => load.seconds));
    const taken = sum((load) => load.taken);
    return {
      writers,
      seconds: Math.round(took * 10) / 10,
      writtenPerSecond: Math.round(sum(({ written }) => written) / took),
      takenPerSecond: Math.round(taken / took),
      takenPerSecondAndNode: Math.round(taken / took / nodes),
      takenPerSecondOfACore: Math.round(taken / sum(({ cpuSeconds }) => cpuSeconds)),
      updatesPerBatch: Math.round(
        taken /
          Math.max(
            1,
            sum(({ batches }) => batches),
          ),
      ),
    };
  }
}

export async function benchGossip(
  flags: GossipBenchFlags,
  context: Context,
  report: (figures: SpreadFigures & LoadFigures & SimulatedFigures, text: string) => void,
): Promise<void> {
  const { nodes, loss, updates } = flags;
  const simulated = runSpread({ seed: 1, n: nodes, loss, updates: Math.min(updates, maxSimulatedUpdates) });
  const hosts = new Hosts(flags, context.interrupt);
  announce(`starting ${nodes} hosts`);
  try {
    await hosts.start(context);
    await hosts.spread(1, Math.min(updates, warmUpUpdates), context);
    const spreads: SpreadFigures[] = [];
    for (const outstanding of flags.outstanding) spreads.push(await hosts.spread(outstanding, updates, context));
    // The load comes last, because hosts that share the cores may need long to work it off.
    announce(`${flags.rate} updates a second`);
    const l = await hosts.load();
    const taken = `${l.takenPerSecond} taken in a second by all nodes together, ${l.takenPerSecondAndNode} by each`;
    let text = `${l.writtenPerSecond} updates written a second by ${l.writers} nodes, ${taken}; ${l.updatesPerBatch} in a batch\na core takes in ${l.takenPerSecondOfACore} a second\n`;
    for (const s of spreads) {
      text += [
        `${s.updates} updates among ${s.nodes} nodes, ${s.outstanding} at a time, ${s.lossPercent} % of frames lost`,
        `another node has it after ${s.p50Ms} ms at the median, ${s.p99Ms} ms at p99; 99 % of the nodes after ${s.mostP50Ms} ms at the median, ${s.mostP99Ms} ms at p99`,
        `all nodes have it after ${s.allMaxMs} ms at worst; ${s.inTwoRounds} of ${s.updates} within two rounds of anti-entropy`,
        `in the simulator, on links of 1 ms, 99 % of the nodes have it after ${simulated.mostP50Ms} ms at the median, ${simulated.mostP99Ms} ms at p99`,
      ].join('\n');
      report({ ...s, ...l, simulatedMostP50Ms: simulated.mostP50Ms, simulatedMostP99Ms: simulated.mostP99Ms }, text);
      text = '';
    }
  } finally {
    hosts.stop();
  }
}

const histogram = (): Histogram => build({ numberOfSignificantValueDigits: 3, highestTrackableValue: 60_000_000 });

/** Records microseconds. */
const record = (into: Histogram, ms: number): void => into.recordValue(Math.max(0, Math.round(ms * 1000)));

const at = (of: Histogram, percentile: number): number => Math.round(of.getValueAtPercentile(percentile) / 100) / 10;
