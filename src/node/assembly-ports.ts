import type { NodeId } from '../core/ids.ts';
import type { Logger } from '../core/logger.ts';
import type { Random } from '../core/random.ts';
import type { Clock, Timers } from '../core/time.ts';
import type { HistoryLimits } from '../history/limits.ts';
import type { LeaderMove } from '../placement/leader-choice.ts';
import type { NodeKeys } from '../replica/audit/log-head.ts';
import type { CertificateGuard } from '../replica/guarded/certificate-guard.ts';
import type { PromotionPorts, Promotions } from '../replica/leader/promotions.ts';
import type { ReplicaOptions, ReplicaPorts } from '../replica/replica-options.ts';
import type { ClusterState } from '../state/state.ts';
import type { HistoryEngine } from '../storage/history-engine.ts';
import type { SmallFiles, Start } from '../storage/start-files.ts';
import type { Checkable, RaftStore, StoredState, VoteRecord, VoteStore } from '../storage/store.ts';
import type { PeerTransport } from '../transport/libp2p-transport.ts';
import type { VotePorts } from '../voting/context.ts';
import type { DiskSpace } from './disk/disk-space.ts';
import type { GossipSettings } from './gossip/driver.ts';
import type { FoundingTerms } from './members/founding-gate.ts';
import type { Genesis, Roster } from './members/genesis.ts';
import type { StatusParts } from './node-status.ts';
import type { PartitionChecks } from './partition/node-partition.ts';
import type { OwnLabels } from './placement/node-placement.ts';
import type { NodeService } from './service.ts';
import type { Metrics } from './telemetry/metrics.ts';
import type { ResultChecker } from './work/result-gate.ts';

export interface AssemblyOptions extends Start {
  readonly replica: ReplicaOptions & { readonly guard: CertificateGuard };
  readonly name: string;
  readonly version: string;
  readonly genesis: Genesis;
  /** The latest `onRoster`, or what a joining node received. */
  readonly roster: Roster | undefined;
  /** By default those of a first start. */
  readonly foundingTerms?: FoundingTerms | undefined;
  /** Without them, the node leaves its labels as they are. */
  readonly labels?: OwnLabels | undefined;
  readonly gossip: GossipSettings;
  readonly autoApprove: readonly string[];
  readonly storeCheckMs: number;
  readonly history: HistoryLimits;
  /** Only in simulations: the node neither watches its links nor gossips. Raft must be right without them. */
  readonly isUnwatched?: boolean;
}

/** The contents of the store at the start. No closure may name it, because it has the whole log. */
export interface StoreContents {
  readonly stored: StoredState;
  readonly state: ClusterState;
  readonly votes: readonly VoteRecord[];
}

/** The connections to the other members. They report to the assembly's `onFrame`, `onHeard` and `onLink`. */
export type Connections = Pick<PeerTransport, 'send' | 'flush' | 'linkVersion' | 'rest' | 'redial' | 'setMembers' | 'pubsub'>;

/** All that differs between a daemon and a simulated machine. */
export interface AssemblyPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  /**
   * Runs the job each time `ms` have passed, until the returned function is called. A late timer runs it once, after
   * the frames that have arrived, and tells it the delay.
   */
  everyTick(ms: number, job: (lateMs: number) => void): () => void;
  /** Called after each tick of the assembly, for the parts outside it. */
  onTick(lateMs: number): void;
  /** A simulation gives each part its own numbers, so that a change of one leaves the others alone. */
  randomOf(part: 'replica' | 'partition' | 'gossip' | 'store'): Random;
  readonly logger: Logger;
  readonly store: RaftStore & VoteStore & Checkable;
  /** The same store, for the replica. Its writes are measured or checked. */
  readonly watchedStore: RaftStore;
  readonly historyEngine: HistoryEngine;
  readonly files: SmallFiles;
  /** Must save the roster durably for the next start. */
  onRoster(roster: Roster): void;
  readonly disk: StatusParts['disk'] & Pick<DiskSpace, 'shortage' | 'freeBytes' | 'isHeapFull'>;
  readonly keys: NodeKeys;
  /** True for an id that a node can have. */
  isNodeId(text: string): boolean;
  /** The cryptography of votes. Without it the node holds none: ids like `n1` have no key in them. */
  readonly voteKeys: Pick<VotePorts, 'hashes' | 'verify' | 'sign' | 'createKey'> | undefined;
  readonly metrics: Pick<Metrics, 'text' | 'onRequest' | 'onToolCall'>;
  readonly traced: NodeService['traced'];
  readonly checkResult: ResultChecker;
  /** The node can't continue: its disk failed or is damaged, or an invariant broke. */
  onFatal(error: Error): void;
  /** For the simulator. */
  readonly checks?: {
    readonly replica: Pick<
      ReplicaPorts,
      | 'onConfiguration'
      | 'onApplied'
      | 'onCommand'
      | 'onGuarded'
      | 'onStep'
      | 'onInstalled'
      | 'onSnapshotTaken'
      | 'onKept'
      | 'isVoter'
      | 'approvalOf'
      | 'outboxOf'
    >;
    readonly partition: PartitionChecks;
    /** Makes promotions that check their own work. */
    readonly promotionsOf?: ((ports: PromotionPorts) => Promotions) | undefined;
    /** This leader asks a preferred voter to take over. */
    readonly onMove: (move: LeaderMove) => void;
    /** A frame of gossip was read, and so many things in it were malformed or forged. */
    onGossip(from: NodeId, refused: number): void;
  };
}
