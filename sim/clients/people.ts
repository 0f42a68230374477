import { failedWith } from '../../src/client/answers.ts';
import { QuorateClient } from '../../src/client/client.ts';
import { Worker } from '../../src/client/worker/worker.ts';
import { registeredAnswer } from '../../src/contract/answers/agents.ts';
import { claimAnswer } from '../../src/contract/answers/claims.ts';
import { defined } from '../../src/core/assert.ts';
import { isDefinite, QuorateError } from '../../src/core/errors.ts';
import { type AgentId, agentId, taskId, type TaskId } from '../../src/core/ids.ts';
import { parseJson } from '../../src/core/parse-json.ts';
import type { Random } from '../../src/core/random.ts';
import type { Timers } from '../../src/core/time.ts';
import type { NodeService } from '../../src/node/service.ts';
import type { Replica } from '../../src/replica/replica.ts';
import { isTerminal } from '../../src/tasks/task.ts';
import type { EventQueue } from '../event-queue.ts';
import type { Observer } from '../invariants/observer.ts';
import type { StepsHold } from '../invariants/steps/all.ts';
import type { Plan } from '../plan/plan.ts';
import { evaluated, hold, Violation } from '../violation.ts';
import { AwaitedResults } from './awaited-results.ts';
import { ClientNetwork } from './client-network.ts';
import { Followers } from './followers.ts';
import type { HttpApi } from './http-api.ts';
import { type UserPorts, KeyAndEventUsers } from './key-and-event-users.ts';
import { LockUsers } from './lock-users.ts';
import { OutputUsers } from './output-users.ts';
import { PatientWorkers } from './patient-workers.ts';
import { SeatWorkers } from './seat-workers.ts';
import { StepWorkers } from './step-workers.ts';
import { type Computer, surroundingsOf, workersRate } from './surroundings.ts';
import { Uplink } from './uplink.ts';
import type { Watcher } from './watcher.ts';

/** The interface of one life of a node for its clients. */
export interface NodeApi {
  readonly service: NodeService;
  readonly http: HttpApi;
  /** Timers of the node's process: they never fire after its end. */
  readonly timers: Timers;
}

export interface PeopleParts {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly nodes: number;
  /** Returns undefined while the node is down. */
  apiOf(node: number): NodeApi | undefined;
  readonly observer: Observer;
  readonly steps: StepsHold;
  /** True in a world without faults: every call must succeed, and every task must start soon. */
  readonly isCalm: boolean;
  /** Reports a fault that begins now. Undefined if the plan has no steps, so that the checks of a calm world apply. */
  readonly noteFault: ((forMs: number) => void) | undefined;
}

/** Maximum number of open tasks for each worker. With more, nothing new is submitted. */
const maxOpen = 15;
/** Timeout of a client's call, and the delay allowed beyond it. */
const timeoutMs = 5000;
const graceMs = 1000;
/** How long a client waits for the end of a task. */
const waitMs = 4000;
/** Time within which a watcher must get an event in a world without faults. */
const toldWithinMs = 1000;
/** A worker's time to live. */
const ttlMs = 3000;
/** The time for which a worker's network is down in an outage. */
const outageMs = 6000;
const nightMs = 8 * 3_600_000;

interface TrackedTask {
  readonly id: TaskId;
  readonly maxAttempts: number;
  /** Number of attempts for which the handler was called. */
  begun: number;
  isAccepted: boolean;
  /** Of the handler that began it last. */
  signal: AbortSignal | undefined;
  /** Time at which the task was first seen to have ended. */
  endedMs: number | undefined;
}

/**
 * Simulated users of the unmodified client library. Some submit tasks and wait for them. Others run workers that take
 * time, fail, leave and come back. They use the production stream protocol over virtual sockets. The fourth
 * worker uses plain HTTP instead.
 *
 * Two handlers never run for one task at the same time. Every call must be answered in time. In a world without faults
 * no call is rejected, each task starts soon, and no task is dead before its handler was called.
 */
export class People {
  readonly #parts: PeopleParts;
  readonly #trackedTasks = new Map<string, TrackedTask>();
  readonly #network: ClientNetwork;
  readonly #keyAndEventUsers: KeyAndEventUsers;
  readonly #seatWorkers: SeatWorkers;
  readonly #results = new AwaitedResults(
    (violation) => this.#fail(violation),
    (id) => this.#isUnfinished(id),
  );
  /** In a calm world, a client for each node, so that followers are asked too. */
  #awaiters: readonly QuorateClient[] = [];
  #outputUsers: OutputUsers | undefined;
  #stepWorkers: StepWorkers | undefined;
  #lockUsers: LockUsers | undefined;
  #workers = 0;
  /** Of the workers' clocks. */
  #rate = 1;
  /** How long a worker's machine sleeps during each long task. */
  #sleepMs = 0;
  #areQuick = false;
  #isOpen = true;
  /** False once the faults are over: an outage would end the calm after them. */
  #hasOutages = true;
  #isStopped = false;
  #ids = 0;
  #nextSubmissionMs = 0;

  constructor(parts: PeopleParts) {
    this.#parts = parts;
    this.#network = new ClientNetwork({ ...parts, apiOf: (node) => (this.#isStopped ? undefined : parts.apiOf(node)) });
    const ports: UserPorts = {
      client: () => this.#client(),
      call: (what, call) => this.#call(what, call),
      pause: (ms) => this.#pause(ms),
      watched: (event) => this.#after(0, () => parts.observer.watched(event)),
      fail: (violation) => this.#fail(violation),
      progress: () => ({ elections: parts.observer.elections, index: parts.observer.agreed.lastIndex }),
    };
    this.#keyAndEventUsers = new KeyAndEventUsers(ports);
    this.#seatWorkers = new SeatWorkers({
      ...ports,
      client: () => this.#client(this.#allNodes(), { rate: this.#rate }),
      onError: (what, error) => this.#onError(what, error),
      below: (bound) => this.#below(bound),
      observer: parts.observer,
    });
  }

  get watchers(): readonly Watcher[] {
    return [...this.#keyAndEventUsers.watchers, this.#results];
  }

  start(plan: Plan): void {
    this.#workers = plan.clients.people;
    this.#rate = workersRate(plan);
    this.#sleepMs = plan.clients.areSleepy ? nightMs : 0;
    this.#areQuick = plan.clients.areQuick === true;
    if (plan.clients.areChatty)
      this.#outputUsers = new OutputUsers({
        client: () => this.#client(this.#allNodes().toReversed()),
        pause: (ms) => this.#pause(ms),
        fail: (violation) => this.#fail(violation),
        below: (bound) => this.#below(bound),
        isCalm: this.#parts.isCalm,
      });
    const submitter = this.#client();
    if (this.#parts.isCalm) this.#awaiters = this.#allNodes().map((node) => this.#client([node]));
    for (let number = 0; number < this.#workers; number++)
      this.#after(this.#below(500), () => void (number === 3 ? this.#workPlainly() : this.#work(number)));
    this.#after(this.#below(1000), () => this.#submit(submitter));
    this.#keyAndEventUsers.start(this.#parts.isCalm);
    this.#seatWorkers.start(this.#parts.isCalm);
    if (plan.clients.areStepping) (this.#stepWorkers = this.#makeStepWorkers(plan.clients.areChatty === true)).start(this.#client());
    if (plan.clients.areLocking) (this.#lockUsers = this.#makeLockUsers(plan)).start();
    if (plan.clients.arePatient) this.#startPatientWorkers();
    if (this.#parts.isCalm) this.#look();
  }

  #startPatientWorkers(): void {
    const { queue, observer, noteFault } = this.#parts;
    // A world without faults has no outages.
    if (noteFault === undefined) return;
    new PatientWorkers({
      queue,
      clientOf: (uplink) => this.#client(this.#allNodes(), { onConnect: (socket) => uplink?.add(socket) }),
      onOutage: (agent, forMs) => {
        noteFault(forMs);
        observer.cutOff(agent, true);
      },
      elections: () => observer.elections,
      call: (what, call) => this.#call(what, call),
      pause: (ms, signal) => this.#pause(ms, signal),
      fail: (violation) => this.#fail(violation),
      onError: (what, error) => this.#onError(what, error),
      below: (bound) => this.#below(bound),
    }).start();
  }

  #makeLockUsers(plan: Plan): LockUsers {
    const ports = {
      queue: this.#parts.queue,
      clientOf: (computer: Computer) => this.#client(this.#allNodes(), computer),
      pause: (ms: number) => this.#pause(ms),
      fail: (violation: Violation) => this.#fail(violation),
      below: (bound: number) => this.#below(bound),
      isCalm: this.#parts.isCalm,
      anyNode: () => this.#parts.apiOf(this.#below(this.#parts.nodes))?.service,
    };
    return new LockUsers(ports, plan);
  }

  #makeStepWorkers(isChatty: boolean): StepWorkers {
    const { queue, steps, observer } = this.#parts;
    return new StepWorkers({
      queue,
      steps,
      followers: isChatty ? new Followers(this.#parts.isCalm) : undefined,
      readers: this.#allNodes().map((node) => this.#client([node])),
      clientOf: (agent, uplink) => {
        const client = this.#client(this.#allNodes(), { rate: this.#rate, onConnect: (socket) => uplink.add(socket) });
        onWithdrawal(client, () => observer.cutOff(agent));
        return client;
      },
      call: (what, call) => this.#call(what, call),
      pause: (ms) => this.#pause(ms),
      disturb: (agent, uplink) => this.#disturb(agent, uplink),
      onLeaving: (agent) => observer.cutOff(agent),
      onError: (what, error) => this.#onError(what, error),
      below: (bound) => this.#below(bound),
      isOpen: () => this.#isOpen,
    });
  }

  /** Stops submitting tasks; the workers go on. */
  drain(): void {
    this.#isOpen = this.#hasOutages = false;
    this.#lockUsers?.drain();
  }

  resume(): void {
    this.#isOpen = true;
  }

  /** Kills their processes: connections break, and no timer fires any more. */
  stop(): void {
    this.#isStopped = true;
    this.#network.breakAll();
  }

  /** Called when a node's process has ended. */
  onCrash(node: number): void {
    this.#network.onCrash(node);
  }

  /** How much happened. */
  get counts(): { readonly submitted: number; readonly begun: number } {
    const trackedTasks = [...this.#trackedTasks.values()];
    return {
      submitted: trackedTasks.filter(({ isAccepted }) => isAccepted).length,
      begun: trackedTasks.reduce((sum, { begun }) => sum + begun, 0),
    };
  }

  /** Number of tasks and tickets that have not ended. */
  open({ state }: Replica): number {
    return (
      this.#openTasks(state).length + (this.#stepWorkers?.open.length ?? 0) + (this.#lockUsers === undefined ? 0 : state.locks.tickets.size)
    );
  }

  #openTasks(state: Replica['state']): readonly TrackedTask[] {
    return [...this.#trackedTasks.values()].filter((tracked) => {
      const task = state.tasks.get(tracked.id);
      // An hour after its end, the cluster deletes a task.
      if (task === undefined) return tracked.isAccepted && tracked.endedMs === undefined;
      if (isTerminal(task.state)) tracked.endedMs ??= this.#nowMs;
      // Workers return the payload, which is the id. The plain agent has results of its own.
      if (task.result?.startsWith('"errand-') === true)
        hold(task.result === task.payload, 'results-are-their-own', () => `${task.id} has the result ${task.result}`);
      return !isTerminal(task.state);
    });
  }

  #submit(client: QuorateClient): void {
    const pauseMs = 100 + this.#below(600);
    this.#nextSubmissionMs = this.#nowMs + pauseMs;
    this.#after(pauseMs, () => this.#submit(client));
    if (!this.#isOpen) return;
    const state = this.#anyState();
    if (state !== undefined && this.#openTasks(state).length > maxOpen * this.#workers) return;
    const alike = this.#areQuick ? { maxAttempts: 1 + this.#below(5), leaseMs: 2000 + this.#below(2000) } : undefined;
    const trackedTasks = Array.from({ length: this.#below(this.#areQuick ? 4 : 10) === 0 ? 40 : 1 }, (): TrackedTask => {
      const id = taskId(`errand-${this.#trackedTasks.size}`);
      const tracked = {
        id,
        maxAttempts: alike?.maxAttempts ?? 1 + this.#below(5),
        begun: 0,
        isAccepted: false,
        signal: undefined,
        endedMs: undefined,
      };
      this.#trackedTasks.set(id, tracked);
      return tracked;
    });
    for (const tracked of trackedTasks) {
      const { id, maxAttempts } = tracked;
      // With a long lease, a task that no worker has would not come back in time.
      const leaseMs = alike?.leaseMs ?? (this.#below(3) === 0 ? 3_600_000 : 2000 + this.#below(6000));
      const task = {
        id,
        type: 'errand',
        payload: id,
        requires: ['people'],
        maxAttempts,
        leaseMs,
        backoff: { baseMs: 100, factor: 2, maxMs: 1000 },
      };
      void this.#submitAndWait(tracked, client, () => client.tasks.submit(task, { timeoutMs }));
    }
  }

  async #submitAndWait(tracked: TrackedTask, client: QuorateClient, submit: () => Promise<{ readonly index: number }>): Promise<void> {
    const answer = submit();
    tracked.isAccepted = (await this.#call(`submit ${tracked.id}`, () => answer)) !== undefined;
    if (!tracked.isAccepted) void answer.catch((error: unknown) => this.#checkRefusal(tracked, error));
    if (!tracked.isAccepted || this.#below(4) > 0) return;
    const { index } = await answer;
    void this.#results.await(this.#awaiters[index % this.#parts.nodes] ?? client, tracked.id, index);
    // The wait is longer than the timeout, which must not count it.
    const wait = client.tasks.get(tracked.id, { waitMs, timeoutMs: 2000 });
    const sinceMs = this.#nowMs;
    const found = await this.#call(`wait for ${tracked.id}`, () => wait);
    const isInTime =
      found === undefined ||
      (isTerminal(found.state) ? this.#nowMs - (tracked.endedMs ?? Infinity) < toldWithinMs : this.#nowMs - sinceMs >= waitMs - 1);
    if (this.#parts.isCalm)
      this.#after(0, () =>
        hold(isInTime, 'waits-end-in-time', () => `the wait for ${tracked.id} ended as ${found?.state} after ${this.#nowMs - sinceMs} ms`),
      );
    const why = await wait.catch((error: unknown) => error);
    evaluated('errors-are-told');
    if (why instanceof QuorateError && why.code === 'aborted')
      this.#fail(new Violation('errors-are-told', `the wait for ${tracked.id} ended as aborted, although its caller didn't abort it`));
  }

  /** A task that was refused for certain must not appear, also not once a cluster has had time to commit it. */
  #checkRefusal({ id }: TrackedTask, error: unknown): void {
    if (!(error instanceof QuorateError) || !isDefinite(error.failure)) return;
    for (const afterMs of [0, 10_000])
      this.#after(afterMs, () => {
        const isThere = this.#anyState()?.tasks.get(id) !== undefined;
        hold(!isThere, 'given-up-is-not-done', () => `${id} exists, although its submission failed for certain: ${error.message}`);
      });
  }

  async #work(number: number): Promise<void> {
    const slots = 1 + this.#below(4);
    // Some users know only the node beside them. After faults it may reject them for ten seconds, while others still
    // count its links as flapping.
    const isLocal = this.#parts.isCalm && number % 3 === 2;
    const uplink = new Uplink(this.#parts.queue);
    const nodes = isLocal ? [number % this.#parts.nodes] : this.#allNodes();
    let sleptMs = 0;
    const client = this.#client(nodes, { rate: this.#rate, sleptMs: () => sleptMs, onConnect: (socket) => uplink.add(socket) });
    const id = agentId(`person-${number}`);
    const agent = { id, capabilities: ['people'], concurrency: slots, ttlMs };
    const worker = new Worker({ client, agent, onError: (error) => this.#onError(`worker ${id}`, error) });
    let free = slots;
    let isThere = true;
    // A drain must not lose a task in this way.
    onWithdrawal(client, () => {
      if (isThere) this.#parts.observer.cutOff(id);
    });
    const { heartbeat } = client.tasks;
    client.tasks.heartbeat = async (...renewal) => {
      const answer = await heartbeat(...renewal);
      this.#disturb(id, uplink);
      // The last answer before an outage is slow.
      if (uplink.downMs > 0) await this.#pause(this.#below(ttlMs / 3));
      return answer;
    };
    const take = (more: number): void => {
      free -= more;
      this.#parts.observer.asking(id, isThere && free > 0 && !pause.isOn);
    };
    const pause = new ClaimPause(client, this.#parts.queue, () => take(0));
    worker.onTask('errand', async (task, context) => {
      const { signal } = context;
      const tracked = this.#begin(id, task.id, signal);
      if (this.#areQuick && this.#below(12) > 0) {
        tracked.signal = undefined;
        return task.payload;
      }
      take(1);
      const writeRest = this.#outputUsers && (await this.#outputUsers.begin(task.id, context));
      this.#disturb(id, uplink);
      const isLong = this.#below(this.#areQuick ? 5 : 15) === 0;
      if (isLong && this.#below(2) === 0) void this.#cancel(tracked, signal);
      if (isLong && this.#sleepMs > 0) this.#sleep(tracked, signal, () => (sleptMs += isThere ? this.#sleepMs : 0));
      await this.#pause(isLong ? 5000 : 10 + this.#below(800), signal);
      if (uplink.downMs > 0 && !signal.aborted) await this.#pause(uplink.downMs, signal);
      writeRest?.();
      take(-1);
      if (tracked.signal === signal) tracked.signal = undefined;
      if (this.#below(10) === 0) throw new Error('the handler failed');
      return task.payload;
    });
    while (!(await this.#call(`start ${id}`, () => worker.start().then(() => true)))) await this.#pause(500);
    take(0);
    await this.#pause(5000 + this.#below(10_000));
    // At the worst moment: the next task may be on its way to this worker.
    await this.#pause(Math.max(0, this.#nextSubmissionMs - this.#nowMs) + this.#below(4000) / 1000);
    if (!this.#isOpen) return;
    isThere = false;
    take(0);
    await worker.drain({ deadlineMs: 1000 + this.#below(4000) });
    client.close();
    this.#after(this.#below(2000), () => void this.#work(number));
  }

  /** The nodes sleep too, so they still hold the task afterwards. */
  #sleep(tracked: TrackedTask, signal: AbortSignal, moveClock: () => void): void {
    this.#after(this.#below(2000), moveClock);
    if (!this.#parts.isCalm) return;
    const isLost = (): boolean => signal.aborted && String(signal.reason).includes('the lease is lost');
    this.#after(5000, () =>
      hold(!isLost(), 'sleep-loses-no-lease', () => `the handler of ${tracked.id} was stopped after its machine slept`),
    );
  }

  /** Cancels a task whose handler has seconds left. Without faults it gets its signal by the next heartbeat. */
  async #cancel(tracked: TrackedTask, signal: AbortSignal): Promise<void> {
    await this.#pause(this.#below(1000));
    const client = this.#client();
    // A drain may have ended the attempt, and the next one the task.
    const cancelled = await client.tasks.cancel(tracked.id).catch(() => undefined);
    client.close();
    if (cancelled === undefined || !this.#parts.isCalm) return;
    this.#after(ttlMs / 3 + graceMs, () =>
      hold(signal.aborted, 'cancels-reach-handlers', () => `the handler of the cancelled ${tracked.id} goes on`),
    );
  }

  /**
   * Breaks the connection at times, just as a handler begins or a lease is renewed. After a short break the cluster
   * must not take the task for lost. A handler works until an outage is over, but must stop before another begins.
   */
  #disturb(agent: AgentId, uplink: Uplink): void {
    if (this.#parts.isCalm || this.#below(30) > 0) return;
    const { noteFault } = this.#parts;
    const isOutage = noteFault !== undefined && this.#hasOutages && this.#below(3) === 0;
    if (isOutage) noteFault(outageMs);
    this.#parts.observer.cutOff(agent, true);
    uplink.breakFor(isOutage ? outageMs : 0);
  }

  #workPlainly(): Promise<never> {
    const node = this.#below(this.#parts.nodes);
    let asked: NodeApi | undefined;
    return runPlainAgent({
      send: async (method, path, body) => {
        asked = this.#parts.apiOf(node);
        const late = new AbortController();
        this.#after(timeoutMs, () => late.abort());
        const init = { method, headers: {}, body: JSON.stringify(body), signal: late.signal };
        const answer = await this.#network.fetch(new URL(path, urlOf(node)), init).catch(() => undefined);
        return answer?.ok === true ? parseJson(await answer.text()) : undefined;
      },
      work: async (task, fence, maxMs) => {
        const held = asked === this.#parts.apiOf(node) ? asked?.service.state().tasks.get(taskId(task)) : undefined;
        if (held?.fence === fence && held.via !== undefined)
          this.#fail(new Violation('one-agent-at-a-time', `a plain agent has ${task}, which the loss of its node would give to another`));
        const working = new AbortController();
        this.#begin('a plain agent', task, working.signal);
        await this.#pause(Math.min(maxMs, 10 + this.#below(1000)));
        working.abort();
      },
      pause: (ms) => this.#pause(ms),
      now: () => this.#nowMs,
    });
  }

  /** An agent works on the task until the signal aborts. */
  #begin(agent: string, task: string, signal: AbortSignal): TrackedTask {
    const tracked = defined(this.#trackedTasks.get(task), 'all tasks come from here');
    evaluated('one-agent-at-a-time');
    if (tracked.signal?.aborted === false)
      this.#fail(new Violation('one-agent-at-a-time', `${agent} began ${task} while another handler ran`));
    tracked.signal = signal;
    tracked.begun++;
    return tracked;
  }

  /**
   * Checks in a world without faults that every attempt reached a handler, and that watchers learn of the end of each
   * task.
   */
  #look(): void {
    this.#after(250, () => this.#look());
    const state = this.#anyState();
    const nowMs = this.#nowMs;
    for (const tracked of this.#trackedTasks.values()) {
      const { id, begun } = tracked;
      const task = state?.tasks.get(id);
      if (task === undefined) continue;
      if (task.attempt > begun + 1 || (task.state === 'dead' && task.attempt > begun))
        throw new Violation(
          'attempts-are-tried',
          `${id} is ${task.state} after ${task.attempt} attempts, of which only ${begun} reached a handler`,
        );
      if (isTerminal(task.state)) tracked.endedMs ??= nowMs;
      if (nowMs - (tracked.endedMs ?? nowMs) > toldWithinMs && !this.#keyAndEventUsers.ended.has(id))
        throw new Violation('watchers-hear-their-own', `no watcher was told that ${id} is ${task.state}`);
    }
  }

  /** False also while no running node has applied the whole log. */
  #isUnfinished(id: TaskId): boolean {
    const states = this.#allNodes().map((node) => this.#parts.apiOf(node)?.service.state());
    const task = states.find((state) => state?.index === this.#parts.observer.agreed.lastIndex)?.tasks.get(id);
    return task !== undefined && !isTerminal(task.state);
  }

  /** The state of the first running node. */
  #anyState(): Replica['state'] | undefined {
    for (let node = 0; node < this.#parts.nodes; node++) {
      const state = this.#parts.apiOf(node)?.service.state();
      if (state !== undefined) return state;
    }
    return undefined;
  }

  /** Makes a call that must be answered in time. Returns undefined if it failed. */
  async #call<T>(what: string, call: () => Promise<T>): Promise<T | undefined> {
    let isOpen = true;
    evaluated(this.#parts.isCalm ? 'no-refusal-without-a-fault' : 'errors-are-told');
    // A client tries for its timeout, and then fails the call.
    this.#after(2 * timeoutMs + graceMs, () => {
      hold(!isOpen, 'answered-in-time', () => `${what} has no answer after ${2 * timeoutMs + graceMs} ms`);
    });
    try {
      return await call();
    } catch (error) {
      this.#onError(what, error);
      return undefined;
    } finally {
      isOpen = false;
    }
  }

  #onError(what: string, error: unknown): void {
    // Clients renew their sessions without telling anybody.
    const isExpected = error instanceof QuorateError && error.code !== 'session_expired' && !this.#parts.isCalm;
    if (isExpected) return;
    const why = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.#fail(new Violation(this.#parts.isCalm ? 'no-refusal-without-a-fault' : 'errors-are-told', `${what}: ${why}`));
  }

  #fail(violation: Violation): void {
    if (!this.#isStopped) this.#parts.queue.fail(violation);
  }

  get #nowMs(): number {
    return this.#parts.queue.nowUs / 1000;
  }

  #allNodes(): readonly number[] {
    return [...Array(this.#parts.nodes).keys()];
  }

  #client(nodes = this.#allNodes(), computer: Computer = {}): QuorateClient {
    // Some users write a trailing slash.
    const endpoints = nodes.map((node) => `${urlOf(node)}${node % 2 === 0 ? '/' : ''}`);
    const id = (): string => `id-${++this.#ids}`;
    const isOff = (): boolean => this.#isStopped || computer.isOff?.() === true;
    return new QuorateClient({ endpoints, timeoutMs }, surroundingsOf(this.#parts, this.#network, id, { ...computer, isOff }));
  }

  #pause(ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      this.#after(ms, resolve);
      signal?.addEventListener('abort', () => resolve());
    });
  }

  #after(ms: number, job: () => void): void {
    this.#parts.queue.after(Math.ceil(ms * 1000), () => (this.#isStopped ? undefined : job()));
  }

  #below(bound: number): number {
    return this.#parts.random.below(bound);
  }
}

/** Calls `listener` when a worker whose handlers fall behind withdraws its claim. A task on its way then returns. */
export function onWithdrawal({ agents }: QuorateClient, listener: () => void): void {
  const { claim } = agents;
  agents.claim = (name, generation, wanted, options) => {
    const answer = claim(name, generation, wanted, options);
    answer.catch(() => {
      if (options?.signal?.aborted === true) listener();
    });
    return answer;
  };
}

/** The URL of a node's client port, by the node's number from 0. */
export const urlOf = (node: number, cell = 0): string => `http://n${node + 1}:${7401 + cell}`;

/** The longest pause that `src/client/worker/claimer.ts` draws. */
const longestPauseUs = 3_000_000;

/** Tells when a worker asks for no work, because it pauses after a claim that no node has served. */
class ClaimPause {
  readonly #onChange: () => void;
  /** The error that the present pause began with. */
  #refusal: unknown;

  constructor({ agents }: QuorateClient, queue: EventQueue, onChange: () => void) {
    this.#onChange = onChange;
    const { claim } = agents;
    agents.claim = (...wanted) => {
      if (this.isOn) this.#set(undefined);
      const answer = claim(...wanted);
      answer.catch((error: unknown) => {
        if (!failedWith(error, 'unavailable')) return;
        this.#set(error);
        queue.after(longestPauseUs, () => (this.#refusal === error ? this.#set(undefined) : undefined));
      });
      return answer;
    };
  }

  get isOn(): boolean {
    return this.#refusal !== undefined;
  }

  #set(refusal: unknown): void {
    this.#refusal = refusal;
    this.#onChange();
  }
}

interface PlainAgentPorts {
  /** Sends a request to the agent's node. Returns undefined unless it has succeeded in time. */
  readonly send: (method: 'PUT' | 'POST', path: string, body: object) => Promise<unknown>;
  /** Works on a task for `maxMs` at most. */
  readonly work: (task: string, fence: number, maxMs: number) => Promise<void>;
  readonly pause: (ms: number) => Promise<void>;
  readonly now: () => number;
}

/** How long after sending a heartbeat the agent may work: less than its time to live and than every lease. */
const safeMs = 1500;

/**
 * An agent without the client library, as a script with curl would be. It begins a task as soon as it has the answer to
 * its claim. After any failure it starts over under a new name, and the cluster takes its task back.
 */
async function runPlainAgent(ports: PlainAgentPorts): Promise<never> {
  for (let life = 0; ; life++) {
    const agent = `/v1/agents/plain-${life}`;
    const answer = await ports.send('PUT', agent, { capabilities: ['people'], ttlMs: 3000 });
    if (answer !== undefined) while (await workOnce(ports, agent, registeredAnswer.parse(answer).generation));
    await ports.pause(500);
  }
}

/** False after a failure. */
async function workOnce({ send, work, now }: PlainAgentPorts, agent: string, generation: number): Promise<boolean> {
  const untilMs = now() + safeMs;
  if ((await send('POST', `${agent}/heartbeat`, { generation })) === undefined) return false;
  const answer = await send('POST', `${agent}/claims`, { generation, waitMs: 500 });
  if (answer === undefined) return false;
  const [task] = claimAnswer.parse(answer).items;
  if (task === undefined) return true;
  if (now() >= untilMs) return false;
  await work(task.taskId, task.fence, untilMs - now());
  return (await send('POST', `/v1/tasks/${task.taskId}/complete`, { fence: task.fence, result: 'done' })) !== undefined;
}
