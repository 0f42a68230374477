import { type AgentId, agentId, isName, type NodeId } from '../../core/ids.ts';
import type { Clock } from '../../core/time.ts';
import { removerOf, resolve } from '../../gossip/entry.ts';
import type { MayWrite } from '../../gossip/gossip.ts';
import { stampMs } from '../../gossip/hybrid-clock.ts';
import type { HasRoom } from '../../gossip/store.ts';
import { Budgets } from '../../intake/budgets.ts';
import type { Agent } from '../../registry/agent.ts';
import { heartbeatMsOf, type SignOfLife } from '../../replica/work/liveness.ts';
import { decodeAgentWord, encodeAgentWord } from '../../wire/gossip.ts';
import type { GossipDriver } from './driver.ts';

interface AgentGossipParts {
  readonly self: NodeId;
  readonly agentOf: (agent: AgentId) => Agent | undefined;
  /** Number of agents in the log. */
  readonly agents: () => number;
  /** The name by which registrations refer to a node, including this one. */
  readonly nameOf: (node: NodeId) => string | undefined;
  readonly isMember: (node: NodeId) => boolean;
  /** Some node has heard an agent. */
  readonly onBeat: (agent: AgentId, generation: number, sign: SignOfLife) => void;
  /** Another node's advert arrived, encoded (see `decodeAdvert`). */
  readonly onAdvert: (advert: Uint8Array) => void;
  readonly clock: Clock;
}

/** The parts of the gossip that it uses. */
type Told = Pick<GossipDriver, 'get' | 'entries' | 'write' | 'saidMs' | 'drop'>;

const agentPrefix = 'agent:';
const nodePrefix = 'node:';
/** Limit of updates per heartbeat interval about an agent that only asks for work. */
const tellingsPerInterval = 4;
/** With so many agents, claims and renewals between two heartbeats are not gossiped. */
const fleetAgents = 100;
/** Removals in one sweep. A liar can make up news in this node's name, and others would stop reading it for more. */
const maxSwept = 1000;
/** Room for agents that the log doesn't have. Their news may come before the log, or be made up. */
const maxUnknown = 10_000;
/**
 * Reports per second that are gossiped at once. With many more, this node would spend its budget at the others, and
 * they would stop reading its link, with the entries and acknowledgements on it.
 */
const reportsPerSecond = 1000;

/**
 * Exchanges news about agents and nodes over gossip, and checks it against the log. It is advisory: no decision depends
 * on it.
 */
export class AgentGossip {
  readonly #parts: AgentGossipParts;
  readonly #reports: Budgets<NodeId>;

  constructor(parts: AgentGossipParts) {
    this.#parts = parts;
    this.#reports = new Budgets(parts.clock, reportsPerSecond);
  }

  /**
   * If this node's log doesn't have the registration yet, any member may write about it; otherwise only the agent's
   * node may, as its owner.
   */
  readonly mayWrite: MayWrite = (node, key, generation, role) => {
    const { agentOf, nameOf, isMember } = this.#parts;
    if (key.startsWith(nodePrefix)) return role === 'owner' && key === `${nodePrefix}${node}` && isMember(node);
    if (!key.startsWith(agentPrefix) || !isName(key.slice(agentPrefix.length))) return false;
    const agent = agentOf(agentIn(key));
    if (agent === undefined) return isMember(node);
    return role === 'observer' || agent.generation !== generation || nameOf(node) === agent.node;
  };

  /** Made-up agents never take the room of real ones, or of adverts. */
  readonly hasRoom: HasRoom = (key, keys) =>
    keys < this.#parts.agents() + maxUnknown || !key.startsWith(agentPrefix) || this.#isRegistered(key);

  #isRegistered(key: string): boolean {
    return isName(key.slice(agentPrefix.length)) && this.#parts.agentOf(agentIn(key)) !== undefined;
  }

  /**
   * This node has heard an agent. New reports are gossiped at once. Mere requests for work, and reports in a flood,
   * only a few times per heartbeat interval.
   */
  heard(gossip: Told, { id, generation, node, ttlMs }: Agent, { atMs, said, heartbeat }: SignOfLife): void {
    // All nodes know of the agent's last heartbeat, and the next one is not late yet.
    const isKnownAlive = heartbeat?.by === this.#parts.self && atMs < heartbeat.atMs + 1.15 * heartbeatMsOf(ttlMs);
    if (isKnownAlive && said?.atMs !== atMs && this.#parts.agents() >= fleetAgents) return;
    const { self, nameOf, clock } = this.#parts;
    const key = `${agentPrefix}${id}`;
    const own = gossip.get(key)?.siblings.find((sibling) => sibling.dot.node === self && sibling.generation === generation);
    const toldMs = clock.monotonicMs() - ((own && gossip.saidMs(own)) ?? Number.NEGATIVE_INFINITY);
    const isDue = toldMs >= heartbeatMsOf(ttlMs) / tellingsPerInterval;
    if (!isDue && (said?.atMs !== atMs || !this.#reports.serve(self, 1, () => {}))) return;
    const word = said && { report: said.report, ageMs: Math.max(0, Math.ceil(atMs - said.atMs)) };
    gossip.write(key, encodeAgentWord({ said: word }), { generation, role: node === nameOf(self) ? 'owner' : 'observer' });
  }

  /** Gossips this node's advert, which shows the nodes that it hears. */
  tellAdvert(gossip: Told, advert: Uint8Array): void {
    gossip.write(`${nodePrefix}${this.#parts.self}`, advert, { generation: 1, role: 'owner' });
  }

  onChanged(gossip: Told, keys: ReadonlySet<string>): void {
    for (const key of keys) {
      if (key.startsWith(agentPrefix)) this.hear(gossip, agentIn(key));
      else if (key.startsWith(nodePrefix)) this.#hearAdvert(gossip, key);
    }
  }

  /**
   * Removes news about agents that the log no longer has. Each node removes its own. That of nodes that have left is
   * dropped by every node, because no other could remove it, and isn't accepted again (`mayWrite`).
   */
  sweep(gossip: Told): void {
    const { self, isMember } = this.#parts;
    let left = maxSwept;
    for (const [key, { siblings }] of gossip.entries()) {
      const isOfAgent = key.startsWith(agentPrefix);
      if (isOfAgent ? this.#isRegistered(key) : !key.startsWith(nodePrefix)) continue;
      const remover = removerOf(siblings, isMember);
      if (siblings.every(({ dot }) => !isMember(dot.node))) gossip.drop(key);
      else if (isOfAgent && remover?.dot.node === self && left-- > 0) gossip.write(key, undefined, remover);
    }
  }

  /**
   * Handles other nodes' news about an agent. Every writer has heard it; only the winner's report counts. News about a
   * registration that the log doesn't have is ignored, because it may be made up.
   */
  hear(gossip: Told, id: AgentId): void {
    const generation = this.#parts.agentOf(id)?.generation;
    const siblings = gossip.get(`${agentPrefix}${id}`)?.siblings.filter((sibling) => sibling.generation === generation) ?? [];
    const winner = resolve(siblings)?.winner;
    for (const sibling of siblings) {
      const word = sibling.value && decodeAgentWord(sibling.value);
      if (word === undefined) continue;
      const { clock } = this.#parts;
      const nowMs = clock.monotonicMs();
      // If the writer has sent nothing since this node's start, only the two wall clocks tell the age of its news.
      const atMs = Math.min(nowMs, gossip.saidMs(sibling) ?? nowMs - (clock.unixMs() - stampMs(sibling.stamp)));
      const said = sibling === winner && word.said !== undefined ? { report: word.said.report, atMs: atMs - word.said.ageMs } : undefined;
      const by = sibling.dot.node;
      // An older report came with a claim, and its writer may have learned it from another node.
      const heartbeat = word.said?.ageMs === 0 ? { by, atMs } : undefined;
      this.#parts.onBeat(id, sibling.generation, { atMs, by, said, heartbeat });
    }
  }

  /**
   * Passes on all of them. They may stem from several starts of the node, and the adverts themselves tell which is the
   * newest.
   */
  #hearAdvert(gossip: Told, key: string): void {
    for (const { dot, value } of gossip.get(key)?.siblings ?? [])
      if (value !== undefined && dot.node !== this.#parts.self) this.#parts.onAdvert(value);
  }
}

const agentIn = (key: string): AgentId => agentId(key.slice(agentPrefix.length));
