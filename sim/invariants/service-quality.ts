import type { AgentId, NodeId, TaskId, Term } from '../../src/core/ids.ts';
import { members } from '../../src/raft/configuration.ts';
import type { RaftMessage } from '../../src/raft/messages.ts';
import type { ClusterState } from '../../src/state/state.ts';
import { isBackup } from '../../src/tasks/gates/agent.ts';
import { roomIn } from '../../src/tasks/gates/all.ts';
import { mayAssign } from '../../src/tasks/scheduler.ts';
import type { Agent } from '../../src/registry/agent.ts';
import { dismissals } from '../../src/tasks/task.ts';
import { hold, Violation } from '../violation.ts';
import type { AppliedCommand, Invariant, NodeView } from './invariant.ts';

export interface ServiceQualityPorts {
  readonly nowUs: () => number;
  /** True if no fault has had an effect since then. */
  readonly isCalmSince: (sinceUs: number) => boolean;
  /**
   * Returns when the leader created an entry with this timestamp. The entry may be applied much later, under another
   * leader.
   */
  readonly madeUs: (ts: number) => number;
  /** True if no fault is left that lasts until it is repaired: a wrong wall clock, or a damaged state. */
  readonly isMended: () => boolean;
  /** True once the world has ended all faults, also those that a test has made by hand. */
  readonly isHealed: () => boolean;
  /** True if a node has ever sent lies. */
  readonly hadLiars: () => boolean;
  /** State of the leader, if there is one that serves. */
  readonly leaderState: () =>
    | Pick<ClusterState, 'version' | 'registry' | 'tasks' | 'batches' | 'queues' | 'seats' | 'tokens' | 'ts'>
    | undefined;
}

const lookUs = 250_000;
/** Time that the cluster may take for what is due: to assign a task, to deliver it, or to mark an agent down. */
const patienceUs = 2_000_000;
/** Reasons for which a task may leave an agent that hasn't begun it. A worker releases what it has no time for. */
const explained: ReadonlySet<string | undefined> = new Set(['client', 'deadline', 'released', ...dismissals]);

/**
 * An assigned task reaches its agent, unless a fault explains why not. Then it is requeued, and doesn't wait for the
 * end of its lease (docs/internals/simulator.md, "How clients are treated").
 */
export class AttemptsAreTried implements Invariant {
  readonly name = 'attempts-are-tried';
  readonly #ports: Pick<ServiceQualityPorts, 'nowUs' | 'madeUs' | 'isCalmSince' | 'leaderState'>;
  /**
   * Fences whose task has not yet reached its agent: when the leader assigned it, and when the first node applied that.
   * The former comes from the log's time, and is wrong after clocks were set.
   */
  readonly #assigned = new Map<number, { readonly agent: AgentId; readonly madeUs: number; readonly appliedUs: number }>();
  /** When each agent last lost its connection or withdrew a claim. A task on its way there comes back undelivered. */
  readonly #cutOffUs = new Map<AgentId, number>();
  /** When a task last could not move: only a leader can requeue it, and a node that gets a snapshot delivers none. */
  #excusedUs = 0;
  #nextLookUs = 0;

  constructor(ports: Pick<ServiceQualityPorts, 'nowUs' | 'madeUs' | 'isCalmSince' | 'leaderState'>) {
    this.#ports = ports;
  }

  onCommand(_node: NodeView, { command: { command }, result, effects, isFirst }: AppliedCommand): void {
    if (!isFirst) return;
    if (command.op === 'ReceiveTasks' && result.ok) for (const { fence } of command.tasks) this.#assigned.delete(fence);
    for (const event of effects) {
      if (event.kind !== 'task') continue;
      const { task, fence, state, agent, reason, ts } = event;
      if (state === 'assigned' && agent !== undefined) {
        const appliedUs = this.#ports.nowUs();
        this.#assigned.set(fence, { agent, madeUs: Math.min(this.#ports.madeUs(ts), appliedUs), appliedUs });
        continue;
      }
      const since = this.#assigned.get(fence);
      this.#assigned.delete(fence);
      // Only the agent itself moves a task to `running`.
      if (since === undefined || state === 'running' || explained.has(reason) || !this.#ports.isCalmSince(since.madeUs)) continue;
      const wasCutOff = this.#ports.nowUs() - (this.#cutOffUs.get(since.agent) ?? -Infinity) < patienceUs;
      hold(wasCutOff, this.name, () => `${task} was assigned to ${since.agent} and never reached it: ${reason}`);
    }
  }

  onCutOff(agent: AgentId): void {
    this.#cutOffUs.set(agent, this.#ports.nowUs());
  }

  /** With the tiny logs of some worlds, a follower may need a snapshot without any fault. */
  onMessage(_node: NodeView, _from: NodeId, { type }: RaftMessage): void {
    if (type === 'InstallSnapshot') this.#excusedUs = this.#ports.nowUs();
  }

  onClaimed(_agent: AgentId, _task: TaskId, fence: number): void {
    this.#assigned.delete(fence);
  }

  afterTurn(): void {
    const nowUs = this.#ports.nowUs();
    if (nowUs < this.#nextLookUs) return;
    this.#nextLookUs = nowUs + lookUs;
    if (this.#ports.leaderState() === undefined) this.#excusedUs = nowUs;
    if (!this.#ports.isCalmSince(nowUs - patienceUs)) return;
    for (const [fence, { appliedUs }] of this.#assigned)
      hold(
        nowUs - Math.max(appliedUs, this.#excusedUs) <= patienceUs,
        this.name,
        () => `no agent has begun what was assigned under fence ${fence}`,
      );
  }
}

/**
 * No task stays pending while an agent asks for work, has room and may take the task (docs/internals/simulator.md, "How
 * clients are treated").
 */
export class StartsInTime implements Invariant {
  readonly name = 'starts-in-time';
  readonly #ports: Pick<ServiceQualityPorts, 'nowUs' | 'isCalmSince' | 'leaderState'>;
  readonly #asking = new Set<AgentId>();
  /** When each agent last got a task. Where many tasks wait, an agent takes those in front first. */
  readonly #servedUs = new Map<AgentId, number>();
  /** When each queue last started a task. Under a limit, its tasks wait for those in front. */
  readonly #startedUs = new Map<string, number>();
  /** For each pending task, the time since when an agent could have taken it. */
  #idleSinceUs = new Map<TaskId, number>();
  #nextLookUs = 0;

  constructor(ports: Pick<ServiceQualityPorts, 'nowUs' | 'isCalmSince' | 'leaderState'>) {
    this.#ports = ports;
  }

  onAsking(agent: AgentId, isAsking: boolean): void {
    if (isAsking) this.#asking.add(agent);
    else this.#asking.delete(agent);
  }

  /** The time begins again: a search for a node takes a second if only the one that it has just lost can serve. */
  onCutOff(agent: AgentId, mustSearch: boolean): void {
    if (mustSearch) this.#servedUs.set(agent, this.#ports.nowUs());
  }

  onCommand(_node: NodeView, { effects, isFirst }: AppliedCommand): void {
    if (!isFirst) return;
    for (const event of effects) {
      if (event.kind !== 'task' || event.state !== 'assigned' || event.agent === undefined) continue;
      this.#servedUs.set(event.agent, this.#ports.nowUs());
      this.#startedUs.set(event.queue, this.#ports.nowUs());
    }
  }

  afterTurn(): void {
    const nowUs = this.#ports.nowUs();
    if (nowUs < this.#nextLookUs) return;
    this.#nextLookUs = nowUs + lookUs;
    const before = this.#idleSinceUs;
    this.#idleSinceUs = new Map();
    const state = this.#ports.leaderState();
    if (state === undefined) return;
    const { registry, tasks, batches, queues, seats, tokens, ts } = state;
    // The rule of version 1 leaves out the agents that the task avoids.
    const rule = { version: 1, registry, tasks, batches, queues, seats, tokens, ts };
    const servedUs = ({ id }: Agent): number => this.#servedUs.get(id) ?? 0;
    const pending = [...tasks].filter((task) => task.state === 'pending');
    // An agent gets nothing ahead while a task waits for one of its slots.
    const isKeptFree = (agent: Agent): boolean =>
      agent.load >= agent.concurrency &&
      pending.some(
        (task) => !mayAssign(rule, task, agent, agent.generation) && mayAssign(rule, task, { ...agent, load: 0 }, agent.generation),
      );
    const agents = [...this.#asking]
      .flatMap((id) => registry.get(id) ?? [])
      .filter((agent) => !isBackup(state, agent) && !isKeptFree(agent))
      .toSorted((a, b) => servedUs(a) - servedUs(b));
    for (const task of pending) {
      const idle = agents.find((agent) => mayAssign(rule, task, agent, agent.generation));
      if (idle === undefined) continue;
      const startedUs = roomIn(state, queues.of(task), ts) < Infinity ? (this.#startedUs.get(task.queue) ?? 0) : 0;
      const sinceUs = Math.max(before.get(task.id) ?? nowUs, servedUs(idle), startedUs);
      this.#idleSinceUs.set(task.id, sinceUs);
      if (!this.#ports.isCalmSince(sinceUs)) continue;
      const isLate = nowUs - sinceUs > patienceUs;
      hold(!isLate, this.name, () => `${task.id} has been pending for ${(nowUs - sinceUs) / 1000} ms, although ${idle.id} asks for work`);
    }
  }
}

/**
 * An agent whose process has ended is marked down soon after its time to live (docs/internals/simulator.md, "How
 * clients are treated"). Until then it keeps its seat and its files.
 */
export class TheDeadGoDown implements Invariant {
  readonly name = 'the-dead-go-down';
  readonly #ports: Pick<ServiceQualityPorts, 'nowUs' | 'isCalmSince' | 'leaderState'>;
  readonly #stopped = new Map<AgentId, { readonly generation: number; heardUs: number }>();
  /** A new leader restarts every timeout. One that has been slow extends them, for up to 40 s after its fault. */
  #excusedUs = 0;
  /** Rate of the slowest clock so far. A drift may last for the whole run. */
  #leastRate = 1;
  #nextLookUs = 0;

  constructor(ports: Pick<ServiceQualityPorts, 'nowUs' | 'isCalmSince' | 'leaderState'>) {
    this.#ports = ports;
  }

  onStopped(agent: AgentId, generation: number): void {
    this.#stopped.set(agent, { generation, heardUs: this.#ports.nowUs() });
  }

  /** A heartbeat may outlive its process. */
  onBeating(agent: AgentId): undefined {
    const stopped = this.#stopped.get(agent);
    if (stopped !== undefined) stopped.heardUs = this.#ports.nowUs();
  }

  onElected(): void {
    this.#excusedUs = this.#ports.nowUs();
  }

  onDrift(percent: number): void {
    this.#leastRate = Math.min(this.#leastRate, 1 + percent / 100);
  }

  afterTurn({ replica: { raft, liveness } }: NodeView): void {
    const nowUs = this.#ports.nowUs();
    if (raft.role === 'leader' && (liveness?.patience ?? 1) > 1) this.#excusedUs = nowUs;
    if (nowUs < this.#nextLookUs) return;
    this.#nextLookUs = nowUs + lookUs;
    for (const [id, { generation, heardUs }] of this.#stopped) {
      const agent = this.#ports.leaderState()?.registry.get(id);
      const sinceUs = Math.max(heardUs, this.#excusedUs);
      // A soft agent may work without heartbeats.
      if (agent?.generation !== generation || agent.state === 'down' || agent.soft === true || !this.#ports.isCalmSince(sinceUs)) continue;
      const isLate = (nowUs - sinceUs) * this.#leastRate > 1000 * agent.ttlMs + patienceUs;
      hold(!isLate, this.name, () => `${id} is ${agent.state} after a silence of ${(nowUs - sinceUs) / 1000} ms`);
    }
  }
}

/** An agent that lost its node in the last fault is marked down at most this much later. */
const ttlUs = 5_000_000;

/**
 * Without a fault no node warns, and no agent is marked down (docs/internals/simulator.md, "How clients are treated").
 * People stop reading warnings that mean nothing.
 */
export class NoWarningWithoutAFault implements Invariant {
  readonly name = 'no-warning-without-a-fault';
  /** Registrations whose process has ended. */
  readonly #stopped = new Set<number>();
  readonly #nowUs: () => number;
  readonly #isCalmSince: (sinceUs: number) => boolean;

  /** @param isCalmSince returns whether no fault has had an effect since then. */
  constructor(nowUs: () => number, isCalmSince: (sinceUs: number) => boolean) {
    this.#nowUs = nowUs;
    this.#isCalmSince = isCalmSince;
  }

  onStopped(_agent: AgentId, generation: number): void {
    this.#stopped.add(generation);
  }

  onWarning(node: NodeId, message: string): void {
    if (this.#isCalmSince(this.#nowUs())) throw new Violation(this.name, `${node} warns without a fault: ${message}`);
  }

  onCommand(_node: NodeView, { effects, isFirst }: AppliedCommand): void {
    if (!isFirst || !this.#isCalmSince(this.#nowUs() - ttlUs)) return;
    for (const event of effects) {
      const isGivenUp = event.kind === 'agent' && event.state === 'down' && !this.#stopped.has(event.generation);
      hold(!isGivenUp, this.name, () => `${event.kind === 'agent' ? event.agent : ''} was marked down without a fault`);
    }
  }
}

/** Time that a new leader's heartbeats and votes may take to each node. */
const followUs = 500_000;

/**
 * Without a fault all members soon follow a leader that was elected, whatever they missed (docs/internals/raft.md,
 * "Elections with proof"). Only a node that is in a later term may have to wait.
 */
export class WinnersAreFollowed implements Invariant {
  readonly name = 'winners-are-followed';
  readonly #nowUs: () => number;
  readonly #isCalmSince: (sinceUs: number) => boolean;
  /** The newest leader, and when it was elected, a node started or the members changed last. */
  #newest: { readonly leader: NodeView; readonly term: Term } | undefined;
  #sinceUs = 0;

  constructor(nowUs: () => number, isCalmSince: (sinceUs: number) => boolean) {
    this.#nowUs = nowUs;
    this.#isCalmSince = isCalmSince;
  }

  onElected(leader: NodeView): void {
    const { term } = leader.replica.raft;
    if (this.#newest !== undefined && term < this.#newest.term) return;
    this.#newest = { leader, term };
    this.#sinceUs = this.#nowUs();
  }

  onStart(): void {
    this.#sinceUs = this.#nowUs();
  }

  onConfiguration(): void {
    this.#sinceUs = this.#nowUs();
  }

  afterTurn({ id, replica: { raft } }: NodeView): void {
    const atUs = this.#nowUs() - followUs;
    if (this.#newest === undefined || raft.term > this.#newest.term || this.#sinceUs >= atUs || !this.#isCalmSince(atUs)) return;
    const { leader, term } = this.#newest;
    const { role, term: now, configuration } = leader.replica.raft;
    const isLate = raft.leader !== leader.id && role === 'leader' && now === term && members(configuration).includes(id);
    hold(!isLate, this.name, () => `${id} does not follow ${leader.id}, which leads term ${term}`);
  }
}

/** Time without a fault after which a heal is over. */
const healUs = 10_000_000;
/** A link that flaps is held down for ten seconds, and then checked. */
const heldUs = 12_000_000;

/**
 * Without a liar, a heal doesn't outlast the faults by long (docs/internals/network.md, "Healing"). A slow machine
 * stalls while it catches up, so links may be lost after the last fault. `no-false-loss` judges those losses.
 */
export class HealsInTime implements Invariant {
  readonly name = 'heals-in-time';
  #lostUs = -Infinity;
  readonly #nowUs: () => number;
  readonly #isCalmSince: (sinceUs: number) => boolean;

  constructor(nowUs: () => number, isCalmSince: (sinceUs: number) => boolean) {
    this.#nowUs = nowUs;
    this.#isCalmSince = isCalmSince;
  }

  onLinkLost(): void {
    this.#lostUs = this.#nowUs();
  }

  onHealed({ id }: NodeView): void {
    // However late it came, this heal would be excused.
    if (!this.#isCalmSince(Infinity)) return;
    const mayBeHeld = this.#nowUs() - this.#lostUs < heldUs;
    hold(mayBeHeld || !this.#isCalmSince(this.#nowUs() - healUs), this.name, () => `${id} reports a heal long after the last fault`);
  }
}

/**
 * The service that clients can expect while there is no fault (docs/internals/simulator.md, "How clients are treated").
 * What a fault excuses doesn't count as an evaluation.
 */
export const serviceQualityInvariants = ({
  nowUs,
  madeUs,
  isCalmSince,
  isMended,
  isHealed,
  hadLiars,
  leaderState,
}: ServiceQualityPorts): readonly Invariant[] => [
  new AttemptsAreTried({ nowUs, madeUs, isCalmSince, leaderState }),
  new StartsInTime({ nowUs, isCalmSince, leaderState }),
  new TheDeadGoDown({ nowUs, isCalmSince: (sinceUs) => isMended() && isCalmSince(sinceUs), leaderState }),
  new WinnersAreFollowed(nowUs, (sinceUs) => isCalmSince(sinceUs) && isMended()),
  new HealsInTime(nowUs, (sinceUs) => isHealed() && isMended() && !hadLiars() && isCalmSince(sinceUs)),
  new NoWarningWithoutAFault(nowUs, (sinceUs) => isMended() && isCalmSince(sinceUs)),
];
