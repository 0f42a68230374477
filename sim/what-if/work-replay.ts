import type { AgentId, TaskId } from '../../src/core/ids.ts';
import type { Agent } from '../../src/registry/agent.ts';
import { leaderLeaseMs } from '../../src/replica/work/task-leases.ts';
import type { Command } from '../../src/state/commands.ts';
import { hasWork } from '../../src/tasks/candidates.ts';
import type { StateEvent } from '../../src/tasks/events.ts';
import { leaseMsAt } from '../../src/tasks/soft-leases.ts';
import { type StrategyName, strategyNames } from '../../src/tasks/strategies/all.ts';
import { defaultQueue, isHeld, isTerminal, type Task } from '../../src/tasks/task.ts';
import { BareLeader } from '../balance/bare-leader.ts';
import { EventQueue } from '../event-queue.ts';
import { type Logged, type RecordedWork, settingsFor } from './recorded-work.ts';
import type { WorkModel } from './work-model.ts';

/** The differences between a replay and the record. */
export interface WorkChanges {
  /** For all queues. */
  readonly strategy?: StrategyName | undefined;
  /** For all tasks. */
  readonly leaseMs?: number | undefined;
  /** Agents that die at this time of the log, and never return. */
  readonly lost?: ReadonlyMap<AgentId, number> | undefined;
}

export const strategiesToTry: readonly StrategyName[] = strategyNames;

/** A leader looks for work that has become possible once per heartbeat. */
const maintenanceMs = 100;
/** A replay goes on for as long as its log lasted, and at least this long, to finish the tasks that are left. */
const leastOvertimeMs = 3_600_000;

/**
 * Gives the submissions, settings and agents of a real log to the production scheduler and state machine, at their
 * times. The model plays the agents. There is no Raft, network or disk: every command is applied at once.
 */
export class WorkReplay {
  readonly events: StateEvent[] = [];
  /** Number of attempts whose end the log doesn't tell. */
  guesses = 0;
  readonly #work: RecordedWork;
  readonly #model: WorkModel;
  readonly #changes: WorkChanges;
  readonly #leader = new BareLeader();
  readonly #queue = new EventQueue();
  /** This replay's generations, by those of the log. */
  readonly #generations = new Map<number, number>();
  /** When each generation falls silent. */
  readonly #silentTs = new Map<number, number>();
  /** Slots that each agent has yet to ask for again. */
  readonly #resting = new Map<AgentId, number>();
  readonly #used = new Map<TaskId, number>();
  readonly #open = new Set<TaskId>();
  /** Only the newest timer of maintenance is kept. */
  #maintenanceRuns = 0;
  #changedTs = 0;

  constructor(work: RecordedWork, model: WorkModel, changes: WorkChanges) {
    this.#work = work;
    this.#model = model;
    this.#changes = changes;
    for (const [agent, report] of model.reports) this.#leader.reports.set(agent, report);
    this.#at(work.fromTs, () => this.#setStrategy(defaultQueue));
    for (const logged of work.inputs) this.#at(logged.ts, () => this.#input(logged));
    const untilMs = work.toTs - work.fromTs + Math.max(leastOvertimeMs, work.toTs - work.fromTs);
    while (this.#queue.step(untilMs * 1000) && (this.#ts <= work.toTs || this.#open.size > 0));
  }

  get #ts(): number {
    return this.#work.fromTs + Math.floor(this.#queue.nowUs / 1000);
  }

  /** Runs a job at a time of the log, and the scheduler after all jobs of that moment. */
  #at(ts: number, job: () => void): void {
    if (ts === Infinity) return;
    this.#queue.after(Math.max(0, Math.round(ts - this.#work.fromTs) * 1000 - this.#queue.nowUs), () => {
      job();
      this.#maintainAfter(0);
    });
  }

  #maintainAfter(ms: number): void {
    const maintain = ++this.#maintenanceRuns;
    this.#queue.after(ms * 1000, () => maintain === this.#maintenanceRuns && this.#maintain());
  }

  #maintain(): void {
    const { state } = this.#leader;
    const ts = this.#ts;
    if ((state.nextDueTs() ?? Infinity) <= ts) this.#apply({ op: 'Tick' });
    while (hasWork(state) && this.#assign());
    // The longer nothing has changed, the rarer the maintenance: a task may wait for days.
    const pauseMs = Math.max(maintenanceMs, Math.round((ts - this.#changedTs) / 20));
    this.#maintainAfter(Math.max(1, Math.min(pauseMs, (state.nextDueTs() ?? Infinity) - ts)));
  }

  /** One round of the scheduler. True if it has assigned a task. */
  #assign(): boolean {
    const { state, demand } = this.#leader;
    demand.clear();
    for (const agent of state.registry.all()) {
      const types = this.#work.behaviour.get(agent.id)?.types;
      const slots = agent.concurrency - agent.load - (this.#resting.get(agent.id) ?? 0);
      if (types !== undefined && this.#ts <= this.#silenceOf(agent.generation)) demand.set(agent.id, { slots: Math.max(0, slots), types });
    }
    this.#leader.ts = this.#ts;
    const assignments = this.#leader.choose();
    return assignments.length > 0 && this.#apply({ op: 'AssignTasks', assignments }).length > 0;
  }

  #silenceOf(generation: number): number {
    return this.#silentTs.get(generation) ?? Infinity;
  }

  #input({ index, command, idempotencyKey }: Logged): void {
    const own = (generation: number): number => this.#generations.get(generation) ?? 0;
    if (command.op === 'RegisterAgent') {
      const lostTs = this.#changes.lost?.get(command.agent) ?? Infinity;
      const life = this.#work.lives.get(index);
      if (life === undefined || lostTs <= this.#ts) return;
      const resumes = command.resumes === undefined ? undefined : own(command.resumes);
      this.#apply({ ...command, resumes });
      const generation = this.#leader.state.index;
      this.#generations.set(index, generation);
      this.#silentTs.set(generation, Math.min(life.silentTs, lostTs));
      this.#at(lostTs + command.ttlMs, () => this.#apply({ op: 'AgentsDown', agents: [{ agent: command.agent, generation }] }));
    } else if (command.op === 'AgentsDown') {
      this.#apply({ ...command, agents: command.agents.map(({ agent, generation }) => ({ agent, generation: own(generation) })) });
    } else if (command.op === 'NameHeirs') {
      this.#apply({ ...command, heirs: command.heirs.map(({ agent, generation }) => ({ agent, generation: own(generation) })) });
    } else if (command.op === 'DrainAgent' || command.op === 'DeregisterAgent') {
      const isLost = (this.#changes.lost?.get(command.agent) ?? Infinity) <= this.#ts;
      if (!isLost) this.#apply({ ...command, generation: command.generation === undefined ? undefined : own(command.generation) });
    } else {
      this.#apply(command, idempotencyKey);
      if (command.op === 'PutQueue') this.#setStrategy(command.queue);
    }
  }

  #setStrategy(queue: string): void {
    const { strategy } = this.#changes;
    if (strategy !== undefined) this.#apply(settingsFor(queue, { strategy }));
  }

  #apply(command: Command, idempotencyKey?: string): readonly StateEvent[] {
    const { tasks, registry } = this.#leader.state;
    this.#leader.ts = this.#ts;
    const { events } = this.#leader.offer(command, idempotencyKey);
    for (const event of events) {
      this.events.push(event);
      this.#changedTs = event.ts;
      if (event.kind !== 'task') continue;
      const { task: id, fence, state } = event;
      if (isTerminal(state)) this.#open.delete(id);
      else this.#open.add(id);
      const task = tasks.get(id);
      const agent = event.agent === undefined ? undefined : registry.get(event.agent);
      if (task === undefined || agent === undefined) continue;
      if (state === 'assigned') this.#begin(task, agent);
      else if (state === 'cancelling') this.#at(this.#ts, () => this.#apply({ op: 'CancelAck', task: id, fence }));
    }
    return events;
  }

  /** Plays one attempt: its reply, the expiry of its lease, or both. */
  #begin(task: Task, agent: Agent): void {
    const { id, fence } = task;
    const ts = this.#ts;
    const used = this.#used.get(id) ?? 0;
    const silentTs = this.#silenceOf(agent.generation);
    const { replyMs, reply, renewedMs, isGuess } = this.#model.courseOf(task, agent.id, used);
    const leaseMs = leaderLeaseMs(this.#changes.leaseMs ?? leaseMsAt(agent, task.leaseMs));
    const replyTs = ts + replyMs <= silentTs ? ts + replyMs : Infinity;
    const expiryTs = Math.min(ts + renewedMs, silentTs) + leaseMs;
    const rest = (untilTs: number): void => {
      const count = (by: number): void => void this.#resting.set(agent.id, (this.#resting.get(agent.id) ?? 0) + by);
      count(1);
      this.#at(untilTs, () => count(-1));
    };
    if (isGuess) this.guesses++;
    this.#at(ts, () => this.#apply({ op: 'StartTask', task: id, fence }));
    this.#at(Math.min(replyTs, expiryTs), () => {
      const now = this.#leader.state.tasks.get(id);
      if (now?.fence !== fence || !isHeld(now.state)) return;
      if (replyTs <= expiryTs || ts + renewedMs < silentTs) this.#used.set(id, used + 1);
      this.#apply(replyTs <= expiryTs ? reply : { op: 'ExpireLeases', leases: [{ task: id, fence }] });
      // An agent that has lost the lease works on until its reply.
      if (replyTs < Infinity) rest(replyTs + this.#model.restMs(agent.id));
    });
  }
}
