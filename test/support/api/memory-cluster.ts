import { promiseHooks } from 'node:v8';
import { VirtualSocket } from '../../../sim/clients/virtual-socket.ts';
import { EventQueue } from '../../../sim/event-queue.ts';
import { ClientConnection, type StreamService } from '../../../src/api/stream/connection.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import type { Surroundings } from '../../../src/client/surroundings.ts';
import type { ClientOptions } from '../../../src/client/types.ts';
import { failure, type FailureCode, QuorateError } from '../../../src/core/errors.ts';
import { type AgentId, nodeId } from '../../../src/core/ids.ts';
import { silentLogger } from '../../../src/core/logger.ts';
import type { Timers } from '../../../src/core/time.ts';
import { type StreamLimits, streamLimitsOf } from '../../../src/intake/stream-limits.ts';
import { CellBook } from '../../../src/node/members/cell-book.ts';
import type { BeatCommand, Interruption, NodeStatus } from '../../../src/node/service.ts';
import { waitUntil } from '../../../src/node/waits.ts';
import { LockServer } from '../../../src/node/work/lock-server.ts';
import type { Agent } from '../../../src/registry/agent.ts';
import { claimed, type HandedTask, type ClaimRequest } from '../../../src/replica/work/claims.ts';
import { type Command, commandsIn, type SessionCommand } from '../../../src/state/commands.ts';
import type { CommandResult } from '../../../src/state/results.ts';
import { ClusterState } from '../../../src/state/state.ts';
import type { StateEvent } from '../../../src/tasks/events.ts';
import { handedLength, textsOf } from '../../../src/tasks/handed-texts.ts';
import { isHeld, type Task } from '../../../src/tasks/task.ts';

/** The client port of one node: the production stream, over a state that all nodes of the cluster share. */
export class MemoryNode {
  readonly url: string;
  /** Rejects every request with this code. */
  refusal: FailureCode | undefined;
  refusesBatches = false;
  /** Accepts requests and answers none, until this ends; it never carries out the writes. */
  isSilent = false;
  /** Reads nothing from its connections, not even a request for its status. */
  isFrozen = false;
  /** Accepts a write and crashes before it answers. */
  breaks = false;
  isDown = false;
  /** Knows no leader, and so no new events. */
  isCutOff = false;
  readonly sockets: VirtualSocket[] = [];
  readonly room: StreamLimits;
  /** Names of the commands that reached it. */
  readonly asked: string[] = [];
  /** The commands themselves, with batches as they came. */
  readonly written: Command[] = [];

  constructor(url: string, timers: Timers) {
    this.room = streamLimitsOf(timers, 16 * 2 ** 20);
    this.url = url;
  }

  /** Closes its connections, as a crash does. */
  crash(): void {
    this.isDown = true;
    for (const socket of this.sockets.splice(0)) socket.terminate();
  }
}

/**
 * A cluster in one object, for tests of the client library: the production client, worker and stream, and the
 * production state machine, in virtual time. It has no Raft: each command is applied when it arrives.
 */
export class MemoryCluster implements Surroundings {
  readonly nodes: readonly MemoryNode[];
  readonly state: ClusterState;
  readonly events: StateEvent[] = [];
  /** Agents whose connection broke. */
  readonly lost: string[] = [];
  /** Fences of answers that a node has given up on. */
  readonly takenBack: number[] = [];
  /** Progress that workers reported with the renewals of their leases. */
  readonly progress: number[] = [];
  /** Output that came under a valid fence. */
  readonly outputs: string[] = [];
  /** URL of the node that the others name as leader. */
  leader: string | undefined;
  /** URLs of the nodes that clients are told for each cell. All still share one state. */
  cells: readonly (readonly string[])[] = [];
  /** How long every message travels. */
  travelMs = 1;
  /** How many bytes of writes the log takes in a millisecond. */
  bytesPerMs = Infinity;
  #logFreeMs = 0;
  readonly #listeners = new Set<(events: readonly StateEvent[]) => void>();
  readonly #messages: BeatCommand[] = [];
  readonly #calls = new Set<() => void>();
  readonly #queue = new EventQueue();
  #ids = 0;
  #forgotten = 0;
  /** Number of messages from clients. */
  messages = 0;
  /** Number of events sent to watchers. */
  pushed = 0;

  constructor(nodes = 3, limits: ConstructorParameters<typeof ClusterState>[0] = {}, version?: number) {
    this.state = new ClusterState(limits, version);
    this.nodes = Array.from({ length: nodes }, (_, i) => new MemoryNode(`http://n${i + 1}:7401`, this));
  }

  client(options: Partial<ClientOptions> = {}): QuorateClient {
    return new QuorateClient({ endpoints: this.nodes.map(({ url }) => url), ...options }, this);
  }

  /** Lets a second pass, and counts the timers that are set in the time after it. */
  async timersIn(ms: number): Promise<number> {
    await this.run(1000);
    const after = this.after.bind(this);
    let timers = 0;
    this.after = (inMs, job) => (timers++, after(inMs, job));
    await this.run(ms);
    return timers;
  }

  /** Advances virtual time. */
  async run(ms: number): Promise<void> {
    const untilUs = this.#queue.nowUs + ms * 1000;
    this.#queue.after(ms * 1000, () => {});
    await settled();
    while (this.#queue.nowUs < untilUs && this.#queue.step(untilUs)) await settled();
  }

  /** Advances virtual time until the promise settles. Fails after 10 virtual minutes. */
  async outcome<T>(promise: Promise<T>): Promise<T> {
    const ends: true[] = [];
    const settle = (): void => void ends.push(true);
    promise.then(settle, settle);
    await settled();
    const untilUs = this.#queue.nowUs + 600e6;
    while (ends.length === 0) {
      if (!this.#queue.step(untilUs)) throw new Error('nothing happens any more, and the promise is not settled');
      await settled();
    }
    return await promise;
  }

  // The surroundings of the client.

  connect(url: string): VirtualSocket {
    const node = this.nodes.find((each) => url.replace(/\?.*/, '') === `${each.url.replace('http', 'ws')}/v1/stream`);
    const accept = (socket: VirtualSocket): void => {
      node?.sockets.push(socket);
      socket.on('message', () => this.messages++);
      if (node !== undefined) new ClientConnection(socket, this.#service(node), silentLogger, this, node.room);
    };
    return VirtualSocket.connect(
      (_from, job) => void this.after(this.travelMs, job),
      () => (node === undefined || node.isDown ? undefined : { enter: (job) => void (node.isFrozen || job()), accept }),
    );
  }

  /** Replaced by tests of HTTP. */
  readonly promiseHooks = promiseHooks;

  fetch: Surroundings['fetch'] = () => Promise.reject(new Error('there is no HTTP here'));

  now(): number {
    return this.#queue.nowUs / 1000;
  }

  after(ms: number, job: () => void): () => void {
    let isCancelled = false;
    this.#queue.after(ms * 1000, () => {
      if (!isCancelled) job();
    });
    return () => {
      isCancelled = true;
    };
  }

  defer(job: () => void): void {
    this.#queue.after(0, job);
  }

  id(): string {
    return `id-${++this.#ids}`;
  }

  random(): number {
    return 0.5;
  }

  // The nodes.

  apply(command: Command | SessionCommand): CommandResult {
    const entry = 'op' in command ? { session: 0, seq: 0, acked: 0, idempotencyKey: undefined, command } : command;
    const events: StateEvent[] = [];
    const result = this.state.apply(this.state.index + 1, Math.ceil(this.now()) + 1, entry, events);
    this.tell(events);
    return result;
  }

  tell(events: StateEvent[]): void {
    this.events.push(...events);
    this.pushed += this.#listeners.size * events.length;
    for (const listener of this.#listeners) listener(events);
  }

  /** Makes the nodes forget all earlier events. */
  forget(): void {
    this.events.splice(0);
    this.#forgotten = this.state.index;
  }

  /** Sends a message to all agents. */
  broadcast(message: string): void {
    this.#messages.push({ type: 'message', swarm: 's', message });
    for (const call of this.#calls) call();
  }

  /** Number of subscriptions to events, and of agents for whose messages the nodes listen. */
  get listeners(): number {
    return this.#listeners.size + this.#calls.size;
  }

  #service(node: MemoryNode): StreamService {
    /** Applied by a node before it answers: rejects the request, or stays silent. */
    const admit = async (what: string): Promise<void> => {
      node.asked.push(what);
      while (node.isSilent) await new Promise<void>((resolve) => this.after(100, resolve));
      if (node.refusal !== undefined) throw new QuorateError(failure(node.refusal, `${node.url} said so`));
    };
    const cell = { number: this.cells.findIndex((urls) => urls.includes(node.url)), of: this.cells.length };
    return {
      ...(cell.of > 0 && { cells: Object.assign(new CellBook(cell, () => []), { map: () => ({ ...cell, endpoints: this.cells }) }) }),
      get leader() {
        return node.isCutOff ? undefined : nodeId('n1');
      },
      status: () =>
        ({
          nodeId: node.url,
          name: node.url,
          appliedIndex: this.state.index,
          leader: node.isCutOff ? null : { nodeId: 'n1', http: this.leader ?? 'http://elsewhere:7401' },
        }) as unknown as NodeStatus,
      state: () => this.state,
      submitEncoded: (command, bytes, done) => {
        node.asked.push(...commandsIn(command.command).map(({ op }) => op));
        node.written.push(command.command);
        if (node.isSilent) return;
        if (node.breaks && command.session !== 0) {
          node.crash();
          return;
        }
        if (node.refusesBatches && command.command.op === 'Batch') return done({ ok: false, failure: failure('too_large', 'no batch') });
        const refusal = node.refusal;
        if (refusal !== undefined) return done({ ok: false, failure: failure(refusal, `${node.url} said so`) });
        const answer = (): void => done({ ok: true, value: this.apply(command) });
        if (this.bytesPerMs === Infinity) return answer();
        this.#logFreeMs = Math.max(this.#logFreeMs, this.now()) + bytes.length / this.bytesPerMs;
        this.after(this.#logFreeMs - this.now(), answer);
      },
      touch: () => Promise.reject(new Error('no key expires here')),
      locks: new LockServer(
        {
          state: this.state,
          requests: {
            read: (_consistency, _timeoutMs, done) =>
              done({ ok: true, value: { index: 0, term: 1, ageMs: 0, consistency: 'linearizable' } }),
            // No ticket expires here by itself.
            ask: (_question, _timeoutMs, answer) =>
              void admit('renew').then(
                () => answer({ ok: true, value: { kind: 'ticket', fence: undefined } as never }),
                (error: QuorateError) => answer({ ok: false, failure: error.failure }),
              ),
          },
        },
        {
          until: (_subject, holds, waitMs, signal) => {
            const watch = (end: () => void) => {
              const look = (): void => void (holds() && end());
              this.#listeners.add(look);
              return () => void this.#listeners.delete(look);
            };
            return waitUntil(this, watch, holds() ? 0 : waitMs, signal);
          },
        },
      ),
      readPoint: async () => {
        await admit('read');
        return { index: this.state.index, term: 1, ageMs: 0, consistency: 'linearizable' };
      },
      atReadPoint: (_consistency, answer) =>
        void admit('read').then(
          () => answer({ ok: true, value: { index: this.state.index, term: 1, ageMs: 0, consistency: 'linearizable' } }),
          (error: QuorateError) => answer({ ok: false, failure: error.failure }),
        ),
      heartbeat: async (agent, generation, _report, { hasRoom = () => true } = {}) => {
        await admit('beat');
        this.#registered(agent, generation);
        const cancelled = [...this.state.tasks.assignedTo(agent)].filter(({ state }) => state === 'cancelling');
        return {
          ttlMs: 10_000,
          commands: [
            ...cancelled.map(({ id }) => ({ type: 'cancel', taskId: id }) as const),
            ...this.#messages.splice(0, hasRoom() ? 1 : 0),
          ],
        };
      },
      taskHeartbeat: async (id, fence, { progress, output }) => {
        await admit('tbeat');
        if (progress !== undefined) this.progress.push(progress);
        const held = (): Task => {
          const task = this.state.tasks.get(id);
          if (task?.fence !== fence || !isHeld(task.state)) throw new QuorateError(failure('stale_fence', 'another holds it'));
          return task;
        };
        if (held().state === 'assigned') {
          this.apply({ op: 'StartTask', task: id, fence });
          // The answer waits for the log, and the task may end meanwhile.
          await new Promise<void>((resolve) => this.after(5, resolve));
        }
        const task = held();
        if (output !== undefined) this.outputs.push(output.text);
        return { leaseMs: task.leaseMs, cancelRequested: task.state === 'cancelling' };
      },
      claim: async (request, options) => {
        await admit('claim');
        return await this.#claim(node, request, options?.signal);
      },
      eventsAfter: (index) => {
        const events = this.events.filter((event) => event.index > index);
        this.pushed += events.length;
        return index >= this.#forgotten ? events : [{ kind: 'gap', index: this.#forgotten }, ...events];
      },
      subscribe: (listener) => {
        const hear = (events: readonly StateEvent[]): void => {
          if (!node.isCutOff) listener(events);
        };
        this.#listeners.add(hear);
        return () => this.#listeners.delete(hear);
      },
      logTs: () => this.state.ts,
      progressOf: () => undefined,
      history: { lookup: () => Promise.reject(new Error('there is no history here')) },
      waitForSteps: (task, count, waitMs, signal) => {
        const hasNews = (): boolean => (this.state.tasks.get(task)?.extras?.logbook?.steps.length ?? Infinity) > count;
        const watch = (end: () => void): (() => void) => {
          const hear = (): void => (hasNews() ? end() : undefined);
          this.#listeners.add(hear);
          return () => this.#listeners.delete(hear);
        };
        return waitUntil(this, watch, hasNews() ? 0 : waitMs, signal);
      },
      watchTask: (task, look) => {
        const hear = (events: readonly StateEvent[]): void => {
          if (node.refusal === undefined && events.some((event) => event.kind === 'task' && event.task === task)) look(false);
        };
        this.#listeners.add(hear);
        return () => this.#listeners.delete(hear);
      },
      takeBack: (_, fences = []) => void this.takenBack.push(...fences),
      onConnectionLost: (agent) => void this.lost.push(agent),
      onMessage: (_agent, listener) => {
        this.#calls.add(listener);
        return () => this.#calls.delete(listener);
      },
    };
  }

  #registered(agent: AgentId, generation: number): Agent {
    const registered = this.state.registry.get(agent);
    if (registered === undefined) throw new QuorateError(failure('unknown_agent', `no agent ${agent}`));
    if (registered.generation !== generation || registered.state === 'down')
      throw new QuorateError(
        failure('stale_generation', 'it has registered again', { state: registered.state, generation: registered.generation }),
      );
    return registered;
  }

  async #claim(
    node: MemoryNode,
    { agent, generation, max, waitMs, types, maxText = Infinity }: ClaimRequest,
    signal: Interruption | undefined,
  ): Promise<readonly HandedTask[]> {
    const endMs = this.now() + waitMs;
    while (this.now() <= endMs) {
      if (signal?.aborted === true) throw new QuorateError(failure(node.refusal ?? 'aborted', 'the request was aborted'));
      const registered = this.#registered(agent, generation);
      const { items } = this.state.tasks.list({ state: 'pending', type: undefined, agent: undefined }, 0, Infinity);
      const pending: Task[] = [];
      let text = 0;
      for (const task of items) {
        if (text >= maxText || pending.length === max) break;
        if (types?.includes(task.type) === false) continue;
        pending.push(task);
        text += handedLength(textsOf(task, this.state));
      }
      if (pending.length > 0 && registered.state === 'up') {
        const ids = pending.map(({ id }) => id);
        this.apply({ op: 'AssignTasks', assignments: ids.map((task) => ({ task, agent, generation })), nodes: ids.map(() => 'n1') });
        return ids.flatMap((id) => {
          const task = this.state.tasks.get(id);
          if (task?.state !== 'assigned') return [];
          return { ...claimed(task, 0, this.state), deadlineMs: 1234 };
        });
      }
      await new Promise<void>((resolve) => this.after(10, resolve));
    }
    return [];
  }
}

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
