import { anySignal } from '../../core/any-signal.ts';
import { cellOf, cellsFrom } from '../../core/cell.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { isTemporary } from '../../core/retry.ts';
import { defaultTtlMs, maxAhead, maxTags } from '../../state/bounds.ts';
import { maxClaimWaitMs } from '../../wire/limits.ts';
import { failedWith, isForgotten, replacement } from '../answers.ts';
import { checkHandler, isJudge } from '../arguments.ts';
import { ClaimTurns, turnMs } from './claim-turns.ts';
import { ClaimWindow, slowLane } from './claim-window.ts';
import type { QuorateClient } from '../client.ts';
import type { Surroundings } from '../surroundings.ts';
import type { TaskHandler } from './handler.ts';
import { TaskRunner } from './task-runner.ts';
import { checkLimits, pause } from '../timers.ts';
import type { AgentCommand, AgentRegistration, HeartbeatAnswer, SeatState } from '../types.ts';
import { warn, type WorkerOptions } from './worker-options.ts';
import { type StateChange, WorkerSeat } from './worker-seat.ts';

export const createWorker = (options: WorkerOptions): Worker => new Worker(options);

const retryMs = 250;
/** Longest pause after a rejected claim, and after one that found no leader or no quorum: that may pass any moment. */
const maxClaimPauseMs = 10_000;
const maxRetryMs = 2000;
/** How long a new connection has to answer what the last one did not, for all workers of the client. */
const answerMs = 1000;
/** Shortest interval at which an idle worker sends no extra heartbeats. It has to pass two silent nodes within it. */
const minRestMs = 5000;
/** How long handlers have to end when the worker stops. */
const graceMs = 2500;
/** How long a stopping worker tries to have its drain logged, and waits for a registration that is under way. */
const drainMs = 1000;
/** How long it tries to deregister, at most. The client's own timeout may be endless. */
const deregisterMs = 10_000;
/** Limit of the tasks in one claim. */
const maxClaimed = 256;

/**
 * A worker registers an agent, sends its heartbeats and claims tasks for its handlers, which a `TaskRunner` runs. A
 * worker whose handlers are quick claims tasks before it needs them. If the cluster has cells, the worker has a twin
 * for each further one, with a registration of its own and the same handlers and runner.
 */
export class Worker {
  readonly #client: QuorateClient;
  readonly #surroundings: Surroundings;
  readonly #agent: AgentRegistration;
  readonly #onCommands: (commands: readonly AgentCommand[]) => void;
  readonly #onError: (error: unknown) => void;
  readonly #onHeard: () => void;
  readonly #handlers: Map<string, TaskHandler>;
  /** The worker and its twins. */
  readonly #all: Worker[];
  /** The cell of this registration; undefined if the cluster has one. */
  #cell: number | undefined;
  #turns: ClaimTurns | undefined;
  readonly #runner: TaskRunner;
  readonly #seat: WorkerSeat;
  /** Set once the cluster drains this worker, which then claims nothing, even under a new registration. */
  #isDrained = false;
  #cancelDrain = (): void => {};
  readonly #stopping = new AbortController();
  readonly #ended = new AbortController();
  #isStarted = false;
  #isLeaving = false;
  #generation = 0;
  /** The answer to a registration was lost, so the newest one may be this worker's. */
  #isUnsure = false;
  #isRegistering = false;
  #heartbeatMs = 1000;
  /** When a node last accepted a heartbeat; Infinity once `onError` knows that none does. */
  #heardMs = 0;
  /** The last heartbeat said that the worker has no task, and was accepted. */
  #isResting = false;
  #hasSkipped = false;
  #isClaiming = false;
  #window = new ClaimWindow();
  /** Each ends a wait for a free slot, or for the end of all tasks. */
  readonly #waits = new Set<() => void>();
  /** Withdraws the open claim. */
  #withdraw = (): void => {};

  /** @param first only for twins. */
  constructor({ client, agent, onCommands = () => {}, onError = warn, onHeard = () => {} }: WorkerOptions, first?: Worker) {
    this.#handlers = first === undefined ? new Map() : first.#handlers;
    this.#all = first === undefined ? [this] : first.#all;
    this.#client = client;
    this.#surroundings = client.surroundings;
    this.#agent = agent;
    this.#onCommands = onCommands;
    // An error that they throw is the program's, but must not end the loop that calls them.
    this.#onError = (trouble) => void Promise.resolve().then(() => onError(trouble));
    this.#onHeard = () => void Promise.resolve().then(onHeard);
    this.#seat = new WorkerSeat(client.surroundings, this.#onError);
    this.#runner = first === undefined ? this.#newRunner() : first.#runner;
  }

  #newRunner(): TaskRunner {
    return new TaskRunner({
      client: this.#client,
      concurrency: this.#agent.concurrency ?? 1,
      ttlMs: this.#agent.ttlMs ?? defaultTtlMs,
      handlerOf: (type) => this.#handlers.get(type) ?? this.#handlers.get('*'),
      isLeaving: () => this.#isLeaving,
      onChange: () => this.#wake(),
      onBehind: () => this.#withdrawAll(),
      onTrouble: (error, task) => this.#leaveSilent(error, this.#client.home && cellOf(task, this.#client.home.of)),
      onError: this.#onError,
    });
  }

  /** The type `*` handles all tasks that have no handler of their own. */
  onTask(type: string, handler: TaskHandler): this {
    checkHandler(handler);
    this.#handlers.set(type, this.#surroundings.watched?.(handler) ?? handler);
    // The open claim doesn't ask for this type.
    this.#withdrawAll();
    for (const each of this.#all) if (each.#generation > 0) void each.#claimLoop();
    return this;
  }

  /** Calls `listener` when the seat of the agent's group changes, and when this worker can't be sure of it any more. */
  onSeat(listener: (seat: SeatState) => void): this {
    this.#seat.listeners.add(listener);
    return this;
  }

  /** Calls `listener` with the changes of the group's state that its holder sends. Some may be missing: see `seq`. */
  onState(listener: (change: StateChange) => void): this {
    this.#seat.stateListeners.add(listener);
    return this;
  }

  /** The seat of the agent's group; undefined until the cluster has answered. */
  get seat(): SeatState | undefined {
    return this.#seat.current;
  }

  /**
   * Number of the newest state of the group that this member has. It follows the changes that arrive without a gap. Set
   * it after loading a checkpoint. The member with the newest state inherits the seat.
   */
  get seq(): number | undefined {
    return this.#seat.seq;
  }

  set seq(seq: number | undefined) {
    this.#seat.seq = seq;
  }

  /**
   * For the holder of the seat: sends the next change of the group's state to the other members, and counts it in
   * `seq`. Await it before the next one, which could overtake it. @throws QuorateError if it is not the holder.
   */
  async sendState(data: unknown): Promise<void> {
    const [{ id, group }, change] = [this.#agent, this.#seat.nextChange()];
    if (group === undefined || change === undefined) throw new QuorateError(failure('stale_fence', `agent ${id} holds no seat`));
    await this.#seat.sendPaced(() => this.#client.groups.sendState(group, change.fence, change.seq, data));
  }

  get generation(): number {
    return this.#generation;
  }

  /**
   * Registers the agent and claims tasks for its handlers. @throws QuorateError if registration fails or the signal
   * aborts; it may then be called again, but not after `drain`.
   */
  async start(signal?: AbortSignal): Promise<void> {
    const stopping = this.#stopping.signal;
    if (this.#isLeaving) throw new QuorateError(failure('wrong_state', "a drained worker can't start again; create another one"));
    if (this.#handlers.size > maxTags && !this.#handlers.has('*')) {
      const detail = `the worker has handlers for ${this.#handlers.size} types of tasks; the limit is ${maxTags}; use one for the type *`;
      throw new QuorateError(failure('invalid_argument', detail));
    }
    // A second registration would take the tasks of the first one away.
    if (this.#isStarted) throw new QuorateError(failure('wrong_state', 'this worker has started already'));
    this.#isStarted = true;
    await this.#register(signal === undefined ? stopping : anySignal(signal, stopping)).catch((error: unknown) => {
      this.#isStarted = false;
      const { home } = this.#client;
      const isFree = this.#all.length === 1 && this.#agent.group === undefined && !isJudge(this.#agent);
      // A node without a majority still greets. The next try begins in another cell, and a twin waits for this one.
      if (home !== undefined && isFree && isTemporary(error)) this.#cell = ((this.#cell ?? home.number) + 1) % home.of;
      throw error;
    });
    if (this.#client.closed.aborted) this.#abandon();
    // The first heartbeat of a group's member may have outlasted the worker, and nothing would end its timers.
    if (this.#isLeaving) throw new QuorateError(failure('aborted', 'the worker ended while it started'));
    const stops = [
      this.#client.beats.join(this.#heartbeatMs / 2, () => this.#beatIfDue()),
      this.#client.agents.onCalled(this.#agent.id, (inherited) => {
        if (!this.#isDrained) this.#seat.inherit(inherited, this.#generation);
        void this.#beat();
      }),
    ];
    // Not the option `signal` of a listener: after a garbage collection, Node.js 20 removes only the newest such one.
    const abandon = (): void => this.#abandon();
    this.#client.closed.addEventListener('abort', abandon);
    this.#ended.signal.addEventListener('abort', () => {
      for (const stop of stops) stop();
      this.#cancelDrain();
      this.#seat.lose();
      this.#wake();
      this.#client.closed.removeEventListener('abort', abandon);
    });
    const twins = this.#cell === undefined || this.#all.length > 1 || this.#agent.group !== undefined ? undefined : this.#startTwins();
    void this.#claimLoop();
    if (twins !== undefined) await twins;
  }

  /** Registers the agent in all other cells. Doesn't wait long for a cell that is down: its twin keeps trying. */
  async #startTwins(): Promise<void> {
    const { of = 1 } = this.#client.home ?? {};
    const turns = (this.#turns = new ClaimTurns(of, this.#surroundings, () => this.#wake()));
    // Every cell has each broadcast, and a judge has no ballot in another cell.
    const onCommands = (commands: readonly AgentCommand[]): void => {
      const own = commands.filter(({ type }) => type !== 'message' && type !== 'vote');
      if (own.length > 0) this.#onCommands(own);
    };
    const options = { client: this.#client, agent: this.#agent, onCommands, onError: this.#onError, onHeard: this.#onHeard };
    const twins = cellsFrom(this.#cell ?? 0, of)
      .slice(1)
      .map((cell) => {
        const twin = new Worker(options, this);
        [twin.#cell, twin.#turns] = [cell, turns];
        return twin;
      });
    this.#all.push(...twins);
    const started = new AbortController();
    void Promise.all(twins.map((twin) => twin.#keepStarting())).then(() => started.abort());
    await pause(this.#surroundings, maxRetryMs, started.signal);
  }

  async #keepStarting(): Promise<void> {
    for (let isFirst = true; !this.#isLeaving && !this.#client.closed.aborted; isFirst = false) {
      try {
        return await this.start();
      } catch (error) {
        if (isFirst && !this.#isLeaving && !this.#client.closed.aborted) this.#onError(error);
      }
      await pause(this.#surroundings, maxRetryMs, this.#stopping.signal, this.#client.closed);
    }
    return undefined;
  }

  /**
   * Stops claiming and lets running tasks finish until the deadline or the signal. Then stops and releases the rest,
   * and deregisters. Rejects only for wrong options: other errors go to `onError`.
   */
  async drain({ deadlineMs = 10_000, signal }: { readonly deadlineMs?: number; readonly signal?: AbortSignal } = {}): Promise<void> {
    checkLimits({ signal, timeoutMs: deadlineMs }, 'deadlineMs');
    await Promise.all(this.#all.map((each) => each.#drain(deadlineMs, signal)));
  }

  async #drain(deadlineMs: number, signal: AbortSignal | undefined): Promise<void> {
    const [{ id }, endMs, lastMs] = [this.#agent, this.#surroundings.now() + deadlineMs, this.#surroundings.now() + drainMs];
    const wake = (): void => this.#wake();
    signal?.addEventListener('abort', wake);
    this.#seat.lose();
    this.#isDrained = this.#isLeaving = true;
    // An aborted registration may still take effect, and only its answer has the generation that ends it.
    while (this.#isRegistering && this.#surroundings.now() < lastMs) await this.#slotFree(lastMs - this.#surroundings.now());
    // Drain in the log first: a task assigned while the claim is being withdrawn would be lost on the way.
    const [generation, cell, timeoutMs] = [this.#generation, this.#cell, Math.min(this.#client.timeoutMs, deregisterMs)];
    if (generation > 0) await this.#client.agents.drain(id, { generation, cell, timeoutMs: drainMs }).catch(() => {});
    this.#stopping.abort();
    this.#withdraw();
    this.#wake();
    this.#runner.giveBack();
    await this.#allEnded(endMs, signal);
    signal?.removeEventListener('abort', wake);
    this.#runner.giveUpAll('released');
    await this.#allEnded(this.#surroundings.now() + graceMs);
    // Before the deregistration, which may take longer than the program has left.
    this.#runner.reportUnconfirmed();
    await this.#runner.releaseStuck();
    this.#ended.abort();
    // Requeues at once what is still held. If another process has taken over the name, it keeps its registration. If
    // no node accepts this now, the cluster marks the agent down after its ttl.
    if (this.#generation > 0)
      await this.#client.agents.deregister(id, { generation: this.#generation, cell, timeoutMs }).catch((error: unknown) => {
        if (!isForgotten(error) && !isTemporary(error) && !this.#client.closed.aborted) this.#onError(error);
      });
  }

  /** Without its client, the worker can neither keep its tasks nor report them. */
  #abandon(): void {
    if (this.#isLeaving) this.#runner.reportUnconfirmed();
    this.#isLeaving = true;
    this.#stopping.abort();
    this.#ended.abort();
    this.#withdraw();
    this.#runner.giveUpAll('lost');
    this.#wake();
  }

  async #allEnded(endMs: number, signal?: AbortSignal): Promise<void> {
    const leftMs = (): number => (signal?.aborted === true || this.#ended.signal.aborted ? 0 : endMs - this.#surroundings.now());
    while ((this.#isClaiming || this.#runner.size > 0) && leftMs() > 0) await this.#slotFree(leftMs());
  }

  async #register(signal: AbortSignal): Promise<void> {
    // A refusal is old if this process was frozen, and another one may have been started in its place.
    const wasUnsure = this.#isUnsure;
    const resumes = wasUnsure || this.#generation === 0 ? undefined : this.#generation;
    this.#isUnsure = this.#isRegistering = true;
    const register = (fields: Partial<AgentRegistration>) =>
      this.#client.agents.register({ ...this.#agent, ...fields }, { signal, cell: this.#cell });
    // A cluster that is being upgraded, or runs an earlier release, doesn't know all fields.
    const orElse = (fields: Partial<AgentRegistration>) => (refusal: unknown) => {
      if (failedWith(refusal, 'upgrade_unfinished', 'invalid_argument')) return register(fields);
      throw refusal;
    };
    const { generation, heartbeatMs } = await register({ ahead: maxAhead, resumes })
      .catch(orElse({ ahead: maxAhead }))
      .catch(orElse({ ahead: undefined }))
      .catch((error: unknown) => {
        this.#isRegistering = false;
        if (error instanceof QuorateError && error.isDefinite) this.#isUnsure = wasUnsure;
        throw this.#replacedBy(error) ?? error;
      });
    this.#isUnsure = this.#isRegistering = false;
    this.#generation = generation;
    this.#window = new ClaimWindow();
    const [{ home }, { group }] = [this.#client, this.#agent];
    this.#cell ??= home && (group === undefined ? home.number : cellOf(group, home.of));
    this.#heartbeatMs = heartbeatMs;
    this.#wake();
    if (this.#heardMs < Infinity) this.#heardMs = this.#surroundings.now();
    // The answer to a heartbeat says who holds the seat.
    if (this.#agent.group !== undefined) await this.#beat();
  }

  async #claimLoop(): Promise<void> {
    if (this.#isClaiming || this.#handlers.size === 0) return;
    this.#isClaiming = true;
    const { signal } = this.#stopping;
    for (let pauseMs = retryMs; !signal.aborted; ) {
      const { room } = this.#runner;
      if (room <= 0 || this.#isDrained) {
        await this.#slotFree(maxClaimWaitMs);
        continue;
      }
      const cell = this.#cell ?? 0;
      const turn = this.#window.isSlow && !this.#runner.haveAllBegun ? 'hold' : this.#turns?.next(cell);
      if (turn === 'hold') {
        await this.#slotFree(turnMs);
        continue;
      }
      const open = new AbortController();
      this.#withdraw = () => open.abort();
      const lane = this.#window.isSlow ? slowLane(this.#client, cell) : undefined;
      if (lane !== undefined && !(await lane.enter(open.signal))) continue;
      try {
        const types = this.#handlers.has('*') ? undefined : [...this.#handlers.keys()];
        const { waitMs, maxText } = this.#window.limits;
        const claim = { max: Math.min(room, maxClaimed), waitMs: turn === 'ask' || lane !== undefined ? 0 : waitMs, types, maxText };
        const sentMs = this.#surroundings.now();
        const answer = this.#client.agents.claim(this.#agent.id, this.#generation, claim, { signal: open.signal, cell });
        const tasks = await (lane === undefined ? answer : answer.finally(() => lane.leave()));
        this.#window.onAnswer(tasks, this.#surroundings.now() - sentMs);
        this.#runner.take(tasks);
        // The first answer wins. The runner returns what the other cells have assigned anyway.
        if (tasks.length > 0) for (const each of this.#all) if (each !== this) each.#withdraw();
        this.#turns?.onAnswer(cell, tasks.length);
        if (signal.aborted) this.#runner.giveBack();
        pauseMs = retryMs;
      } catch (error) {
        if (!open.signal.aborted) this.#turns?.onFailure(cell);
        if (open.signal.aborted || this.#window.fallsBack(error) || (await this.#isRegisteredAnew(error))) continue;
        const restMs = pauseMs * (0.5 + this.#surroundings.random());
        // The tasks and turns of the other cells would end the pause at once.
        await (this.#turns === undefined ? this.#slotFree(restMs) : pause(this.#surroundings, restMs, signal));
        pauseMs = Math.min(2 * pauseMs, isTemporary(error) ? maxRetryMs : maxClaimPauseMs);
      }
    }
    this.#isClaiming = false;
    this.#wake();
  }

  /**
   * Registers the agent again if the cluster no longer knows it. While another process has the name, this worker waits:
   * otherwise each would take the other's tasks away, again and again.
   */
  async #isRegisteredAnew(error: unknown): Promise<boolean> {
    if (!isForgotten(error)) {
      if (!isTemporary(error)) this.#onError(error);
      return false;
    }
    this.#loseHeld();
    try {
      const replaced = this.#replacedBy(error);
      if (replaced !== undefined) throw replaced;
      await this.#register(this.#stopping.signal);
      return true;
    } catch (again) {
      if (!isTemporary(again)) this.#onError(again);
      return false;
    }
  }

  #replacedBy(error: unknown): QuorateError | undefined {
    return this.#isUnsure ? undefined : replacement(error, this.#agent.id, this.#generation);
  }

  /**
   * A worker sends twice as many heartbeats as it must, so that one may be lost. Not if it only waits for a task: its
   * claim is a sign of life too. A judge and the member of a group never rest, because they need the answers.
   */
  #beatIfDue(): void {
    const mayRest = !isJudge(this.#agent) && this.#agent.group === undefined;
    const maySkip = this.#isResting && this.#isClaiming && mayRest && this.#runner.size === 0 && this.#heartbeatMs >= minRestMs;
    this.#isResting = false;
    if (!maySkip) void this.#beat(this.#hasSkipped);
    this.#hasSkipped = maySkip;
  }

  /** `isLate`: only one interval of the time to live is left, so a failure must leave time to reach another node. */
  async #beat(isLate = false): Promise<void> {
    const timeoutMs = this.#heartbeatMs - (isLate ? answerMs : 0);
    const { id, concurrency = 1 } = this.#agent;
    const { busy, size } = this.#runner;
    this.#runner.reportStuck();
    const status = this.#isDrained || this.#stopping.signal.aborted ? 'draining' : busy < concurrency ? 'available' : 'busy';
    const report = { status, load: busy / concurrency, ...this.#runner.measured, seq: this.#seat.seq } as const;
    const [generation, sentMs] = [this.#generation, this.#surroundings.now()];
    try {
      const answer = await this.#client.agents.heartbeat(id, generation, report, { timeoutMs, cell: this.#cell });
      if (this.#heardMs === Infinity) this.#onHeard();
      this.#heardMs = this.#surroundings.now();
      this.#isResting = size === 0;
      this.#obey(answer, generation === this.#generation ? sentMs : undefined);
    } catch (error) {
      // A frozen node accepts a connection, and its handshake would time out too late.
      if (isLate && failedWith(error, 'unavailable')) this.#client.reconnect(answerMs, this.#cell);
      if (isTemporary(error)) this.#onUnheard(error);
      else if (!isForgotten(error)) this.#onError(error);
      // After an outage several heartbeats are refused. One registration answers them all.
      else if (generation !== this.#generation || this.#isRegistering) return;
      else if (this.#handlers.size === 0) await this.#isRegisteredAnew(error);
      // Others have its tasks, whose leases may be hours long. The next claim gets the same error and registers again.
      else this.#loseHeld();
    }
  }

  /** `sentMs` is undefined if the answer is for an earlier registration. */
  #obey({ commands, seat, drain, ttlMs }: HeartbeatAnswer, sentMs: number | undefined): void {
    this.#runner.check(commands.flatMap((command) => (command.type === 'cancel' ? [command.taskId] : [])));
    for (const command of commands) if (command.type === 'state') this.#seat.take(command);
    if (drain !== undefined) {
      this.#isDrained = true;
      this.#runner.giveBack();
      this.#cancelDrain();
      if (typeof drain.withinMs === 'number' && !this.#ended.signal.aborted)
        this.#cancelDrain = this.#surroundings.after(drain.withinMs, () => this.#runner.giveUpAll('released'));
    }
    if (this.#ended.signal.aborted || (this.#isDrained && seat?.isHolder === true)) this.#seat.lose();
    else if (seat !== undefined && sentMs !== undefined) this.#seat.hear(seat, sentMs, ttlMs);
    if (commands.length > 0) this.#onCommands(commands);
  }

  #onUnheard(error: unknown): void {
    this.#leaveSilent(error);
    if (this.#ended.signal.aborted || this.#surroundings.now() < this.#heardMs + 2 * this.#heartbeatMs) return;
    this.#heardMs = Infinity;
    this.#onError(error);
  }

  /** Switches nodes after a timeout: a lease may end before the stream leaves a silent node by itself. */
  #leaveSilent(error: unknown, cell = this.#cell): void {
    if (failedWith(error, 'timeout')) this.#client.reconnect(answerMs, cell);
  }

  #slotFree(maxMs: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        cancel();
        this.#waits.delete(end);
        resolve();
      };
      const cancel = this.#surroundings.after(Math.max(0, maxMs), end);
      this.#waits.add(end);
    });
  }

  #wake(): void {
    for (const each of this.#all) for (const end of each.#waits) end();
  }

  #withdrawAll(): void {
    for (const each of this.#all) each.#withdraw();
  }

  /** The cell has forgotten this registration. The tasks of the other cells go on. */
  #loseHeld(): void {
    const { home } = this.#client;
    this.#seat.lose();
    this.#runner.giveUpAll('lost', (task) => home === undefined || cellOf(task, home.of) === this.#cell);
  }
}
