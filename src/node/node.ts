import '../core/polyfill.ts';
import { randomInt } from 'node:crypto';
import { everyTick, runLater, systemClock, systemTimers } from '../core/system-time.ts';
import { createAgreementKey, nodeHashes, signingKey, verifySignature } from '../crypto/node.ts';
import type { SealKey } from '../crypto/sealing.ts';
import type { NodeId } from '../core/ids.ts';
import type { Random } from '../core/random.ts';
import { Budgets } from '../intake/budgets.ts';
import { nextBoot, openNodeStore } from '../storage/node-store.ts';
import type { OpenedStore } from '../storage/opening.ts';
import type { RaftStore } from '../storage/store.ts';
import type { ClusterState } from '../state/state.ts';
import { type Identity, loadIdentity } from '../transport/identity.ts';
import { type LinkFaults, type PeerTransport, startLibp2pTransport } from '../transport/libp2p-transport.ts';
import { isBroadcastFrame } from '../wire/broadcast.ts';
import { priceOfUrgent } from '../wire/frame-price.ts';
import { isGossipFrame } from '../wire/gossip.ts';
import { maxEntryBytes, snapshotChunkBytes } from '../wire/limits.ts';
import { isOutputFrame } from '../wire/output.ts';
import { isPartitionFrame } from '../wire/partition.ts';
import { Broadcasts, recipientsAt } from './broadcasts.ts';
import { DiskSpace, heapWatch } from './disk-space.ts';
import { NodeGossip } from './gossip/node-gossip.ts';
import { checkKey, clusterTag, foundingConfiguration, guardOf } from './genesis.ts';
import type { Guard } from '../replica/certificates/guard.ts';
import { Promotions } from '../replica/leader/promotions.ts';
import { LocalService } from './local-service.ts';
import { type NodeKeys, nodeKeys } from '../replica/audit/log-head.ts';
import { Metrics } from './metrics.ts';
import type { NodeConfig } from './node-config.ts';
import { NodePartition } from './partition/node-partition.ts';
import { MemberWatch, Peers } from './peers.ts';
import { ReachedFile } from './reached-file.ts';
import { Replica } from '../replica/replica.ts';
import { ticksPerHeartbeat } from '../replica/replica-options.ts';
import { votesBeside } from './replica-votes.ts';
import { openSealKey, ShareHolder } from './share-holder.ts';
import { loadState } from './snapshot-reading.ts';
import { StartCount } from './start-count.ts';
import { StoreCheck } from './store-check.ts';
import { Telemetry } from './telemetry/telemetry.ts';
import { isVoteFrame } from '../voting/vote-links.ts';
import type { VoteEpochs } from '../voting/vote-epochs.ts';
import type { Voting } from '../voting/votes.ts';

export const version = '0.1.0';
const weekMs = 7 * 24 * 60 * 60 * 1000;
const random: Random = { below: (bound) => randomInt(bound) };

/**
 * Starts a node: opens the store, rebuilds the state, listens to its peers and starts the timer, in this order. `stop`
 * does the reverse. If a part fails, those already started are stopped.
 *
 * @throws StorageError if the data directory is damaged, in use or another node's; Error if the port is taken or the
 * key isn't the member's.
 */
export async function startNode(config: NodeConfig): Promise<Node> {
  const identity = loadIdentity(config.privateKey);
  const { nodeId: id } = identity;
  checkKey(config, id);
  const opened = await openNodeStore({
    dataDir: config.dataDir,
    isAlone: (config.roster?.members ?? config.genesis.members).every(({ nodeId, voter = true }) => !voter || nodeId === id),
    nonce: () => randomInt(1, 2 ** 47),
    identity: { clusterId: config.genesis.clusterId, nodeId: id },
    logger: config.logger,
  });
  const { store, state } = opened;
  try {
    await config.beforeLinks?.();
    return await Node.start({
      config,
      identity,
      opened,
      state: await loadState(store, state, config.genesis),
      ...(await nextBoot(config.dataDir, systemClock.unixMs())),
      sealKey: await openSealKey(config.dataDir, config.logger),
    });
  } catch (error) {
    await store.close();
    throw error;
  }
}

/** The parts that a node is built from. */
interface NodeOrigin {
  readonly config: NodeConfig;
  readonly identity: Identity;
  readonly opened: OpenedStore;
  readonly state: ClusterState;
  /** Number of this start, and of the last one that linked, as far as the node remembers. */
  readonly boot: number;
  readonly lastBoot: number;
  readonly sealKey: SealKey;
}

/**
 * A running node: a `Replica` with real sockets, disk and time, and beside it the parts that use the same links: votes,
 * gossip and partition detection. Each frame goes to the part that it is for.
 */
export class Node {
  /** For the HTTP API and the stream. */
  readonly service: LocalService;
  readonly peers: Peers;
  readonly #replica: Replica;
  /** For all frames but those of the replica, which has its own: votes and gossip can't hold up heartbeats. */
  readonly #budgets = new Budgets<NodeId>(systemClock, undefined, (peer) => this.#transport?.rest(peer));
  readonly #partition: NodePartition;
  readonly #gossip: NodeGossip;
  readonly #epochs: VoteEpochs;
  readonly #broadcasts: Broadcasts;
  readonly #memberWatch = new MemberWatch();
  #hasNewMembers = true;
  readonly #store: RaftStore;
  readonly #disk: DiskSpace;
  readonly #storeCheck: StoreCheck;
  readonly #shares: ShareHolder;
  readonly #startCount: StartCount;
  readonly #reached: ReachedFile;
  readonly #telemetry: Telemetry;
  #transport: PeerTransport | undefined;
  #endTicks = (): void => {};

  private constructor(origin: NodeOrigin, metrics: Metrics) {
    const { config, opened, identity } = origin;
    const { genesis, name, logger } = config;
    const keys = nodeKeys(identity.privateKey.raw.slice(0, 32));
    const guard = guardOf(genesis);
    // No closure may name `opened`: it has the whole log that the start has read.
    const { store } = opened;
    this.#store = metrics.timed(store);
    this.#startCount = new StartCount({ ...config, boot: origin.boot });
    this.#reached = new ReachedFile(config.dataDir, logger);
    this.#disk = new DiskSpace({
      dataDir: config.dataDir,
      name,
      snapshotBytes: () => this.#replica.snapshots.stateBytes + store.logBytes,
      heap: heapWatch(() => this.#replica.state),
      clusterShortage: () => this.#replica.room.ofCluster,
      damage: () => this.#storeCheck.damage,
      logger,
    });
    this.#replica = this.#makeReplica(origin, keys, guard);
    const replica = this.#replica;
    this.#storeCheck = new StoreCheck({
      store,
      replica,
      everyMs: config.storeCheckMs ?? weekMs,
      clock: systemClock,
      timers: systemTimers,
      random,
      logger,
      onDamage: config.onFatal,
    });
    this.#shares = new ShareHolder({
      clusterId: genesis.clusterId,
      key: origin.sealKey,
      sign: keys.sign,
      replica,
      timers: systemTimers,
      logger,
    });
    const { roster, electionTimeoutMs: farewellMs, onRoster = () => {} } = config;
    this.peers = new Peers({ genesis, roster, replica, farewellMs, onRoster, sign: keys.sign, logger });
    this.#gossip = this.#makeGossip(origin, keys);
    this.#partition = this.#makePartition(origin, keys);
    this.#epochs = this.#makeEpochs(origin, guard);
    this.#broadcasts = this.#makeBroadcasts(config);
    this.service = this.#makeService(config, metrics);
    this.#telemetry = new Telemetry(config.telemetry ?? {}, {
      replica,
      queueStats: this.service.queueStats,
      votes: () => this.#votes,
      clusterId: genesis.clusterId,
      version,
      electionTimeoutMs: config.electionTimeoutMs,
      sign: keys.sign,
      clock: systemClock,
      logger,
    });
  }

  #makeService({ genesis, name }: NodeConfig, metrics: Metrics): LocalService {
    const [peers, replica] = [this.peers, this.#replica];
    return new LocalService({
      genesis,
      // The cluster's name for the node, because a moved node may have another one in its settings.
      get name() {
        return peers.nameOf(replica.id) ?? name;
      },
      clusterId: genesis.clusterId,
      version,
      replica,
      peers,
      partition: this.#partition,
      disk: this.#disk,
      metrics,
      traced: (task) => this.#telemetry.traced(task),
      broadcasts: this.#broadcasts,
      send: (to, frame) => this.#transmit(to, frame),
      clock: systemClock,
      timers: systemTimers,
      votes: () => this.#votes,
    });
  }

  static async start(origin: NodeOrigin): Promise<Node> {
    const metrics = new Metrics(version);
    const node = new Node(origin, metrics);
    try {
      await node.#start(origin, metrics);
    } catch (error) {
      // The parts write to the store as soon as they exist.
      await node.stop();
      throw error;
    }
    return node;
  }

  async #start({ config, identity, opened }: NodeOrigin, metrics: Metrics): Promise<void> {
    const replica = this.#replica;
    await this.#reached.read();
    const transport = await startLibp2pTransport({
      privateKey: identity.privateKey,
      listen: { host: config.peerHost, port: config.peerPort },
      clusterId: config.genesis.clusterId,
      members: this.peers.dialable(),
      reached: this.#reached,
      handlers: {
        onFrame: (from, frame) => this.#onFrame(from, frame),
        onHeard: (from, isRest) => {
          replica.heard(from, isRest);
          this.#partition.protocol.heard(from);
        },
        onLink: (peer, up) => {
          replica.onLink(peer, up);
          this.#partition.protocol.onLink(peer, up);
          this.#votes?.onLink(peer, up);
          this.#gossip.driver.onLink(peer, up);
        },
      },
      beforeFirstLink: () => this.#startCount.count(),
      logger: config.logger,
    });
    this.#transport = transport;
    this.peers.connect(transport);
    metrics.watch(
      replica,
      opened.store,
      () => transport.stats,
      () => this.#votes,
      this.#partition,
    );
    metrics.watchDisk(this.#disk);
    metrics.watchGossip(this.#gossip);
    metrics.include(() => this.#telemetry.text());
    await this.#disk.start();
    this.#storeCheck.start();
    this.#shares.start();
    this.#gossip.start();
    this.#partition.start();
    // One tick each time the timer fires, however late: a paused process must not conclude that all others were silent
    // (Lifeguard).
    this.#endTicks = everyTick(config.heartbeatMs / ticksPerHeartbeat, (lateMs) => {
      replica.tick();
      metrics.onPause(lateMs);
      this.#partition.tick(lateMs);
      this.#epochs.follow();
      this.#votes?.tick();
      this.#followMembers();
      this.#telemetry.tick();
    });
  }

  async stop(): Promise<void> {
    this.#endTicks();
    this.#disk.stop();
    this.#storeCheck.stop();
    this.#shares.stop();
    this.#partition.stop();
    this.peers.stop();
    const farewell = this.#telemetry.stop();
    this.#replica.stop();
    this.#epochs.stop();
    await this.#gossip.stop();
    await this.#transport?.stop();
    await this.#reached.written;
    await this.#store.close();
    await farewell;
  }

  #onFrame(from: NodeId, frame: Uint8Array): void {
    if (isPartitionFrame(frame)) return this.#serve(from, frame, this.#partition.protocol);
    if (isGossipFrame(frame)) this.#gossip.onFrame(from, frame);
    else if (isBroadcastFrame(frame)) this.#serve(from, frame, this.#broadcasts);
    else if (isOutputFrame(frame)) this.#serve(from, frame, this.service.outputs);
    else this.#deliver(from, frame);
  }

  /** Passes on a frame that doesn't wait for a turn, unless its sender has spent its budget. */
  #serve(from: NodeId, frame: Uint8Array, part: { onFrame(from: NodeId, frame: Uint8Array): void }): void {
    const isServed = this.#budgets.serve(from, priceOfUrgent(frame), () => part.onFrame(from, frame));
    if (!isServed) this.#replica.counters.framesDropped++;
  }

  #send(to: NodeId, frame: Uint8Array): void {
    this.#transmit(to, frame);
    this.#partition.protocol.relay(to, frame);
  }

  #transmit(to: NodeId, frame: Uint8Array): void {
    if (this.#startCount.isOlderCopy) return;
    this.#replica.spoke(to);
    this.#transport?.send(to, frame);
  }

  /** Handles a frame that may also have been relayed by a third node. */
  #deliver(from: NodeId, frame: Uint8Array): void {
    if (isVoteFrame(frame)) this.#votes?.onFrame(from, frame);
    else this.#replica.onFrame(from, frame);
  }

  /** Called between turns, because a turn appends its own events, which have lower indices. */
  #followMembers(): void {
    const { raft, appliedIndex: index, appliedTerm, events } = this.#replica;
    // A leader counts once it has committed an entry.
    const leader = appliedTerm === raft.term ? raft.leader : undefined;
    if (!this.#hasNewMembers && (leader ?? this.#memberWatch.leader) === this.#memberWatch.leader) return;
    this.#hasNewMembers = false;
    const news = this.#memberWatch.follow(this.peers.members(), leader);
    if (news.length > 0) events.append(news.map((one) => ({ kind: 'member', index, ts: Date.now(), term: raft.term, ...one })));
  }

  /** Undefined if this node is not a member of the epoch. */
  get #votes(): Voting | undefined {
    return this.#epochs.current;
  }

  #makeReplica({ config, identity, opened, state }: NodeOrigin, keys: NodeKeys, guard: Guard): Replica {
    const { genesis, heartbeatMs, electionTimeoutMs, snapshotBytes, logger } = config;
    const promotions = new Promotions({ votes: () => this.#epochs.newest, hashes: nodeHashes, clock: systemClock, logger });
    return new Replica(
      {
        id: identity.nodeId,
        founding: foundingConfiguration(genesis),
        clusterId: genesis.clusterId,
        clusterTag: clusterTag(genesis.clusterId),
        heartbeatMs,
        electionTimeoutMs,
        snapshotBytes,
        chunkBytes: snapshotChunkBytes,
        appendBytes: maxEntryBytes,
        readMode: config.readMode ?? 'safe',
        guard,
        requestTimeoutMs: config.requestTimeoutMs ?? 5000,
        holdUpgrade: config.holdUpgrade,
      },
      {
        send: (to, frame) => this.#send(to, frame),
        flush: () => this.#transport?.flush(),
        linkVersion: (to) => this.#transport?.linkVersion(to),
        store: this.#store,
        clock: systemClock,
        random,
        keys,
        mayLead: (candidate) => this.#partition.protocol.mayLead(candidate),
        isVoter: (node) => this.peers.isVoter(node),
        campaignDelay: () => this.#partition.protocol.campaignDelay,
        logger,
        defer: (job) => void setImmediate(job),
        onFatal: (error) => config.onFatal(error),
        onDamage: (error) => this.#storeCheck.onDamage(error),
        diskShortage: () => this.#disk.shortage,
        memoryShortage: () => this.#disk.memoryShortage,
        onMembers: () => {
          this.peers.follow();
          this.#gossip.followMembers();
          this.#hasNewMembers = true;
        },
        onHeard: (agent) => this.#gossip.heard(agent),
        onRefused: (peer) => this.#transport?.rest(peer),
        onConfiguration: (index) => this.#gossip.onConfiguration(index),
        approvalOf: (action, mayAsk) => promotions.approvalOf(action, mayAsk),
      },
      opened.state,
      state,
    );
  }

  #makePartition({ config, boot, lastBoot }: NodeOrigin, keys: NodeKeys): NodePartition {
    const { name, genesis, heartbeatMs, electionTimeoutMs, logger } = config;
    return new NodePartition(
      { boot, lastBoot, clusterTag: clusterTag(genesis.clusterId), heartbeatMs, electionTimeoutMs },
      {
        replica: this.#replica,
        send: (to, frame) => this.#transmit(to, frame),
        dial: (peer) => this.#transport?.redial(peer),
        deliver: (from, frame) => this.#deliver(from, frame),
        publish: (row) => this.#gossip.tellRow(row),
        onOlderCopy: (seen, members) =>
          this.#startCount.onOlderCopy(seen, Math.min(members, this.#replica.raft.configuration.voters.length)),
        keys: { ...keys, verify: this.#budgets.paid(keys.verify) },
        votes: () => this.#votes?.counters,
        gossip: this.#gossip.driver,
        nameOf: (node) => this.peers.nameOf(node) ?? node,
        ownNames: () => [name, this.peers.nameOf(this.#replica.id) ?? name, this.peers.infoOf(this.#replica.id)?.http ?? ''],
        logger,
      },
    );
  }

  #makeGossip({ config, boot }: NodeOrigin, keys: NodeKeys): NodeGossip {
    const { genesis, gossip = {}, logger } = config;
    return new NodeGossip({
      boot,
      keys,
      clusterTag: clusterTag(genesis.clusterId),
      settings: gossip,
      budgets: this.#budgets,
      replica: this.#replica,
      transport: () => this.#transport,
      send: (to, frame) => this.#transmit(to, frame),
      nameOf: (node) => this.peers.nameOf(node),
      onRow: (row) => this.#partition.protocol.onGossip(row),
      logger,
    });
  }

  #makeBroadcasts({ genesis, name }: NodeConfig): Broadcasts {
    const replica = this.#replica;
    const { id, links, liveness } = replica;
    return new Broadcasts({
      clusterTag: clusterTag(genesis.clusterId),
      heard: () => {
        const others = this.peers.members().flatMap(({ nodeId }) => (nodeId === id ? [] : nodeId));
        return others.filter((node) => links.isReachable(node, performance.now()));
      },
      agentsOf: (address) => recipientsAt(replica.state, address),
      isHere: (agent) => {
        const known = replica.state.registry.get(agent);
        if (known === undefined || known.state === 'down') return false;
        // Until an agent is first heard, it belongs to the node where it registered.
        const by = liveness.sign(known)?.by;
        return by === undefined ? known.node === name : by === id;
      },
      send: (to, frame) => this.#transmit(to, frame),
      defer: runLater,
    });
  }

  #makeEpochs({ config, identity, opened }: NodeOrigin, guard: Guard): VoteEpochs {
    const { autoApprove = [], logger, onFatal } = config;
    return votesBeside(
      {
        replica: this.#replica,
        guard,
        autoApprove,
        send: (to, frame) => this.#send(to, frame),
        budgets: this.#budgets,
        store: opened.store,
        clock: systemClock,
        logger,
        hashes: nodeHashes,
        verify: verifySignature,
        sign: signingKey(identity.privateKey.raw.slice(0, 32)).sign,
        createKey: createAgreementKey,
        defer: runLater,
        onFatal,
      },
      opened.votes,
    );
  }

  /** For demonstrations and tests: impairs exactly these links. */
  impairLinks(faults: LinkFaults): void {
    this.#transport?.impair(faults);
  }
}
