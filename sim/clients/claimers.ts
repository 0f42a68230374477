import { type AgentId, agentId, type TaskId, taskId } from '../../src/core/ids.ts';
import type { Replica } from '../../src/replica/replica.ts';
import type { ClaimRequest, HandedTask } from '../../src/replica/work/claims.ts';
import { ttlMs } from '../../src/state/bounds.ts';
import { fenceOf } from '../../src/tasks/task.ts';
import { type ClientPorts, Connection } from './clients.ts';
import { ClientContext } from './work/client-context.ts';

/** Two of these lists reach the limit of types. */
const manyTypes = (prefix: string): readonly string[] => Array.from({ length: 32 }, (_, at) => `${prefix}-${at}`);
const wantedTypes = [['x'], ['y'], ['x', 'y', 'x'], manyTypes('a'), manyTypes('b')];

/** Starts the claimers. Returns what stops them. */
export function startClaimers(ports: ClientPorts, count: number): () => void {
  const context = new ClientContext(new Connection(ports), ports.observer);
  for (let number = 0; number < count; number++) new Claimer(context, ports, number).start();
  return () => {
    context.isOpen = false;
  };
}

/**
 * An agent that submits its own tasks, and uses claims in all ways. It has several at once, also at nodes that have
 * just started. It withdraws them, loses answers and takes tasks by name. Only the first one has one claim at a time.
 */
class Claimer {
  readonly #context: ClientContext;
  readonly #ports: ClientPorts;
  readonly #agent: AgentId;
  readonly #isPatient: boolean;
  #home: number;
  #generation: number | undefined;
  #submitted = 0;
  /** The node at which the patient one waits. */
  #awaited: Replica | undefined;

  constructor(context: ClientContext, ports: ClientPorts, number: number) {
    this.#context = context;
    this.#ports = ports;
    this.#agent = agentId(`claimer-${number}`);
    this.#isPatient = number === 0;
    this.#home = number % ports.nodes;
  }

  start(): void {
    const context = this.#context;
    context.every(300, () => (this.#generation === undefined || context.oneIn(30) ? this.#register() : this.#submit()));
    this.#goOn();
  }

  #goOn(): void {
    const context = this.#context;
    if (this.#awaited !== undefined && !context.connection.isUp(this.#awaited)) this.#awaited = undefined;
    context.observer.asking(this.#agent, context.isOpen && this.#awaited !== undefined);
    context.observer.cutOff(this.#agent);
    if (!context.isOpen) return;
    context.within(200, () => this.#goOn());
    if (context.oneIn(20)) this.#home = context.below(this.#ports.nodes);
    const replica = this.#ports.replica(this.#home);
    const generation = this.#generation;
    if (replica === undefined || generation === undefined) return;
    if (this.#isPatient) this.#wait(replica, generation);
    else if (context.oneIn(6)) this.#take(replica, generation);
    else this.#claimAny(replica, generation);
  }

  #register(): void {
    const agent = this.#agent;
    const terms = { capabilities: [agent], swarms: [], concurrency: 8, weight: 1, labels: {}, role: undefined, group: undefined };
    this.#generation = undefined;
    this.#context.send({ op: 'RegisterAgent', agent, ...terms, ttlMs: ttlMs.max, node: 'n1' }, (result) => {
      if (result?.ok === true && result.value.kind === 'agent') this.#generation = result.value.generation;
    });
  }

  #submit(): void {
    const context = this.#context;
    for (let left = context.pick([1, 1, 3]); left > 0; left--) {
      const task = this.#taskOf(++this.#submitted);
      const terms = {
        type: context.pick(['x', 'y']),
        requires: [this.#agent],
        swarm: undefined,
        priority: 0,
        maxAttempts: context.pick([1, 5]),
      };
      const times = {
        leaseMs: 10_000,
        deadlineMs: context.pick([1000, 20_000]),
        delayMs: 0,
        backoff: { baseMs: 100, factor: 1, maxMs: 100 },
      };
      context.send({ op: 'SubmitTask', task, digest: task, payload: `"${task}"`, ...terms, ...times });
      if (context.oneIn(8)) context.within(300, () => context.send({ op: 'CancelTask', task }));
    }
  }

  #taskOf(number: number): TaskId {
    return taskId(`${this.#agent}-${number}`);
  }

  /** Changes its mind at once, so that the leader may get the reports out of order. Then it waits for long. */
  #wait(replica: Replica, generation: number): void {
    if (this.#awaited !== undefined) return;
    this.#awaited = replica;
    const request = { generation, max: 4, waitMs: 4000 };
    const withdraw = this.#claim(replica, { ...request, types: ['z'] });
    this.#context.after(1, () => {
      this.#awaited = this.#context.connection.isUp(replica) ? replica : undefined;
      if (this.#awaited === undefined) return;
      withdraw();
      this.#claim(replica, { ...request, types: undefined });
    });
  }

  #claimAny(replica: Replica, generation: number): void {
    const context = this.#context;
    const terms = { max: context.pick([1, 1, 3]), waitMs: context.pick([0, 30, 300, 1500]), maxText: [20, 1000][context.below(3)] };
    const withdraw = this.#claim(replica, { generation, types: context.oneIn(3) ? undefined : context.pick(wantedTypes), ...terms });
    if (context.oneIn(4)) this.#soonAt(replica, withdraw);
  }

  #claim(replica: Replica, request: Omit<ClaimRequest, 'agent'>): () => void {
    return replica.requests.claim({ agent: this.#agent, ...request }, (answer) => {
      this.#awaited = undefined;
      if (answer.ok) for (const task of answer.value) this.#onTask(replica, task);
      else if (answer.failure.code === 'stale_generation' && request.generation === this.#generation) this.#generation = undefined;
    });
  }

  #take(replica: Replica, generation: number): void {
    const context = this.#context;
    const agent = this.#agent;
    const task = this.#taskOf(this.#submitted);
    replica.requests.submit({ op: 'TakeTask', task, agent, generation }, undefined, context.pick([1, 2000]), (answer) => {
      if (answer.ok && answer.value.ok) this.#work(task, fenceOf(answer.value.index, 0));
    });
  }

  #onTask(replica: Replica, handed: HandedTask): void {
    const context = this.#context;
    const { requests } = replica;
    const { taskId: task, fence } = handed;
    if (context.oneIn(3)) {
      const disruptions = [
        () => requests.takeBack(this.#agent),
        () => requests.takeBack(this.#agent, [fence], false),
        () => requests.release([handed], context.oneIn(2)),
        () => context.send({ op: 'ReceiveTasks', tasks: [{ task, fence }] }),
      ];
      this.#soonAt(replica, context.pick(disruptions));
    }
    this.#work(task, fence);
  }

  #work(task: TaskId, fence: number): void {
    const context = this.#context;
    context.observer.claimed(this.#agent, task, fence);
    context.within(1200, () => context.send({ op: 'CompleteTask', task, fence, result: '0' }));
  }

  #soonAt(replica: Replica, job: () => void): void {
    this.#context.within(150, () => (this.#context.connection.isUp(replica) ? job() : undefined));
  }
}
