import { randomInt } from 'node:crypto';
import type { NodeId } from '../core/ids.ts';
import type { Random } from '../core/random.ts';
import { everyTick, systemClock, systemTimers } from '../core/system-time.ts';
import { version } from '../core/version.ts';
import { createAgreementKey, nodeHashes, signingKey, verifySignature } from '../crypto/node.ts';
import type { SealKey } from '../crypto/sealing.ts';
import { usualHistoryLimits } from '../history/limits.ts';
import { regionOf } from '../placement/layout.ts';
import { nodeKeys } from '../replica/audit/log-head.ts';
import type { ClusterState } from '../state/state.ts';
import { filesIn } from '../storage/files.ts';
import { LevelHistory } from '../storage/level-history.ts';
import { openNodeStore } from '../storage/node-store.ts';
import type { OpenedStore } from '../storage/opening.ts';
import { promiseOf } from '../storage/routine.ts';
import { nextBoot, type Start } from '../storage/start-files.ts';
import type { RaftStore } from '../storage/store.ts';
import { type Identity, isPeerId, loadIdentity } from '../transport/identity.ts';
import { type LinkFaults, type PeerTransport, startLibp2pTransport } from '../transport/libp2p-transport.ts';
import { maxEntryBytes, snapshotChunkBytes } from '../wire/limits.ts';
import type { AssemblyOptions } from './assembly-ports.ts';
import { Assembly } from './assembly.ts';
import { DiskSpace, heapWatch } from './disk/disk-space.ts';
import { salvageInto } from './disk/history-salvage.ts';
import { loadState } from './disk/snapshot-reading.ts';
import type { LocalService } from './local-service.ts';
import { keepFounding } from './members/founding-file.ts';
import type { FoundingObjection } from './members/founding-gate.ts';
import { checkKey, clusterTag, foundingConfiguration, guardOf, hasNoOtherVoter } from './members/genesis.ts';
import type { Peers } from './members/peers.ts';
import { ReachedFile } from './members/reached-file.ts';
import type { NodeConfig } from './node-config.ts';
import { Notifier } from './notifier/notifier.ts';
import { autopilotMetrics } from './placement/autopilot.ts';
import { capacityMetrics } from './telemetry/capacity-metrics.ts';
import { Metrics } from './telemetry/metrics.ts';
import { regionMetric, replicationMetrics } from './telemetry/replication-metrics.ts';
import { Telemetry } from './telemetry/telemetry.ts';
import { openSealKey, ShareHolder } from './votes/share-holder.ts';
import { SchemaThread } from './work/schema-thread.ts';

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
    isAlone: hasNoOtherVoter((config.roster ?? config.genesis).members, id),
    mustHaveStore: isFounderWithPast(config, id),
    awaitsFounders: config.mayHaveRun,
    awaitsMembers: config.foundingTerms !== undefined,
    nonce: () => randomInt(1, 2 ** 47),
    identity: { clusterId: config.genesis.clusterId, nodeId: id },
    logger: config.logger,
  });
  const { store, state } = opened;
  try {
    await keepFounding(config.dataDir, config.genesis, state.entries.length > 0 || state.snapshot !== undefined);
    await config.beforeLinks?.();
    return await Node.start({
      config,
      identity,
      opened,
      state: await loadState(store, state, config.genesis),
      ...(await promiseOf(nextBoot(filesIn(config.dataDir), systemClock.unixMs()))),
      sealKey: await openSealKey(config.dataDir, config.logger),
    });
  } catch (error) {
    await store.close();
    throw error;
  }
}

/**
 * A founder gets a roster only from a cluster that runs. A restore or a promotion writes the store before the genesis.
 * As a new node, the only founder would begin the cluster again.
 */
const isFounderWithPast = ({ genesis, roster }: NodeConfig, id: NodeId): boolean =>
  (roster !== undefined || genesis.promotions !== undefined) && genesis.members.some(({ nodeId }) => nodeId === id);

/** The parts that a node is built from. */
interface NodeOrigin extends Start {
  readonly config: NodeConfig;
  readonly identity: Identity;
  readonly opened: OpenedStore;
  readonly state: ClusterState;
  readonly sealKey: SealKey;
}

function optionsOf({ config, identity, boot, lastBoot }: NodeOrigin): AssemblyOptions {
  const { name, genesis, roster, heartbeatMs, electionTimeoutMs, snapshotBytes, holdUpgrade, countPauses } = config;
  const { gossip = {}, autoApprove = [], storeCheckMs = weekMs, readMode = 'safe', requestTimeoutMs = 5000 } = config;
  const replica = {
    id: identity.nodeId,
    founding: foundingConfiguration(genesis),
    clusterId: genesis.clusterId,
    clusterTag: clusterTag(genesis.clusterId),
    heartbeatMs,
    electionTimeoutMs,
    snapshotBytes,
    chunkBytes: snapshotChunkBytes,
    appendBytes: maxEntryBytes,
    readMode,
    guard: guardOf(genesis),
    requestTimeoutMs,
    holdUpgrade,
    countPauses,
  };
  const history = { ...usualHistoryLimits, maxBytes: config.historyBytes ?? usualHistoryLimits.maxBytes };
  const { labels, foundingTerms } = config;
  return { replica, name, version, genesis, roster, foundingTerms, labels, boot, lastBoot, gossip, autoApprove, storeCheckMs, history };
}

/**
 * A running node: an `Assembly` with real sockets, disk and time, and beside it the parts that need the machine: free
 * space, metrics, telemetry and the shares of secrets.
 */
export class Node {
  /** For the HTTP API and the stream. */
  readonly service: LocalService;
  readonly peers: Peers;
  readonly #assembly: Assembly;
  readonly #store: RaftStore;
  readonly #history: LevelHistory;
  readonly #disk: DiskSpace;
  readonly #shares: ShareHolder;
  readonly #reached: ReachedFile;
  readonly #telemetry: Telemetry;
  readonly #notifier: Notifier;
  readonly #schemas = new SchemaThread();
  #transport: PeerTransport | undefined;

  private constructor(origin: NodeOrigin, metrics: Metrics) {
    const { config, opened, identity } = origin;
    const { genesis, name, dataDir, logger } = config;
    const { clusterId } = genesis;
    const seed = identity.privateKey.raw.slice(0, 32);
    const keys = nodeKeys(seed);
    // No closure may name `opened`: it has the whole log that the start has read.
    const { store } = opened;
    this.#store = metrics.timed(store);
    this.#history = new LevelHistory(dataDir, salvageInto({ dataDir, clusterId }));
    this.#reached = new ReachedFile(dataDir, logger);
    this.#disk = new DiskSpace({
      dataDir,
      name,
      snapshotBytes: () => this.#assembly.replica.snapshots.stateBytes + store.logBytes,
      heap: heapWatch(() => this.#assembly.replica.state),
      clusterShortage: () => this.#assembly.replica.diskRoom.ofCluster,
      damage: () => this.#assembly.storeCheck.damage,
      logger,
    });
    this.#assembly = new Assembly(
      optionsOf(origin),
      {
        clock: systemClock,
        timers: systemTimers,
        everyTick,
        onTick: (lateMs) => {
          metrics.onPause(lateMs);
          this.#telemetry.tick();
          this.#notifier.tick();
        },
        randomOf: () => random,
        logger,
        store,
        watchedStore: this.#store,
        historyEngine: this.#history,
        files: filesIn(dataDir),
        onRoster: (roster) => config.onRoster?.(roster),
        disk: this.#disk,
        keys,
        isNodeId: isPeerId,
        voteKeys: { hashes: nodeHashes, verify: verifySignature, sign: signingKey(seed).sign, createKey: createAgreementKey },
        metrics,
        traced: (task) => this.#telemetry.traced(task),
        checkResult: this.#schemas.check,
        onFatal: (error) => config.onFatal(error),
      },
      { stored: opened.state, state: origin.state, votes: opened.votes },
    );
    const { replica, service, peers } = this.#assembly;
    this.service = service;
    this.peers = peers;
    this.#shares = new ShareHolder({ clusterId, key: origin.sealKey, sign: keys.sign, replica, timers: systemTimers, logger });
    this.#notifier = new Notifier({ service, cluster: clusterId, node: replica.id, sign: keys.sign, clock: systemClock, logger });
    this.#telemetry = new Telemetry(config.telemetry ?? {}, {
      replica,
      queueStats: service.queueStats,
      votes: () => this.#assembly.votes,
      clusterId,
      version,
      electionTimeoutMs: config.electionTimeoutMs,
      sign: keys.sign,
      clock: systemClock,
      logger,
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
    const assembly = this.#assembly;
    await this.#reached.read();
    const { rttMs } = config;
    const regionOfNode = (node: NodeId): string => regionOf(this.peers.infoOf(node) ?? {});
    const transport = await startLibp2pTransport({
      privateKey: identity.privateKey,
      listen: { host: config.peerHost, port: config.peerPort },
      clusterId: config.genesis.clusterId,
      members: this.peers.dialable(),
      reached: this.#reached,
      handlers: assembly,
      distanceMs: rttMs === undefined ? undefined : (peer) => (regionOfNode(peer) === regionOfNode(identity.nodeId) ? 0 : rttMs / 2),
      beforeFirstLink: () =>
        new Promise((resolve, reject) => assembly.startCount.count((error) => (error === undefined ? resolve() : reject(error)))),
      logger: config.logger,
    });
    this.#transport = transport;
    assembly.connect(transport);
    metrics.watch(
      assembly.replica,
      opened.store,
      () => transport.stats,
      () => assembly.votes,
      assembly.partition,
    );
    metrics.watchDisk(this.#disk);
    metrics.watchGossip(assembly.gossip);
    metrics.include(() => regionMetric(assembly.peers.infoOf(assembly.replica.id)?.labels?.['region']));
    metrics.include(() => replicationMetrics(assembly.replica, (node) => assembly.peers.nameOf(node)));
    metrics.include(() => this.#telemetry.text() + autopilotMetrics(assembly.replica) + capacityMetrics(assembly.replica, transport.stats));
    await this.#disk.start();
    assembly.start();
    this.#shares.start();
  }

  async stop(): Promise<void> {
    await this.#assembly.service.flushOutput();
    this.#assembly.ticker.stop();
    this.#disk.stop();
    this.#shares.stop();
    const lastExport = this.#telemetry.stop();
    this.#schemas.stop();
    await this.#notifier.stop();
    await this.#assembly.stop();
    await this.#transport?.stop();
    await this.#reached.written;
    await this.#history.close();
    await this.#store.close();
    await lastExport;
  }

  /** True while the node is idle, and wakes less often. */
  get isDozing(): boolean {
    return this.#assembly.ticker.isDozing;
  }

  /** Why this node has no log and founds no cluster, if that is so. */
  get foundingObjection(): FoundingObjection | undefined {
    return this.#assembly.foundingObjection;
  }

  /** For demonstrations and tests: impairs exactly these links. */
  impairLinks(faults: LinkFaults): void {
    this.#transport?.impair(faults);
  }

  /** For demonstrations and tests: while this is set, the node finds no free space on its disk. */
  pretendFullDisk(isFull: boolean): void {
    this.#disk.seemsFull = isFull;
  }
}
