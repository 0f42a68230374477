import type { AgentId, NodeId, TaskId } from '../../core/ids.ts';
import { prices } from '../../intake/budgets.ts';
import { members } from '../../raft/configuration.ts';
import type { ClusterState } from '../../state/state.ts';
import type { Frame } from '../../wire/frames.ts';
import type { QuestionOf, Reply, Report } from '../../wire/questions.ts';
import type { Context } from '../context.ts';
import { inFrames } from '../outbox.ts';
import { heartbeatSign } from './liveness.ts';

type AliveFrame = Extract<Frame, { readonly kind: 'alive' }>;

/** Estimated size of an agent in a frame, in addition to its name. It keeps a frame below its limit of items. */
const agentBytes = 64;
/**
 * Limits of the cancelled tasks that one answer names, and of the length of their ids. Each heartbeat repeats them
 * until they have ended, so thousands would crowd out the leader's replies to other agents.
 */
const maxCancelled = 1024;
const maxCancelledText = 32 * 1024;

/**
 * Heartbeats that report nothing new, which are nearly all of them. Their node answers them from its own state and
 * reports the agents to the leader, all of a turn in one frame. The leader passes that on to the other members. So an
 * idle agent costs neither a question to the leader nor gossip. A lost frame rarely does harm, because an agent
 * sends several heartbeats in its time to live, or a claim.
 */
export class HeartbeatRelay {
  readonly #context: Context;
  /** Agents and their generations, by the node that has heard them since the last tick. */
  readonly #heard = new Map<NodeId, Map<AgentId, number>>();

  constructor(context: Context) {
    this.#context = context;
  }

  /** The answer to a heartbeat; undefined if only the leader can give it, or has to hear what it reports. */
  answer({ agent: id, generation, report }: QuestionOf<'beat'>): Reply | undefined {
    const { id: self, applier, clock, leader, links, liveness } = this.#context;
    const atMs = clock.monotonicMs();
    const agent = applier.state.registry.get(id);
    if (agent?.generation !== generation || agent.state !== 'up' || report.status === 'draining') return undefined;
    // The holder of a seat relies on each answer for most of its time to live, so the leader must have heard it.
    if (agent.group !== undefined) return undefined;
    if (leader.id === undefined || !(leader.id === self ? leader.isServing : links.isReachable(leader.id, atMs))) return undefined;
    if (!isSame(liveness.sign(agent)?.said?.report, report)) return undefined;
    liveness.listen(atMs);
    liveness.beat(id, generation, heartbeatSign(self, atMs, report));
    this.#note(self, id, generation);
    // The next tick reports it, unless there is no other member.
    if (members(this.#context.raft.configuration).length > 1) this.#context.ticker?.wake();
    return beatReply(applier.state, id);
  }

  /**
   * Reports the agents that this node has heard, and as leader those of the others. Called once per tick: otherwise a
   * member could make the leader send any number of frames to all others.
   */
  flush(): void {
    if (this.#heard.size === 0) return;
    const { id, leader, raft, outbox } = this.#context;
    for (const [node, heard] of this.#heard) {
      const receivers = leader.id === id ? members(raft.configuration) : node === id && leader.id !== undefined ? [leader.id] : [];
      const all = [...heard].map(([agent, generation]) => ({ agent, generation }));
      for (const agents of inFrames(all, ({ agent }) => agentBytes + agent.length))
        for (const peer of receivers) if (peer !== id && peer !== node) outbox.frame(peer, { kind: 'alive', node, agents });
    }
    this.#heard.clear();
  }

  /** A node, or the leader on its behalf, reports agents. Unknown ones would fill the memory of all nodes. */
  learn(from: NodeId, { node, agents }: AliveFrame, nowMs: number): void {
    const { liveness, leader, applier, budgets } = this.#context;
    if (from !== node && from !== leader.id) return;
    const known = agents.filter(({ agent, generation }) => applier.state.registry.get(agent)?.generation === generation);
    // A leader may tell of agents that this node doesn't know yet.
    if (from !== leader.id) budgets.charge(prices.agent * known.length + prices.item * (agents.length - known.length));
    for (const { agent, generation } of known) {
      liveness.beat(agent, generation, heartbeatSign(node, nowMs));
      if (leader.isServing && from === node) this.#note(node, agent, generation);
    }
  }

  #note(node: NodeId, agent: AgentId, generation: number): void {
    const heard = this.#heard.get(node) ?? new Map<AgentId, number>();
    this.#heard.set(node, heard.set(agent, generation));
  }
}

/** The answer to an agent's heartbeat. */
export function beatReply({ registry, tasks }: ClusterState, agent: AgentId): Reply & { readonly kind: 'beat' } {
  const cancelled: TaskId[] = [];
  let text = 0;
  for (const { id, state } of tasks.assignedTo(agent)) {
    if (state !== 'cancelling') continue;
    text += id.length;
    if (cancelled.length === maxCancelled || text > maxCancelledText) break;
    cancelled.push(id);
  }
  return { kind: 'beat', ttlMs: registry.get(agent)?.ttlMs ?? 0, cancelled };
}

const isSame = (a: Report | undefined, b: Report): boolean =>
  a !== undefined && a.status === b.status && a.load === b.load && a.latencyMs === b.latencyMs && a.successRate === b.successRate;
