import { setMaxListeners } from 'node:events';
import { anySignal } from '../../src/core/abort-signals.ts';
import { createClient, type QuorateClient } from '../../src/index.ts';
import { CliError, exitCodes, interrupted } from '../cli/errors.ts';
import { pause } from '../cli/http.ts';
import { DevCluster } from '../dev/dev-cluster.ts';
import { ChaosChecks } from './chaos-checks.ts';
import { type ClusterBench, type ClusterFigures, Latencies, type LatencyFigures, warmUpCalls, withOwnCluster } from './measuring.ts';
import { announce } from './progress.ts';
import { type SessionCall, SessionLoad } from './session-load.ts';

export interface SessionBench extends ClusterBench {
  readonly outstanding: readonly number[];
  readonly rate: number;
  readonly sessions: number;
  readonly ttlMs: number;
  readonly kills: number;
  /** Seconds for which the new cluster works before it is measured. Node.js compiles what runs often meanwhile. */
  readonly warmUp: number;
}

/** The latencies are those of writes. `outstanding` is the most calls that were in flight. */
export interface SessionFigures extends ClusterFigures {
  readonly bench: 'session';
  /** `closed`: each write follows the answer to another. `steady`, `kills`: calls are due at a fixed rate. */
  readonly phase: 'closed' | 'steady' | 'kills';
  readonly touch: LatencyFigures | null;
  /** The slowest call of either kind. */
  readonly maxMs: number;
  readonly kills: number;
  readonly lost: number;
  readonly endedEarly: number;
  /** Abandoned sessions whose end was seen, the longest that one outlived its promise, and those that never ended. */
  readonly expired: number;
  readonly maxLateMs: number;
  readonly neverEnded: number;
}

/** Calls that are due beyond so many in flight count as failed. */
const maxInFlight = 100_000;
const abandonEveryMs = 200;
/** Time between the return of a killed node and the next kill, at least. */
const calmMs = 1000;
/** Time that abandoned sessions have to end after the load, besides twice their time to live. */
const patienceMs = 30_000;

/** Measures sessions on a new cluster: with writes in flight, at a fixed rate, and while leaders are killed. */
export async function benchSession(options: SessionBench, report: (figures: SessionFigures) => void): Promise<void> {
  const { executable, nodes, seconds, kills, interrupt } = options;
  await withOwnCluster(executable, nodes, async (endpoints, { directory }) => {
    const client = createClient({ endpoints });
    const close = (): void => client.close();
    interrupt.addEventListener('abort', close);
    let runs = 0;
    const newRun = (ttlMs = options.ttlMs): Run => new Run(client, `run-${runs++}-`, { ...options, ttlMs });
    // No session may end before its next turn, however slow the writes are: that write would be refused, and yet timed.
    const closed = (outstanding: number, forMs: number) => newRun(options.ttlMs + forMs).closed(outstanding, forMs);
    const checks = new ChaosChecks(endpoints, interrupt);
    const cluster = new DevCluster(directory, executable, interrupt);
    const killLeaders = async (): Promise<void> => {
      for (let kill = 0; kill < kills && !interrupt.aborted; kill++) {
        announce(`kill ${kill + 1} of ${kills}`);
        await pause(Math.max(calmMs, (1000 * seconds) / (kills + 1)), interrupt);
        const leader = await checks.leader();
        await cluster.kill(leader);
        await cluster.restart(leader);
        if ((await checks.healed()) === undefined) throw new CliError(exitCodes.unhealthy, `node-${leader} did not return after its kill`);
      }
    };
    try {
      announce('warming up');
      // The same warm-up as in `bench kv`, so that their figures can be compared.
      await closed(warmUpCalls, 1000 * options.warmUp);
      for (const outstanding of options.outstanding) {
        announce(`${outstanding} writes in flight`);
        if (options.warmUp > 0) await closed(outstanding, 1000);
        report(await closed(outstanding, 1000 * seconds));
      }
      announce(`${options.rate} calls a second`);
      report(await newRun().open('steady', pause(1000 * seconds, interrupt)));
      if (kills > 0) report({ ...(await newRun().open('kills', killLeaders())), kills });
    } catch (error) {
      throw interrupt.aborted ? interrupted() : error;
    } finally {
      interrupt.removeEventListener('abort', close);
      close();
    }
  });
}

/** One row of figures, on sessions of its own. */
class Run {
  readonly #options: SessionBench;
  readonly #load: SessionLoad;
  readonly #latencies = { write: new Latencies(), touch: new Latencies() };
  readonly #inFlight = new Set<Promise<void>>();
  readonly #beganMs = performance.now();
  #outstanding = 0;
  #maxMs = 0;
  #failed = 0;

  constructor(client: QuorateClient, prefix: string, options: SessionBench) {
    this.#options = options;
    this.#load = new SessionLoad(client, prefix, { ...options, sessions: Math.max(options.sessions, ...options.outstanding) });
  }

  async closed(outstanding: number, forMs: number): Promise<SessionFigures> {
    const lane = async (): Promise<void> => {
      while (performance.now() < this.#beganMs + forMs && !this.#options.interrupt.aborted) await this.#call('write', performance.now());
    };
    this.#outstanding = outstanding;
    await Promise.all(Array.from({ length: outstanding }, lane));
    return await this.#figures('closed', Promise.resolve());
  }

  /**
   * Makes calls at a fixed rate until `over` settles, and times each from when it was due. So a stall counts for all
   * calls that it delays, and not only for those that were in flight.
   */
  async open(phase: 'steady' | 'kills', over: Promise<void>): Promise<SessionFigures> {
    const { rate, sessions, ttlMs, interrupt } = this.#options;
    const ended = new AbortController();
    const late = new AbortController();
    const end = (): void => ended.abort();
    const watching = anySignal(late.signal, interrupt);
    setMaxListeners(0, watching);
    const abandoned: Promise<unknown>[] = [];
    over.then(end, end);
    for (let calls = 0; !ended.signal.aborted && !interrupt.aborted; await pause(1)) {
      const passedMs = performance.now() - this.#beganMs;
      // Sessions take turns, and each is written and renewed in turn.
      for (; (1000 * calls) / rate <= passedMs; calls++)
        this.#begin(
          (calls + Math.floor(calls / sessions) * (1 + sessions)) % 2 === 0 ? 'write' : 'touch',
          this.#beganMs + (1000 * calls) / rate,
        );
      if (abandoned.length * abandonEveryMs <= passedMs) abandoned.push(this.#load.abandon(watching).catch(() => this.#failed++));
    }
    await Promise.all([over, ...this.#inFlight]);
    const timer = setTimeout(() => late.abort(), 2 * ttlMs + patienceMs);
    return await this.#figures(phase, Promise.all(abandoned)).finally(() => clearTimeout(timer));
  }

  #begin(kind: SessionCall, dueMs: number): void {
    if (this.#inFlight.size >= maxInFlight) return void this.#failed++;
    const call = this.#call(kind, dueMs).finally(() => this.#inFlight.delete(call));
    this.#outstanding = Math.max(this.#outstanding, this.#inFlight.add(call).size);
    return undefined;
  }

  /** The time of a call that fails counts too. */
  async #call(wanted: SessionCall, dueMs: number): Promise<void> {
    const kind = await this.#load.next(wanted).catch(() => void this.#failed++);
    const ms = performance.now() - dueMs;
    this.#latencies[kind ?? wanted].record(ms);
    this.#maxMs = Math.max(this.#maxMs, ms);
  }

  async #figures(phase: SessionFigures['phase'], abandoned: Promise<unknown>): Promise<SessionFigures> {
    const { nodes, valueBytes, interrupt } = this.#options;
    const { write, touch } = this.#latencies;
    const opsPerSecond = Math.round((1000 * (write.count + touch.count)) / (performance.now() - this.#beganMs));
    await this.#load.verify();
    await abandoned;
    if (interrupt.aborted) throw interrupted();
    const { lost, endedEarly, lateMs, neverEnded } = this.#load;
    return {
      bench: 'session',
      phase,
      nodes,
      outstanding: this.#outstanding,
      valueBytes,
      opsPerSecond,
      ...write.figures,
      touch: touch.count === 0 ? null : touch.figures,
      maxMs: Math.round(this.#maxMs),
      failed: this.#failed,
      durability: 'sync',
      kills: 0,
      lost,
      endedEarly,
      expired: lateMs.length,
      maxLateMs: Math.round(Math.max(0, ...lateMs)),
      neverEnded,
    };
  }
}

/** The result of all rows, for people. */
export function sessionText(rows: readonly SessionFigures[]): string {
  const sum = (name: 'kills' | 'lost' | 'endedEarly' | 'expired' | 'neverEnded'): number => rows.reduce((all, row) => all + row[name], 0);
  const lateMs = Math.max(...rows.map(({ maxLateMs }) => maxLateMs));
  return [
    `${sum('kills')} leaders killed: ${sum('lost')} acknowledged writes lost, ${sum('endedEarly')} sessions ended early`,
    `${sum('expired')} abandoned sessions expired, at most ${lateMs} ms late; ${sum('neverEnded')} never did`,
    'Times are in ms. In the phases steady and kills they count from when a call was due, so they include every stall.',
    'The daemons and the load share this machine and its disk, and there is no network between them.',
  ].join('\n');
}
