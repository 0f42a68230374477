import { assert, defined } from '../../src/core/assert.ts';
import type { TaskId } from '../../src/core/ids.ts';
import { type Random, SeededRandom } from '../../src/core/random.ts';
import { Heap } from '../../src/tasks/heap.ts';
import type { StrategyName } from '../../src/tasks/strategies/all.ts';
import { BareLeader } from './bare-leader.ts';

/** An attempt at the moment at which it begins. Agents and types are numbered from 0. */
interface Attempt {
  readonly agent: number;
  readonly type: number;
  /** The part of all tasks that is submitted. */
  readonly progress: number;
  /** Number of tasks that each agent works on, without this one. */
  readonly loads: readonly number[];
}

/** Synthetic agents with 4 slots each. Tasks arrive at random, and their work is distributed exponentially. */
interface Fleet {
  /** 20 agents and 4 types if undefined. */
  readonly agents?: number;
  readonly types?: number;
  /** The part of the slots that would be in use if no attempt were slowed. */
  readonly busy: number;
  /** The factor of an attempt's running time. */
  slowness(attempt: Attempt): number;
  /** The chance that it fails. */
  failing?(attempt: Attempt): number;
}

const slots = 4;
const meanWorkMs = 1000;
const isSuited = ({ agent, type }: Attempt): boolean => (agent + type) % 2 === 0;
const byLoad = ({ agent, loads }: Attempt): number => 1 + (loads[agent] ?? 0) / 2;

export const fleets = {
  alike: { busy: 0.8, slowness: () => 1 },
  'alike, slower when loaded': { busy: 0.3, slowness: byLoad },
  'alike, 100 agents, 20 types': { agents: 100, types: 20, busy: 0.3, slowness: byLoad },
  'fast and slow by type': { busy: 0.4, slowness: (attempt) => (isSuited(attempt) ? 0.5 : 2) },
  'fast and slow by type, slower when loaded': { busy: 0.25, slowness: (attempt) => byLoad(attempt) * (isSuited(attempt) ? 0.5 : 2) },
  'good and bad by type': { busy: 0.4, slowness: () => 1, failing: (attempt) => (isSuited(attempt) ? 0.02 : 0.4) },
  'one agent fails at once': { busy: 0.4, slowness: ({ agent }) => (agent === 0 ? 0.01 : 1), failing: ({ agent }) => Number(agent === 0) },
  'roles change half-way': { busy: 0.4, slowness: (attempt) => (isSuited(attempt) === attempt.progress < 0.5 ? 0.5 : 2) },
  // Each task of the five slows the other four too, so they look good even when together they are overrun.
  'the best five share a bottleneck': {
    busy: 0.2,
    slowness: ({ agent, loads }) => (agent < 5 ? 0.3 + 0.02 * loads.slice(0, 5).reduce((sum, load) => sum + load) ** 2 : 1),
  },
} satisfies Record<string, Fleet>;

export type FleetName = keyof typeof fleets;

interface Job {
  readonly type: number;
  readonly workMs: number;
  readonly submittedTs: number;
}

/** The end of an attempt or of a backoff. */
interface Timer {
  readonly ts: number;
  readonly fire: () => void;
}

const uniform = (random: Random): number => (random.below(2 ** 32) + 0.5) / 2 ** 32;
const exponential = (random: Random, mean: number): number => -mean * Math.log(uniform(random));

/** Runs tasks through the scheduler and `apply`, in virtual time. One seed gives every strategy the same tasks. */
class FleetRun {
  readonly #fleet: Fleet;
  readonly #leader = new BareLeader();
  readonly #arrivals: Random;
  readonly #failures: Random;
  readonly #loads: number[];
  readonly #jobs = new Map<TaskId, Job>();
  readonly #timers = new Heap<Timer>((a, b) => a.ts < b.ts);
  #totalMs = 0;

  constructor(fleet: Fleet, strategy: StrategyName, seed: number) {
    this.#fleet = fleet;
    this.#arrivals = new SeededRandom(2 * seed);
    this.#failures = new SeededRandom(2 * seed + 1);
    this.#loads = Array.from({ length: fleet.agents ?? 20 }, () => 0);
    const task = { maxAttempts: 100, backoff: { factor: 1 } };
    this.#leader.setQueue('default', { strategy, task });
    for (const agent of this.#loads.keys()) this.#leader.register(String(agent), { concurrency: slots });
  }

  meanMs(tasks: number): number {
    const gapMs = meanWorkMs / (this.#fleet.busy * slots * this.#loads.length);
    let arrivalTs = this.#leader.ts;
    for (let submitted = 0; submitted < tasks || this.#timers.first !== undefined;) {
      if (submitted < tasks && arrivalTs < (this.#timers.first?.ts ?? Infinity)) {
        this.#submit(Math.floor(arrivalTs));
        submitted++;
        arrivalTs += exponential(this.#arrivals, gapMs);
      } else {
        const { ts, fire } = defined(this.#timers.pop(), 'a timer is due before the next task arrives');
        this.#leader.ts = ts;
        fire();
      }
      for (const { task, agent } of this.#leader.assign()) this.#begin(task, Number(agent), submitted / tasks);
    }
    return this.#totalMs / tasks;
  }

  #submit(ts: number): void {
    const type = this.#arrivals.below(this.#fleet.types ?? 4);
    const workMs = exponential(this.#arrivals, meanWorkMs);
    this.#leader.ts = ts;
    this.#jobs.set(this.#leader.submit({ type: `type-${type}` }), { type, workMs, submittedTs: ts });
  }

  #begin(task: TaskId, agent: number, progress: number): void {
    const { type, workMs } = defined(this.#jobs.get(task), 'an assigned task was submitted');
    const attempt = { agent, type, progress, loads: this.#loads };
    const hasFailed = uniform(this.#failures) < (this.#fleet.failing?.(attempt) ?? 0);
    const ts = this.#leader.ts + Math.ceil(workMs * this.#fleet.slowness(attempt));
    this.#timers.push({ ts, fire: () => this.#end(task, agent, hasFailed) });
    this.#loads[agent] = (this.#loads[agent] ?? 0) + 1;
  }

  #end(task: TaskId, agent: number, hasFailed: boolean): void {
    this.#loads[agent] = (this.#loads[agent] ?? 0) - 1;
    if (hasFailed) {
      this.#leader.fail(task);
      const failed = this.#leader.state.tasks.get(task);
      assert(failed?.state === 'retry_wait', 'every task succeeds in the end');
      this.#timers.push({ ts: failed.notBeforeTs, fire: () => void this.#leader.apply({ op: 'Tick' }) });
    } else {
      this.#leader.complete(task);
      this.#totalMs += this.#leader.ts - defined(this.#jobs.get(task), 'a task succeeds once').submittedTs;
      this.#jobs.delete(task);
    }
  }
}

/** The mean time from submission to success, retries included, relative to that with `least-used`. */
export function besideLeastUsed(fleet: FleetName, strategy: StrategyName, tasks: number, seed: number): number {
  const meanMs = (name: StrategyName): number => new FleetRun(fleets[fleet], name, seed).meanMs(tasks);
  return meanMs(strategy) / meanMs('least-used');
}
