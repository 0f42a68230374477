import type { NodeId } from '../../core/ids.ts';
import type { Logger } from '../../core/logger.ts';
import type { Random } from '../../core/random.ts';
import type { Clock, Timers } from '../../core/time.ts';
import type { Budgets } from '../../intake/budgets.ts';
import { Inbox } from '../../intake/inbox.ts';
import { members } from '../../raft/configuration.ts';
import type { Agent } from '../../registry/agent.ts';
import type { NodeKeys } from '../../replica/audit/log-head.ts';
import type { Replica } from '../../replica/replica.ts';
import type { PeerTransport } from '../../transport/libp2p-transport.ts';
import { priceOfUrgent } from '../../wire/frame-price.ts';
import { AgentGossip } from './agent-gossip.ts';
import { framedWire, GossipDriver, type GossipSettings } from './driver.ts';
import { isValueKey, PublishedValues } from './published-values.ts';

interface NodeGossipParts {
  readonly boot: number;
  readonly keys: NodeKeys;
  readonly clusterTag: number;
  readonly settings: GossipSettings;
  readonly budgets: Budgets<NodeId>;
  readonly replica: Replica;
  /** Undefined until it has started. */
  readonly transport: () => Pick<PeerTransport, 'pubsub'> | undefined;
  readonly send: (to: NodeId, frame: Uint8Array) => void;
  readonly nameOf: (node: NodeId) => string | undefined;
  /** Another node's advert arrived. */
  readonly onAdvert: (advert: Uint8Array) => void;
  /** A frame was read, and so many things in it were malformed or forged. */
  readonly onRead: (from: NodeId, refused: number) => void;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly defer: (job: () => void, ms: number) => void;
  readonly random: Random;
  readonly logger: Logger;
}

/** Interval at which news about removed agents is deleted. */
const sweepMs = 10_000;

/**
 * The gossip of a running node. It sends heartbeats, adverts and the values of agents, and passes other nodes' news
 * about agents to the replica's liveness.
 */
export class NodeGossip {
  readonly driver: GossipDriver;
  readonly values: PublishedValues;
  readonly #parts: NodeGossipParts;
  readonly #replica: Replica;
  readonly #agents: AgentGossip;
  readonly #inbox: Inbox<NodeId>;
  #epoch = 1;
  #cancelSweep = (): void => {};
  #unsubscribe = (): void => {};

  constructor(parts: NodeGossipParts) {
    const { boot, keys, clusterTag, settings, budgets, replica, transport, send, nameOf, onAdvert, clock, defer, random, logger } = parts;
    this.#parts = parts;
    this.#replica = replica;
    this.#inbox = new Inbox(budgets, replica.counters);
    const isMember = (node: NodeId): boolean => members(replica.raft.configuration).includes(node);
    this.values = new PublishedValues({ self: replica.id, gossip: () => this.driver, state: () => replica.state, isMember, clock });
    this.#agents = new AgentGossip({
      self: replica.id,
      agentOf: (agent) => replica.state.registry.get(agent),
      agents: () => replica.state.registry.size,
      nameOf,
      isMember,
      onBeat: (agent, generation, sign) => replica.liveness.beat(agent, generation, sign),
      onAdvert,
      clock,
    });
    this.driver = new GossipDriver({
      self: replica.id,
      boot,
      clusterTag,
      settings,
      budgets,
      wire: framedWire({ ...keys, clusterTag }, send),
      joinTopic: async (options) => {
        const started = transport();
        if (started === undefined) throw new Error('the transport has not started');
        return started.pubsub(options);
      },
      mayWrite: (node, key, generation, role) => (isValueKey(key) ? this.values : this.#agents).mayWrite(node, key, generation, role),
      hasRoom: (key, size) => (isValueKey(key) ? this.values.hasRoom : this.#agents.hasRoom(key, size - this.values.keys)),
      clock,
      random,
      logger,
      defer,
      onChanged: (changed) => {
        this.#agents.onChanged(this.driver, changed);
        for (const key of changed) if (isValueKey(key)) this.values.onChanged(key);
      },
    });
  }

  start(): void {
    this.followMembers();
    this.#sweepLater();
    this.#unsubscribe = this.#replica.events.subscribe((events) => {
      // News that arrived before the registration was ignored, so it is read again.
      for (const event of events) if (event.kind === 'agent' && event.state === 'up') this.#agents.hear(this.driver, event.agent);
    });
  }

  async stop(): Promise<void> {
    this.#cancelSweep();
    this.#unsubscribe();
    await this.driver.stop();
  }

  onFrame(from: NodeId, frame: Uint8Array): void {
    if (this.#inbox.isEmpty) this.#parts.timers.defer(() => this.#read());
    this.#inbox.put(from, frame);
  }

  /** A few milliseconds at a time: one read of a socket may bring all that a member's budget allows for a second. */
  #read(): void {
    const { clock, budgets, onRead } = this.#parts;
    const { counters } = this.driver;
    this.#inbox.read(clock, (from, frame) => {
      const before = counters.malformed + counters.forged;
      budgets.charge(priceOfUrgent(frame));
      this.driver.onFrame(from, frame);
      onRead(from, counters.malformed + counters.forged - before);
    });
    if (!this.#inbox.isEmpty) this.#parts.timers.defer(() => this.#read());
  }

  #sweepLater(): void {
    this.#cancelSweep = this.#parts.timers.after(sweepMs, () => {
      this.#agents.sweep(this.driver);
      this.values.sweep();
      this.#sweepLater();
    });
  }

  /** The configuration of the log entry at `index` is in force. */
  onConfiguration(index: number): void {
    this.#epoch = index;
  }

  followMembers(): void {
    // The log is replayed before that. Gossipsub needs the transport, and `start` calls this again.
    if (this.#parts.transport() === undefined) return;
    this.driver.setMembers(members(this.#replica.raft.configuration), this.#epoch);
  }

  /** This node has heard an agent. */
  heard(agent: Agent): void {
    const sign = this.#replica.liveness.sign(agent);
    if (sign !== undefined) this.#agents.heard(this.driver, agent, sign);
  }

  /** Replaces this node's advert in the gossip. */
  tellAdvert(advert: Uint8Array): void {
    this.#agents.tellAdvert(this.driver, advert);
  }
}
