import { anySignal } from '../../core/abort-signals.ts';
import type { ValueChanges } from '../../core/agent-values.ts';
import { afterAwake } from '../../core/awake-timer.ts';
import { cellsFrom } from '../../core/cell.ts';
import { failure, QuorateError } from '../../core/errors.ts';
import { isTemporary } from '../../core/retry.ts';
import { defaultTtlMs, maxTags } from '../../state/bounds.ts';
import { checkHandler, checkValues } from '../arguments.ts';
import type { QuorateClient } from '../client.ts';
import { checkOptions } from '../known-options.ts';
import type { TaskDefinition } from '../task-definition.ts';
import { checkLimits, pause } from '../timers.ts';
import type { AgentCommand, SeatState } from '../types.ts';
import { demandingAwaits } from './awaited-calls.ts';
import { Claimer } from './claimer.ts';
import { Condition } from './condition.ts';
import type { TaskHandler } from './handler.ts';
import { MessageReader, type MessageHandler } from './message-reader.ts';
import { holdMsOf } from './patience.ts';
import { Registration, type RegistrationParts } from './registration.ts';
import { TaskRunner } from './task-runner.ts';
import { checkedHandler, type TypedHandler } from './typed-handler.ts';
import { warn, type WorkerOptions, workerOptions } from './worker-options.ts';
import { type StateChange, WorkerSeat } from './worker-seat.ts';

export const createWorker = (options: WorkerOptions): Worker => new Worker(options);

/** How long `start` waits for the further cells, and the pause between tries in one that is down. */
const otherCellMs = 2000;
/** How long handlers have to end after a drain has stopped them. */
const graceMs = 2500;
/** How long a drain then waits for the releases of those that still run. */
const releaseMs = 1000;

/**
 * A worker registers an agent, claims tasks for its handlers, and reports their results. This class starts and stops
 * the parts, each of which owns one concern:
 *
 * - a `Registration` for each cell keeps the agent known there;
 * - the `Claimer` fetches as many tasks as `Prefetch` asks for;
 * - the `TaskRunner` takes each task's `Attempt` through its phases, with `Leases` and the `Reporter`.
 */
export class Worker {
  readonly #client: QuorateClient;
  readonly #parts: RegistrationParts;
  readonly #handlers = new Map<string, TaskHandler>();
  /** The first is that of `start`. The others follow if the cluster has cells. */
  readonly #registrations: [Registration, ...Registration[]];
  readonly #claimer: Claimer;
  readonly #runner: TaskRunner;
  readonly #seat: WorkerSeat;
  readonly #messages: MessageReader;
  readonly #changes: Condition;
  /** Ends claims, and tries to register. */
  readonly #stopping = new AbortController();
  #state: 'new' | 'started' | 'draining' | 'ended' = 'new';

  constructor(options: WorkerOptions) {
    const { client, patienceMs, onCommands = () => {}, onError: tell = warn, onHeard = () => {}, onRegistered } = options;
    checkOptions('createWorker', options, workerOptions);
    const agent = { ...options.agent, capabilities: options.agent.capabilities ?? [] };
    // An error that a callback throws is the program's, but must not end the loop that calls it.
    const onError = (trouble: unknown): void => void Promise.resolve().then(() => tell(trouble));
    const stopping = this.#stopping.signal;
    this.#client = client;
    this.#changes = new Condition(client.surroundings);
    this.#seat = new WorkerSeat(client.surroundings, onError);
    this.#runner = new TaskRunner({
      client,
      concurrency: agent.concurrency ?? 1,
      ttlMs: agent.ttlMs ?? defaultTtlMs,
      handlerOf: (type) => this.#handlers.get(type) ?? this.#handlers.get('*'),
      isLeaving: () => this.#isLeaving(),
      onChange: () => this.#changes.notify(),
      onBehind: () => this.#claimer.withdraw(),
      onUnhurriedRenewal: (cell) => this.#registrations.find((each) => each.cell === cell)?.beatWithRenewal(),
      onError,
    });
    this.#claimer = new Claimer({
      client,
      agentId: agent.id,
      runner: this.#runner,
      types: () => (this.#handlers.has('*') ? undefined : [...this.#handlers.keys()]),
      changes: this.#changes,
      stopping,
    });
    this.#messages = new MessageReader({ client, agentId: agent.id, stopping, onIdle: () => this.#changes.notify(), onError });
    this.#parts = {
      client,
      agent,
      holdMs: holdMsOf(agent, patienceMs),
      runner: this.#runner,
      seat: this.#seat,
      stopping,
      isClaiming: () => this.#handlers.size > 0,
      onCommands,
      hearsBroadcasts: options.onCommands !== undefined,
      onError,
      onHeard: () => void Promise.resolve().then(onHeard),
      onRegistered: (registration) => void Promise.resolve(registration).then(onRegistered),
    };
    this.#registrations = [new Registration(this.#parts)];
  }

  /** Checks each payload before the handler, and its result afterwards. */
  onTask<Payload, Returned>(
    definition: TaskDefinition<unknown, Payload, Returned, unknown>,
    handler: TypedHandler<NoInfer<Payload>, NoInfer<Returned>>,
  ): this;
  /** The type `*` handles all tasks that have no handler of their own. */
  onTask(type: string, handler: TypedHandler<unknown, unknown>): this;
  onTask(type: string | TaskDefinition, handler: TypedHandler<unknown, unknown>, options?: unknown): this {
    checkHandler(handler, options);
    const { surroundings } = this.#client;
    const awaiting = demandingAwaits(handler, surroundings);
    const [name, checked] = typeof type === 'object' ? [type.type, checkedHandler(type, awaiting)] : [type, awaiting];
    this.#handlers.set(name, surroundings.watched?.(checked) ?? checked);
    // The open claims don't ask for this type.
    this.#claimer.withdraw();
    this.#claimWhereRegistered();
    return this;
  }

  /**
   * Calls `handler` with the agent's stored messages, one at a time and in order. A message is marked as read when the
   * handler has returned. If the handler throws or the process dies, the message comes again.
   */
  onMessage(handler: MessageHandler): this {
    if (typeof handler !== 'function')
      throw new QuorateError(failure('invalid_argument', 'onMessage takes a handler: onMessage(async (message) => …)'));
    this.#messages.handler = handler;
    if (this.generation > 0) this.#messages.start();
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
    const { id, group } = this.#parts.agent;
    const change = this.#seat.nextChange();
    if (group === undefined || change === undefined) throw new QuorateError(failure('stale_fence', `agent ${id} holds no seat`));
    await this.#seat.sendPaced(() => this.#client.groups.sendState(group, change.fence, change.seq, data));
  }

  /**
   * Publishes small values of the agent by gossip, such as `{ gpu: 'free' }`; null removes one. The worker publishes
   * them again whenever the cluster lacks them, also after a call that an outage has rejected.
   *
   * @throws QuorateError before `start`, beyond a limit, or if no node answers.
   */
  async publish(values: ValueChanges): Promise<void> {
    checkValues(values);
    if (this.generation === 0 || this.#state === 'ended')
      throw new QuorateError(failure('wrong_state', 'a worker publishes values only while it runs; await its start first'));
    // A copy, because the caller may change its object while the request waits.
    await Promise.all(this.#registrations.map((each) => each.values.publish({ ...values })));
  }

  get generation(): number {
    return this.#registrations[0].generation;
  }

  /**
   * Registers the agent and claims tasks for its handlers. @throws QuorateError if registration fails or the signal
   * aborts; it may then be called again, but not after `drain`.
   */
  async start(signal?: AbortSignal): Promise<void> {
    const stopping = this.#stopping.signal;
    if (this.#isLeaving()) throw new QuorateError(failure('wrong_state', "a drained worker can't start again; create another one"));
    if (this.#handlers.size > maxTags && !this.#handlers.has('*')) {
      const detail = `the worker has handlers for ${this.#handlers.size} types of tasks; the limit is ${maxTags}; use one for the type *`;
      throw new QuorateError(failure('invalid_argument', detail));
    }
    // A second registration would take the tasks of the first one away.
    if (this.#state === 'started') throw new QuorateError(failure('wrong_state', 'this worker has started already'));
    this.#state = 'started';
    const [first] = this.#registrations;
    await first.start(signal === undefined ? stopping : anySignal(signal, stopping)).catch((error: unknown) => {
      if (this.#state === 'started') this.#state = 'new';
      if (isTemporary(error)) first.tryNextCell();
      throw error;
    });
    if (this.#client.closed.aborted) this.#onClosed();
    if (this.#isLeaving()) throw new QuorateError(failure('aborted', 'the worker ended while it started'));
    this.#client.closed.addEventListener('abort', this.#onClosed);
    const others = this.#joinOtherCells(first);
    this.#messages.start();
    this.#claimWhereRegistered();
    await others;
  }

  /**
   * Stops claiming and lets running tasks finish until the deadline or the signal. Then stops and releases the rest,
   * and deregisters. Rejects only for wrong options: other errors go to `onError`.
   */
  async drain(options: { readonly deadlineMs?: number; readonly signal?: AbortSignal } = {}): Promise<void> {
    const { deadlineMs = 10_000, signal } = options;
    checkOptions('worker.drain', options, { deadlineMs: true, signal: true });
    checkLimits({ signal, timeoutMs: deadlineMs }, 'deadlineMs');
    const runner = this.#runner;
    const isIdle = (): boolean => !this.#claimer.isActive && runner.size === 0 && runner.busy === 0 && this.#messages.isIdle;
    const endMs = this.#client.surroundings.now() + deadlineMs;
    if (this.#state !== 'ended') this.#state = 'draining';
    // Drain in the log first: a task assigned while the claim is being withdrawn would be lost on the way.
    await Promise.all(this.#registrations.map((each) => each.drain()));
    this.#stopClaiming();
    runner.giveBack();
    await this.#until(isIdle, endMs - this.#client.surroundings.now(), signal);
    runner.releaseAll();
    await this.#until(isIdle, graceMs);
    runner.endGrace();
    await this.#until(() => runner.size === 0, releaseMs);
    this.#end();
    await Promise.all(this.#registrations.map((each) => each.deregister()));
    this.#client.closed.removeEventListener('abort', this.#onClosed);
  }

  #isLeaving(): boolean {
    return this.#state === 'draining' || this.#state === 'ended';
  }

  #claimWhereRegistered(): void {
    if (this.#handlers.size === 0) return;
    for (const registration of this.#registrations) if (registration.generation > 0) this.#claimer.add(registration);
  }

  /** Registers the agent in all other cells, unless it belongs to a group. Doesn't wait long for one that is down. */
  async #joinOtherCells({ cell: firstCell }: Registration): Promise<void> {
    const { home, surroundings } = this.#client;
    if (home === undefined || firstCell === undefined || this.#parts.agent.group !== undefined) return;
    // Every cell has each broadcast, and a judge has no ballot in another cell.
    const onCommands = (commands: readonly AgentCommand[]): void => {
      const own = commands.filter(({ type }) => type !== 'message' && type !== 'vote');
      if (own.length > 0) this.#parts.onCommands(own);
    };
    const [, ...cells] = cellsFrom(firstCell, home.of);
    const others = cells.map((cell) => new Registration({ ...this.#parts, onCommands }, cell));
    this.#registrations.push(...others);
    this.#claimer.takeTurnsAmong(home.of);
    for (const registration of others) void this.#keepStarting(registration);
    await this.#until(() => others.every(({ generation }) => generation > 0), surroundings.now() + otherCellMs);
  }

  async #keepStarting(registration: Registration): Promise<void> {
    for (let failures = 0; !this.#isLeaving(); failures++) {
      try {
        await registration.start(this.#stopping.signal);
        this.#claimWhereRegistered();
        return this.#changes.notify();
      } catch (error) {
        if (failures === 0 && !this.#isLeaving()) this.#parts.onError(error);
      }
      await pause(this.#client.surroundings, otherCellMs, this.#stopping.signal);
    }
  }

  #stopClaiming(): void {
    this.#stopping.abort();
    this.#claimer.withdraw();
    this.#changes.notify();
  }

  /** Without its client, the worker can neither keep its tasks nor report them. Others get them once it has stopped. */
  readonly #onClosed = (): void => {
    this.#end();
    const stopped = this.#untilHandlersEnd();
    for (const registration of this.#registrations) registration.reportDown(stopped);
  };

  async #untilHandlersEnd(): Promise<void> {
    const { surroundings } = this.#client;
    const endMs = surroundings.now() + graceMs;
    while (this.#runner.busy > 0 && surroundings.now() < endMs) await this.#changes.wait(endMs - surroundings.now());
  }

  #end(): void {
    if (this.#state === 'draining') this.#runner.warnOfUnconfirmed();
    this.#state = 'ended';
    this.#stopClaiming();
    for (const registration of this.#registrations) registration.end();
    this.#runner.end();
  }

  /** Waits for the condition, but not beyond `endMs`, the signal or the worker's end. */
  async #until(isMet: () => boolean, withinMs: number, signal?: AbortSignal): Promise<void> {
    if (withinMs <= 0 || isMet()) return;
    const late = new AbortController();
    const cancel = afterAwake(this.#client.surroundings, withinMs, () => late.abort());
    const end = signal ? anySignal(signal, late.signal) : late.signal;
    while (!isMet() && !end.aborted && this.#state !== 'ended') await this.#changes.wait(Infinity, end);
    cancel();
    late.abort();
  }
}
