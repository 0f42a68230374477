import { setMaxListeners } from 'node:events';
import type { Cell } from '../core/cell.ts';
import { QuorateError } from '../core/errors.ts';
import type { TaskId } from '../core/ids.ts';
import { merged } from '../core/merged.ts';
import { isTemporary } from '../core/retry.ts';
import type { Command } from '../state/commands.ts';
import type { CommandResult } from '../state/results.ts';
import { keyConflict } from '../state/submission.ts';
import { isTerminal } from '../tasks/task.ts';
import { defaultTtlMs, maxErrorLength, maxResultLength, maxStackLength } from '../state/bounds.ts';
import { isOperatorToken } from '../state/tokens.ts';
import { isOfEarlierRelease, ofKind, orNone } from './answers.ts';
import {
  agentNamed,
  checkAgent,
  checkGeneration,
  checkPurge,
  checkUsage,
  freshnessOf,
  headerKey,
  headerToken,
  inPath,
  isJudge,
  jsonOf,
  submission,
  taskNamed,
} from './arguments.ts';
import { Beats } from './worker/beats.ts';
import { submitInBulk, untilRoom } from './calls/bulk.ts';
import { ClientCells } from './link/cells.ts';
import { endpointsOf, Http, type Method, type RequestOptions } from './link/http.ts';
import { type KeyPorts, keyCalls, sessionCalls } from './calls/key-calls.ts';
import { type LegacyAnswer, withPositionalClaim, withPutWith } from './legacy.ts';
import { itemsOf } from './calls/pages.ts';
import { secretCalls } from './calls/secret-calls.ts';
import { realSurroundings, secureSurroundings, type Surroundings } from './surroundings.ts';
import { laterBeatFields } from './worker/task-news.ts';
import { messageCalls, reservationCalls } from './calls/teamwork-calls.ts';
import { pause } from './timers.ts';
import type {
  AgentQuery,
  AgentRecord,
  AgentRegistration,
  AgentReport,
  CallOptions,
  ClaimedTask,
  ClaimOptions,
  ClientOptions,
  ClusterEvent,
  ClusterStatus,
  DrainOptions,
  EventOptions,
  FailOptions,
  HeartbeatAnswer,
  ReadOptions,
  RegisteredOptions,
  ReleaseOptions,
  ReportOptions,
  SubmitTaskOptions,
  SubmittedTask,
  TaskAnswer,
  TaskBeatOptions,
  TaskHeartbeatAnswer,
  TaskOutput,
  TaskQuery,
  TaskRecord,
  TaskSubmission,
  WriteOptions,
} from './types.ts';
import { groupCalls, type HttpCalls, queueCalls, routeCalls, scheduleCalls, swarmCalls } from './calls/work-calls.ts';

/**
 * How long a blocking read waits at a node: shorter than the timeouts of proxies and NAT, so that a node that hangs is
 * noticed.
 */
const waitMs = 10_000;
/** The same while many reads wait. Long ones must not take all connections. */
const crowdedWaitMs = 1000;
/** Timeout of such a read, if it is repeated until it succeeds: the client's own may be `Infinity`. */
const answerMs = 10_000;

type Accepted = CommandResult & { readonly ok: true };
type Changed = TaskAnswer & LegacyAnswer;
type Left = { index: number } & LegacyAnswer;
type GateOptions = WriteOptions & { readonly by?: string | undefined; readonly reason?: string | undefined };

/** Creates a client, which connects on the first call. Close it when done: its connection keeps the process alive. */
export const createClient = (options: ClientOptions): QuorateClient => new QuorateClient(options);

/**
 * The client of a cluster. It connects by itself, switches to another node when it loses one, and executes each write
 * once, even if connections break.
 *
 * Every failure is a `QuorateError`. Its `code` says why; its `isDefinite` says whether the call certainly had no
 * effect. On `overloaded`, retry a little later.
 */
export class QuorateClient {
  readonly #cells: ClientCells;
  readonly #http: Http;
  /** The same for one node each. */
  readonly #each: readonly Http[];
  /** @internal The time limit of a call that names none. */
  readonly timeoutMs: number;
  readonly #closed = new AbortController();
  /** @internal The client's workers use the same surroundings. */
  readonly surroundings: Surroundings;
  /** @internal The heartbeats of the client's workers. */
  readonly beats: Beats;

  /** @throws QuorateError if an endpoint is not a valid address, or the token is malformed. */
  constructor(
    { endpoints, token, tls, timeoutMs = 10_000 }: ClientOptions,
    surroundings: Surroundings = tls === undefined ? realSurroundings : secureSurroundings(tls),
  ) {
    const urls = endpointsOf(endpoints);
    const bearer = headerToken(token);
    this.timeoutMs = timeoutMs;
    this.surroundings = surroundings;
    this.beats = new Beats(surroundings, (kind, args, options) => this.#request(kind, args, options));
    // Every open HTTP call adds a listener.
    setMaxListeners(0, this.#closed.signal);
    const tokenFor = (some: readonly string[]) => (isOperatorToken(bearer) && some.some((url) => !urls.includes(url)) ? undefined : bearer);
    const httpTo = (some: readonly string[]): Http =>
      new Http({ endpoints: some, token: tokenFor(some), timeoutMs, signal: this.#closed.signal, surroundings });
    this.#http = httpTo(urls);
    this.#cells = new ClientCells({ endpoints: urls, token: bearer, surroundings, httpTo }, this.#http);
    this.#each = urls.map((url) => httpTo([url]));
  }

  readonly tasks = {
    /** Submits a task. With an id of your own or an idempotency key, a repeat has no effect. */
    submit: async (task: TaskSubmission, options: SubmitTaskOptions = {}): Promise<SubmittedTask> => {
      const drawn = this.surroundings.id();
      const command = submission(task, drawn);
      const placed = () => this.#cells.placed(command, task.id === undefined ? drawn : undefined, options.idempotencyKey);
      const write = () => this.#write(placed, options, command.own && { ...command, own: undefined });
      const { index, value } = await (options.whenFull === 'wait'
        ? untilRoom(write, this, options.timeoutMs ?? this.timeoutMs, options.signal)
        : write());
      const { task: id, state, created } = ofKind(value, 'task');
      const conflict = keyConflict(task.id, id);
      if (conflict !== undefined) throw new QuorateError(conflict);
      return { id, state, index, created };
    },
    /**
     * Submits any number of tasks, as fast as the cluster accepts them, and returns the answers in order. `timeoutMs`
     * applies to each task; while the cluster is overloaded, to the time since it took one. The first failure stops the
     * submission, once all tasks in flight are answered. `failure.data.at` is the position of the task that failed.
     * Others may have been submitted; only if none was, `isDefinite` is true. With an `idempotencyKey`, a repeat of up
     * to 100,000 tasks submits only the missing ones. The keys that others have used in the last 10 minutes count too.
     */
    submitAll: (tasks: Iterable<TaskSubmission>, options: WriteOptions = {}): Promise<readonly SubmittedTask[]> =>
      submitInBulk(
        tasks,
        { ...options, timeoutMs: options.timeoutMs ?? this.timeoutMs },
        { surroundings: this.surroundings, closed: this.closed, isCrowded: () => this.#cells.isCrowded, submit: this.tasks.submit },
      ),
    /** The task. With `waitMs`, waits up to that long for it to end. @throws QuorateError `unknown_task`. */
    get: (id: string, options: ReadOptions & { readonly waitMs?: number | undefined } = {}): Promise<TaskRecord> => this.#task(id, options),
    /**
     * Waits until the task has ended, however long it takes and even if nodes fail meanwhile. `state` says how it
     * ended.
     */
    result: (id: string, options: { readonly signal?: AbortSignal | undefined } = {}): Promise<TaskRecord> =>
      this.#result(id, options.signal),
    /** The last 64 KiB of the task's output, which is volatile. With `after`, only what follows that answer. */
    output: (id: string, { after, ...options }: ReadOptions & { readonly after?: TaskOutput | undefined } = {}): Promise<TaskOutput> =>
      this.#get(`/v1/tasks/${inPath(id)}/output`, options, { from: after?.end, fence: after?.fence }),
    /** All tasks, in order of submission, fetched page by page. */
    list: (query: TaskQuery = {}, options: ReadOptions = {}): AsyncGenerator<TaskRecord> => this.#list('/v1/tasks', { ...query }, options),
    cancel: (id: string, options: WriteOptions = {}): Promise<Changed> => this.#change(id, (task) => ({ op: 'CancelTask', task }), options),
    /** Requeues a dead, expired or cancelled task. */
    retry: (id: string, options: WriteOptions = {}): Promise<Changed> => this.#change(id, (task) => ({ op: 'RetryTask', task }), options),
    /** Deletes the dead tasks, or those of one queue or type, except those that other tasks wait for. */
    purgeDead: async (options: WriteOptions & Pick<TaskQuery, 'queue' | 'type'> = {}): Promise<{ purged: number }> => {
      checkPurge(options);
      return await this.#send('DELETE', '/v1/tasks', undefined, options, { state: 'dead', queue: options.queue, type: options.type });
    },

    /** Approves a task that waits for a person. `by` and `reason` go into its history. */
    approve: (id: string, options: GateOptions = {}): Promise<TaskAnswer> => this.#gate(id, 'approval', true, options),
    /** Refuses the approval, which cancels the task. */
    reject: (id: string, options: GateOptions = {}): Promise<TaskAnswer> => this.#gate(id, 'approval', false, options),
    /** Lets a task go on without its failed predecessors, or without all if none has failed. */
    unblock: (id: string, options: GateOptions = {}): Promise<TaskAnswer> => this.#gate(id, 'after', true, options),

    // For agents that hold a task. `Worker` does all of this.

    complete: async (id: string, fence: number, result: unknown, options: ReportOptions = {}): Promise<Changed> => {
      const text = jsonOf(`result of ${id}`, result, maxResultLength);
      return await this.#change(id, (task) => ({ op: 'CompleteTask', task, fence, result: text }), options);
    },
    /** `error` is truncated to 4096 characters. */
    fail: async (id: string, fence: number, error: string, retryable: boolean, options: FailOptions = {}): Promise<Changed> => {
      const fail = (stack?: string) =>
        this.#change(id, (task) => ({ op: 'FailTask', task, fence, error: error.slice(0, maxErrorLength), retryable, stack }), options);
      if (options.stack === undefined) return await fail();
      return await fail(options.stack.slice(0, maxStackLength)).catch((refusal: unknown) =>
        isOfEarlierRelease(refusal) ? fail() : Promise.reject(refusal),
      );
    },
    /** Returns the task to the queue without counting the attempt; only the first few returns are free. */
    release: (id: string, fence: number, { to, rest, ...options }: ReleaseOptions = {}): Promise<Changed> =>
      this.#change(id, (task) => ({ op: 'ReleaseTask', task, fence, to, rest }), options),
    /**
     * Says that these tasks have arrived, so that they stay with the agent if its connection breaks. Renews their
     * leases. If one of them is no longer the agent's, this fails and has no effect.
     */
    receive: async (tasks: readonly Pick<ClaimedTask, 'taskId' | 'fence'>[], options: WriteOptions = {}): Promise<void> => {
      const received = tasks.map(({ taskId: id, fence }) => ({ task: taskNamed(id), fence }));
      await this.#write({ op: 'ReceiveTasks', tasks: received }, options);
    },
    /** Renews the lease. */
    heartbeat: async (id: string, fence: number, progress?: number, options: TaskBeatOptions = {}): Promise<TaskHeartbeatAnswer> => {
      const renew = (...later: unknown[]) => this.#request<TaskHeartbeatAnswer>('tbeat', [id, fence, progress ?? null, ...later], options);
      const later = laterBeatFields(options);
      if (later.length === 0) return renew();
      return renew(...later).catch((error: unknown) => (isOfEarlierRelease(error) ? renew() : Promise.reject(error)));
    },
  };

  readonly #calls: HttpCalls = {
    send: (method, path, body, options) => this.#send(method, path, body, options),
    get: (path, options, query) => this.#get(path, options, query),
    list: (path, options, query = {}) => this.#list(path, query, options),
  };
  readonly #keyPorts: KeyPorts = {
    ...this.#calls,
    write: (command, options) => this.#write(command, options),
    request: (kind, args, options) => this.#request(kind, args, options),
    watch: (path, signal) => this.#watch(path, signal),
  };
  readonly kv = withPutWith(keyCalls(this.#keyPorts));
  /** Keys with a time to live, for the sessions of an application (docs/guide/workers.md#sessions). */
  readonly sessions = sessionCalls(this.#keyPorts);
  readonly queues = queueCalls(this.#calls);
  readonly routes = routeCalls(this.#calls);
  readonly groups = groupCalls(this.#calls);
  readonly swarms = swarmCalls(this.#calls);
  readonly schedules = scheduleCalls(this.#calls);
  readonly messages = messageCalls(this.#calls);
  readonly reservations = reservationCalls(this.#calls);

  /** Values that no node can read (docs/guide/votes.md). */
  readonly secrets = secretCalls(() => ({ http: this.#http, nodes: this.#each }));

  readonly agents = withPositionalClaim({
    /**
     * Registers the agent. If the name was registered before, requests of its earlier holders are rejected from then
     * on.
     */
    register: async (agent: AgentRegistration, options: WriteOptions = {}): Promise<{ generation: number; heartbeatMs: number }> => {
      checkAgent(agent);
      if (isJudge(agent)) this.#cells.keepToGiven();
      const ttlMs = agent.ttlMs ?? defaultTtlMs;
      const { name } = await this.#request<ClusterStatus>('status', [], options);
      const { value } = await this.#write(
        {
          op: 'RegisterAgent',
          agent: agentNamed(agent.id),
          capabilities: agent.capabilities,
          swarms: agent.swarms ?? [],
          concurrency: agent.concurrency ?? 1,
          weight: agent.weight ?? 1,
          labels: agent.labels ?? {},
          ttlMs,
          role: agent.role,
          group: agent.group,
          node: name,
          ahead: agent.ahead,
          soft: agent.soft || undefined,
          resumes: agent.resumes,
          queues: agent.queues,
        },
        options,
      );
      return { generation: ofKind(value, 'agent').generation, heartbeatMs: Math.floor(ttlMs / 2) };
    },
    heartbeat: (id: string, generation: number, report: AgentReport = {}, options: CallOptions = {}): Promise<HeartbeatAnswer> =>
      this.beats.send([id, generation, report], { ...options, cell: options.cell ?? this.#cells.cellOfAgent(id) }),
    /**
     * Waits up to `waitMs` (an hour at most) for tasks, only of these types if any are given. Aborting the signal
     * withdraws the claim at the node; tasks assigned just before are still returned.
     */
    claim: (
      id: string,
      generation: number,
      { max = 1, waitMs: claimMs = 0, types, maxText }: ClaimOptions,
      options: CallOptions = {},
    ): Promise<readonly ClaimedTask[]> =>
      this.#request('claim', [id, generation, max, claimMs, types ?? null, ...(maxText === undefined ? [] : [maxText])], {
        ...options,
        timeoutMs: claimMs + (options.timeoutMs ?? this.timeoutMs),
      }),
    /**
     * Calls `listener` when messages wait for the agent, until the returned function is called. The next heartbeat
     * fetches them.
     */
    onCalled: (id: string, listener: (inherited: unknown) => void): (() => void) => {
      const hear = (agent: unknown, inherited: unknown): void => {
        if (agent === id) listener(inherited);
      };
      this.#cells.onCall.add(hear);
      return () => void this.#cells.onCall.delete(hear);
    },
    /**
     * Drains the agent: it gets no new tasks and may finish those it holds. With `generation`, fails with
     * `stale_generation` if the name was registered again since.
     */
    drain: (id: string, options: DrainOptions = {}): Promise<Left> => this.#leave('DrainAgent', id, options),
    /** Removes the agent. Its tasks are requeued. `generation` as in `drain`. */
    deregister: (id: string, options: RegisteredOptions = {}): Promise<Left> => this.#leave('DeregisterAgent', id, options),
    get: (id: string, options: ReadOptions = {}): Promise<AgentRecord> => this.#get(`/v1/agents/${inPath(id)}`, options),
    /** All agents that match, fetched page by page. */
    list: (query: AgentQuery = {}, options: ReadOptions = {}): AsyncGenerator<AgentRecord> => {
      const [all, any, none] = [query.all, query.any, query.none].map((names) => names?.join(','));
      return this.#list('/v1/agents', { ...query, all, any, none }, options);
    },
  });

  /** The cluster as seen by the node that answers. */
  status(options: CallOptions = {}): Promise<ClusterStatus> {
    return this.#get('/v1/status', options);
  }

  /** The cluster's events as they happen, from any reachable node, until the signal aborts or the client is closed. */
  events(options: EventOptions = {}): AsyncGenerator<ClusterEvent> {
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
   */
  close(): void {
    this.#closed.abort();
    this.#cells.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }

  /** `earlier` is sent in its place if the cluster doesn't know all fields of the command yet. */
  #write(command: Command | (() => Command), options: WriteOptions, earlier?: Command): Promise<Accepted> {
    const { idempotencyKey, cell, signal, timeoutMs = this.timeoutMs } = options;
    return new Promise((resolve, reject) => {
      this.#cells.write(command, idempotencyKey, { signal, timeoutMs, cell }, (result) => {
        if (result.ok) return resolve(result);
        const error = new QuorateError(result.failure);
        // The log has rejected it for another reason.
        const isKnown = 'index' in result && error.code === 'invalid_argument';
        return earlier !== undefined && !isKnown && isOfEarlierRelease(error) ? resolve(this.#write(earlier, options)) : reject(error);
      });
    });
  }

  async #change(id: string, commandOf: (task: TaskId) => Command, options: ReleaseOptions): Promise<Changed> {
    const [command, { usage, begun }] = [commandOf(taskNamed(id)), options];
    const isReport = command.op === 'CompleteTask' || command.op === 'FailTask' || command.op === 'ReleaseTask';
    if (isReport && usage !== undefined) checkUsage(usage);
    const later =
      isReport && (usage !== undefined || begun === false) && merged(command, { usage, begun: begun === false ? begun : undefined });
    const { index, value } = await (later ? this.#write(later, options, command) : this.#write(command, options));
    return { id, state: ofKind(value, 'task').state, index, ok: true, value };
  }

  #gate(id: string, gate: 'approval' | 'after', open: boolean, { by, reason, ...options }: GateOptions): Promise<TaskAnswer> {
    return this.#send('POST', `/v1/tasks/${inPath(id)}/gates/${gate}`, { open, by, reason }, options);
  }

  async #leave(op: 'DrainAgent' | 'DeregisterAgent', id: string, { generation, withinMs, ...options }: DrainOptions): Promise<Left> {
    const agent = agentNamed(id);
    checkGeneration(generation);
    // Without a generation it is for all cells, which a node asks in turn.
    if (
      generation === undefined &&
      (await this.#cells.discover({ timeoutMs: options.timeoutMs ?? this.timeoutMs, signal: options.signal }))
    ) {
      const answer = await (op === 'DrainAgent'
        ? this.#send<{ index: number }>('POST', `/v1/agents/${agent}/drain`, { withinMs }, options)
        : this.#send<{ index: number }>('DELETE', `/v1/agents/${agent}`, undefined, options));
      return { ...answer, ok: true, value: { kind: 'none' } };
    }
    // In state version 1, the cluster can't tell one registration from the next.
    const { index, value } = await (withinMs === undefined || op !== 'DrainAgent'
      ? this.#write({ op, agent, generation }, options, { op, agent })
      : this.#write({ op, agent, generation, withinMs }, options));
    return { index, ok: true, value };
  }

  /** A request over HTTP. Each write has a key, because a late copy must not undo the next change. */
  async #send<T>(
    method: Method,
    path: string,
    body: unknown,
    options: ReadOptions & WriteOptions,
    filter?: RequestOptions['query'],
  ): Promise<T> {
    const { signal, timeoutMs, idempotencyKey: given } = options;
    const idempotencyKey = method === 'GET' ? undefined : headerKey(given ?? this.surroundings.id());
    const query = { ...filter, ...freshnessOf(options) };
    const init = { query, body, signal, timeoutMs, idempotencyKey, isRepeatable: method !== 'DELETE' };
    return (await this.#cells.httpFor(path).request(method, path, init)) as T;
  }

  /** The cast is safe: the node builds the answer in the form that the HTTP contract defines. */
  async #request<T>(kind: string, args: readonly unknown[], { signal, cell, timeoutMs = this.timeoutMs }: CallOptions): Promise<T> {
    return (await this.#cells.request(kind, args, { signal, timeoutMs, cell })) as T;
  }

  async #get<T>(
    path: string,
    { signal, timeoutMs, ...read }: ReadOptions,
    query: RequestOptions['query'] = {},
    nodeWaitMs?: number,
  ): Promise<T> {
    return (await this.#cells.httpFor(path).request('GET', path, {
      query: { ...query, ...freshnessOf(read) },
      signal,
      timeoutMs,
      waitMs: nodeWaitMs,
    })) as T;
  }

  #list<T>(path: string, query: RequestOptions['query'], options: ReadOptions): AsyncGenerator<T> {
    return itemsOf((page) => this.#get(path, options, { ...query, ...page }));
  }

  async *#watch<T extends { readonly version: number }>(path: string, signal: AbortSignal | undefined): AsyncGenerator<T | undefined> {
    const isOver = (): boolean => signal?.aborted === true || this.#closed.signal.aborted;
    let last: T | undefined;
    for (let isFirst = true; !isOver(); isFirst = false) {
      const query = isFirst ? {} : { index: last?.version ?? 0 };
      const read = () =>
        this.#get<T | undefined>(path, { signal, timeoutMs: answerMs }, query, isFirst ? undefined : this.#waitMsFor(path)).catch(orNone);
      const found = await this.#patiently(signal, read).catch((error: unknown) => {
        if (!isOver()) throw error;
        return undefined;
      });
      if (isOver()) return;
      if (isFirst || found?.version !== last?.version) yield found;
      last = found ?? undefined;
    }
  }

  /** Each cell has its own connections. */
  #waitMsFor(path: string): number {
    return this.#cells.httpFor(path).isCrowded ? crowdedWaitMs : waitMs;
  }

  /** Asks again and again, because a node waits for a minute at most. */
  async #task(id: string, { waitMs: wholeMs, ...options }: ReadOptions & { readonly waitMs?: number | undefined }): Promise<TaskRecord> {
    const path = `/v1/tasks/${inPath(id)}`;
    const endMs = this.surroundings.now() + (wholeMs ?? 0);
    for (;;) {
      const partMs = wholeMs === undefined ? undefined : Math.min(endMs - this.surroundings.now(), this.#waitMsFor(path));
      const task = await this.#get<TaskRecord>(path, options, {}, partMs);
      if (isTerminal(task.state) || this.surroundings.now() >= endMs) return task;
    }
  }

  async #result(id: string, signal: AbortSignal | undefined): Promise<TaskRecord> {
    const path = `/v1/tasks/${inPath(id)}`;
    for (;;) {
      const task = await this.#patiently(signal, () => this.tasks.get(id, { signal, timeoutMs: answerMs, waitMs: this.#waitMsFor(path) }));
      if (isTerminal(task.state)) return task;
    }
  }

  /** Retries a read while no node can answer it, until the client is closed. */
  async #patiently<T>(signal: AbortSignal | undefined, read: () => Promise<T>): Promise<T> {
    for (let pauseMs = 250; ; pauseMs = Math.min(2 * pauseMs, 5000)) {
      try {
        return await read();
      } catch (error) {
        if (!isTemporary(error, 'overload')) throw error;
      }
      await pause(this.surroundings, pauseMs * (0.5 + this.surroundings.random()), signal, this.closed);
    }
  }
}
