import { setMaxListeners } from 'node:events';
import type { Cell } from '../core/cell.ts';
import { agentCalls } from './calls/agents.ts';
import { batchCalls } from './calls/batches.ts';
import { groupCalls } from './calls/groups.ts';
import { historyCalls } from './calls/history.ts';
import { type HeldLock, holdLock, type LockOptions } from './calls/hold-lock.ts';
import { keyCalls } from './calls/keys.ts';
import { landingCalls } from './calls/landings.ts';
import { lockCalls, ticketCalls } from './calls/locks.ts';
import { messageCalls } from './calls/messages.ts';
import { knownOptions } from './calls/options.ts';
import { queueCalls } from './calls/queues.ts';
import { Requester } from './calls/requester.ts';
import { reservationCalls } from './calls/reservations.ts';
import { routeCalls } from './calls/routes.ts';
import { scheduleCalls } from './calls/schedules.ts';
import { secretCalls } from './calls/secrets.ts';
import { sessionCalls } from './calls/sessions.ts';
import { sourceCalls } from './calls/sources.ts';
import { stepCalls } from './calls/steps.ts';
import { swarmCalls } from './calls/swarms.ts';
import { taskCalls } from './calls/tasks.ts';
import { voteCalls } from './calls/votes.ts';
import { clientAccessOf } from './contexts/client-access.ts';
import { checkOptions, withKnownOptions } from './known-options.ts';
import { ClientCells } from './link/cells.ts';
import { ClosingCommands } from './link/closing-commands.ts';
import { ClusterHttp } from './link/http.ts';
import { directoryFor } from './link/voter-directory.ts';
import { realSurroundings, secureSurroundings, type Surroundings } from './surroundings.ts';
import type { TaskDefinition } from './task-definition.ts';
import { afterSending } from './timers.ts';
import { type TypedTasks, typedTasks } from './typed-tasks.ts';
import type { CallOptions, ClientOptions, ClusterEvent, ClusterStatus, EventOptions } from './types.ts';
import { Beats } from './worker/beats.ts';

const clientOptions = { endpoints: true, context: true, learnVoters: true, memory: true, token: true, tls: true, timeoutMs: true } as const;

/** Creates a client, which connects on the first call. Close it when done: its connection keeps the process alive. */
export const createClient = (options: ClientOptions = {}): QuorateClient => new QuorateClient(options);

/**
 * The client of a cluster. It connects by itself, switches to another node when it loses one, and executes each write
 * once, even if connections break.
 *
 * Every failure is a `QuorateError`. Its `code` says why; its `isDefinite` says whether the call certainly had no
 * effect. On `overloaded`, retry a little later.
 */
export class QuorateClient {
  readonly tasks: ReturnType<typeof taskCalls>;
  /** Lists of tasks, and ended tasks (docs/guide/results.md). */
  readonly batches: ReturnType<typeof batchCalls>;
  readonly history: ReturnType<typeof historyCalls>;
  readonly agents: ReturnType<typeof agentCalls>;
  readonly kv: ReturnType<typeof keyCalls>;
  /** Keys with a time to live, for the sessions of an application (docs/guide/workers.md#sessions). */
  readonly sessions: ReturnType<typeof sessionCalls>;
  /** The holders and waiters of locks. `lock` takes one. */
  readonly locks: ReturnType<typeof lockCalls>;
  readonly queues: ReturnType<typeof queueCalls>;
  readonly routes: ReturnType<typeof routeCalls>;
  readonly groups: ReturnType<typeof groupCalls>;
  readonly swarms: ReturnType<typeof swarmCalls>;
  readonly schedules: ReturnType<typeof scheduleCalls>;
  readonly messages: ReturnType<typeof messageCalls>;
  readonly reservations: ReturnType<typeof reservationCalls>;
  /** Byzantine fault-tolerant decisions (docs/guide/votes.md). */
  readonly votes: ReturnType<typeof voteCalls>;
  /** Values that no node can read (docs/guide/votes.md). */
  readonly secrets: ReturnType<typeof secretCalls>;

  readonly #cells: ClientCells;
  readonly #via: Requester;
  /** @internal The time limit of a call that names none. */
  readonly timeoutMs: number;
  readonly #closed = new AbortController();
  /** @internal The client's workers use the same surroundings. */
  readonly surroundings: Surroundings;
  /** @internal The heartbeats of the client's workers. */
  readonly beats: Beats;
  /** @internal What the client still sends once it is closed. */
  readonly closingCommands: ClosingCommands;
  /** @internal For `quorate lock`. */
  readonly tickets: ReturnType<typeof ticketCalls>;
  /** @internal The steps of their handlers. */
  readonly steps: ReturnType<typeof stepCalls>;
  /** @internal For `agent run --worktree`. */
  readonly sources: ReturnType<typeof sourceCalls>;
  /** @internal For `agent run --worktree`. */
  readonly landings: ReturnType<typeof landingCalls>;

  /** @throws QuorateError if an endpoint is not a valid address, the token is malformed, or the context is unusable. */
  constructor(given: ClientOptions = {}, simulated?: Surroundings) {
    checkOptions('createClient', given, clientOptions);
    // A client in other surroundings reads no variables, and opens no sockets of its own.
    const access = clientAccessOf(given, simulated === undefined ? process.env : {});
    const voters = simulated === undefined ? directoryFor({ ...access, signal: this.closed }) : undefined;
    const { endpoints, token, tls } = access;
    const { timeoutMs = 10_000 } = given;
    const surroundings = simulated ?? (tls === undefined ? realSurroundings : secureSurroundings(tls));
    const link = { endpoints, token, timeoutMs, signal: this.closed, surroundings };
    // Every open HTTP call adds a listener.
    setMaxListeners(0, this.closed);
    this.timeoutMs = timeoutMs;
    this.surroundings = surroundings;
    this.#cells = new ClientCells({ ...link, voters });
    this.closingCommands = new ClosingCommands(() => new ClientCells({ ...link, endpoints: this.#cells.endpoints, signal: undefined }));
    const via = new Requester(this.#cells, surroundings, timeoutMs, this.closed, this.closingCommands);
    const oneEach = (): ClusterHttp[] =>
      (voters?.nodes.endpoints ?? endpoints).map((endpoint) => new ClusterHttp({ ...link, endpoints: [endpoint] }));
    this.#via = via;
    this.beats = new Beats(surroundings, (kind, args, options) => via.request(kind, args, options));

    this.tasks = withKnownOptions('tasks', taskCalls(via), knownOptions.tasks);
    const agents = agentCalls(via, (beat, options) => this.beats.send(beat, options));
    this.agents = withKnownOptions('agents', agents, knownOptions.agents);
    this.steps = stepCalls(via);
    this.votes = voteCalls(via);
    this.tickets = ticketCalls(via);
    this.sources = sourceCalls(via);
    this.landings = landingCalls(via);
    this.kv = withKnownOptions('kv', keyCalls(via), knownOptions.kv);
    this.sessions = withKnownOptions('sessions', sessionCalls(via), knownOptions.sessions);
    this.locks = withKnownOptions('locks', lockCalls(via), knownOptions.locks);
    this.queues = withKnownOptions('queues', queueCalls(via), knownOptions.queues);
    this.routes = withKnownOptions('routes', routeCalls(via), knownOptions.routes);
    this.groups = withKnownOptions('groups', groupCalls(via), knownOptions.groups);
    this.swarms = withKnownOptions('swarms', swarmCalls(via), knownOptions.swarms);
    this.batches = withKnownOptions('batches', batchCalls(via), knownOptions.batches);
    this.history = withKnownOptions('history', historyCalls(via), knownOptions.history);
    this.schedules = withKnownOptions('schedules', scheduleCalls(via), knownOptions.schedules);
    this.messages = withKnownOptions('messages', messageCalls(via), knownOptions.messages);
    this.reservations = withKnownOptions('reservations', reservationCalls(via), knownOptions.reservations);
    this.secrets = withKnownOptions('secrets', secretCalls(this.#cells.http, endpoints, oneEach), knownOptions.secrets);
  }

  /** The tasks of a type that `defineTask` has described. */
  task<Given, Result>(definition: TaskDefinition<Given, unknown, unknown, Result>): TypedTasks<Given, Result> {
    return typedTasks(this.tasks, definition);
  }

  /**
   * Waits for a lock, calls `work`, and releases the lock when `work` has ended (docs/guide/locks.md). Returns what
   * `work` returns.
   *
   * @throws QuorateError `lock_busy` if `waitMs` ends first, and `lock_lost` if the lock was lost before `work` ended,
   * whatever `work` has returned.
   */
  lock<T>(name: string, options: LockOptions, work: (lock: HeldLock) => T | Promise<T>): Promise<T> {
    return holdLock(this.#via, name, options, work);
  }

  /** The cluster as seen by the node that answers. */
  async status(options: CallOptions = {}): Promise<ClusterStatus> {
    checkOptions('status', options, { signal: true, timeoutMs: true, cell: true });
    return await this.#via.get('/v1/status', options);
  }

  /** The cluster's events as they happen, from any reachable node, until the signal aborts or the client is closed. */
  events(options: EventOptions = {}): AsyncGenerator<ClusterEvent> {
    checkOptions('events', options, { from: true, kinds: true, signal: true });
    return this.#cells.events(options);
  }

  /** @internal The cell of the node that answered first; undefined before that, and if the cluster has one cell. */
  get home(): Cell | undefined {
    return this.#cells.home;
  }

  /** @internal True if the cluster has cells, and no node of this task's cell answers. */
  isCutOffFrom(task: string): boolean {
    return this.#cells.isCutOffFrom(task);
  }

  /** @internal Aborts when the client is closed, which ends its workers. */
  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  /**
   * Switches to another node, because the current one doesn't respond. `graceMs`: not if the connection is younger than
   * this.
   */
  reconnect(graceMs = 0, cell?: number): void {
    this.#cells.reconnect(graceMs, cell);
  }

  /**
   * Closes the connection. All pending calls fail: writes that were sent with `outcome_unknown`, others with
   * `unavailable` or `aborted`. Workers of the client stop at once; `drain` them first.
   *
   * No one has to wait for a closed client: it leaves the lines of locks, and returns its locks and its workers' tasks
   * as soon as their functions have ended. The process stays alive for that, for a few seconds at most.
   */
  close(): void {
    this.#closed.abort();
    this.#cells.close();
  }

  /** Closes the client, and waits until it has returned what others wait for. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
    // Waiters for locks end in this turn.
    await afterSending(this.surroundings);
    await this.closingCommands.untilSent();
  }
}
