import { streaksOf } from '../../core/collections.ts';
import { failure } from '../../core/errors.ts';
import type { AgentId, LogIndex, NodeId, TaskId } from '../../core/ids.ts';
import { patientLeaseMs } from '../../core/patient-lease.ts';
import { TransientMap } from '../../core/transient-map.ts';
import type { CommandOf } from '../../state/commands.ts';
import type { Holding } from '../../state/holding.ts';
import type { ClusterState } from '../../state/state.ts';
import type { StateEvent } from '../../tasks/events.ts';
import { areSiblings, type Run } from '../../tasks/runs.ts';
import { leaseMsAt } from '../../tasks/soft-leases.ts';
import type { StoredTask } from '../../tasks/stored-task.ts';
import { hasBegun, isHeld, type Task } from '../../tasks/task.ts';
import { isDrainOver } from '../../tasks/transitions.ts';
import { movesOfEnd } from '../../tasks/unblocking.ts';
import type { UsageReport } from '../../tasks/usage.ts';
import type { QuestionOf } from '../../wire/questions.ts';
import { type FenceRange, FenceRanges } from './fence-ranges.ts';
import type { Liveness } from './liveness.ts';
import type { Matcher } from './matcher.ts';
import type { Propose, Proposer, Respond } from './ports.ts';
import type { TaskProgress } from './task-progress.ts';

/**
 * The life of a lease.
 *
 * - `delivering`: the task is on its way through a node. If that node is lost, the task is requeued at once.
 * - `held`: the agent has shown that it has the task. Also after a proposal to requeue it, which has no effect if the
 *   agent has the task after all.
 * - `ending`: the expiry is proposed, so the lease can't be renewed any more.
 */
type Phase = { readonly is: 'delivering'; readonly via: NodeId } | { readonly is: 'held' } | { readonly is: 'ending' };

const held: Phase = { is: 'held' };
const ending: Phase = { is: 'ending' };

/** A run of held tasks, as the leader remembers it. A task that is renewed gets a lease of its own. */
interface Lease extends FenceRange {
  phase: Phase;
  readonly sinceMs: number;
  /**
   * A `soft` lease ends only once something could use the task, and is for one task. So does a `patient` lease, which
   * begins with the first renewal. Its worker keeps the whole margin for the clocks, so the leader adds none.
   */
  kind: 'hard' | 'soft' | 'patient';
  leaseMs: number;
  /** Since when the agent of an overdue patient lease is heard again, by `Liveness.listenedMs`. */
  agentBackMs?: number | undefined;
  /** By `Liveness.listenedMs`: a leader that was paused has heard no renewal, and its agents may have slept too. */
  expiresMs: number;
  /** The cost for each task that ends with it (`movesOfEnd`). */
  readonly moves: number;
  /** The usage that was last logged from a renewal, as JSON, and when. */
  logged?: { readonly usage: string; readonly atMs: number };
}

type Renewal = (state: ClusterState, nowMs: number) => void;

const hasNextFence = (before: { readonly fence: number }, { fence }: { readonly fence: number }): boolean => fence === before.fence + 1;
const continuesRun = (before: StoredTask, task: StoredTask): boolean => hasNextFence(before, task) && areSiblings(before, task);
const holdingsOf = ({ fence, tasks }: Lease): readonly Holding[] => tasks.map((task, k) => ({ task, fence: fence + k }));

export interface LeaseParts {
  readonly liveness: Pick<Liveness, 'beat' | 'listenedMs' | 'restMs'>;
  readonly links: { mayDeliver(via: NodeId, lease: Pick<Lease, 'fence' | 'sinceMs'>, nowMs: number): boolean };
  readonly pipeline: Pick<Proposer, 'add' | 'now'>;
  readonly progress: Pick<TaskProgress, 'hear'>;
}

type Wants = Pick<Matcher, 'takeWanted' | 'hasSeenAllOverdue' | 'onSettled'>;

/** Moves of tasks after which a command of the leader ends. All nodes stand still while they apply it. */
export const maxMoves = 1024;
/** Limit of such commands in one maintenance run. The next one continues. */
const maxCommands = 8;
/** Overdue soft leases are examined in parts of this size, so that a maintenance run takes milliseconds. */
const overduePart = 4096;
/** Shortest time between two entries with the usage of one running task. */
const usageMs = 10_000;
/** Time for a task to reach its agent, however short its lease. Otherwise it could be dead before any agent saw it. */
const minDeliveryMs = 2000;
/** Time for a patient agent that is back to renew an overdue lease. After that, it has evidently dropped the task. */
const renewAgainMs = 30_000;

/**
 * The agent counts its lease from when it *sent* the renewal, and stops at 90 % of it. The leader counts from when it
 * received the renewal, and adds 10 %. So the agent stops first as long as the rates of their clocks differ by less
 * than a fifth.
 */
export const leaderLeaseMs = (leaseMs: number): number => leaseMs + Math.ceil(leaseMs / 10);

/**
 * The leases of all held tasks. They live only in the leader's memory, so that a renewal costs no entry in the log. A
 * lease begins when its assignment is applied, and is forgotten when the log says that the task has ended or returned.
 */
export class TaskLeases {
  readonly #parts: LeaseParts;
  readonly #accused: ReadonlySet<AgentId>;
  readonly #wants: Wants;
  readonly #leases = new FenceRanges<Lease>();
  /** The soft and the patient ones among them. */
  readonly #soft = new Map<TaskId, Lease>();
  /** Renewals that wait until the log says that their task has begun. */
  readonly #waiting = new TransientMap<TaskId, Renewal[]>();
  /** Soft leases that nothing wants stay overdue, and there may be a million. */
  readonly #overdue = new SliceCursor(overduePart);

  /** @param accused the agents that the leader has proposed to mark down. `SilentAgents` keeps the set up to date. */
  constructor(parts: LeaseParts, accused: ReadonlySet<AgentId>, wants: Wants) {
    this.#parts = parts;
    this.#accused = accused;
    this.#wants = wants;
  }

  get size(): number {
    return this.#leases.size;
  }

  /** Gives every held task its full lease. */
  begin(state: ClusterState, nowMs: number): void {
    for (const task of state.tasks.held()) this.#startLease([task], state, nowMs, task.via !== undefined);
  }

  onEvents(events: readonly StateEvent[], state: ClusterState, nowMs: number): void {
    const assigned: StoredTask[] = [];
    const left: Holding[] = [];
    for (const event of events) {
      if (event.kind !== 'task' || event.fence === 0) continue;
      if (!isHeld(event.state)) left.push(event);
      const task = event.state === 'assigned' ? state.tasks.record(event.task) : undefined;
      // The state is that after the last event.
      if (task?.fence === event.fence && isHeld(task.state)) assigned.push(task);
    }
    for (const run of streaksOf(left, hasNextFence)) this.#leases.delete(run[0].fence, run.length);
    if (this.#soft.size > 0) for (const { task } of left) this.#soft.delete(task);
    for (const run of streaksOf(assigned, continuesRun)) this.#startLease(run, state, nowMs, true);
    if (this.#waiting.size > 0) for (const event of events) if (event.kind === 'task') this.#resume(event.task, state, nowMs);
  }

  #resume(task: TaskId, state: ClusterState, nowMs: number): void {
    const renewals = this.#waiting.get(task) ?? [];
    this.#waiting.delete(task);
    for (const renew of renewals) renew(state, nowMs);
  }

  /**
   * The agent counts these leases and its time to live from before it sent the command. They are renewed before it is
   * applied: otherwise one could end in the meantime, and the agent would believe that it has the task.
   */
  onReceived({ tasks }: CommandOf<'ReceiveTasks'>, state: ClusterState, nowMs: number): void {
    const received: StoredTask[] = [];
    for (const { task: id, fence } of tasks) {
      const task = state.tasks.record(id);
      if (task?.fence === fence) received.push(task);
    }
    for (const run of streaksOf(received, continuesRun)) {
      const [{ fence, agent, generation }] = run;
      if (agent !== undefined) this.#wants.onSettled(agent);
      for (const lease of this.#leases.cut(fence, run.length)) {
        if (agent !== undefined) this.#parts.liveness.beat(agent, generation, { atMs: nowMs });
        if (lease.phase.is !== 'ending') this.#extend(lease, nowMs);
      }
    }
  }

  /**
   * Renews a task's lease. The first renewal starts the task. It is answered once the start is in the log, so that an
   * agent never works in an attempt that doesn't count.
   */
  renew(question: QuestionOf<'taskBeat'>, from: NodeId, state: ClusterState, nowMs: number, respond: Respond): void {
    const { task: id, fence, progress, usage, note } = question;
    const task = state.tasks.get(id);
    if (task === undefined) return respond({ kind: 'failure', failure: failure('unknown_task', `there is no task ${id}`) });
    const [lease] = this.#leases.cut(task.fence, 1);
    if (
      lease?.fence !== fence ||
      lease.phase.is === 'ending' ||
      (task.agent !== undefined && this.#accused.has(task.agent)) ||
      isDrainOver({ registry: state.registry, ts: this.#parts.pipeline.now() }, task)
    ) {
      const detail = `task ${id} is no longer held under fence ${fence}`;
      return respond({ kind: 'failure', failure: failure('stale_fence', detail, { fence: task.fence }) });
    }
    if (lease.kind === 'hard' && hasBegun(task)) this.#becomePatient(task, state, nowMs);
    this.#extend(lease, nowMs);
    if (task.agent !== undefined) this.#parts.liveness.beat(task.agent, task.generation, { atMs: nowMs, by: from });
    if (task.state === 'running' && progress !== undefined) this.#parts.progress.hear({ task: id, fence, progress, note });
    if (usage !== undefined) this.#logUsage(id, lease, usage, nowMs);
    if (task.state !== 'assigned')
      return respond({ kind: 'taskBeat', leaseMs: lease.leaseMs, cancelRequested: task.state === 'cancelling' });
    this.#parts.pipeline.add({ op: 'StartTask', task: id, fence });
    const again: Renewal = (then, thenMs) => this.renew(question, from, then, thenMs, respond);
    if (this.#waiting.get(id)?.push(again) === undefined) this.#waiting.set(id, [again]);
    return undefined;
  }

  /** Gives a task that has begun the long lease of its agent, if it has one. */
  #becomePatient({ id, fence, agent, leaseMs }: Task, { registry }: ClusterState, nowMs: number): void {
    const holdMs = patientLeaseMs(agent && registry.get(agent), leaseMs);
    if (holdMs === undefined) return;
    for (const lease of this.#leases.cut(fence, 1)) {
      lease.kind = 'patient';
      lease.leaseMs = holdMs;
      this.#soft.set(id, lease);
      this.#extend(lease, nowMs);
    }
  }

  /** The agent has shown that it has the task. */
  #extend(lease: Lease, nowMs: number): void {
    lease.phase = held;
    lease.agentBackMs = undefined;
    lease.expiresMs = this.#parts.liveness.listenedMs(nowMs) + (lease.kind === 'patient' ? lease.leaseMs : leaderLeaseMs(lease.leaseMs));
  }

  #logUsage(task: TaskId, lease: Lease, usage: UsageReport, nowMs: number): void {
    const text = JSON.stringify(usage);
    if (lease.logged !== undefined && (nowMs < lease.logged.atMs + usageMs || lease.logged.usage === text)) return;
    lease.logged = { usage: text, atMs: nowMs };
    this.#parts.pipeline.add({ op: 'ReportUsage', task, fence: lease.fence, usage });
  }

  /** Proposes to expire the leases that have run out, and to requeue the tasks whose node can't deliver them. */
  maintain(state: ClusterState, ts: number, nowMs: number, propose: Propose): void {
    const listenedMs = this.#parts.liveness.listenedMs(nowMs);
    const wanted = this.#wantedOfSoft(state, ts, nowMs);
    this.#proposeFor(
      (lease) => listenedMs >= lease.expiresMs && (lease.kind === 'hard' || wanted.has(lease)),
      (leases) => propose({ op: 'ExpireLeases', leases }),
      ending,
    );
    this.#proposeFor(
      (lease) => lease.phase.is === 'delivering' && !this.#parts.links.mayDeliver(lease.phase.via, lease, nowMs),
      (leases) => propose({ op: 'RequeueTasks', tasks: leases.map((lease) => ({ ...lease, wasSent: false })) }),
      held,
    );
  }

  /** Proposes commands for the leases that are over. Those that Raft takes enter the phase `next`. */
  #proposeFor(isOver: (lease: Lease) => boolean, propose: (leases: readonly Holding[]) => LogIndex | undefined, next: Phase): void {
    const commands: Lease[][] = [];
    let moves = maxMoves;
    // Without a copy of all leases, which would take ten times as long: there may be a million.
    for (const lease of this.#leases) {
      if (lease.phase.is === 'ending' || !isOver(lease)) continue;
      if (moves + lease.tasks.length > maxMoves) {
        if (commands.length === maxCommands) break;
        commands.push([]);
        moves = 0;
      }
      commands.at(-1)?.push(lease);
      moves += lease.moves * lease.tasks.length;
    }
    for (const some of commands) {
      if (propose(some.flatMap(holdingsOf)) === undefined) return;
      for (const lease of some) lease.phase = next;
    }
  }

  /** The soft leases that have run out and must end, the longest silent first. */
  #wantedOfSoft(state: ClusterState, ts: number, nowMs: number): ReadonlySet<Lease | undefined> {
    const listenedMs = this.#parts.liveness.listenedMs(nowMs);
    const all: TaskId[] = [];
    // Until the last ones are back in the queue, the agents that asked for them would count again.
    let isWaiting = false;
    for (const [id, { phase, expiresMs }] of this.#soft) {
      if (phase.is === 'ending') isWaiting = true;
      else if (listenedMs >= expiresMs) all.push(id);
    }
    const overdue: StoredTask[] = [];
    const wanted = new Set<Lease | undefined>();
    for (const id of this.#overdue.partOf(all, this.#wants.hasSeenAllOverdue)) {
      const task = state.tasks.record(id);
      if (task === undefined) continue;
      if (isDrainOver({ registry: state.registry, ts }, task) || this.#isDropped(task, state, nowMs)) wanted.add(this.#soft.get(id));
      else if (!isWaiting) overdue.push(task);
    }
    const timed = overdue.map((task) => ({ task, expiresMs: this.#soft.get(task.id)?.expiresMs ?? 0 }));
    const sorted = timed.toSorted((a, b) => a.expiresMs - b.expiresMs).map(({ task }) => task);
    for (const { id } of this.#wants.takeWanted(sorted, state, ts, nowMs)) wanted.add(this.#soft.get(id));
    return wanted;
  }

  /** Whether a patient agent is alive, and still doesn't renew this overdue lease. */
  #isDropped({ id, agent }: Task, { registry }: ClusterState, nowMs: number): boolean {
    const { liveness } = this.#parts;
    const lease = this.#soft.get(id);
    const holder = agent && registry.get(agent);
    if (lease?.kind !== 'patient' || holder === undefined) return false;
    const listenedMs = liveness.listenedMs(nowMs);
    lease.agentBackMs = liveness.restMs(holder, nowMs) > 0 ? (lease.agentBackMs ?? listenedMs) : undefined;
    return lease.agentBackMs !== undefined && listenedMs >= lease.agentBackMs + renewAgainMs;
  }

  #startLease(run: Run, state: ClusterState, nowMs: number, isOnItsWay: boolean): void {
    const [task] = run;
    const { fence, via, agent } = task;
    const holder = agent === undefined ? undefined : state.registry.get(agent);
    const leaseMs = leaseMsAt(holder, task.leaseMs);
    const lease: Lease = {
      fence,
      tasks: run.map(({ id }) => id),
      phase: via === undefined ? held : { is: 'delivering', via },
      kind: holder?.soft === true ? 'soft' : 'hard',
      leaseMs,
      sinceMs: nowMs,
      expiresMs: this.#parts.liveness.listenedMs(nowMs) + Math.max(leaderLeaseMs(leaseMs), isOnItsWay ? minDeliveryMs : 0),
      moves: movesOfEnd(state, task),
    };
    this.#leases.set(lease);
    if (hasBegun(task)) this.#becomePatient(task, state, nowMs);
    if (lease.kind === 'soft') for (const each of run) for (const own of this.#leases.cut(each.fence, 1)) this.#soft.set(each.id, own);
  }
}

/** Visits a long list in slices, one for each heartbeat. */
class SliceCursor {
  readonly #step: number;
  #from = 0;

  constructor(step: number) {
    this.#step = step;
  }

  /**
   * The first items, which a claim that doesn't wait must always meet, and as many of the rest. `isDone` says that the
   * last part was examined to its end.
   */
  partOf<T>(all: readonly T[], isDone: boolean): readonly T[] {
    const step = this.#step;
    if (all.length <= 2 * step) return all;
    if (isDone) this.#from += step;
    if (this.#from < step || this.#from >= all.length) this.#from = step;
    return [...all.slice(0, step), ...all.slice(this.#from, this.#from + step)];
  }
}
