import type { Sizes } from '../../core/collections.ts';
import type { AgentId, NodeId } from '../../core/ids.ts';
import { LocalHealth } from '../../detector/local-health.ts';
import type { Agent } from '../../registry/agent.ts';
import type { Registry } from '../../registry/registry.ts';
import type { StateEvent } from '../../tasks/events.ts';
import type { Report } from '../../wire/questions.ts';
import type { HeardPeers } from '../heard-peers.ts';

export type EffectiveStatus = 'available' | 'busy' | 'draining' | 'suspect' | 'down';

/** Evidence that an agent is alive. */
export interface SignOfLife {
  /** When, by this node's monotonic clock. */
  readonly atMs: number;
  /** The node that heard it. Undefined if the source is the log. */
  readonly by?: NodeId | undefined;
  /** Its last heartbeat, whose node keeps its messages. Claims and renewals may go to other nodes, and fetch none. */
  readonly heartbeat?: { readonly by: NodeId; readonly atMs: number } | undefined;
  /** The agent's last report about itself, and its time. */
  readonly said?: { readonly report: Report; readonly atMs: number } | undefined;
}

interface Seen extends SignOfLife {
  readonly generation: number;
  /** The beginning of the agent's silence, on a clock that stops while this node doesn't listen. */
  readonly listenedMs: number;
  /** When this node lost a connection of the agent; undefined if the agent was heard since. */
  readonly cutMs?: number | undefined;
}

/** A leader waits for an agent from this time on, on the clock of `Seen.listenedMs`, although it has not heard it. */
interface Wait {
  readonly generation: number;
  readonly listenedMs: number;
}

/** Why an agent is suspect or down. */
export interface AgentEvidence {
  /** The node that noticed it; undefined if the log reports it and its leader isn't known. */
  readonly noticedBy: NodeId | undefined;
  /**
   * `silence`: this node measured it. `log`: the leader measured it, and this node read it in the log. `socket_closed`:
   * the agent's connection to this node closed without a goodbye.
   */
  readonly measure: 'silence' | 'log' | 'socket_closed';
  /**
   * How long this node had not heard from the agent then, without the time in which this node didn't listen. Undefined
   * if it had never heard from it.
   */
  readonly silenceMs: number | undefined;
  /** The timeout that the silence exceeded. */
  readonly boundMs: number;
  /** Factor, from 1 to 9, by which a slow node extended the timeout. Undefined if the log reports the loss. */
  readonly patience: number | undefined;
  /** When it was noticed, by this node's monotonic clock. */
  readonly atMs: number;
}

interface Accusation extends Omit<AgentEvidence, 'boundMs'> {
  readonly generation: number;
}

/**
 * The shortest possible heartbeat interval of an agent. Shorter delays affect no agent, so they don't count against
 * this node's health.
 */
const shortestHeartbeatMs = 500;
/**
 * An agent that is marked down by mistake loses its tasks. So after being slow, a node stays patient with agents for
 * longer than with its links.
 */
const calmEachMs = 5000;

/** An agent should send two heartbeats per time to live. It is suspect after 1.25 intervals of silence. */
export const heartbeatMsOf = (ttlMs: number): number => Math.floor(ttlMs / 2);
const suspectAfterMs = (ttlMs: number): number => heartbeatMsOf(ttlMs) * 1.25;

const later = <T extends { readonly atMs: number }>(a: T | undefined, b: T | undefined): T | undefined =>
  (a?.atMs ?? Number.NEGATIVE_INFINITY) >= (b?.atMs ?? Number.NEGATIVE_INFINITY) ? a : b;

/** The sign of life of a heartbeat that arrived at the node `by`. */
export function heartbeatSign(by: NodeId, atMs: number, report?: Report): SignOfLife {
  return { atMs, by, heartbeat: { by, atMs }, said: report && { report, atMs } };
}

/**
 * When each agent was last heard, by which node, and its last report. The data comes from this node's requests and from
 * gossip, and is lost on a restart. The leader uses its own copy to propose that an agent is down; every node uses its
 * copy to answer queries. Time in which this node didn't listen doesn't count as silence, and a slow node waits longer
 * (Lifeguard). A leader may wait longer than an agent's silence allows, but that changes no status and no last sign.
 */
export class Liveness {
  readonly #self: NodeId;
  readonly #health: LocalHealth;
  readonly #wasWaking: HeardPeers['wasWaking'];
  readonly #seen = new Map<AgentId, Seen>();
  readonly #waits = new Map<AgentId, Wait>();
  readonly #accusations = new Map<AgentId, Accusation>();
  /** An agent without any sign is silent since the node's start, or since the snapshot that may have brought it. */
  #unheardSinceMs = 0;

  constructor(self: NodeId, nowMs: number, wasWaking: HeardPeers['wasWaking'] = () => false) {
    this.#self = self;
    this.#wasWaking = wasWaking;
    // Counts up to half an interval of each pause as listened time. Otherwise a node that often stalls on a slow disk
    // would never detect dead agents.
    this.#health = new LocalHealth(shortestHeartbeatMs / 2, shortestHeartbeatMs, nowMs, calmEachMs);
  }

  get sizes(): Sizes {
    return { signsOfLife: this.#seen.size, waitsForAgents: this.#waits.size, accusations: this.#accusations.size };
  }

  /**
   * Called before reading what has arrived. If the last call was longer ago than an agent's shortest interval, this
   * node was paused, and that time doesn't count as silence.
   */
  listen(nowMs: number): void {
    this.#health.tick(nowMs);
  }

  /** Factor, from 1 to 9, by which this node extends every time to live, because it has been slow. */
  get patience(): number {
    return this.#health.patience;
  }

  /** The time on a clock that stops while this node doesn't listen. */
  listenedMs(nowMs: number): number {
    return this.#health.listenedMs(nowMs);
  }

  /** Takes the longest delay of the event loop since the last call. */
  onLoopDelay(delayMs: number): void {
    this.#health.onLoopDelay(delayMs);
  }

  /** Records a sign of life. Signs may arrive late and out of order. */
  beat(agent: AgentId, generation: number, sign: SignOfLife): void {
    this.#note(agent, generation, sign, sign.atMs);
  }

  #note(agent: AgentId, generation: number, sign: SignOfLife, silentSinceMs: number): void {
    const seen = this.#seen.get(agent);
    // Signs from before this node's start may have had successors that it has missed.
    const listenedMs = Math.max(0, this.#health.listenedMs(silentSinceMs));
    if (seen === undefined || seen.generation < generation) {
      this.#seen.set(agent, { ...sign, generation, listenedMs });
    } else if (seen.generation === generation) {
      const newest = sign.atMs >= seen.atMs ? sign : seen;
      // A node that was frozen reports old heartbeats as new. Their agents have moved on, perhaps to this node.
      const isOld = seen.heartbeat?.by === this.#self && sign.heartbeat !== undefined && this.#wasWaking(sign.heartbeat.by, sign.atMs);
      const said = later(sign.said, seen.said);
      const heartbeat = isOld ? seen.heartbeat : later(sign.heartbeat, seen.heartbeat);
      const cutMs = seen.cutMs !== undefined && newest.atMs <= seen.cutMs ? seen.cutMs : undefined;
      const { atMs } = newest;
      const by = newest.by ?? sign.by ?? seen.by;
      this.#seen.set(agent, { generation, atMs, listenedMs: Math.max(listenedMs, seen.listenedMs), cutMs, by, said, heartbeat });
    }
  }

  /** For the leader: gives the agent its full time to live from now on, without a sign of life. */
  waitAnew(agent: AgentId, generation: number, nowMs: number): void {
    this.#waits.set(agent, { generation, listenedMs: this.#health.listenedMs(nowMs) });
  }

  /**
   * Marks the agent suspect until its next sign of life, because its connection closed without a goodbye. The node
   * can't connect to an agent to probe it.
   */
  onConnectionLost(agent: AgentId, generation: number, nowMs: number): void {
    const seen = this.#seenOf(agent, generation);
    if (seen !== undefined) this.#seen.set(agent, { ...seen, cutMs: nowMs });
  }

  /**
   * Applies the agents' events from the log, under this leader. After a restart or a split they may be old, and
   * `logTs`, the present by the log's clock, tells their age. The silence after a registration still counts from
   * now, because this node could not hear the agent before, and its clock may be wrong.
   */
  onEvents(events: readonly StateEvent[], leader: NodeId | undefined, nowMs: number, logTs: () => number): void {
    let presentTs: number | undefined;
    for (const event of events) {
      if (event.kind !== 'agent') continue;
      const { agent, generation, state } = event;
      if (state === 'gone' || state === 'up') this.#accusations.delete(agent);
      if (state === 'gone' || state === 'up') this.#waits.delete(agent);
      if (state === 'gone') this.#seen.delete(agent);
      else if (state === 'up') this.#note(agent, generation, { atMs: nowMs - Math.max(0, (presentTs ??= logTs()) - event.ts) }, nowMs);
      // This leader's own measurement says more than the log.
      else if (state === 'down' && (leader !== this.#self || this.#accusations.get(agent)?.generation !== generation)) {
        const silenceMs = this.#silenceMs(this.#seenOf(agent, generation), nowMs);
        this.#accusations.set(agent, { generation, noticedBy: leader, measure: 'log', silenceMs, patience: undefined, atMs: nowMs });
      }
    }
  }

  /** Forgets the agents that a snapshot's state doesn't have, because no event says that they are gone. */
  onInstalled(registry: Pick<Registry, 'get'>, nowMs: number): void {
    this.#unheardSinceMs = this.#health.listenedMs(nowMs);
    for (const known of [this.#seen, this.#waits, this.#accusations])
      for (const agent of known.keys()) if (registry.get(agent) === undefined) known.delete(agent);
  }

  /** For the leader: returns true, and keeps the evidence, if the agent has been silent for its whole time to live. */
  accuse(agent: Agent, nowMs: number): boolean {
    const { id, generation, ttlMs } = agent;
    const { patience } = this.#health;
    if (this.#waitedMs(agent, nowMs) < ttlMs * patience) return false;
    const silenceMs = this.#silenceMs(this.#seenOf(id, generation), nowMs);
    this.#accusations.set(id, { generation, noticedBy: this.#self, measure: 'silence', silenceMs, patience, atMs: nowMs });
    return true;
  }

  /** Shortest time until the agent's silence can reach its time to live; 0 if it may have already. */
  restMs(agent: Agent, nowMs: number): number {
    return Math.max(0, agent.ttlMs - this.#waitedMs(agent, nowMs));
  }

  /** The time since the last sign or `waitAnew`, whichever is later; infinity if there was neither. */
  #waitedMs({ id, generation }: Agent, nowMs: number): number {
    const wait = this.#waits.get(id);
    const waitedMs = wait?.generation === generation ? this.#silenceMs(wait, nowMs) : undefined;
    return Math.min(waitedMs ?? Infinity, this.#silenceMs(this.#seenOf(id, generation), nowMs) ?? Infinity);
  }

  /** The last sign of life of the agent's current registration. */
  sign({ id, generation }: Agent): SignOfLife | undefined {
    return this.#seenOf(id, generation);
  }

  /** Undefined if the agent is not suspected, or if it was marked down before this node could know the reason. */
  evidence(agent: Agent, nowMs: number): AgentEvidence | undefined {
    const { id, generation, state, ttlMs } = agent;
    if (state === 'down') {
      const accusation = this.#accusations.get(id);
      return accusation?.generation === generation ? { ...accusation, boundMs: ttlMs * (accusation.patience ?? 1) } : undefined;
    }
    const { patience } = this.#health;
    const seen = this.#seenOf(id, generation);
    const silenceMs = this.#silenceMs(seen, nowMs);
    if (state === 'up' && seen?.cutMs !== undefined)
      return { noticedBy: this.#self, measure: 'socket_closed', silenceMs, boundMs: 0, patience, atMs: seen.cutMs };
    const boundMs = suspectAfterMs(ttlMs) * patience;
    if (state !== 'up' || this.#unheardMs(seen, nowMs) <= boundMs) return undefined;
    return { noticedBy: this.#self, measure: 'silence', silenceMs, boundMs, patience, atMs: nowMs };
  }

  /**
   * True if the agent has missed a heartbeat. Unlike a suspicion, this doesn't depend on the node's patience, so only a
   * sign of life ends it.
   */
  hasMissedHeartbeat({ id, generation, ttlMs }: Agent, nowMs: number): boolean {
    return this.#unheardMs(this.#seenOf(id, generation), nowMs) > suspectAfterMs(ttlMs);
  }

  /**
   * Status of the agent, in this order: its state in the log, silence or a lost connection, its own report, free slots.
   */
  status(agent: Agent, nowMs: number): EffectiveStatus {
    if (agent.state !== 'up') return agent.state;
    if (this.evidence(agent, nowMs) !== undefined) return 'suspect';
    return this.sign(agent)?.said?.report.status ?? (agent.load >= agent.concurrency ? 'busy' : 'available');
  }

  #seenOf(agent: AgentId, generation: number): Seen | undefined {
    const seen = this.#seen.get(agent);
    return seen?.generation === generation ? seen : undefined;
  }

  #unheardMs(seen: Seen | undefined, nowMs: number): number {
    return this.#silenceMs(seen, nowMs) ?? this.#health.listenedMs(nowMs) - this.#unheardSinceMs;
  }

  #silenceMs(since: Seen | Wait | undefined, nowMs: number): number | undefined {
    return since && Math.max(0, this.#health.listenedMs(nowMs) - since.listenedMs);
  }
}
