import { agentId, taskId, type AgentId, type TaskId } from '../../src/core/ids.ts';
import type { Replica } from '../../src/replica/replica.ts';
import type { Answer } from '../../src/core/errors.ts';
import type { HandedTask } from '../../src/replica/work/claims.ts';
import type { ReadPoint } from '../../src/replica/requests/reads.ts';
import { leaderLeaseMs } from '../../src/replica/work/task-leases.ts';
import type { SingleCommand } from '../../src/state/commands.ts';
import { isTerminal } from '../../src/tasks/task.ts';
import { type ClientHistory, taskOutput, taskRead } from './client-history.ts';
import type { Connection, WorkloadCounts } from './clients.ts';
import type { Observer } from '../invariants/observer.ts';

const leaseMs = 2000;
/** The leader ends a lease after this time, within the next heartbeat interval. */
const lateUs = 1000 * leaderLeaseMs(leaseMs);

/** One client submits tasks and reads them; agents claim them, and complete or fail them. */
export class TaskClients {
  readonly #connection: Connection;
  readonly #history: ClientHistory;
  readonly #observer: Observer;
  readonly #counts: WorkloadCounts;
  /** Tasks whose submission was acknowledged. */
  readonly #tasks: TaskId[] = [];
  /** The node that last answered each agent. */
  readonly #homes = new Map<number, Replica>();
  #isSubmitting = true;

  constructor(connection: Connection, history: ClientHistory, observer: Observer, counts: WorkloadCounts) {
    this.#connection = connection;
    this.#history = history;
    this.#observer = observer;
    this.#counts = counts;
  }

  /** Stops submitting tasks; agents go on until the queue is empty. */
  drain(): void {
    this.#isSubmitting = false;
  }

  resume(): void {
    this.#isSubmitting = true;
  }

  /** Number of acknowledged tasks that have not ended in this node's state. */
  open({ state }: Replica): number {
    return this.#tasks.filter((id) => {
      const task = state.tasks.get(id);
      return task === undefined ? state.tasks.purged(id) === undefined : !isTerminal(task.state);
    }).length;
  }

  /** @param others capabilities that every other task requires. */
  submit(others: readonly string[]): void {
    const connection = this.#connection;
    connection.after(300_000 + connection.below(500_000), () => this.submit(others));
    if (!this.#isSubmitting) return;
    for (let left = connection.joins ? connection.below(4) : 1; left > 0; left--)
      this.submitOne(connection.below(2) === 0 ? ['a'] : others, '{}');
  }

  submitOne(requires: readonly string[], payload: string): void {
    const connection = this.#connection;
    const task = taskId(`task-${this.#counts.tasksSubmitted++}`);
    const digest = String(task);
    const command: SingleCommand = {
      op: 'SubmitTask',
      task,
      type: 'work',
      payload,
      digest,
      requires,
      swarm: undefined,
      priority: connection.below(10),
      maxAttempts: 100,
      leaseMs,
      deadlineMs: undefined,
      delayMs: 0,
      backoff: { baseMs: 100, factor: 2, maxMs: 1000 },
    };
    const open = this.#history.task(0, task, { kind: 'submit', digest }, `submit ${task}`);
    // The task id makes a retry safe.
    connection.send(command, { open, idempotencyKey: undefined, attempts: 3 }, taskOutput, (result) => {
      if (result?.ok !== true) return;
      this.#counts.tasksAcknowledged++;
      this.#tasks.push(task);
      this.#observer.submitted(task);
    });
  }

  read(): void {
    const connection = this.#connection;
    connection.after(200_000 + connection.below(600_000), () => this.read());
    const replica = connection.anyReplica();
    // Prefers recent tasks, because most of the older ones have ended.
    const task = this.#tasks.at(-1 - connection.below(8));
    if (replica === undefined || task === undefined) return;
    const open = this.#history.task(1, task, { kind: 'read' }, undefined);
    const ask = (done: (answer: Answer<ReadPoint>) => void): void => replica.requests.read('linearizable', 2000, done);
    connection.ask(replica, ask, (answer) => {
      if (!answer.ok) return;
      this.#counts.reads++;
      open.answered(taskRead(replica.state.tasks.get(task)));
    });
  }

  register(number: number): void {
    const connection = this.#connection;
    const agent = agentId(`agent-${number}`);
    const retry = (): void => connection.after(200_000 + connection.below(200_000), () => this.register(number));
    const replica = connection.anyReplica(this.#homes.get(number));
    if (replica === undefined) return retry();
    const isThorough = number % 3 === 1;
    const command: SingleCommand = {
      op: 'RegisterAgent',
      agent,
      capabilities: ['a'],
      swarms: [],
      concurrency: isThorough ? 4 : 2,
      weight: 1,
      labels: {},
      ttlMs: 3000,
      role: undefined,
      group: undefined,
      node: connection.nameOf(replica),
    };
    connection.submit(replica, command, (result) => {
      if (result?.ok !== true || result.value.kind !== 'agent') return retry();
      this.#homes.set(number, replica);
      this.#claim({ number, agent, generation: result.value.generation, isThorough });
      return undefined;
    });
    return undefined;
  }

  /**
   * Claims up to two tasks, and claims again as soon as it has some. A thorough agent claims four, and again only when
   * it has finished them.
   */
  #claim(holder: Holder): void {
    const connection = this.#connection;
    const { number, agent, generation, isThorough } = holder;
    const again = (delayUs: number): void => connection.after(delayUs, () => this.#claim(holder));
    const replica = connection.anyReplica(this.#homes.get(number));
    if (replica === undefined) return again(100_000);
    const claim = (done: (answer: Answer<readonly HandedTask[]>) => void): void => {
      replica.requests.claim({ agent, generation, max: isThorough ? 4 : 2, waitMs: 500, types: undefined }, done);
    };
    this.#observer.asking(agent, true);
    connection.ask(replica, claim, (answer) => {
      // The agent claims again at once, or pauses for a while.
      this.#observer.asking(agent, answer.ok && answer.value.length === 0);
      if (!answer.ok) {
        const { code } = answer.failure;
        if (code === 'stale_generation' || code === 'unknown_agent') this.register(number);
        else again(100_000 + connection.below(100_000));
        return;
      }
      this.#homes.set(number, replica);
      for (const { taskId: task, fence } of answer.value) this.#observer.claimed(agent, task, fence);
      if (isThorough && answer.value.length > 0) {
        let left = answer.value.length;
        const ended = (): void => {
          if (--left === 0) this.#claim(holder);
        };
        for (const { taskId: task, fence } of answer.value)
          this.#workOn(holder, { task, fence, renewals: 1 + connection.below(10) }, ended);
        return;
      }
      for (const { taskId: task, fence } of answer.value) {
        // Some agents take longer than their lease. The task then goes to another agent, and their late answer must
        // change nothing.
        const workUs = connection.below(20) === 0 ? 4_000_000 : 10_000 + connection.below(500_000);
        connection.after(workUs, () => (connection.below(8) === 0 ? this.#fail(holder, task, fence) : this.#complete(holder, task, fence)));
      }
      again(answer.value.length === 0 ? 1000 : 20_000);
    });
    return undefined;
  }

  /** Works for a long time, and renews the lease every half second, or just as the leader ends it. */
  #workOn(holder: Holder, work: Work, ended: () => void): void {
    const connection = this.#connection;
    const { task, fence, renewals } = work;
    if (renewals === 0) {
      this.#complete(holder, task, fence);
      return ended();
    }
    const goOn = (left: number, pauseUs = 500_000): void =>
      connection.after(pauseUs, () => this.#workOn(holder, { task, fence, renewals: left }, ended));
    const replica = connection.anyReplica(this.#homes.get(holder.number));
    if (replica === undefined) return goOn(renewals);
    const renew = (done: (answer: Answer<unknown>) => void): void =>
      replica.requests.ask({ kind: 'taskBeat', task, fence, progress: undefined }, 1000, done);
    return connection.ask(replica, renew, (answer) => {
      if (answer.ok && renewals > 1 && connection.below(8) === 0) goOn(renewals - 1, lateUs + connection.below(100_000));
      else if (answer.ok) goOn(renewals - 1);
      else if (answer.failure.code === 'stale_fence' || answer.failure.code === 'unknown_task') ended();
      else goOn(renewals);
    });
  }

  #complete({ number, agent }: Holder, task: TaskId, fence: number): void {
    const connection = this.#connection;
    const result = JSON.stringify(`${agent} ${fence}`);
    // A completion can be repeated even without a key: with the same result it is accepted again.
    const idempotencyKey = connection.below(2) === 0 ? connection.newRequest() : undefined;
    const open = this.#history.task(number + 2, task, { kind: 'complete', fence, result }, idempotencyKey ?? `complete ${task} ${result}`);
    connection.send({ op: 'CompleteTask', task, fence, result }, { open, idempotencyKey, attempts: 20 }, taskOutput, (answer) => {
      if (answer?.ok !== true) return;
      this.#counts.completions++;
      this.#observer.completed(task, result);
    });
  }

  #fail({ number }: Holder, task: TaskId, fence: number): void {
    const connection = this.#connection;
    const retryable = connection.below(4) > 0;
    // A repeated failure needs a key: once the first has been applied, the agent no longer holds the task.
    const idempotencyKey = connection.newRequest();
    const open = this.#history.task(number + 2, task, { kind: 'fail', fence, retryable }, idempotencyKey);
    const command: SingleCommand = { op: 'FailTask', task, fence, error: 'broken', retryable };
    connection.send(command, { open, idempotencyKey, attempts: 5 }, taskOutput, (answer) => {
      if (answer?.ok === true) this.#counts.failures++;
    });
  }
}

/** An agent with its current registration. */
interface Holder {
  readonly number: number;
  readonly agent: AgentId;
  readonly generation: number;
  readonly isThorough: boolean;
}

interface Work {
  readonly task: TaskId;
  readonly fence: number;
  /** Renewals left until the work is done. */
  readonly renewals: number;
}
