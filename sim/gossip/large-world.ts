import { defined } from '../../src/core/assert.ts';
import { type NodeId, nodeId } from '../../src/core/ids.ts';
import type { Logger } from '../../src/core/logger.ts';
import { majority } from '../../src/core/quorum.ts';
import { SeededRandom } from '../../src/core/random.ts';
import { maxIncarnation } from '../../src/detector/messages.ts';
import type { GossipMessage } from '../../src/gossip/messages.ts';
import { AgentGossip } from '../../src/node/gossip/agent-gossip.ts';
import type { PartitionView } from '../../src/node/partition/partition-ports.ts';
import { Partition } from '../../src/node/partition/partition.ts';
import { pinged } from '../../src/replica/outbox.ts';
import { ticksPerHeartbeat } from '../../src/replica/replica-options.ts';
import { createSealer } from '../../src/wire/gossip-batch.ts';
import { encodePartitionFrame } from '../../src/wire/partition.ts';
import { placesOf } from '../../src/wire/adverts.ts';
import { EventQueue } from '../event-queue.ts';
import { clusterTag, encodeMessage, type GossipListener, GossipProcess } from './gossip-process.ts';
import { LightSeals } from './light-seals.ts';
import { simulatedKeys } from '../world/simulated-keys.ts';

const heartbeatMs = 100;
const tickMs = heartbeatMs / ticksPerHeartbeat;
const startUnixMs = 1_800_000_000_000;
/** Half of the computed fanout. Anti-entropy delivers the rest, and the simulation runs twice as fast. */
const spread = { fanout: 4 };

interface LargeNode {
  readonly id: NodeId;
  readonly gossip: GossipProcess;
  /** Connects the gossip with the partition detector. */
  readonly adverts: AgentGossip;
  /** Undefined before the first start. */
  partition: Partition | undefined;
  /** The members according to this node's log. */
  members: readonly NodeId[];
  /** Incremented by each start and end. Jobs that an earlier life scheduled do nothing. */
  life: number;
  isUp: boolean;
}

/** A node's report about another node's link, with its cause. */
export interface LinkNews {
  readonly atMs: number;
  readonly by: NodeId;
  readonly peer: NodeId;
  readonly state: unknown;
}

/** Returns a lie that arrives right before the true frame, if any. That frame is encoded only on demand. */
type Twist = (from: NodeId, to: NodeId, frame: () => Uint8Array) => Uint8Array | undefined;

interface LargeOptions {
  readonly seed: number;
  readonly nodes: number;
  /** Number of nodes that are members and run from the beginning. */
  readonly members?: number;
  /** With it, batches of gossip are encoded and signed, which takes longer. */
  readonly twist?: Twist;
}

/**
 * A world of many nodes, of which the first five vote. It runs the production partition detector and gossip over direct
 * links, on a virtual network with losses, delays and cuts.
 *
 * Raft is reduced to the facts that the detector needs: the first node leads, voters and others ping each other, and
 * nothing is written. So a run takes seconds, where a cluster of replicas would take minutes.
 */
export class LargeWorld implements GossipListener {
  readonly ids: readonly NodeId[];
  /** All changes of links that the nodes noticed, in order. */
  readonly news: LinkNews[] = [];
  /** The nodes whose gossip another has taken for a lie, in order. */
  readonly blamed: { readonly by: NodeId; readonly peer: NodeId; readonly why: string }[] = [];
  /** Number of frames sent by the partition detector, by the gossip, and as pings. */
  readonly sent = { partition: 0, gossip: 0, pings: 0 };
  /** Percentage of lost frames. */
  loss = 0;
  hears: (hearer: NodeId, speaker: NodeId) => boolean = () => true;
  readonly #queue = new EventQueue();
  readonly #random: SeededRandom;
  readonly #seals = new LightSeals();
  readonly #nodes: ReadonlyMap<NodeId, LargeNode>;
  readonly #twist: Twist | undefined;

  constructor({ seed, nodes, members = nodes, twist }: LargeOptions) {
    this.#twist = twist;
    this.#random = new SeededRandom(seed);
    this.ids = Array.from({ length: nodes }, (_, i) => nodeId(`n${i + 1}`));
    const first = this.ids.slice(0, members);
    this.#nodes = new Map(this.ids.map((id) => [id, this.#node(id, first)]));
    for (const id of first) this.start(id);
  }

  get nowMs(): number {
    return this.#queue.nowUs / 1000;
  }

  partition(id: NodeId): Partition {
    return defined(this.#at(id).partition, 'the node has started');
  }

  /** The running nodes. */
  get up(): readonly NodeId[] {
    return this.ids.filter((id) => this.#at(id).isUp);
  }

  /** Makes the first `count` nodes members. Their logs get the change one after the other, within three heartbeats. */
  setMembers(count: number): void {
    const members = this.ids.slice(0, count);
    for (const node of this.#nodes.values()) {
      this.#queue.after(this.#random.below(3 * heartbeatMs * 1000), () => {
        node.members = members;
        node.gossip.setMembers(members);
        if (node.life === 0 && members.includes(node.id)) this.start(node.id);
      });
    }
  }

  start(id: NodeId): void {
    const node = this.#at(id);
    node.isUp = true;
    const life = ++node.life;
    node.gossip.start();
    node.partition = this.#partition(node);
    for (const peer of this.up) {
      if (peer === id) continue;
      node.gossip.onLink(peer, true);
      this.#at(peer).gossip.onLink(id, true);
    }
    const every = (ms: number, job: () => void): void =>
      this.#queue.after(ms * 1000, () => {
        if (node.life !== life) return;
        job();
        every(ms, job);
      });
    this.#queue.after(this.#random.below(tickMs * 1000), () => every(tickMs, () => node.partition?.tick()));
    this.#queue.after(this.#random.below(heartbeatMs * 1000), () => every(heartbeatMs, () => this.#ping(id)));
  }

  /** Cuts a machine's power: no connection is closed. */
  kill(id: NodeId): void {
    const node = this.#at(id);
    node.isUp = false;
    node.life++;
    node.gossip.crash();
  }

  /** A lie to all: others have seen the node die, at an incarnation that no refutation exceeds. */
  accuse(liar: NodeId, node: NodeId): void {
    const updates = votersOf(this.ids).map((by) => ({ node, status: 'dead', incarnation: maxIncarnation, by }) as const);
    const message = { type: 'Nack', nonce: 0, updates } as const;
    const frame = encodePartitionFrame(clusterTag, placesOf(this.#at(liar).members), { kind: 'probe', message });
    for (const to of this.up) if (to !== liar) this.#carry(liar, to, ({ partition }) => partition?.onFrame(liar, frame));
  }

  run(forMs: number): void {
    const untilUs = this.#queue.nowUs + forMs * 1000;
    while (this.#queue.step(untilUs));
    // Advances the time even if no event is due.
    this.#queue.after(untilUs - this.#queue.nowUs, () => {});
    while (this.#queue.step(untilUs));
  }

  // Callbacks of the gossip.

  send(from: NodeId, to: NodeId, message: GossipMessage, hops: number): void {
    this.sent.gossip++;
    // Most batches are those of others. Changing them would only get the liar muted.
    const isOwn = message.type !== 'batch' || message.batch.header.origin === from;
    const lie = isOwn ? this.#twist?.(from, to, () => encodeMessage(message, hops)) : undefined;
    this.#carry(from, to, (node) => {
      node.partition?.heard(from);
      if (lie !== undefined) node.gossip.driver.onFrame(from, lie);
      node.gossip.driver.onMessage(from, message, hops);
    });
  }

  changed({ id, driver }: GossipProcess, key: string): void {
    this.#at(id).adverts.onChanged(driver, new Set([key]));
  }

  suspected({ id }: GossipProcess, peer: NodeId, why: string): void {
    this.blamed.push({ by: id, peer, why });
  }

  #node(id: NodeId, members: readonly NodeId[]): LargeNode {
    const adverts = new AgentGossip({
      self: id,
      agentOf: () => undefined,
      agents: () => 0,
      nameOf: (node) => node,
      isMember: () => true,
      onBeat() {},
      onAdvert: (advert) => this.#at(id).partition?.onGossip(advert),
      clock: this.#clock,
    });
    const gossip = new GossipProcess({
      id,
      members,
      queue: this.#queue,
      random: this.#random,
      sealer: this.#twist === undefined ? this.#seals.sealer(id) : createSealer({ clusterTag, ...simulatedKeys(id) }),
      mayWrite: adverts.mayWrite,
      clockOffsetMs: 0,
      spread,
      listener: this,
    });
    return { id, gossip, adverts, partition: undefined, members, life: 0, isUp: false };
  }

  #partition({ id: self, life: boot, gossip, adverts }: LargeNode): Partition {
    const note = (fields: Readonly<Record<string, unknown>>, message: string): void => {
      if (message === 'link') this.news.push({ atMs: this.nowMs, by: self, peer: nodeId(String(fields['peer'])), state: fields['state'] });
    };
    const logger: Logger = { debug() {}, info: note, warn() {}, error() {} };
    return new Partition(
      { self, boot, lastBoot: boot - 1, clusterTag, heartbeatMs, tickMs, graceMs: 100 * heartbeatMs },
      {
        send: (to, frame) => {
          this.sent.partition++;
          const lie = this.#twist?.(self, to, () => frame);
          this.#carry(self, to, ({ partition }) => {
            if (lie !== undefined) partition?.onFrame(self, lie);
            partition?.onFrame(self, frame);
          });
        },
        dial() {},
        onRelayed() {},
        onUnheard() {},
        campaignSoon() {},
        resign() {},
        transferTo() {},
        publish: (advert) => adverts.tellAdvert(gossip.driver, advert),
        keys: simulatedKeys(self),
        gossip: gossip.driver,
        members: () => viewOf(this.#at(self)).members,
        leadership: () => undefined,
        view: () => viewOf(this.#at(self)),
        clock: this.#clock,
        random: this.#random,
        logger,
      },
    );
  }

  readonly #clock = { monotonicMs: () => this.nowMs, unixMs: () => Math.floor(startUnixMs + this.nowMs) };

  #ping(id: NodeId): void {
    const { members } = this.#at(id);
    for (const to of pinged(id, members, votersOf(members))) {
      this.sent.pings++;
      this.#carry(id, to, (node) => node.partition?.heard(id));
    }
  }

  #carry(from: NodeId, to: NodeId, arrive: (node: LargeNode) => void): void {
    if (!this.hears(to, from) || this.#random.below(100) < this.loss) return;
    this.#queue.after(500 + this.#random.below(1500), () => {
      const node = this.#at(to);
      if (node.isUp && this.hears(to, from)) arrive(node);
    });
  }

  #at(id: NodeId): LargeNode {
    return defined(this.#nodes.get(id), 'a node of this world');
  }
}

const votersOf = (members: readonly NodeId[]): readonly NodeId[] => members.slice(0, 5);

function viewOf({ members }: LargeNode): PartitionView {
  const voters = votersOf(members);
  return {
    members,
    voters,
    isQuorum: (isHeard) => voters.filter(isHeard).length >= majority(voters.length),
    leader: voters[0],
    term: 1,
    commitIndex: 1,
    lastIndex: () => 1,
    snapshotIndex: () => 0,
    termAt: () => 1,
    head: { index: 0, chain: new Uint8Array(32) },
    chainAt: () => undefined,
    takeTruncated: () => [],
    epoch: 0,
    matchIndex: () => 1,
    leases: () => [],
    hold: () => undefined,
    appliedIndex: 1,
    snapshots: 0,
    lateResults: 0,
    votes: { open: 0, decided: 0, noConsensus: 0 },
  };
}
