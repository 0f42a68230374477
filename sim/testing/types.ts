import type { QuorateClient } from '../../src/client/client.ts';
import type { TaskDefinition } from '../../src/client/task-definition.ts';
import type { AgentRegistration } from '../../src/client/types.ts';
import type { TypedHandler } from '../../src/client/worker/typed-handler.ts';

/** Simulated time: milliseconds, or a text such as `'250 ms'`, `'30 s'`, `'10 min'`, `'1 h'` or `'3 d'`. */
export type Duration = number | `${number}${'' | ' '}${'ms' | 's' | 'm' | 'min' | 'h' | 'd'}`;

export interface SimulateOptions {
  /** Nodes of the cluster, 1 to 15; 3 when absent. Votes need at least 4. */
  readonly nodes?: number | undefined;
  /** The test runs once with each seed from 1 to this; 50 when absent. `QUORATE_SEEDS` takes precedence. */
  readonly seeds?: number | undefined;
  /** Runs only this seed, once, to replay a failure. `QUORATE_SEED` takes precedence. */
  readonly seed?: number | undefined;
  /**
   * `'random'` (the default) draws faults of nodes and workers from the seed. A script names them, one in each line:
   * `['at 2s for 3s crash leader', 'after order-1 for 1s kill worker', 'after step charge for 1s kill worker']`.
   */
  readonly faults?: 'random' | 'none' | (string & {}) | readonly string[] | undefined;
  /**
   * Simulated time after which a test that hasn't ended fails; 5 minutes when absent. A minute or more that you pass to
   * `run`, `until` or `settle` comes on top.
   */
  readonly limit?: Duration | undefined;
  /**
   * A file of `quorate history export ID`. Each run begins with that task pending, with its saved steps, as after a
   * retry. The clocks begin at its end.
   */
  readonly from?: string | URL | undefined;
  /** Folder for the picture of a failure, or false for no picture; `.quorate/failures` when absent. */
  readonly pictures?: string | false | undefined;
}

/** The agent of a worker. Its `id` is `worker-1`, `worker-2` and so on when absent, and it has no capabilities. */
export type SimulatedAgent = Partial<AgentRegistration>;

/** A production `Worker` in a process of its own. It starts by itself, and again after its process was killed. */
export interface SimulatedWorker {
  readonly id: string;
  /** Checks each payload before the handler, and its result afterwards. */
  onTask<Payload, Returned>(
    definition: TaskDefinition<unknown, Payload, Returned, unknown>,
    handler: TypedHandler<NoInfer<Payload>, NoInfer<Returned>>,
  ): SimulatedWorker;
  /** The type `*` handles all tasks that have no handler of their own. */
  onTask(type: string, handler: TypedHandler<unknown, unknown>): SimulatedWorker;
  /** Drains the worker. It doesn't start again. */
  drain(options?: { readonly deadlineMs?: number }): Promise<void>;
}

/** An open vote, as a member sees it. */
export interface SimulatedVote {
  readonly id: string;
  readonly kind: string;
  readonly subject: string;
  /** The text that is voted on. An object is its JSON. */
  readonly payload: string;
  readonly options: readonly string[];
  /** For `ctx.vote`: the task that asks, and the name of its wait. */
  readonly task: string | undefined;
  readonly step: string | undefined;
}

/**
 * The choice of all members, a list with the choice of each node, or a function of the vote and the node's name, such
 * as `n1`. A member without a choice casts no ballot for now, and the function is asked again.
 */
export type BallotRule = string | readonly (string | undefined)[] | ((vote: SimulatedVote, node: string) => string | undefined);

/** One run of a test: a new cluster, and the means to use it. */
export interface Simulation {
  readonly seed: number;
  /** The production client. In a handler it is that of the worker's process, and fails with it. */
  readonly client: QuorateClient;
  readonly worker: (agent?: SimulatedAgent) => SimulatedWorker;
  /**
   * Runs your own start-up code as a process that faults can hit. After a kill `main` runs again with a new client, so
   * what it has declared is lost.
   */
  readonly program: (name: string, main: (client: QuorateClient) => unknown) => void;
  /** Says how the members vote from now on, also on open votes. Until the first call, no member casts a ballot. */
  readonly ballots: (rule: BallotRule) => void;
  /** The text of the cluster's `genesis.json`, with which its certificates can be verified. It needs 4 nodes. */
  readonly genesis: string;
  /** Lets this much simulated time pass. */
  readonly run: (duration: Duration) => Promise<void>;
  /**
   * Moves all wall clocks, once tasks only wait. Sleeps, timeouts, delays and deadlines within that time end in their
   * order, and handlers go on in between. Timers and `now` don't move.
   */
  readonly skip: (duration: Duration) => Promise<void>;
  /** Waits in simulated time, for handlers. Rejects with the signal's reason if that aborts. */
  readonly sleep: (duration: Duration, signal?: AbortSignal) => Promise<void>;
  /** Lets time pass until `condition` is truthy, and returns its value. Rejects after 2 minutes by default. */
  readonly until: <T>(condition: () => T | PromiseLike<T>, within?: Duration) => Promise<Exclude<T, false | null | undefined>>;
  /**
   * Lets time pass until all tasks and all handlers have ended, and the faults right after them have struck. Rejects
   * after 2 minutes by default, and says what a task waits for. It skips the time of `ctx.sleep`.
   */
  readonly settle: (within?: Duration) => Promise<void>;
  /** Adds a line of a script of faults, with times from now: `fault('for 3s crash leader')`. */
  readonly fault: (line: string) => void;
  /** Runs real I/O, such as a query of a test database. Simulated time stands still until it has ended. */
  readonly real: <T>(job: () => T | PromiseLike<T>) => Promise<T>;
  /** Simulated milliseconds since the test began. */
  readonly now: () => number;
}

/** A test. It runs many times, so it has to declare or reset all its state itself. */
export type SimulatedTest = (simulation: Simulation) => unknown;

/** Sums over all runs of a test that has passed. */
export interface SimulationSummary {
  readonly seeds: number;
  readonly simulatedMs: number;
  readonly faults: number;
  /** Calls of handlers. */
  readonly calls: number;
}
