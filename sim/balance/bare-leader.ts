import { assert } from '../../src/core/assert.ts';
import { agentId, type AgentId, taskId, type TaskId } from '../../src/core/ids.ts';
import type { Command, CommandOf } from '../../src/state/commands.ts';
import type { CommandResult } from '../../src/state/results.ts';
import { ClusterState } from '../../src/state/state.ts';
import type { StateEvent } from '../../src/tasks/events.ts';
import { defaultSettings } from '../../src/tasks/queues.ts';
import { SchedulerMemory } from '../../src/tasks/scheduler-memory.ts';
import type { Assignment } from '../../src/tasks/choices.ts';
import { knownBreakersOf, schedule } from '../../src/tasks/scheduler.ts';
import type { SelfReport } from '../../src/tasks/strategies/strategy.ts';
import { maxAssignmentsPerCommand } from '../../src/tasks/task.ts';
import type { DemandEntry } from '../../src/tasks/workers.ts';

/** The state and the scheduler of a leader, without Raft, disk and network. Each command is applied at once. */
export class BareLeader {
  readonly state: ClusterState;
  readonly reports = new Map<AgentId, SelfReport>();
  readonly memory = new SchedulerMemory(({ id }) => this.reports.get(id));
  /** Every agent asks for as many tasks as it may hold, unless this is changed. */
  readonly demand = new Map<AgentId, DemandEntry>();
  ts = 1_700_000_000_000;
  #submitted = 0;

  constructor(version?: number) {
    this.state = new ClusterState({}, version);
  }

  /** Applies a command that must succeed. */
  apply(command: Command): readonly StateEvent[] {
    const { result, events } = this.offer(command);
    assert(result.ok, result.ok ? '' : `${command.op} succeeds, but: ${result.failure.detail}`);
    return events;
  }

  /** Applies a command that may be rejected. */
  offer(command: Command, idempotencyKey?: string): { readonly result: CommandResult; readonly events: readonly StateEvent[] } {
    const events: StateEvent[] = [];
    const result = this.state.apply(this.state.index + 1, this.ts, { session: 0, seq: 0, acked: 0, idempotencyKey, command }, events);
    this.memory.onApplied(events, this.state.queues);
    return { result, events };
  }

  setQueue(queue: string, settings: object, paused?: boolean): void {
    this.apply({ op: 'PutQueue', queue, patch: JSON.stringify(settings), paused, who: undefined, reason: undefined });
  }

  register(name: string, fields: Partial<CommandOf<'RegisterAgent'>> = {}, types?: readonly string[]): AgentId {
    const agent = agentId(name);
    this.apply({ ...registrationOf(agent), ...fields });
    this.demand.set(agent, { slots: Infinity, types: types && new Set(types) });
    return agent;
  }

  submit(fields: Partial<CommandOf<'SubmitTask'>> = {}): TaskId {
    const task = taskId(`t${this.#submitted++}`);
    const { priority, maxAttempts, leaseMs, backoff } = defaultSettings.task;
    this.apply({
      op: 'SubmitTask',
      task,
      type: 'work',
      payload: 'null',
      digest: '',
      requires: [],
      swarm: undefined,
      priority,
      maxAttempts,
      leaseMs,
      deadlineMs: undefined,
      delayMs: 0,
      backoff,
      ...fields,
    });
    return task;
  }

  /** One round of the scheduler. It changes only the scheduler's memory. */
  choose(limit = maxAssignmentsPerCommand, inFlight: ReadonlyMap<TaskId, AgentId> = nothing): readonly Assignment[] {
    return schedule(this.state, this.demand, this.ts, inFlight, limit, { memory: this.memory });
  }

  /** Applies assignments, none of which may be skipped. */
  assign(assignments = this.choose()): readonly Assignment[] {
    if (assignments.length > 0) this.apply({ op: 'AssignTasks', assignments, ...knownBreakersOf(this.state, assignments) });
    for (const { task, agent } of assignments) {
      const assigned = this.state.tasks.get(task);
      assert(assigned?.state === 'assigned' && assigned.agent === agent, 'apply accepts what the scheduler has chosen');
    }
    return assignments;
  }

  complete(task: TaskId): void {
    this.apply({ op: 'CompleteTask', task, fence: this.#fenceOf(task), result: 'null' });
  }

  fail(task: TaskId): void {
    this.apply({ op: 'FailTask', task, fence: this.#fenceOf(task), error: 'failed', retryable: true });
  }

  #fenceOf(task: TaskId): number {
    return this.state.tasks.get(task)?.fence ?? 0;
  }
}

const nothing = new Map<TaskId, AgentId>();

export const registrationOf = (agent: AgentId): CommandOf<'RegisterAgent'> => ({
  op: 'RegisterAgent',
  agent,
  capabilities: [],
  swarms: [],
  concurrency: 1,
  weight: 1,
  labels: {},
  ttlMs: 10_000,
  role: undefined,
  group: undefined,
  node: 'n1',
});
