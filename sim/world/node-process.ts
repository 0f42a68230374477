import type { GuardedAction } from '../../src/byzantine/certificates/guard.ts';
import type { Clock, Timers } from '../../src/core/clock.ts';
import type { NodeId } from '../../src/core/ids.ts';
import type { LogFields, Logger } from '../../src/core/logger.ts';
import type { SeededRandom } from '../../src/core/random.ts';
import { Budgets } from '../../src/intake/budgets.ts';
import { partitionView } from '../../src/node/partition/partition-ports.ts';
import { Partition } from '../../src/node/partition/partition.ts';
import { votesBeside } from '../../src/node/replica-votes.ts';
import { StoreCheck } from '../../src/node/store-check.ts';
import { configurationOf } from '../../src/raft/configuration.ts';
import type { NodeKeys } from '../../src/replica/audit/log-head.ts';
import type { Guard } from '../../src/replica/certificates/guard.ts';
import { Promotions } from '../../src/replica/leader/promotions.ts';
import { Replica } from '../../src/replica/replica.ts';
import { type ReplicaOptions, type ReplicaPorts, ticksPerHeartbeat } from '../../src/replica/replica-options.ts';
import { restoreState } from '../../src/replica/snapshots/snapshots.ts';
import { ClusterState } from '../../src/state/state.ts';
import type { VoteEpochs } from '../../src/voting/vote-epochs.ts';
import { isVoteFrame } from '../../src/voting/vote-links.ts';
import type { Voting } from '../../src/voting/votes.ts';
import { priceOfUrgent } from '../../src/wire/frame-price.ts';
import { isGossipFrame } from '../../src/wire/gossip.ts';
import { isPartitionFrame } from '../../src/wire/partition.ts';
import { HttpDoor } from '../clients/http-door.ts';
import { cancellable, type Door } from '../clients/people.ts';
import { serviceOf } from '../clients/service.ts';
import type { Observer } from '../invariants/observer.ts';
import type { Plan } from '../plan/plan.ts';
import type { OpenedDisk } from '../storage/simulated-disk.ts';
import type { Trace } from '../trace.ts';
import { SimulatedGossip } from './simulated-gossip.ts';
import { simulatedKeys } from './simulated-keys.ts';
import { simulatedAgreementKey, simulatedHashes, simulatedSign, simulatedVerify } from './simulated-votes.ts';

export const heartbeatMs = 100;
/** Small, so that a snapshot is written, sent and installed in many pieces while the log goes on. */
const snapshotChunkBytes = 1000;
const storeCheckMs = 1000;

/** Settings of one node. */
export interface NodeSettings extends Pick<ReplicaOptions, 'snapshotBytes' | 'appendBytes' | 'readMode' | 'auditEveryMs'> {
  readonly founders: readonly NodeId[];
  readonly stateVersion: number | undefined;
  readonly hasVotes: boolean;
}

/** Returns a node's settings. With `mixed`, nodes differ in how much they keep and send. */
export function settingsOf(plan: Plan, ids: readonly NodeId[], index: number): NodeSettings {
  const { snapshotBytes, appendBytes, stateVersion, auditMs = Infinity, mixed, reads, clients } = plan;
  const sizes = mixed
    ? { snapshotBytes: snapshotBytes * 2 ** (index % 3), appendBytes: Math.max(1, Math.floor(appendBytes / 8 ** (index % 3))) }
    : { snapshotBytes, appendBytes };
  return {
    founders: ids.slice(0, plan.founders),
    readMode: reads,
    auditEveryMs: auditMs,
    stateVersion,
    hasVotes: clients.deciders > 0,
    ...sizes,
  };
}

export interface ProcessParts {
  readonly index: number;
  readonly id: NodeId;
  readonly settings: NodeSettings;
  /** The number of this start, as a node counts them on its disk. */
  readonly boot: number;
  readonly clock: Clock;
  readonly random: SeededRandom;
  readonly partitionRandom: SeededRandom;
  readonly gossipRandom: SeededRandom;
  readonly guard: Guard;
  readonly trace: Trace;
  readonly observer: Observer;
  /** Runs a job in this process, unless it has ended by then. */
  readonly after: (job: () => void, ms: number) => void;
  send(to: NodeId, frame: Uint8Array): void;
  onFatal(error: Error): void;
  /** Time since the last frame of the peer reached the machine, read or not. */
  quietMs(peer: NodeId): number;
  approvalOf(action: GuardedAction, mayAsk: boolean): string | undefined;
  /** True if a running node that this one knows as a voter says so. Real nodes ask each other over HTTP. */
  isVoter(node: NodeId): boolean;
  urlOf(id: NodeId): string;
  /** The ids of all running nodes. */
  upIds(): readonly NodeId[];
}

/** The production node on a simulated machine, from one start of its process to its end. */
export class NodeProcess {
  readonly replica: Replica;
  readonly partition: Partition;
  /** The interface for clients. */
  readonly door: Door;
  readonly #parts: ProcessParts;
  readonly #gossip: SimulatedGossip;
  readonly #epochs: VoteEpochs | undefined;
  readonly #budgets: Budgets<NodeId>;
  /** The term, role and snapshot count that the trace last recorded. */
  #told: { readonly term: number; readonly isLeader: boolean; readonly snapshots: number } = { term: 0, isLeader: false, snapshots: 0 };

  constructor(parts: ProcessParts, opened: OpenedDisk) {
    this.#parts = parts;
    this.#budgets = new Budgets(parts.clock);
    const { id, boot, clock, observer, gossipRandom: random, after } = parts;
    observer.starting(id, opened.state);
    const replica = this.#makeReplica(opened);
    this.replica = replica;
    const timers: Timers = { after: (ms, job) => cancellable(job, (later) => after(later, ms)), defer: (job) => after(job, 0) };
    const service = serviceOf({ replica, clock, timers, urlOf: (node) => parts.urlOf(node) });
    this.door = { service, timers, http: new HttpDoor(service), logger: this.#logger };
    observer.started(id, replica);
    this.#gossip = new SimulatedGossip({
      replica,
      boot,
      send: (to, frame) => this.#transmit(to, frame),
      onRow: (row) => this.partition.onGossip(row),
      defer: after,
      clock,
      random,
      budgets: this.#budgets,
      logger: this.#logger,
    });
    this.partition = this.#makePartition();
    if (parts.settings.hasVotes) this.#epochs = this.#makeEpochs(opened);
    new StoreCheck({
      store: opened.store,
      replica,
      everyMs: storeCheckMs,
      clock,
      timers,
      random: { below: () => 0 },
      logger: this.#logger,
      onDamage: (error) => parts.onFatal(error),
    }).start();
    replica.events.subscribe((events) => this.partition.onEvents(events));
  }

  get votes(): Voting | undefined {
    return this.#epochs?.current;
  }

  tick(): void {
    this.replica.tick();
    this.partition.tick();
    this.#epochs?.follow();
    this.votes?.tick();
  }

  onFrame(from: NodeId, frame: Uint8Array): void {
    this.replica.heard(from);
    this.partition.heard(from);
    if (isPartitionFrame(frame)) {
      this.#budgets.serve(from, priceOfUrgent(frame), () => this.partition.onFrame(from, frame));
      return;
    }
    if (!isGossipFrame(frame)) {
      this.#deliver(from, frame);
      return;
    }
    this.#budgets.serve(from, priceOfUrgent(frame), () => {
      const { counters } = this.#gossip.driver;
      const before = counters.malformed + counters.forged;
      this.#gossip.driver.onFrame(from, frame);
      this.#parts.observer.gossiped(this.replica.id, from, counters.malformed + counters.forged - before);
    });
  }

  #deliver(from: NodeId, frame: Uint8Array): void {
    if (this.#epochs !== undefined && isVoteFrame(frame)) this.votes?.onFrame(from, frame);
    else this.replica.onFrame(from, frame);
  }

  /** Called when a connection to the peer broke. */
  loseLink(peer: NodeId): void {
    this.replica.onLink(peer, false);
    this.partition.onLink(peer, false);
  }

  /** Records a new term, the end of a leadership, and snapshots in the trace. `World` records new leaders. */
  tell(): void {
    const { raft, counters } = this.replica;
    const { trace, index } = this.#parts;
    const told = this.#told;
    const isLeader = raft.role === 'leader';
    const snapshots = counters.snapshotsTaken + counters.snapshotsInstalled;
    if (raft.term === told.term && isLeader === told.isLeader && snapshots === told.snapshots) return;
    if (raft.term !== told.term || (told.isLeader && !isLeader)) trace.event('term', index, raft.term);
    if (snapshots !== told.snapshots) trace.event('snapshot', index, counters.snapshotsTaken, counters.snapshotsInstalled);
    this.#told = { term: raft.term, isLeader, snapshots };
  }

  #makeReplica({ store, state, chunks }: OpenedDisk): Replica {
    const { id, settings, clock, random, guard, observer, after } = this.#parts;
    const { founders, stateVersion, hasVotes, ...options } = settings;
    const promotions = new Promotions({ votes: () => this.#epochs?.newest, hashes: simulatedHashes, clock, logger: this.#logger });
    return new Replica(
      {
        id,
        founding: configurationOf(founders),
        clusterId: 'simulated',
        clusterTag: 7,
        heartbeatMs,
        electionTimeoutMs: 10 * heartbeatMs,
        chunkBytes: snapshotChunkBytes,
        requestTimeoutMs: 5000,
        guard,
        ...options,
      },
      {
        send: (to, frame) => {
          this.#parts.send(to, frame);
          this.partition.relay(to, frame);
        },
        store: observer.watch(id, store),
        clock,
        random,
        keys: this.#keys,
        mayLead: (candidate) => this.partition.mayLead(candidate),
        isVoter: (node) => this.#parts.isVoter(node),
        campaignDelay: () => this.partition.campaignDelay,
        logger: this.#logger,
        defer: (job) => after(job, 0),
        onFatal: (error) => this.#parts.onFatal(error),
        onHeard: (agent) => this.#gossip.heard(agent),
        onMembers: () => this.#gossip.followMembers(),
        approvalOf: (action, mayAsk) => (hasVotes ? promotions : this.#parts).approvalOf(action, mayAsk),
        ...this.#checks(),
      },
      state,
      state.snapshot === undefined ? new ClusterState({}, stateVersion) : restoreState(chunks),
    );
  }

  #makeEpochs({ store, votes }: OpenedDisk): VoteEpochs {
    const { id, clock, guard, after } = this.#parts;
    return votesBeside(
      {
        replica: this.replica,
        guard,
        autoApprove: ['membership'],
        send: (to, frame) => {
          this.#transmit(to, frame);
          this.partition.relay(to, frame);
        },
        budgets: this.#budgets,
        store,
        clock,
        logger: this.#logger,
        hashes: simulatedHashes,
        verify: simulatedVerify,
        sign: simulatedSign(id),
        createKey: () => simulatedAgreementKey(`${id} ${clock.monotonicMs()}`),
        defer: after,
        onFatal: (error) => this.#parts.onFatal(error),
      },
      votes,
    );
  }

  get #keys(): NodeKeys {
    const { id, observer } = this.#parts;
    const keys = simulatedKeys(id);
    return {
      ...keys,
      sign: (message) => {
        observer.signed(id, message);
        return keys.sign(message);
      },
    };
  }

  #checks(): Partial<ReplicaPorts> {
    const { observer, trace, id, index } = this.#parts;
    const checks = observer.checks(id);
    return {
      ...checks,
      onConfiguration: (at, configuration) => {
        checks.onConfiguration(at, configuration);
        this.#gossip.followMembers(at);
      },
      onStep: (from, message, roleBefore) => {
        trace.note(index, () => `${message.type} from ${from} ${shown(message)}`);
        checks.onStep(from, message, roleBefore);
      },
      onCommand: (at, sent, result, effects) => {
        trace.note(index, () => `command ${at} ${shown(sent.command)} ${shown(result)}`);
        checks.onCommand(at, sent, result, effects);
      },
      onApplied: (entry) => {
        trace.event('apply', index, entry.index, entry.term);
        trace.bytes(entry.data);
        checks.onApplied(entry);
      },
    };
  }

  #makePartition(): Partition {
    const { id, index, boot, clock, partitionRandom: random, trace, observer } = this.#parts;
    const { replica } = this;
    const keys = simulatedKeys(id);
    return new Partition(
      {
        self: id,
        boot,
        lastBoot: boot - 1,
        clusterTag: 7,
        heartbeatMs,
        tickMs: heartbeatMs / ticksPerHeartbeat,
        graceMs: 100 * heartbeatMs,
      },
      {
        send: (to, frame) => this.#transmit(to, frame),
        // The links of this network need no connection: frames pass unless they are cut.
        dial() {},
        onRelayed: (from, frame) => this.#deliver(from, frame),
        resign: () => replica.resign(),
        onUnheard: (isUnheard) => replica.links.onUnheard(isUnheard),
        campaignSoon: () => replica.campaignSoon(),
        transferTo: (to) => replica.requests.ask({ kind: 'transfer', from: id, to }, undefined, () => {}),
        publish: (row) => this.#gossip.tellRow(row),
        keys: { ...keys, verify: this.#budgets.paid(keys.verify) },
        gossip: this.#gossip.driver,
        view: () => partitionView(replica, [id]),
        clock,
        random,
        logger: this.#logger,
        onLost: (peer, isTorn) => observer.linkLost(id, peer, this.#parts.quietMs(peer), isTorn),
        onSettled: (at) => {
          trace.event('healed', index, at);
          observer.healed(id, at, this.#parts.upIds());
        },
      },
    );
  }

  /** Sends a frame of a part of the node other than the replica. */
  #transmit(to: NodeId, frame: Uint8Array): void {
    this.replica.spoke(to);
    this.#parts.send(to, frame);
  }

  /** Discards what a node logs, but reports warnings and errors to the observer. */
  get #logger(): Logger {
    const warn = (_fields: LogFields, message: string): void => this.#parts.observer.warned(this.#parts.id, message);
    return { debug() {}, info() {}, warn, error: warn };
  }
}

/** JSON with the length of binary data in place of the data. */
const shown = (value: object): string =>
  JSON.stringify(value, (_name, part: unknown) => (part instanceof Uint8Array ? `${part.length} bytes` : part));
