import { equalBytes } from '../core/bytes.ts';
import type { NodeId } from '../core/ids.ts';
import { TaskHistory } from '../history/history.ts';
import { Budgets } from '../intake/budgets.ts';
import { members as membersOf } from '../raft/configuration.ts';
import { mayBeNew, rejoinStateOf } from '../raft/rejoin-state.ts';
import { Promotions } from '../replica/leader/promotions.ts';
import { Replica } from '../replica/replica.ts';
import type { VoteRecord } from '../storage/store.ts';
import type { VoteEpochs } from '../voting/vote-epochs.ts';
import { isVoteFrame } from '../voting/vote-links.ts';
import type { Voting } from '../voting/voting.ts';
import { isBroadcastFrame } from '../wire/broadcast.ts';
import { priceOfUrgent } from '../wire/frame-price.ts';
import { encodeFrame } from '../wire/frames.ts';
import { isGossipFrame } from '../wire/gossip.ts';
import { isHistoryFrame } from '../wire/history.ts';
import { isOutputFrame } from '../wire/output.ts';
import { isPartitionFrame } from '../wire/partition.ts';
import type { AssemblyOptions, AssemblyPorts, Connections, StoreContents } from './assembly-ports.ts';
import { StartCount } from './disk/start-count.ts';
import { StoreCheck } from './disk/store-check.ts';
import { NodeGossip } from './gossip/node-gossip.ts';
import { HistoryService } from './history/history-service.ts';
import { LocalService } from './local-service.ts';
import { firstStart, FoundingGate, type FoundingObjection } from './members/founding-gate.ts';
import { layoutOf } from './members/genesis.ts';
import { Peers } from './members/peers.ts';
import { NodePartition } from './partition/node-partition.ts';
import { splitOf } from './placement/autopilot.ts';
import { NodePlacement } from './placement/node-placement.ts';
import { Ticker } from './ticker.ts';
import { needsPeople, votesBeside } from './votes/replica-votes.ts';
import { Broadcasts, recipientsAt } from './work/broadcasts.ts';

/**
 * A node without its sockets, files and clocks: a `Replica`, and beside it the parts that use the same links, such as
 * votes, gossip and partition detection. Each frame goes to the part that it is for.
 *
 * `Node` runs it in a daemon, and the simulator on a virtual machine. Neither connects any of these parts itself.
 */
export class Assembly {
  readonly replica: Replica;
  /** For the HTTP API and the stream. */
  readonly service: LocalService;
  readonly peers: Peers;
  readonly history: TaskHistory;
  readonly partition: NodePartition;
  readonly gossip: NodeGossip;
  readonly storeCheck: StoreCheck;
  readonly startCount: StartCount;
  readonly ticker: Ticker;
  readonly #options: AssemblyOptions;
  readonly #ports: AssemblyPorts;
  /** For all frames but those of the replica, which has its own: votes and gossip can't hold up heartbeats. */
  readonly #budgets: Budgets<NodeId>;
  readonly #foundingGate: FoundingGate;
  readonly #epochs: VoteEpochs | undefined;
  readonly #placement: NodePlacement;
  readonly #broadcasts: Broadcasts;
  readonly #ping: Uint8Array;
  #connections: Connections | undefined;

  constructor(options: AssemblyOptions, ports: AssemblyPorts, contents: StoreContents) {
    this.#options = options;
    this.#ports = ports;
    const { clock, files, logger } = ports;
    this.#budgets = new Budgets<NodeId>(clock, undefined, (peer) => this.#connections?.rest(peer));
    this.startCount = new StartCount({ files, boot: options.boot, logger, onFatal: (error) => ports.onFatal(error) });
    this.#foundingGate = new FoundingGate(options.foundingTerms ?? firstStart, rejoinStateOf(contents.stored.hardState.rejoining), clock);
    if (options.roster !== undefined) this.#foundingGate.onRoster(options.roster);
    this.#ping = encodeFrame(options.replica.clusterTag, { kind: 'ping' });
    this.ticker = this.#makeTicker();
    this.history = this.#makeHistory();
    this.replica = this.#makeReplica(contents);
    this.storeCheck = this.#makeStoreCheck();
    this.peers = this.#makePeers();
    this.gossip = this.#makeGossip();
    this.partition = this.#makePartition();
    this.#placement = this.#makePlacement();
    this.#epochs = this.#makeEpochs(contents.votes);
    this.#broadcasts = this.#makeBroadcasts();
    this.service = this.#makeService();
  }

  /** Undefined if this node is not a member of the epoch. */
  get votes(): Voting | undefined {
    return this.#epochs?.current;
  }

  /** Sends on these connections from now on, and tells them who the members are. */
  connect(connections: Connections): void {
    this.#connections = connections;
    this.peers.connect(connections);
  }

  start(): void {
    this.#foundingGate.start();
    this.storeCheck.start();
    this.gossip.start();
    this.partition.start();
    this.ticker.start();
  }

  /**
   * Runs once each time the timer fires, however late: a paused process must not conclude that all others were
   * silent (Lifeguard).
   */
  #tick(lateMs: number, isBeat: boolean): void {
    if (this.#options.isUnwatched !== true) this.partition.tick(lateMs, isBeat);
    this.peers.tick();
    this.#placement.tick(isBeat);
    this.#epochs?.follow();
    this.votes?.tick();
    this.service.tick();
    this.history.tick();
    // Last, so that the frames of the other parts leave in one write with its heartbeats.
    this.replica.tick(isBeat);
    this.#ports.onTick(lateMs);
  }

  /** Resolves when nothing is sent any more. */
  stop(): Promise<void> {
    this.ticker.stop();
    this.storeCheck.stop();
    this.partition.stop();
    this.peers.stop();
    this.replica.stop();
    this.history.stop();
    this.#epochs?.stop();
    return this.gossip.stop();
  }

  onFrame(from: NodeId, frame: Uint8Array): void {
    if (isPartitionFrame(frame)) this.#onPartitionFrame(from, frame);
    else if (isGossipFrame(frame)) this.gossip.onFrame(from, frame);
    else if (isBroadcastFrame(frame)) this.#serve(from, frame, this.#broadcasts);
    else if (isOutputFrame(frame)) this.#serve(from, frame, this.service.outputs);
    else if (isHistoryFrame(frame)) this.#serve(from, frame, this.history);
    else this.#deliver(from, frame);
  }

  onHeard(from: NodeId, isRest: boolean): void {
    this.replica.heard(from, isRest);
    this.partition.protocol.heard(from);
  }

  onLink(peer: NodeId, up: boolean): void {
    this.replica.onLink(peer, up);
    this.partition.protocol.onLink(peer, up);
    this.votes?.onLink(peer, up);
    if (this.#options.isUnwatched !== true) this.gossip.driver.onLink(peer, up);
  }

  onStranger(): void {
    this.#foundingGate.onStranger();
  }

  /** The reason why this founder founds no cluster. Undefined if it has a log or a leader, or may found. */
  get foundingObjection(): FoundingObjection | undefined {
    const { verdict } = this.#foundingGate;
    if (verdict.is !== 'refused' || !membersOf(this.#options.replica.founding).includes(this.replica.id)) return undefined;
    const { rejoining, lastIndex, leader } = this.replica.raft.status();
    return mayBeNew(rejoining) && lastIndex === 0 && leader === undefined ? verdict.objection : undefined;
  }

  #onPartitionFrame(from: NodeId, frame: Uint8Array): void {
    this.#serve(from, frame, this.partition.protocol);
    if (this.ticker.isDozing && !this.partition.protocol.isSettled) this.ticker.wake();
  }

  /** Passes on a frame that doesn't wait for a turn, unless its sender has spent its budget. */
  #serve(from: NodeId, frame: Uint8Array, part: { onFrame(from: NodeId, frame: Uint8Array): void }): void {
    const isServed = this.#budgets.admits(from) && this.#budgets.serve(from, priceOfUrgent(frame), () => part.onFrame(from, frame));
    if (!isServed) this.replica.counters.framesDropped++;
  }

  /** Handles a frame that may also have been relayed by a third node. */
  #deliver(from: NodeId, frame: Uint8Array): void {
    if (isVoteFrame(frame)) {
      this.ticker.wake();
      this.votes?.onFrame(from, frame);
    } else if (from === this.replica.raft.leader) {
      this.ticker.onLeaderFrame();
      this.replica.onFrame(from, frame);
    } else if (!this.ticker.isDozing || !equalBytes(frame, this.#ping)) {
      // `onHeard` has counted a ping, so a dozing node spares the turn.
      this.replica.onFrame(from, frame);
    }
  }

  #send(to: NodeId, frame: Uint8Array): void {
    this.#transmit(to, frame);
    this.partition.protocol.relay(to, frame);
  }

  #transmit(to: NodeId, frame: Uint8Array): void {
    if (this.startCount.isOlderCopy) return;
    this.replica.noteSent(to);
    this.#connections?.send(to, frame);
  }

  /** Runs the job after `ms` milliseconds; below 1, after the work that the event loop already has. */
  readonly #later = (job: () => void, ms: number): void => {
    const { timers } = this.#ports;
    if (ms < 1) timers.defer(job);
    else timers.after(ms, job);
  };

  #makeTicker(): Ticker {
    const { clock, timers } = this.#ports;
    return new Ticker(this.#options.replica.heartbeatMs, {
      clock,
      everyTick: (ms, job) => this.#ports.everyTick(ms, job),
      defer: (job) => timers.defer(job),
      tick: (lateMs, isBeat) => this.#tick(lateMs, isBeat),
      role: () => {
        const { raft, isServing } = this.replica;
        if (isServing) return membersOf(raft.configuration).length === 1 ? 'alone' : 'leader';
        return raft.role === 'follower' && raft.leader !== undefined ? 'follower' : undefined;
      },
      restMs: () => {
        const isCalm = this.#options.isUnwatched === true || this.partition.protocol.isCalm;
        return isCalm && this.votes?.hasOpen !== true && !this.service.needsTicks ? this.replica.restMs : 0;
      },
      maintenanceRestMs: () => this.replica.leadership.restMs(clock.monotonicMs()),
      onDoze: (ms) => this.partition.protocol.detector.health.onDoze(ms),
    });
  }

  #makeReplica({ stored, state }: StoreContents): Replica {
    const ports = this.#ports;
    const { clock, timers, keys, voteKeys, disk, logger, checks } = ports;
    const promotionsOf = checks?.promotionsOf ?? ((parts) => new Promotions(parts));
    const promotions = voteKeys && promotionsOf({ votes: () => this.#epochs?.newest, hashes: voteKeys.hashes, clock, logger });
    return new Replica(
      this.#options.replica,
      {
        send: (to, frame) => this.#send(to, frame),
        flush: () => this.#connections?.flush(),
        linkVersion: (to) => this.#connections?.linkVersion(to),
        store: ports.watchedStore,
        history: this.history,
        files: ports.files,
        clock,
        random: ports.randomOf('replica'),
        keys,
        mayLead: (candidate) => this.partition.protocol.mayLead(candidate),
        mayFound: () => this.#foundingGate.verdict.is === 'permitted',
        isVoter: (node) => this.peers.isVoter(node),
        campaignDelay: () => this.partition.protocol.campaignDelay,
        campaignPlace: () => this.#placement.campaignPlace,
        rankOf: (voter) => this.#placement.rankOf(voter),
        logger,
        defer: (job) => timers.defer(job),
        after: (ms, job) => timers.after(ms, job),
        ticker: this.ticker,
        onFatal: (error) => ports.onFatal(error),
        onDamage: (error) => this.storeCheck.onDamage(error),
        diskShortage: () => disk.shortage,
        memoryShortage: () => disk.memoryShortage,
        refusalOf: (command) => disk.refusalOf(command),
        isHeapFull: () => disk.isHeapFull,
        hasWatchers: () => this.service.hasWatchers,
        onMembers: () => {
          this.peers.follow();
          this.gossip.followMembers();
        },
        onHeard: (agent) => this.gossip.heard(agent),
        onRefused: (peer) => this.#connections?.rest(peer),
        approvalOf: (...asked) => promotions?.approvalOf(...asked),
        placing: {
          infoOf: (node) => this.peers.infoOf(node),
          needsPeople: (spare) => needsPeople(this.#options, this.replica.guard, spare),
          layout: () => layoutOf(this.replica.state, this.#options.genesis),
          split: () => splitOf(this.partition.protocol.view),
        },
        ...checks?.replica,
        onConfiguration: (index, configuration) => {
          checks?.replica.onConfiguration?.(index, configuration);
          this.gossip.onConfiguration(index);
        },
      },
      stored,
      state,
    );
  }

  /** The other members that this node hears. */
  readonly #heard = (): readonly NodeId[] => {
    const { id, heardPeers } = this.replica;
    const others = this.peers.members().flatMap(({ nodeId }) => (nodeId === id ? [] : nodeId));
    return others.filter((node) => heardPeers.isReachable(node, this.#ports.clock.monotonicMs()));
  };

  #makeHistory(): TaskHistory {
    const { historyEngine, disk, clock, timers, logger } = this.#ports;
    const { id, clusterId, clusterTag } = this.#options.replica;
    return new TaskHistory({
      clusterId,
      formerIds: (this.#options.genesis.promotions ?? []).flatMap(({ nodeId, oldCluster }) => (nodeId === id ? oldCluster : [])),
      clusterTag,
      limits: this.#options.history,
      engine: historyEngine,
      state: () => this.replica.state,
      logTs: () => this.replica.requests.logTs,
      isSound: () => !this.replica.divergence.isDiverged && !this.replica.divergence.audit.isOdd,
      // The measured space, because a disk that only pretends to be full must cost no records.
      space: () => ({ ...disk.status, freeBytes: disk.freeBytes }),
      heard: this.#heard,
      send: (to, frame) => this.#transmit(to, frame),
      clock,
      timers,
      logger,
    });
  }

  #makeStoreCheck(): StoreCheck {
    const ports = this.#ports;
    const { store, clock, timers, logger } = ports;
    return new StoreCheck({
      store,
      replica: this.replica,
      everyMs: this.#options.storeCheckMs,
      clock,
      timers,
      random: ports.randomOf('store'),
      logger,
      onFatal: (error) => ports.onFatal(error),
    });
  }

  #makePeers(): Peers {
    const ports = this.#ports;
    const { genesis, roster, replica } = this.#options;
    return new Peers({
      genesis,
      roster,
      replica: this.replica,
      farewellMs: replica.electionTimeoutMs,
      onRoster: (next) => {
        this.#foundingGate.onRoster(next);
        ports.onRoster(next);
      },
      sign: ports.keys.sign,
      isNodeId: (text) => ports.isNodeId(text),
      timers: ports.timers,
      logger: ports.logger,
    });
  }

  #makeGossip(): NodeGossip {
    const { boot, gossip, replica } = this.#options;
    const { keys, clock, timers, logger, checks } = this.#ports;
    return new NodeGossip({
      boot,
      keys,
      clusterTag: replica.clusterTag,
      settings: gossip,
      budgets: this.#budgets,
      replica: this.replica,
      transport: () => this.#connections,
      send: (to, frame) => this.#transmit(to, frame),
      nameOf: (node) => this.peers.nameOf(node),
      onAdvert: (advert) => this.partition.protocol.onGossip(advert),
      onRead: (from, refused) => checks?.onGossip(from, refused),
      clock,
      timers,
      defer: this.#later,
      random: this.#ports.randomOf('gossip'),
      logger,
    });
  }

  #makePartition(): NodePartition {
    const { name, boot, lastBoot } = this.#options;
    const { id, clusterTag, heartbeatMs, electionTimeoutMs } = this.#options.replica;
    const { keys, clock, logger, checks } = this.#ports;
    return new NodePartition(
      { boot, lastBoot, clusterTag, heartbeatMs, electionTimeoutMs },
      {
        replica: this.replica,
        send: (to, frame) => this.#transmit(to, frame),
        dial: (peer) => this.#connections?.redial(peer),
        deliver: (from, frame) => this.#deliver(from, frame),
        publish: (advert) => this.gossip.tellAdvert(advert),
        onOlderCopy: (seen, members) => this.startCount.onOlderCopy(seen, Math.min(members, this.replica.raft.configuration.voters.length)),
        keys: { ...keys, verify: this.#budgets.paid(keys.verify) },
        votes: () => this.votes?.counters,
        gossip: this.gossip.driver,
        values: this.gossip.values,
        nameOf: (node) => this.peers.nameOf(node) ?? node,
        ownNames: () => [name, this.peers.nameOf(id) ?? name, this.peers.infoOf(id)?.http ?? ''],
        clock,
        random: this.#ports.randomOf('partition'),
        logger,
        checks: checks?.partition,
      },
    );
  }

  #makePlacement(): NodePlacement {
    const { replica, peers, partition } = this;
    const { genesis, labels } = this.#options;
    const { electionTimeoutMs } = this.#options.replica;
    const { clock, logger, checks } = this.#ports;
    return new NodePlacement({
      replica,
      genesis,
      labels,
      electionTimeoutMs,
      peers,
      partition: partition.protocol,
      clock,
      logger,
      onMove: checks?.onMove,
    });
  }

  #makeEpochs(records: readonly VoteRecord[]): VoteEpochs | undefined {
    const ports = this.#ports;
    const { voteKeys, store, clock, logger } = ports;
    if (voteKeys === undefined) return undefined;
    return votesBeside(
      {
        ...voteKeys,
        replica: this.replica,
        guard: this.#options.replica.guard,
        autoApprove: this.#options.autoApprove,
        founders: this.#options.genesis.members.map(({ nodeId }) => nodeId),
        send: (to, frame) => this.#send(to, frame),
        budgets: this.#budgets,
        store,
        clock,
        logger,
        defer: this.#later,
        onFatal: (error) => ports.onFatal(error),
      },
      records,
    );
  }

  #makeBroadcasts(): Broadcasts {
    const { replica } = this;
    const { id, liveness } = replica;
    return new Broadcasts({
      clusterTag: this.#options.replica.clusterTag,
      clock: this.#ports.clock,
      heard: this.#heard,
      agentsOf: (address) => recipientsAt(replica.state, address),
      isHere: (agent) => {
        const known = replica.state.registry.get(agent);
        if (known === undefined || known.state === 'down') return false;
        // Until an agent's first heartbeat, it belongs to the node where it registered.
        const by = liveness.sign(known)?.heartbeat?.by;
        return by === undefined ? known.node === this.#options.name : by === id;
      },
      onDropped: () => replica.counters.framesDropped++,
      tokenOf: (agent) => replica.state.registry.get(agent)?.by,
      send: (to, frame) => this.#transmit(to, frame),
      defer: this.#later,
    });
  }

  #makeService(): LocalService {
    const { peers, replica, partition } = this;
    const { genesis, name, version } = this.#options;
    const { disk, metrics, traced, checkResult, clock, timers } = this.#ports;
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
      partition,
      disk,
      metrics,
      traced,
      checkResult,
      broadcasts: this.#broadcasts,
      values: this.gossip.values,
      history: new HistoryService({ history: this.history, replica, clusterId: genesis.clusterId, nameOf: (node) => peers.nameOf(node) }),
      send: (to, frame) => this.#transmit(to, frame),
      clock,
      timers,
      votes: () => this.votes,
      foundingObjection: () => this.foundingObjection?.reason,
    });
  }
}
