import { failure } from '../../core/errors.ts';
import type { AgentId, LogIndex, NodeId, TaskId } from '../../core/ids.ts';
import { TransientMap } from '../../core/transient-map.ts';
import type { Agent } from '../../registry/agent.ts';
import type { Command, CommandOf } from '../../state/commands.ts';
import type { StateEvent } from '../../tasks/events.ts';
import { Heap } from '../../tasks/heap.ts';
import { newTask } from '../../state/commands/submit-task.ts';
import { PendingQueue } from '../../tasks/pending-queue.ts';
import { type Demand, type DemandEntry, hasWork, schedule, type Assignment } from '../../tasks/scheduler.ts';
import type { ClusterState } from '../../state/state.ts';
import { fenceOf, isTerminal, maxAssignmentsPerCommand, type StoredTask, type Task } from '../../tasks/task.ts';
import type { Question, Reply } from '../../wire/frames.ts';
import type { Links } from '../links.ts';
import type { Liveness } from '../liveness.ts';
import { beatReply } from '../pulse.ts';
import type { Pipeline, Proposed } from '../requests/pipeline.ts';
import { isAskedBefore } from '../requests/questions.ts';
import type { TaskProgress } from '../task-progress.ts';

type Respond = (reply: Reply) => void;

interface Lease {
  readonly fence: number;
  /**
   * The node that delivers the task. Undefined once the agent has shown that it has it, or the leader has proposed to
   * requeue it: if the agent has it after all, the lease goes on.
   */
  via: NodeId | undefined;
  readonly sinceMs: number;
  expiresMs: number;
  /** Its expiry is proposed, so it can't be renewed any more. */
  isEnding: boolean;
  /** Renewals that wait until the log says that the task has begun. */
  waiting: ((state: ClusterState, nowMs: number) => void)[];
}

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

/** Open claims of one agent at one node, as the node last reported them. */
interface OpenSlots {
  readonly slots: number;
  readonly types: ReadonlySet<string> | undefined;
  /** Index up to which the node had applied the log when it reported. */
  readonly applied: LogIndex;
  readonly expiresMs: number;
}

/** How long an expired claim still counts. The node withdraws a claim itself, unless it is lost. */
const claimGraceMs = 1000;

export interface DutiesParts {
  readonly liveness: Liveness;
  readonly links: Pick<Links, 'isReachable'> & { mayDeliver(via: NodeId, lease: Lease, nowMs: number): boolean };
  readonly pipeline: Pick<Pipeline, 'add'>;
  readonly progress: Pick<TaskProgress, 'hear'>;
}

/** Limit of leases or agents in one command; the rest follows in the next one. */
const maxPerCommand = 1024;
/** Limit of agents that one tick examines, so that it takes a few milliseconds. The next tick continues. */
const maxLooks = 4096;

/**
 * Duties of the leader alone, with state that it loses with its leadership. It renews leases, detects silent agents and
 * matches open claims with pending tasks. It only proposes; `apply` checks every condition again. A new leader restarts
 * the full timeout of every agent and every lease, as Chubby's does.
 */
export class LeaderDuties {
  readonly #liveness: Liveness;
  readonly #links: DutiesParts['links'];
  readonly #pipeline: DutiesParts['pipeline'];
  readonly #progress: DutiesParts['progress'];
  readonly #leases = new TransientMap<TaskId, Lease>();
  readonly #open = new Map<AgentId, Map<NodeId, OpenSlots>>();
  /** Types that each agent last asked for; undefined means all. A busy agent has no open claim. */
  readonly #types = new Map<AgentId, ReadonlySet<string> | undefined>();
  /**
   * Id of the question with which each node last reported the agent's claims. Frames may be repeated or overtaken, and
   * an older report must not replace a newer one: the agent would wait for nothing until its claim ends.
   */
  readonly #reports = new Map<AgentId, Map<NodeId, number>>();
  /** Proposed assignments that are not applied yet. */
  readonly #inFlight = new Map<TaskId, AgentId>();
  /**
   * When to check each agent for silence next. Checking all agents each time would cost more than all their requests.
   */
  readonly #looks = new Heap<Look>((a, b) => a.atMs < b.atMs);
  /** Agents whose timeout this leader has yet to restart. */
  #unseen: Agent[] = [];
  /** Agents that this leader has proposed to mark down. */
  readonly #accused = new Set<AgentId>();
  /**
   * Log index of the newest assignment to each agent. An assignment uses up claims, and the leader can't know how many.
   * So reported slots count only if their node had applied that assignment before it reported them.
   */
  readonly #assignedAt = new Map<AgentId, LogIndex>();
  /** Index that this leader had applied when it began. Its predecessor may have made assignments up to there. */
  #beganAt: LogIndex = 0;
  #asked: AskedClaim[] = [];
  #workToDo = true;
  #tickInFlight = false;

  constructor({ liveness, links, pipeline, progress }: DutiesParts) {
    this.#liveness = liveness;
    this.#links = links;
    this.#pipeline = pipeline;
    this.#progress = progress;
  }

  /** Starts the leader's work, once all entries of older terms are applied. */
  begin(state: ClusterState, nowMs: number): void {
    this.end();
    this.#beganAt = state.index;
    this.#unseen = [...state.registry.all()];
    this.#restartTimeouts(state, nowMs);
    for (const task of state.tasks.held()) this.#startLease(task, nowMs);
  }

  end(): void {
    this.#leases.clear();
    this.#open.clear();
    this.#types.clear();
    this.#reports.clear();
    this.#inFlight.clear();
    this.#looks.clear();
    this.#unseen = [];
    this.#accused.clear();
    this.#assignedAt.clear();
    this.#asked = [];
    this.#tickInFlight = false;
    this.#workToDo = true;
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
        const refused = refusalOf(question, state);
        if (refused !== undefined) return respond(refused);
        this.#liveness.beat(question.agent, question.generation, {
          atMs: nowMs,
          by: from,
          said: { report: question.report, atMs: nowMs },
        });
        // The agent wants no more work. Only a command in the log can keep new tasks from it.
        if (question.report.status === 'draining' && state.registry.get(question.agent)?.state === 'up')
          this.#pipeline.add({ op: 'DrainAgent', agent: question.agent, generation: state.version < 2 ? undefined : question.generation });
        return respond(beatReply(state, question.agent));
      }
      case 'taskBeat':
        return this.#taskBeat(question, from, state, nowMs, respond);
      case 'claim': {
        const refused = refusalOf(question, state);
        if (refused !== undefined) return respond(refused);
        // A report without slots may mean that the agent is gone.
        if (question.slots > 0) this.#liveness.beat(question.agent, question.generation, { atMs: nowMs, by: from });
        const open = this.#isNews(from, questionId, question.agent) ? this.#setOpen(from, question, nowMs) : undefined;
        this.#asked.push({ agent: question.agent, from, ending: question.waitMs === 0 ? open : undefined, respond });
        return undefined;
      }
    }
  }

  /** Updates leases and proposed assignments after entries were applied. */
  onApplied(events: readonly StateEvent[], state: ClusterState, nowMs: number): void {
    for (const event of events) {
      if (event.kind === 'agent' && event.state !== 'draining') {
        // The agent has a new registration, or none. Nodes report its claims again.
        this.#open.delete(event.agent);
        this.#types.delete(event.agent);
        this.#reports.delete(event.agent);
        this.#assignedAt.delete(event.agent);
        this.#accused.delete(event.agent);
        if (event.state === 'up') this.#looks.push({ atMs: nowMs, agent: event.agent, generation: event.generation });
      }
      if (event.kind !== 'task') continue;
      this.#workToDo = true;
      const waiting = this.#leases.get(event.task)?.waiting.splice(0) ?? [];
      if (event.state === 'assigned') {
        this.#inFlight.delete(event.task);
        const task = state.tasks.get(event.task);
        if (task !== undefined) this.#startLease(task, nowMs);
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
      // An agent that got no task still has all its claims.
      if (!served.has(agent)) this.#assignedAt.delete(agent);
    }
    // The nodes report the claims that are left.
    for (const agent of served)
      for (const [node, { applied }] of this.#open.get(agent) ?? [])
        if (applied < (this.#assignedAt.get(agent) ?? 0)) this.#forgetOpen(agent, node);
    this.#workToDo = true;
  }

  onTickApplied(): void {
    this.#tickInFlight = false;
    this.#workToDo = true;
  }

  /** Matches claims with tasks. `propose` returns the command's index, or undefined if Raft accepts nothing now. */
  schedule(state: ClusterState, ts: number, nowMs: number, propose: (command: Command) => LogIndex | undefined): void {
    if (this.#workToDo && hasWork(state)) this.#assign(state, state.tasks, ts, nowMs, propose);
    this.#workToDo = false;
    for (const { agent, from, ending, respond } of this.#asked.splice(0)) {
      // The node may have reported a new claim since.
      if (ending !== undefined && this.#open.get(agent)?.get(from) === ending) this.#forgetOpen(agent, from);
      respond({ kind: 'claim', index: this.#assignedAt.get(agent) ?? this.#beganAt });
    }
  }

  /** Follows up on commands that were just proposed, and are not applied yet. */
  onProposed(proposed: readonly Proposed[], state: ClusterState, nowMs: number, propose: (command: Command) => LogIndex | undefined): void {
    for (const { commands } of proposed)
      for (const command of commands) if (command.op === 'ReceiveTasks') this.#onReceived(command, state, nowMs);
    if (this.#open.size > 0) this.#assignNew(proposed, state, nowMs, propose);
  }

  /**
   * The agent counts these leases from before it sent the command. They are renewed before it is applied: otherwise one
   * could end in the meantime, and the agent would believe that it has the task.
   */
  #onReceived({ tasks }: CommandOf<'ReceiveTasks'>, state: ClusterState, nowMs: number): void {
    for (const { task, fence } of tasks) {
      const [lease, leaseMs] = [this.#leases.get(task), state.tasks.get(task)?.leaseMs];
      if (lease?.fence !== fence || leaseMs === undefined) continue;
      lease.expiresMs = nowMs + leaderLeaseMs(leaseMs);
      lease.via = undefined;
    }
  }

  /**
   * Assigns tasks that meet an open claim in the write that submits them. If a submission is rejected, `apply` skips
   * its assignment.
   */
  #assignNew(proposed: readonly Proposed[], state: ClusterState, nowMs: number, propose: (command: Command) => LogIndex | undefined): void {
    const coming = new Map<TaskId, StoredTask>();
    const queue = new PendingQueue();
    let latestTs = 0;
    for (const { index, ts, commands } of proposed) {
      latestTs = ts;
      for (const [i, command] of commands.entries()) {
        if (command.op !== 'SubmitTask' || coming.has(command.task) || state.tasks.get(command.task) !== undefined) continue;
        const task = newTask({ index: index - commands.length + 1 + i, ts }, command);
        coming.set(task.id, task);
        queue.add(task, ts);
      }
    }
    if (coming.size > 0) this.#assign(state, { queue, get: (id) => coming.get(id) }, latestTs, nowMs, propose);
  }

  /** Assigns tasks until no open claim or no task is left. */
  #assign(
    { registry, version, tokens }: ClusterState,
    tasks: Pick<ClusterState['tasks'], 'queue' | 'get'>,
    ts: number,
    nowMs: number,
    propose: (command: Command) => LogIndex | undefined,
  ): void {
    for (;;) {
      const assignments = schedule({ version, registry, tasks, tokens }, this.#demand(nowMs), ts, this.#inFlight, maxAssignmentsPerCommand);
      if (assignments.length === 0) return;
      const nodes = version < 2 ? {} : { nodes: this.#nodesFor(assignments, tasks, nowMs) };
      const index = propose({ op: 'AssignTasks', assignments, ...nodes });
      if (index === undefined) return;
      for (const { task, agent } of assignments) {
        this.#inFlight.set(task, agent);
        this.#assignedAt.set(agent, index);
      }
    }
  }

  /**
   * Proposes to mark silent agents down, to expire leases and to advance the log's time when a task is due. Called once
   * per heartbeat interval.
   */
  patrol(state: ClusterState, ts: number, nowMs: number, propose: (command: Command) => LogIndex | undefined): void {
    const agents = this.#silentAgents(state, nowMs);
    for (let at = 0; at < agents.length; at += maxPerCommand) {
      const some = agents.slice(at, at + maxPerCommand).map((agent) => ({ agent: agent.id, generation: agent.generation }));
      if (propose({ op: 'AgentsDown', agents: some }) === undefined) return;
      for (const { agent } of some) this.#accused.add(agent);
    }
    this.#endLeases(
      ({ expiresMs }) => nowMs >= expiresMs,
      (leases) => propose({ op: 'ExpireLeases', leases }),
      { isEnding: true },
    );
    this.#endLeases(
      (lease) => lease.via !== undefined && !this.#links.mayDeliver(lease.via, lease, nowMs),
      (leases) => propose({ op: 'RequeueTasks', tasks: leases.map((lease) => ({ ...lease, wasSent: false })) }),
      { via: undefined },
    );
    const dueTs = state.nextDueTs();
    if (dueTs !== undefined && dueTs <= ts && !this.#tickInFlight) this.#tickInFlight = propose({ op: 'Tick' }) !== undefined;
    // Waiting raises a task's effective priority, so the scheduler has to look again even if nothing has changed.
    this.#workToDo = true;
  }

  #endLeases(
    isOver: (lease: Lease) => boolean,
    propose: (leases: readonly { readonly task: TaskId; readonly fence: number }[]) => LogIndex | undefined,
    then: Partial<Lease>,
  ): void {
    const leases: [TaskId, Lease][] = [];
    // Without a copy of all leases, which would take ten times as long: there may be a million.
    for (const [task, lease] of this.#leases) if (!lease.isEnding && isOver(lease)) leases.push([task, lease]);
    for (let at = 0; at < leases.length; at += maxPerCommand) {
      const some = leases.slice(at, at + maxPerCommand);
      if (propose(some.map(([task, { fence }]) => ({ task, fence }))) === undefined) return;
      for (const [, lease] of some) Object.assign(lease, then);
    }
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
    // All nodes stand still while they take the agents' tasks from them, so the next tick continues after so many.
    let held = 0;
    for (let looked = 0; looked < maxLooks && held < maxPerCommand; looked++) {
      const look = this.#looks.first;
      if (look === undefined || look.atMs > nowMs) break;
      this.#looks.pop();
      const agent = registry.get(look.agent);
      if (agent?.generation !== look.generation || agent.state === 'down') continue;
      if (!this.#accused.has(agent.id) && this.#liveness.accuse(agent, nowMs)) {
        silent.push(agent);
        held += agent.load;
      }
      const restMs = this.#liveness.restMs(agent, nowMs);
      // A slow node waits for several times to live. Examining all silent agents in every tick would keep it slow.
      this.#looks.push({ ...look, atMs: nowMs + (restMs > 0 ? Math.max(1, restMs) : agent.ttlMs / 2) });
    }
    return silent;
  }

  /**
   * Renews a task's lease. The first renewal starts the task. It is answered once the start is in the log, so that an
   * agent never works in an attempt that doesn't count.
   */
  #taskBeat(question: Question & { readonly kind: 'taskBeat' }, from: NodeId, state: ClusterState, nowMs: number, respond: Respond): void {
    const { task: id, fence, progress } = question;
    const task = state.tasks.get(id);
    if (task === undefined) return respond({ kind: 'failure', failure: failure('unknown_task', `there is no task ${id}`) });
    const lease = this.#leases.get(id);
    if (task.fence !== fence || lease?.fence !== fence || lease.isEnding) {
      const detail = `task ${id} is no longer held under fence ${fence}`;
      return respond({ kind: 'failure', failure: failure('stale_fence', detail, { fence: task.fence }) });
    }
    lease.expiresMs = nowMs + leaderLeaseMs(task.leaseMs);
    lease.via = undefined;
    if (task.agent !== undefined) this.#liveness.beat(task.agent, task.generation, { atMs: nowMs, by: from });
    if (task.state === 'running' && progress !== undefined) this.#progress.hear({ task: id, fence, progress });
    if (task.state !== 'assigned')
      return respond({ kind: 'taskBeat', leaseMs: task.leaseMs, cancelRequested: task.state === 'cancelling' });
    this.#pipeline.add({ op: 'StartTask', task: id, fence });
    lease.waiting.push((then, thenMs) => this.#taskBeat(question, from, then, thenMs, respond));
    return undefined;
  }

  #startLease({ id, fence, via, leaseMs }: Task, nowMs: number): void {
    this.#leases.set(id, { fence, via, sinceMs: nowMs, expiresMs: nowMs + leaderLeaseMs(leaseMs), isEnding: false, waiting: [] });
  }

  #isNews(from: NodeId, id: number, agent: AgentId): boolean {
    const byNode = this.#reports.get(agent) ?? new Map<NodeId, number>();
    if (isAskedBefore(id, byNode.get(from) ?? id)) return false;
    this.#reports.set(agent, byNode.set(from, id));
    return true;
  }

  #setOpen(
    from: NodeId,
    { agent, slots, types, waitMs, applied }: Question & { readonly kind: 'claim' },
    nowMs: number,
  ): OpenSlots | undefined {
    if (slots === 0) {
      this.#forgetOpen(agent, from);
      return undefined;
    }
    const open = { slots, types: types === undefined ? undefined : new Set(types), applied, expiresMs: nowMs + waitMs + claimGraceMs };
    const others = [...(this.#open.get(agent) ?? [])].filter(([node]) => node !== from);
    // The newest claims first, because the connection of earlier ones may be broken without a sign.
    this.#open.set(agent, new Map([...others, [from, open] as const].toSorted(([, a], [, b]) => b.expiresMs - a.expiresMs)));
    this.#types.set(agent, open.types);
    this.#workToDo = true;
    return open;
  }

  #forgetOpen(agent: AgentId, node: NodeId): void {
    const byNode = this.#open.get(agent);
    if (byNode?.delete(node) === true && byNode.size === 0) this.#open.delete(agent);
  }

  /** Chooses the node that delivers each task. Other nodes, also those that were paused meanwhile, leave it alone. */
  #nodesFor(assignments: readonly Assignment[], tasks: Pick<ClusterState['tasks'], 'get'>, nowMs: number): readonly string[] {
    const given = new Map<OpenSlots, number>();
    return assignments.map(({ agent, task }) => {
      const type = tasks.get(task)?.type ?? '';
      let chosen = '';
      for (const [node, open] of this.#open.get(agent) ?? []) {
        if (!this.#isCounted(node, open, agent, nowMs)) continue;
        chosen = node;
        const used = given.get(open) ?? 0;
        if (used >= open.slots || open.types?.has(type) === false) continue;
        given.set(open, used + 1);
        break;
      }
      // If no claim has room for this type, this node requeues the task and reports which claims are left.
      return chosen;
    });
  }

  /** Whether the slots were reported after the node had applied the agent's newest assignment, and have not expired. */
  #isCounted(node: NodeId, open: OpenSlots, agent: AgentId, nowMs: number): boolean {
    return open.applied >= (this.#assignedAt.get(agent) ?? 0) && nowMs < open.expiresMs && this.#links.isReachable(node, nowMs);
  }

  #demand(nowMs: number): Demand {
    const open = this.#open;
    return { size: open.size, has: (agent) => open.has(agent), keys: () => open.keys(), get: (agent) => this.#demandOf(agent, nowMs) };
  }

  /** The agent's demand at all nodes together; undefined if it has not asked this leader. */
  #demandOf(agent: AgentId, nowMs: number): DemandEntry | undefined {
    let slots = 0;
    let types: Set<string> | undefined = new Set<string>();
    for (const [node, open] of this.#open.get(agent) ?? []) {
      if (!this.#isCounted(node, open, agent, nowMs)) continue;
      slots += open.slots;
      if (open.types === undefined) types = undefined;
      else if (types !== undefined) for (const type of open.types) types.add(type);
    }
    if (slots > 0) return { slots, types };
    return this.#types.has(agent) ? { slots, types: this.#types.get(agent) } : undefined;
  }
}

function refusalOf(
  { agent, generation }: { readonly agent: AgentId; readonly generation: number },
  state: ClusterState,
): Reply | undefined {
  const known = state.registry.get(agent);
  if (known === undefined)
    return { kind: 'failure', failure: failure('unknown_agent', `agent ${agent} is not registered; register it first`) };
  if (known.generation === generation && known.state !== 'down') return undefined;
  const detail =
    known.state === 'down'
      ? `agent ${agent} was marked down after ${known.ttlMs / 1000} s without a heartbeat; register it again`
      : `agent ${agent} has registered again since; use the new generation`;
  return { kind: 'failure', failure: failure('stale_generation', detail, { generation: known.generation, state: known.state }) };
}

/**
 * The agent counts its lease from when it *sent* the renewal, and stops at 90 % of it. The leader counts from when it
 * received the renewal, and adds 10 %. So the agent stops first as long as the rates of their clocks differ by less
 * than a fifth.
 */
const leaderLeaseMs = (leaseMs: number): number => leaseMs + Math.ceil(leaseMs / 10);
