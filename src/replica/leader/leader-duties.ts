import { failure } from '../../core/errors.ts';
import type { AgentId, LogIndex, NodeId, TaskId } from '../../core/ids.ts';
import { merged } from '../../core/merged.ts';
import { versionWith } from '../../core/state-rules.ts';
import { TransientMap } from '../../core/transient-map.ts';
import type { Sizes } from '../../core/sizes.ts';
import type { Agent } from '../../registry/agent.ts';
import type { Command, CommandOf } from '../../state/commands.ts';
import type { StateEvent } from '../../tasks/events.ts';
import { Heap } from '../../tasks/heap.ts';
import { newTask, routeOf } from '../../state/admission.ts';
import { PendingTasks } from '../../tasks/pending-tasks.ts';
import { roomIn } from '../../tasks/gates/all.ts';
import type { SchedulerMemory } from '../../tasks/scheduler-memory.ts';
import { hasWork, schedule } from '../../tasks/scheduler.ts';
import { leaseMsAt, wantedOf } from '../../tasks/soft-leases.ts';
import { isDrainOver } from '../../tasks/transitions.ts';
import { movesOfEnd, movesOfLoss } from '../../tasks/unblocking.ts';
import type { UsageReport } from '../../tasks/usage.ts';
import type { ClusterState } from '../../state/state.ts';
import { fenceOf, isTerminal, maxAssignmentsPerCommand, type StoredTask, type Task } from '../../tasks/task.ts';
import type { Question, QuestionOf, Reply } from '../../wire/questions.ts';
import type { Links } from '../links.ts';
import { heartbeatSign, type Liveness } from '../liveness.ts';
import { beatReply } from '../pulse.ts';
import type { Pipeline, Proposed } from '../requests/pipeline.ts';
import type { TaskProgress } from '../task-progress.ts';
import { Demands, type OpenSlots } from './demands.ts';
import { namingsBefore } from './heirs.ts';
import { endLeases, type LeaderLease, maxMoves } from './leases.ts';
import { heirsOf, ordersFor, refusalOfAgent } from './orders.ts';
import { Rounds } from './rounds.ts';
import { WantedFiles } from './wanted-files.ts';

type Respond = (reply: Reply) => void;

interface Look {
  readonly atMs: number;
  readonly agent: AgentId;
  readonly generation: number;
}

interface AskedClaim {
  readonly agent: AgentId;
  readonly from: NodeId;
  /** Its slots, if they count only now. */
  readonly ending: OpenSlots | undefined;
  readonly respond: Respond;
}

export interface DutiesParts {
  readonly liveness: Liveness;
  readonly links: Pick<Links, 'isReachable'> & { mayDeliver(via: NodeId, lease: LeaderLease, nowMs: number): boolean };
  readonly pipeline: Pick<Pipeline, 'add' | 'now'>;
  readonly memory: SchedulerMemory;
  readonly progress: Pick<TaskProgress, 'hear'>;
}

/** Limit of agents in one command; the rest follows in the next one. */
const maxPerCommand = 1024;
/** Limit of agents or leases that one tick examines, so that it takes milliseconds. The next tick continues. */
const maxLooks = 4096;
/** Limits of one turn: each round of the scheduler passes all assignments in flight. Their apply brings the next. */
const [maxRounds, maxInFlight, maxLookups] = [16, 8192, 2 ** 18];
/** Shortest time between two entries with the usage of one running task. */
const usageMs = 10_000;
/** Time for a task to reach its agent, however short its lease. Otherwise it could be dead before any agent saw it. */
const minDeliveryMs = 2000;

/**
 * Duties of the leader alone, for one term. It renews leases, detects silent agents and matches open claims with
 * pending tasks. It only proposes; `apply` checks every condition again. A new leader restarts the full timeout of
 * every agent and every lease, as Chubby's does.
 */
export class LeaderDuties {
  readonly #liveness: Liveness;
  readonly #links: DutiesParts['links'];
  readonly #pipeline: DutiesParts['pipeline'];
  readonly #progress: DutiesParts['progress'];
  readonly #memory: SchedulerMemory;
  readonly #demands: Demands;
  /** The number of the newest state that each member of a group has reported. */
  readonly #seqs = new Map<AgentId, number>();
  readonly #leases = new TransientMap<TaskId, LeaderLease>();
  /** Proposed assignments that are not applied yet. */
  readonly #inFlight = new Map<TaskId, AgentId>();
  /**
   * When to check each agent for silence next. Checking all agents each time would cost more than all their requests.
   */
  readonly #looks = new Heap<Look>((a, b) => a.atMs < b.atMs);
  /** Agents whose timeout this leader has yet to restart. */
  #unseen: Agent[] = [];
  /** Agents that this leader has proposed to mark down. Their leases can't be renewed any more. */
  readonly #accused = new Set<AgentId>();
  readonly #wantedFiles = new WantedFiles();
  /** Soft leases that nothing wants stay overdue, and there may be a million. */
  readonly #overdue = new Rounds(maxLooks);
  /** Index that this leader had applied when it began. Its predecessor may have made assignments up to there. */
  #beganAt: LogIndex = 0;
  /** Index of the last proposed task that has to pass a gate. Until it is applied, no new one may take its slot. */
  #gatedAt: LogIndex = 0;
  #asked: AskedClaim[] = [];
  #workToDo = true;
  #isCut = false;
  #tickInFlight = false;
  /** Whether any lease was soft. If not, no patrol looks for such leases. */
  #hasSoft = false;

  constructor({ liveness, links, pipeline, progress, memory }: DutiesParts) {
    this.#memory = memory;
    this.#demands = new Demands(links);
    this.#liveness = liveness;
    this.#links = links;
    this.#pipeline = pipeline;
    this.#progress = progress;
  }

  get sizes(): Sizes {
    return {
      ...this.#demands.sizes,
      seqs: this.#seqs.size,
      leases: this.#leases.size,
      assignments: this.#inFlight.size,
      looks: this.#looks.size,
      accused: this.#accused.size,
      askedClaims: this.#asked.length,
    };
  }

  /** Starts the leader's work, once all entries of older terms are applied. */
  begin(state: ClusterState, nowMs: number): void {
    this.#memory.forget();
    this.#beganAt = state.index;
    this.#unseen = [...state.registry.all()];
    this.#restartTimeouts(state, nowMs);
    for (const task of state.tasks.held()) this.#startLease(task, state, nowMs, task.via !== undefined);
  }

  answer(
    question: Extract<Question, { readonly kind: 'beat' | 'taskBeat' | 'claim' }>,
    from: NodeId,
    questionId: number,
    state: ClusterState,
    nowMs: number,
    respond: Respond,
  ): void {
    switch (question.kind) {
      case 'beat': {
        const refused = refusalOfAgent(question, state);
        if (refused !== undefined) return respond(refused);
        this.#liveness.beat(question.agent, question.generation, heartbeatSign(from, nowMs, question.report));
        // The agent wants no more work. Only a command in the log can keep new tasks from it.
        if (question.report.status === 'draining' && state.registry.get(question.agent)?.state === 'up')
          this.#pipeline.add({
            op: 'DrainAgent',
            agent: question.agent,
            generation: state.version < versionWith.drainByGeneration ? undefined : question.generation,
          });
        if (question.seq !== undefined) this.#seqs.set(question.agent, question.seq);
        return respond(merged(beatReply(state, question.agent), ordersFor(question.agent, state, this.#accused, this.#pipeline.now())));
      }
      case 'taskBeat':
        return this.#taskBeat(question, from, state, nowMs, respond);
      case 'claim': {
        const refused = refusalOfAgent(question, state);
        if (refused !== undefined) return respond(refused);
        // A report without slots may mean that the agent is gone.
        if (question.slots > 0) this.#liveness.beat(question.agent, question.generation, { atMs: nowMs, by: from });
        const by = state.registry.get(question.agent)?.by;
        const open = this.#demands.isNews(from, questionId, question.agent) ? this.#demands.setOpen(from, question, nowMs, by) : undefined;
        this.#workToDo ||= open !== undefined;
        this.#asked.push({ agent: question.agent, from, ending: question.waitMs === 0 ? open : undefined, respond });
        return undefined;
      }
    }
  }

  /** Updates leases and proposed assignments after entries were applied. */
  onApplied(events: readonly StateEvent[], state: ClusterState, nowMs: number): void {
    for (const event of events) {
      if (event.kind === 'agent' && event.state !== 'draining') {
        this.#demands.forget(event.agent);
        this.#seqs.delete(event.agent);
        this.#accused.delete(event.agent);
        if (event.state === 'up') this.#looks.push({ atMs: nowMs, agent: event.agent, generation: event.generation });
      }
      this.#workToDo ||= event.kind !== 'key';
      if (event.kind !== 'task') continue;
      const waiting = this.#leases.get(event.task)?.waiting.splice(0) ?? [];
      if (event.state === 'assigned') {
        this.#inFlight.delete(event.task);
        const task = state.tasks.get(event.task);
        if (task !== undefined) this.#startLease(task, state, nowMs, true);
      } else if (event.state === 'pending' || event.state === 'retry_wait' || isTerminal(event.state)) {
        this.#leases.delete(event.task);
      }
      for (const renew of waiting) renew(state, nowMs);
    }
  }

  /** Frees the pairs that `apply` skipped, so that they can be proposed again. */
  onAssignApplied({ assignments }: CommandOf<'AssignTasks'>, state: ClusterState): void {
    // A pair is also skipped if its agent has had the task since an earlier assignment.
    const served = new Set(
      assignments.filter(({ task }, k) => state.tasks.get(task)?.fence === fenceOf(state.index, k)).map(({ agent }) => agent),
    );
    for (const { task, agent } of assignments) {
      this.#inFlight.delete(task);
      this.#demands.onApplied(agent, served.has(agent));
    }
    this.#workToDo = true;
  }

  /** Not when it is proposed: thousands may be proposed in one turn. */
  onReserveApplied(command: CommandOf<'ReservePaths'>, state: ClusterState): void {
    this.#wantedFiles.onAsked(command, state.reservations);
  }

  onTickApplied(): void {
    this.#tickInFlight = false;
    this.#workToDo = true;
  }

  /** A queue's rate allows further starts. */
  onRefilled(): void {
    this.#workToDo = true;
  }

  /** False if `schedule` would do nothing, as in most turns. */
  needsSchedule(state: ClusterState): boolean {
    return this.#workToDo || this.#asked.length > 0 || (!this.#tickInFlight && state.tasks.graph.due !== undefined);
  }

  /** Matches claims with tasks. `propose` returns the command's index, or undefined if Raft accepts nothing now. */
  schedule(state: ClusterState, ts: number, nowMs: number, propose: (command: Command) => LogIndex | undefined): void {
    // The end of a task may have thousands of successors to reach.
    if (!this.#tickInFlight && state.tasks.graph.due !== undefined) this.#tickInFlight = propose({ op: 'Tick' }) !== undefined;
    if (this.#workToDo) this.#isCut = hasWork(state) && this.#assign(state, state.tasks, ts, nowMs, propose);
    this.#workToDo = false;
    // A claim that doesn't wait must not end before the scheduler has got to it.
    const stays = ({ agent, ending }: AskedClaim): boolean =>
      this.#isCut && ending !== undefined && this.#demands.isUnused(agent, ending, nowMs);
    const answered = this.#asked.filter((asked) => !stays(asked));
    this.#asked = this.#asked.filter(stays);
    for (const { agent, from, ending, respond } of answered) {
      if (ending !== undefined) this.#demands.end(agent, from, ending);
      respond({ kind: 'claim', index: this.#demands.assignedAt(agent) ?? this.#beganAt });
    }
  }

  /** Names the heirs of the seats that these commands may free. */
  preceding(commands: readonly Command[], state: ClusterState): readonly Command[] {
    return namingsBefore(commands, state, this.#seqs);
  }

  /** Follows up on commands that were just proposed, and are not applied yet. Assigns only with `propose`. */
  onProposed(
    proposed: readonly Proposed[],
    state: ClusterState,
    nowMs: number,
    propose?: (command: Command) => LogIndex | undefined,
  ): void {
    for (const { commands } of proposed)
      for (const command of commands) if (command.op === 'ReceiveTasks') this.#onReceived(command, state, nowMs);
    if (propose !== undefined && !this.#demands.isEmpty) this.#assignNew(proposed, state, nowMs, propose);
  }

  /**
   * The agent counts these leases and its time to live from before it sent the command. They are renewed before it is
   * applied: otherwise one could end in the meantime, and the agent would believe that it has the task.
   */
  #onReceived({ tasks }: CommandOf<'ReceiveTasks'>, state: ClusterState, nowMs: number): void {
    for (const { task, fence } of tasks) {
      const lease = this.#leases.get(task);
      const held = state.tasks.get(task);
      if (lease?.fence !== fence || held?.agent === undefined) continue;
      this.#liveness.beat(held.agent, held.generation, { atMs: nowMs });
      lease.expiresMs = nowMs + leaderLeaseMs(lease.leaseMs);
      lease.via = undefined;
    }
  }

  /**
   * Assigns plain tasks that meet an open claim in the write that submits them. If a submission is rejected, `apply`
   * skips its assignment.
   */
  #assignNew(proposed: readonly Proposed[], state: ClusterState, nowMs: number, propose: (command: Command) => LogIndex | undefined): void {
    const coming = new Map<TaskId, StoredTask>();
    const pending = new PendingTasks();
    let latestTs = 0;
    for (const { index, ts, commands } of proposed) {
      latestTs = ts;
      for (const [i, command] of commands.entries()) {
        if (command.op === 'SubmitTasks') this.#gatedAt = index;
        if (command.op !== 'SubmitTask' || coming.has(command.task) || state.tasks.get(command.task) !== undefined) continue;
        const queue = state.queues.get(command.queue ?? routeOf(state, command).queue);
        const { key, after, approval } = command.options ?? {};
        if (queue === undefined || approval !== undefined) continue;
        if ((key ?? after) !== undefined || roomIn(state, queue, ts) < Infinity) this.#gatedAt = index;
        if (state.index < this.#gatedAt) continue;
        const task = newTask({ index: index - commands.length + 1 + i, ts }, command, queue);
        coming.set(task.id, task);
        pending.add(task, ts);
      }
    }
    if (coming.size === 0 || state.index < this.#gatedAt) return;
    this.#assign(state, { pending, get: (id) => coming.get(id) }, latestTs, nowMs, propose);
  }

  /** Assigns tasks until no open claim or no task is left. Returns true if it has stopped at a limit before that. */
  #assign(
    state: ClusterState,
    tasks: Pick<ClusterState['tasks'], 'pending' | 'get'>,
    ts: number,
    nowMs: number,
    propose: (command: Command) => LogIndex | undefined,
  ): boolean {
    const lastLookup = this.#memory.lookups + maxLookups;
    for (let round = 0; round < maxRounds && this.#inFlight.size < maxInFlight && this.#memory.lookups < lastLookup; round++) {
      const assignments = schedule(state, this.#demands.at(nowMs), ts, this.#inFlight, maxAssignmentsPerCommand, {
        memory: this.#memory,
        pending: tasks.pending,
      });
      if (assignments.length === 0) return false;
      const nodes =
        state.version < versionWith.namedDeliverer
          ? {}
          : { nodes: this.#demands.nodesFor(assignments, (id) => tasks.get(id)?.type, nowMs) };
      const index = propose({ op: 'AssignTasks', assignments, ...nodes });
      if (index === undefined) return false;
      for (const { task, agent } of assignments) {
        this.#inFlight.set(task, agent);
        this.#demands.onProposed(agent, index);
      }
    }
    return true;
  }

  /**
   * Proposes to mark silent agents down, to expire leases and to advance the log's time when a task is due. Called once
   * per heartbeat interval.
   */
  patrol(state: ClusterState, ts: number, nowMs: number, propose: (command: Command) => LogIndex | undefined): void {
    const agents = this.#silentAgents(state, nowMs);
    for (let at = 0; at < agents.length; at += maxPerCommand) {
      const lost = agents.slice(at, at + maxPerCommand);
      const [some, heirs] = [
        lost.map(({ id, generation }) => ({ agent: id, generation })),
        heirsOf(lost, state, this.#accused, this.#seqs),
      ];
      if (propose({ op: 'AgentsDown', agents: some, ...(heirs.length === 0 ? {} : { heirs }) }) === undefined) return;
      for (const { agent } of some) this.#accused.add(agent);
    }
    const wanted = this.#wantedOfSoft(state, ts, nowMs);
    endLeases(
      this.#leases,
      (lease) => nowMs >= lease.expiresMs && (!lease.isSoft || wanted.has(lease)),
      (leases) => propose({ op: 'ExpireLeases', leases }),
      { isEnding: true },
    );
    endLeases(
      this.#leases,
      (lease) => lease.via !== undefined && !this.#links.mayDeliver(lease.via, lease, nowMs),
      (leases) => propose({ op: 'RequeueTasks', tasks: leases.map((lease) => ({ ...lease, wasSent: false })) }),
      { via: undefined },
    );
    const dueTs = state.nextDueTs();
    if (dueTs !== undefined && dueTs <= ts && !this.#tickInFlight) this.#tickInFlight = propose({ op: 'Tick' }) !== undefined;
    // Waiting raises a task's effective priority, so the scheduler has to look again even if nothing has changed.
    this.#workToDo = true;
  }

  /** The soft leases that have run out and must end, the longest silent first. */
  #wantedOfSoft(state: ClusterState, ts: number, nowMs: number): ReadonlySet<LeaderLease | undefined> {
    const all: TaskId[] = [];
    // Until the last ones are back in the queue, the agents that asked for them would count again.
    let isWaiting = false;
    for (const [id, { isSoft, isEnding, expiresMs }] of this.#hasSoft ? this.#leases : []) {
      isWaiting ||= isSoft && isEnding;
      if (isSoft && !isEnding && nowMs >= expiresMs) all.push(id);
    }
    const overdue: StoredTask[] = [];
    const wanted = new Set<LeaderLease | undefined>();
    for (const id of this.#overdue.partOf(all, this.#memory.nextOverdue === 0)) {
      const task = state.tasks.record(id);
      if (task !== undefined && isDrainOver({ registry: state.registry, ts }, task)) wanted.add(this.#leases.get(id));
      else if (task !== undefined && !isWaiting) overdue.push(task);
    }
    const timed = overdue.map((task) => ({ task, expiresMs: this.#leases.get(task.id)?.expiresMs ?? 0 }));
    const sorted = timed.toSorted((a, b) => a.expiresMs - b.expiresMs).map(({ task }) => task);
    for (const { id } of wantedOf(state, sorted, this.#demands.takeAsked(nowMs), ts, this.#memory)) wanted.add(this.#leases.get(id));
    return wanted;
  }

  #restartTimeouts({ registry }: ClusterState, nowMs: number): void {
    for (const { id, generation, ttlMs } of this.#unseen.splice(-maxLooks)) {
      const agent = registry.get(id);
      if (agent?.generation !== generation || agent.state === 'down') continue;
      this.#liveness.beat(id, generation, { atMs: nowMs });
      this.#looks.push({ atMs: nowMs + ttlMs, agent: id, generation });
    }
  }

  #silentAgents(state: ClusterState, nowMs: number): readonly Agent[] {
    const { registry } = state;
    const silent: Agent[] = [];
    this.#restartTimeouts(state, nowMs);
    // Each registration leaves one for its time to live, and a client may replace millions in that time.
    if (this.#looks.size > 2 * registry.size) this.#looks.keep(({ agent, generation }) => registry.get(agent)?.generation === generation);
    // All nodes stand still while they take the agents' tasks from them, so the next tick continues after so many.
    let held = 0;
    for (let looked = 0; looked < maxLooks && held < maxMoves; looked++) {
      const look = this.#looks.first;
      if (look === undefined || look.atMs > nowMs) break;
      this.#looks.pop();
      const agent = registry.get(look.agent);
      if (agent?.generation !== look.generation || agent.state === 'down') continue;
      const isThinking = agent.soft === true && agent.load > 0 && !this.#isAwaited(agent, state);
      if (!this.#accused.has(agent.id) && !isThinking && this.#liveness.accuse(agent, nowMs)) {
        silent.push(agent);
        held += movesOfLoss(state, agent);
      }
      const restMs = this.#liveness.restMs(agent, nowMs);
      // A slow node waits for several times to live. Examining all silent agents in every tick would keep it slow.
      this.#looks.push({ ...look, atMs: nowMs + (restMs > 0 ? Math.max(1, restMs) : agent.ttlMs / 2) });
    }
    return silent;
  }

  /** Whether the agent holds up others by more than its tasks. If it is dead, only marking it down ends that. */
  #isAwaited({ id }: Agent, { tasks, reservations }: ClusterState): boolean {
    return tasks.pending.waitsFor(id) || this.#wantedFiles.areHeldBy(id, reservations);
  }

  /**
   * Renews a task's lease. The first renewal starts the task. It is answered once the start is in the log, so that an
   * agent never works in an attempt that doesn't count.
   */
  #taskBeat(question: QuestionOf<'taskBeat'>, from: NodeId, state: ClusterState, nowMs: number, respond: Respond): void {
    const { task: id, fence, progress, usage } = question;
    const note = state.version < versionWith.taskReports ? undefined : question.note;
    const task = state.tasks.get(id);
    if (task === undefined) return respond({ kind: 'failure', failure: failure('unknown_task', `there is no task ${id}`) });
    const lease = this.#leases.get(id);
    if (
      task.fence !== fence ||
      lease?.fence !== fence ||
      lease.isEnding ||
      (task.agent !== undefined && this.#accused.has(task.agent)) ||
      isDrainOver({ registry: state.registry, ts: this.#pipeline.now() }, task)
    ) {
      const detail = `task ${id} is no longer held under fence ${fence}`;
      return respond({ kind: 'failure', failure: failure('stale_fence', detail, { fence: task.fence }) });
    }
    lease.expiresMs = nowMs + leaderLeaseMs(lease.leaseMs);
    lease.via = undefined;
    if (task.agent !== undefined) this.#liveness.beat(task.agent, task.generation, { atMs: nowMs, by: from });
    if (task.state === 'running' && progress !== undefined) this.#progress.hear({ task: id, fence, progress, note });
    if (usage !== undefined && state.version >= versionWith.taskReports) this.#logUsage(id, lease, usage, nowMs);
    if (task.state !== 'assigned')
      return respond({ kind: 'taskBeat', leaseMs: lease.leaseMs, cancelRequested: task.state === 'cancelling' });
    this.#pipeline.add({ op: 'StartTask', task: id, fence });
    lease.waiting.push((then, thenMs) => this.#taskBeat(question, from, then, thenMs, respond));
    return undefined;
  }

  #logUsage(task: TaskId, lease: LeaderLease, usage: UsageReport, nowMs: number): void {
    const text = JSON.stringify(usage);
    if (lease.logged !== undefined && (nowMs < lease.logged.atMs + usageMs || lease.logged.usage === text)) return;
    lease.logged = { usage: text, atMs: nowMs };
    this.#pipeline.add({ op: 'ReportUsage', task, fence: lease.fence, usage });
  }

  #startLease(task: Task, state: ClusterState, nowMs: number, isOnItsWay: boolean): void {
    const { id, fence, via, leaseMs: ownMs, agent } = task;
    const holder = agent === undefined ? undefined : state.registry.get(agent);
    const [isSoft, leaseMs] = [holder?.soft === true, leaseMsAt(holder, ownMs)];
    this.#hasSoft ||= isSoft;
    this.#leases.set(id, {
      fence,
      via,
      isSoft,
      leaseMs,
      sinceMs: nowMs,
      expiresMs: nowMs + Math.max(leaderLeaseMs(leaseMs), isOnItsWay ? minDeliveryMs : 0),
      moves: movesOfEnd(state, task),
      isEnding: false,
      waiting: [],
    });
  }
}

/**
 * The agent counts its lease from when it *sent* the renewal, and stops at 90 % of it. The leader counts from when it
 * received the renewal, and adds 10 %. So the agent stops first as long as the rates of their clocks differ by less
 * than a fifth.
 */
export const leaderLeaseMs = (leaseMs: number): number => leaseMs + Math.ceil(leaseMs / 10);
