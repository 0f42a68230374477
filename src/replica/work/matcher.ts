import { defined } from '../../core/assert.ts';
import { type Sizes, streaksOf } from '../../core/collections.ts';
import type { AgentId, LogIndex, NodeId, TaskId } from '../../core/ids.ts';
import { routeOf } from '../../state/admission.ts';
import { type CommandOf, commandsIn, firstIn } from '../../state/commands.ts';
import type { ClusterState } from '../../state/state.ts';
import { TaskMaker } from '../../state/task-maker.ts';
import { hasWork } from '../../tasks/candidates.ts';
import { roomIn } from '../../tasks/gates/all.ts';
import { PendingTasks } from '../../tasks/pending-tasks.ts';
import { areSiblings } from '../../tasks/runs.ts';
import type { SchedulerMemory } from '../../tasks/scheduler-memory.ts';
import { knownBreakersOf, schedule } from '../../tasks/scheduler.ts';
import { wantedOf } from '../../tasks/soft-leases.ts';
import type { StoredTask } from '../../tasks/stored-task.ts';
import { fenceOf, maxAssignmentsPerCommand, type Task } from '../../tasks/task.ts';
import type { QuestionOf } from '../../wire/questions.ts';
import type { HeardPeers } from '../heard-peers.ts';
import { DeliveryWindow, maxOwingAgents } from './delivery-window.ts';
import type { Liveness } from './liveness.ts';
import type { Propose, Proposed, Respond } from './ports.ts';
import { ReportedClaims, type OpenSlots } from './reported-claims.ts';

/**
 * How far the search for pairs has come.
 *
 * - `due`: claims or tasks have changed since the last one.
 * - `cut`: the last one stopped at a limit, so some claims have yet to be considered.
 * - `done`: it found no more, or Raft took no more.
 */
type Search = 'due' | 'cut' | 'done';

/** A node's report of an agent's claims, which waits for its reply. */
interface AskedClaim {
  readonly agent: AgentId;
  readonly from: NodeId;
  /** Its slots, if the claims don't wait: they count for one search only. */
  readonly ending: OpenSlots | undefined;
  readonly respond: Respond;
}

// Limits of one turn: each round of the scheduler passes all assignments in flight. Their apply brings the next.
const maxRounds = 16;
const maxInFlight = 8192;
const maxLookups = 2 ** 18;

/**
 * Matches open claims with pending tasks, and proposes the pairs. The scheduler of `src/tasks` chooses them; this class
 * decides when it runs, and keeps a task or a slot from being used twice before its assignment is applied.
 */
export class Matcher {
  readonly #memory: SchedulerMemory;
  readonly #reportedClaims: ReportedClaims;
  readonly #liveness: Pick<Liveness, 'hasMissedHeartbeat'>;
  /** Proposed assignments that are not applied yet. */
  readonly #inFlight = new Map<TaskId, AgentId>();
  readonly #window = new DeliveryWindow();
  /** Index that this leader had applied when it began. Its predecessor may have made assignments up to there. */
  #beganAt: LogIndex = 0;
  /** Index of the last proposed task that has to pass a gate. Until it is applied, no new one may take its slot. */
  #gatedAt: LogIndex = 0;
  #asked: AskedClaim[] = [];
  #search: Search = 'due';

  constructor(links: Pick<HeardPeers, 'isReachable'>, memory: SchedulerMemory, liveness: Pick<Liveness, 'hasMissedHeartbeat'>) {
    this.#liveness = liveness;
    this.#memory = memory;
    this.#reportedClaims = new ReportedClaims(links);
  }

  get sizes(): Sizes {
    return {
      ...this.#reportedClaims.sizes,
      assignments: this.#inFlight.size,
      askedClaims: this.#asked.length,
      owedReceipts: this.#window.size,
    };
  }

  /** False if `match` would do nothing. */
  get isDue(): boolean {
    return this.#search === 'due' || this.#asked.length > 0;
  }

  begin(state: ClusterState): void {
    this.#memory.forget();
    this.#beganAt = state.index;
  }

  /** Asks for a search, because something has changed that may let a task start. */
  wake(): void {
    this.#search = 'due';
  }

  /** Takes a node's report of an agent's open claims. `match` replies to it. */
  onClaim(question: QuestionOf<'claim'>, from: NodeId, questionId: number, state: ClusterState, nowMs: number, respond: Respond): void {
    const by = state.registry.get(question.agent)?.by;
    const open = this.#reportedClaims.isNews(from, questionId, question.agent)
      ? this.#reportedClaims.setOpen(from, question, nowMs, by)
      : undefined;
    if (open !== undefined) this.wake();
    this.#asked.push({ agent: question.agent, from, ending: question.waitMs === 0 ? open : undefined, respond });
  }

  /** Drops the claims of an agent whose registration has ended. */
  forget(agent: AgentId): void {
    this.#reportedClaims.forget(agent);
  }

  onAssigned(task: TaskId): void {
    this.#inFlight.delete(task);
  }

  /** The agent's tasks are no longer on their way to it. */
  onSettled(agent: AgentId): void {
    if (this.#window.isFull) this.wake();
    this.#window.onSettled(agent);
  }

  /** Frees the pairs that `apply` skipped, so that they can be proposed again. */
  onAssignApplied({ assignments }: CommandOf<'AssignTasks'>, state: ClusterState): void {
    // A pair is also skipped if its agent has had the task since an earlier assignment.
    const served = new Map<AgentId, boolean>();
    for (const [k, { task, agent }] of assignments.entries()) {
      this.#inFlight.delete(task);
      if (served.get(agent) !== true) served.set(agent, state.tasks.get(task)?.fence === fenceOf(state.index, k));
    }
    for (const [agent, isServed] of served) {
      this.#reportedClaims.onApplied(agent, isServed);
      if (!isServed) this.#window.onSettled(agent);
    }
    this.wake();
  }

  /** Searches for pairs if that is due, and tells each node that has reported claims where its assignments end. */
  match(state: ClusterState, ts: number, nowMs: number, propose: Propose): void {
    this.#window.expire(nowMs);
    if (this.#search === 'due') this.#search = hasWork(state) ? this.#assign(state, state.tasks, ts, nowMs, propose) : 'done';
    // A claim that doesn't wait must not end before the scheduler has got to it.
    const stays = ({ agent, ending }: AskedClaim): boolean =>
      this.#search === 'cut' && ending !== undefined && this.#reportedClaims.isUnused(agent, ending, nowMs);
    const answered = this.#asked.filter((asked) => !stays(asked));
    this.#asked = this.#asked.filter(stays);
    for (const { agent, from, ending, respond } of answered) {
      if (ending !== undefined) this.#reportedClaims.end(agent, from, ending);
      respond({ kind: 'claim', index: this.#reportedClaims.assignedAt(agent) ?? this.#beganAt });
    }
  }

  /** The overdue tasks of soft agents that something else has wanted since the last call. */
  takeWanted(overdue: readonly StoredTask[], state: ClusterState, ts: number, nowMs: number): Iterable<Task> {
    return wantedOf(state, overdue, this.#reportedClaims.takeAsked(nowMs, this.#silenceTest(state, nowMs)), ts, this.#memory);
  }

  /** False if `takeWanted` has stopped at a limit, and needs the same tasks again. */
  get hasSeenAllOverdue(): boolean {
    return this.#memory.nextOverdue === 0;
  }

  /**
   * Assigns plain tasks that meet an open claim in the write that submits them. If a submission is rejected, `apply`
   * skips its assignment.
   */
  matchNew(proposed: readonly Proposed[], state: ClusterState, nowMs: number, propose: Propose): void {
    if (this.#reportedClaims.isEmpty) return;
    const coming = new Map<TaskId, StoredTask>();
    let latestTs = 0;
    for (const { index, ts, commands } of proposed) {
      latestTs = ts;
      for (const [i, command] of commands.entries()) {
        if (command.op === 'SubmitTasks' || command.op === 'SubmitRows') this.#gatedAt = index;
        if (firstIn(command).op !== 'SubmitTask') continue;
        const maker = new TaskMaker({ index: index - commands.length + 1 + i, ts });
        for (const one of commandsIn(command)) {
          if (one.op !== 'SubmitTask' || coming.has(one.task) || state.tasks.get(one.task) !== undefined) continue;
          const queue = state.queues.get(one.queue ?? routeOf(state, one).queue);
          const { key, after, approval, race } = one.options ?? {};
          if (queue === undefined || (approval ?? race) !== undefined) continue;
          if ((key ?? after) !== undefined || roomIn(state, queue, ts) < Infinity) this.#gatedAt = index;
          if (state.index >= this.#gatedAt) coming.set(one.task, maker.make(one, queue));
        }
      }
    }
    if (coming.size === 0 || state.index < this.#gatedAt) return;
    const pending = new PendingTasks();
    for (const run of streaksOf(coming.values(), areSiblings)) pending.add(run, latestTs);
    this.#assign(state, { pending, get: (id) => coming.get(id) }, latestTs, nowMs, propose);
  }

  /** Finds the patient agents that are silent. Unlike other agents, they may stay up, with their claims open. */
  #silenceTest({ registry }: ClusterState, nowMs: number): (id: AgentId) => boolean {
    return (id) => {
      const agent = registry.get(id);
      return agent?.holdMs !== undefined && this.#liveness.hasMissedHeartbeat(agent, nowMs);
    };
  }

  /** Assigns tasks until no open claim or no task is left, or a limit is reached. */
  #assign(state: ClusterState, tasks: Pick<ClusterState['tasks'], 'pending' | 'get'>, ts: number, nowMs: number, propose: Propose): Search {
    const lastLookup = this.#memory.lookups + maxLookups;
    for (let round = 0; round < maxRounds && this.#inFlight.size < maxInFlight && this.#memory.lookups < lastLookup; round++) {
      if (this.#window.isFull) break;
      const demand = this.#reportedClaims.at(nowMs, this.#silenceTest(state, nowMs));
      // Each task may go to another agent.
      const limit = demand.size > maxOwingAgents ? maxOwingAgents : maxAssignmentsPerCommand;
      const assignments = schedule(state, demand, ts, this.#inFlight, limit, { memory: this.#memory, pending: tasks.pending });
      if (assignments.length === 0) return 'done';
      const nodes = this.#reportedClaims.nodesFor(assignments, (id) => tasks.get(id)?.type, nowMs);
      const index = propose({
        op: 'AssignTasks',
        assignments,
        nodes: withoutRepeatedEnd(nodes),
        ...knownBreakersOf(state, assignments),
      });
      if (index === undefined) return 'done';
      for (const { task, agent } of assignments) this.#inFlight.set(task, agent);
      for (const [{ agent }] of streaksOf(assignments, (a, b) => a.agent === b.agent)) {
        this.#reportedClaims.onProposed(agent, index);
        this.#window.onAssigned(defined(state.registry.get(agent), 'only a registered agent gets tasks'), nowMs);
      }
    }
    return 'cut';
  }
}

/** The last node of an `AssignTasks` also delivers all further tasks. */
function withoutRepeatedEnd(nodes: readonly string[]): readonly string[] {
  const last = nodes.at(-1);
  return nodes.slice(0, nodes.findLastIndex((node) => node !== last) + 2);
}
