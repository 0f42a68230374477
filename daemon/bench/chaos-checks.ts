import * as z from 'zod';
import { statusAnswer } from '../../src/contract/answers/status.ts';
import { pageWith, pickFields } from '../../src/contract/lenient.ts';
import { inspectSnapshot } from '../../src/index.ts';
import { historySchema, type SplitAnswer } from '../cli/answers/partition.ts';
import { type Status, statusSchema } from '../cli/answers/status.ts';
import { taskSchema } from '../cli/answers/tasks.ts';
import { interrupted } from '../cli/errors.ts';
import { everyItem, CliHttp, pause } from '../cli/http.ts';
import type { ChaosLoad } from './chaos-load.ts';
import { lostWrites } from './writers.ts';

export interface TaskFigures {
  readonly submitted: number;
  readonly succeeded: number;
  readonly givenUp: number;
  readonly unfinished: number;
  readonly completedTwice: number;
}

/** The result of the checks at the end of a run. */
export interface Verdict {
  readonly acknowledged: number;
  readonly lost: number;
  readonly tasks: TaskFigures;
  /** Log index at which all states were compared. */
  readonly index: number;
  readonly stateHash: string;
  /** Failed checks. */
  readonly violations: readonly string[];
}

const taskPages = pageWith(taskSchema);
const chainSchema = z.object({ logChain: pickFields(statusAnswer.shape.logChain, 'index', 'chain') });
const requestMs = 10_000;
/** Time limit of every check, for a machine under load. */
const waitMs = 120_000;
/** Number of attempts to fetch all states at the same index, because the log may grow meanwhile. */
const maxFetches = 20;

/** Checks the nodes of a cluster under faults. */
export class ChaosChecks {
  readonly #endpoints: readonly string[];
  readonly #signal: AbortSignal;

  constructor(endpoints: readonly string[], signal: AbortSignal) {
    this.#endpoints = endpoints;
    this.#signal = signal;
  }

  /** Returns the number of the leader; 1 if no node knows one. */
  async leader(): Promise<number> {
    const statuses = await this.#statuses();
    const leader = statuses.find((status) => status?.role === 'leader')?.leader ?? statuses.find((status) => status?.leader)?.leader;
    return Math.max(1, this.#endpoints.indexOf(leader?.http ?? '') + 1);
  }

  /**
   * Waits until all nodes are healthy and follow the same leader. Returns how long it took; undefined after the time
   * limit.
   */
  healed(): Promise<number | undefined> {
    return this.#until(async () => {
      const statuses = await this.#statuses();
      const [first] = statuses;
      return statuses.every(
        (status) => status?.partition.state === 'healthy' && status.leader !== null && status.leader.nodeId === first?.leader?.nodeId,
      );
    });
  }

  /** Waits until all nodes are ready. Returns false after the time limit. */
  async areReady(): Promise<boolean> {
    const ask = (endpoint: string): Promise<unknown> => this.#http([endpoint], 1000).request('GET', '/readyz');
    return (await this.#until(() => Promise.all(this.#endpoints.map(ask)).then(() => true))) !== undefined;
  }

  /** Ends the load. No acknowledged write may be missing, no task completed twice, and all states must be equal. */
  async judge(load: ChaosLoad): Promise<Verdict> {
    const violations: string[] = [];
    const check = (isWell: boolean, text: string): void => {
      if (!isWell) violations.push(text);
    };
    await load.stop();
    const { acknowledged, written } = load.writers;
    const lost = await this.lostWrites(written);
    check(lost === 0, `${lost} acknowledged writes are lost`);
    const tasks = await this.endedTasks(load);
    check(tasks.unfinished === 0, `${tasks.unfinished} accepted tasks neither succeeded nor died`);
    check(tasks.completedTwice === 0, `${tasks.completedTwice} tasks were completed twice`);
    // Doesn't count tasks whose submission was in flight at the end.
    const extra = load.completed - tasks.succeeded - load.submitted.length;
    check(extra <= 0, `workers were told of ${extra} completions more than there are tasks that succeeded`);
    await load.close();
    check(await this.haveEqualLogs(), 'the logs of the nodes are not equal');
    const states = await this.states();
    check(states !== undefined, 'the nodes do not come to rest at one index');
    check(new Set(states?.hashes).size <= 1, `the states at index ${states?.index} differ: ${states?.hashes.join(' ')}`);
    const index = states?.index ?? 0;
    const stateHash = states?.hashes[0] ?? '';
    return { acknowledged, lost, tasks, index, stateHash, violations: [...load.violations, ...violations] };
  }

  /** Returns each node's records of splits that began or ended after `sinceMs` (Unix time) or aren't over. */
  async splits(sinceMs: number): Promise<readonly (readonly SplitAnswer[])[]> {
    const query = { limit: 10 };
    const histories = this.#endpoints.map((endpoint) => this.#http([endpoint]).request('GET', '/v1/partition/history', { query }));
    return (await Promise.all(histories)).map((history) =>
      historySchema.parse(history).items.filter(({ endMs }) => (endMs ?? Infinity) >= sinceMs),
    );
  }

  lostWrites(written: readonly number[]): Promise<number> {
    return lostWrites(() => this.#http(), written);
  }

  /** The tasks once all accepted ones have ended, or after the time limit. */
  async endedTasks(load: Pick<ChaosLoad, 'submitted'>): Promise<TaskFigures> {
    await this.#until(async () => (await this.tasks(load)).unfinished === 0);
    return this.tasks(load);
  }

  async tasks({ submitted }: Pick<ChaosLoad, 'submitted'>): Promise<TaskFigures> {
    let succeeded = 0;
    let givenUp = 0;
    let completedTwice = 0;
    for await (const { id, state, history = [] } of everyItem(() => this.#http(), '/v1/tasks', taskPages, { type: 'chaos' })) {
      const [, lane = 0, i = 0] = id.split('-').map(Number);
      if (history.filter((item) => item.state === 'succeeded').length > 1) completedTwice++;
      // Submissions that were in flight at the end may have succeeded too.
      if (i >= (submitted[lane] ?? 0)) continue;
      if (state === 'succeeded') succeeded++;
      else if (state === 'dead') givenUp++;
    }
    const total = submitted.reduce((sum, count) => sum + count, 0);
    return { submitted: total, succeeded, givenUp, unfinished: total - succeeded - givenUp, completedTwice };
  }

  /** Returns the hash of every node's state at the same index; undefined if the log keeps growing. */
  async states(): Promise<{ readonly index: number; readonly hashes: readonly string[] } | undefined> {
    for (let fetched = 0; fetched < maxFetches; fetched++) {
      const states = await Promise.all(
        this.#endpoints.map(async (endpoint) => inspectSnapshot(await this.#http([endpoint]).download('/v1/snapshot?history=false'))),
      );
      const index = states[0]?.header.index ?? 0;
      if (states.every(({ header }) => header.index === index)) return { index, hashes: states.map(({ stateHash }) => stateHash) };
      await pause(200, this.#signal);
    }
    return undefined;
  }

  /** Whether the hash chains of all logs are equal, and so the logs. */
  async haveEqualLogs(): Promise<boolean> {
    const isEqual = async (): Promise<boolean> => {
      const answers = await Promise.all(this.#endpoints.map((endpoint) => this.#http([endpoint]).request('GET', '/v1/status')));
      const heads = answers.map((answer) => chainSchema.parse(answer).logChain);
      return heads.every(({ index, chain }) => index === heads[0]?.index && chain === heads[0].chain);
    };
    return (await this.#until(isEqual)) !== undefined;
  }

  #statuses(): Promise<(Status | undefined)[]> {
    const ask = async (endpoint: string): Promise<Status> =>
      statusSchema.parse(await this.#http([endpoint], 1000).request('GET', '/v1/status'));
    return Promise.all(this.#endpoints.map((endpoint) => ask(endpoint).catch(() => undefined)));
  }

  /** Returns how long it took; undefined after the time limit. */
  async #until(isSo: () => Promise<boolean>): Promise<number | undefined> {
    const startedMs = performance.now();
    while (!(await isSo().catch(() => false))) {
      if (this.#signal.aborted) throw interrupted();
      if (performance.now() > startedMs + waitMs) return undefined;
      await pause(100, this.#signal);
    }
    return performance.now() - startedMs;
  }

  #http(endpoints = this.#endpoints, timeoutMs = requestMs): CliHttp {
    return new CliHttp({ endpoints, timeoutMs, signal: this.#signal });
  }
}
