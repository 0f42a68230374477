import type { ClusterEvent } from '../../src/client/types.ts';
import type { AgentId, LogIndex, NodeId, TaskId, Term } from '../../src/core/ids.ts';
import type { Clock } from '../../src/core/time.ts';
import type { Configuration, Entry, RaftMessage, SnapshotMeta } from '../../src/raft/messages.ts';
import type { Role } from '../../src/raft/status.ts';
import type { Replica } from '../../src/replica/replica.ts';
import type { ReadConsistency } from '../../src/replica/requests/reads.ts';
import type { SessionCommand } from '../../src/state/commands.ts';
import type { KeyEntry } from '../../src/state/key-value.ts';
import type { CommandResult } from '../../src/state/results.ts';
import type { ClusterState } from '../../src/state/state.ts';
import type { SaveBatch, StoredState } from '../../src/storage/store.ts';
import type { StateEvent } from '../../src/tasks/events.ts';
import type { HistoryRecord } from '../../src/tasks/history-records.ts';
import type { TaskExtras } from '../../src/tasks/task.ts';
import type { AgreedLog } from './agreed-log.ts';
import type { Disk } from './disk.ts';

/** The part of a state by which two are compared. */
export interface StateView {
  snapshot(): Iterable<unknown>;
}

/** The part of a running node that the invariants read. */
export interface ReplicaView {
  readonly raft: {
    readonly role: Role;
    readonly term: Term;
    readonly leader: NodeId | undefined;
    readonly commitIndex: LogIndex;
    /** The last entry that was handed out to be applied. */
    readonly appliedIndex: LogIndex;
    readonly configuration: Configuration;
    termAt(index: LogIndex): Term | undefined;
    status(): {
      readonly lastIndex: LogIndex;
      readonly votedFor?: NodeId | undefined;
      readonly progress?: ReadonlyMap<NodeId, { readonly isRejoining: boolean }>;
    };
  };
  readonly appliedIndex: LogIndex;
  readonly liveness?: { readonly patience: number };
  readonly guard?: { readonly current: { readonly epoch: number } } | undefined;
  readonly state: Partial<Pick<ClusterState, 'ts' | 'limits' | 'idempotency'>> &
    StateView & {
      readonly tasks: { get(id: TaskId): { readonly maxAttempts: number; readonly extras?: TaskExtras | undefined } | undefined };
    };
  readonly divergence: {
    readonly log: { readonly head: { readonly index: LogIndex; readonly chain: Uint8Array } };
    readonly differing: readonly NodeId[];
    readonly audit: { result(): { readonly index: LogIndex; readonly differing: readonly NodeId[] } | undefined };
  };
}

/** A node that is up, as the invariants see it. */
export interface NodeView {
  readonly id: NodeId;
  readonly disk: Disk;
  readonly replica: ReplicaView;
  /** All configurations in force on it since the turn began, oldest first. */
  readonly configurations: readonly Configuration[];
}

/** Facts shared by all invariants. They are updated before the invariants are called. */
export interface Facts {
  /** True if the clients are not the simulator's own, and write what they like. */
  readonly hasUserClients?: boolean | undefined;
  /** The nodes' heartbeat, if the plan sets one. */
  readonly heartbeatMs?: number | undefined;
  readonly agreed: AgreedLog;
  /** The disks of all nodes, running or not. */
  readonly disks: ReadonlyMap<NodeId, Disk>;
  /** Nodes whose log or state was tampered with at some time. */
  readonly rewritten: ReadonlySet<NodeId>;
  /** Nodes that have ever sent lies. */
  readonly attackers: ReadonlySet<NodeId>;
}

/** One command applied on a node. `isFirst`: no other node had applied it before. */
export interface AppliedCommand {
  readonly index: LogIndex;
  readonly command: SessionCommand;
  readonly result: CommandResult;
  readonly effects: readonly StateEvent[];
  readonly isFirst: boolean;
  /** Its position, if it came in a batch. */
  readonly place?: number;
  /** True if the node's state has the effects of later commands of that batch too. */
  readonly isStateAhead?: boolean;
}

/** Stands for the entry of a certificate that has moved a task, so that the invariants of tasks see its effects. */
export const voteEnd: SessionCommand = {
  session: 0,
  seq: 0,
  acked: 0,
  idempotencyKey: undefined,
  command: { op: 'DropVote', key: 'certified' },
};

/** A client's read of a key. */
export interface KeyRead {
  readonly consistency: ReadConsistency;
  readonly key: string;
  readonly found: KeyEntry | undefined;
  /** The log index that the node's answer names. */
  readonly index: LogIndex;
  /** The newest index that had been acknowledged to any client when the read began. */
  readonly after: LogIndex;
  readonly beganUs: number;
}

/** The keys that the watcher of a prefix has at a mark. */
export interface WatchMark {
  readonly prefix: string;
  readonly index: LogIndex;
  readonly view: ReadonlyMap<string, Pick<KeyEntry, 'value' | 'version'>>;
}

/**
 * A property that holds at every moment of every run. It is told of all events in order, and throws a `Violation` at
 * the first one that breaks it. It checks only the latest change.
 */
export interface Invariant {
  /** The name under which a violation is reported; empty if it only listens. */
  readonly name: string;

  // Nodes.
  /** A process starts with this state from its disk. `disk` has the state that must be there. */
  onStart?(node: NodeId, disk: Disk, found: StoredState): void;
  /** The process is put together, and has had no turn yet. */
  onProcess?(replica: Replica, clock: Clock): void;
  /** A write is handed to the store; `disk` doesn't include it yet. */
  onSaving?(node: NodeView, batch: SaveBatch): void;
  onElected?(node: NodeView): void;
  /** The node signs a vote for a candidate, or confirms its leader. */
  onVoteSigned?(node: NodeView, term: Term, leader: NodeId): void;
  /** The node has checked the signature of a vote for this leader. */
  onVoteChecked?(node: NodeId, leader: NodeId, isValid: boolean): void;
  /** The node has handled a message. */
  onMessage?(node: NodeView, from: NodeId, message: RaftMessage): void;
  /** The node has handled a vote or an acknowledgement. */
  onStep?(node: NodeView, from: NodeId, message: RaftMessage): void;
  /** The node's commit index has moved to this index. */
  onCommitted?(node: NodeView, index: LogIndex): void;
  onCommand?(node: NodeView, applied: AppliedCommand): void;
  /** A guarded entry was applied or rejected. Called before `onApplied` for the entry. */
  onGuarded?(node: NodeView, entry: Entry, result: CommandResult): void;
  onApplied?(node: NodeView, entry: Entry, isFirst: boolean): void;
  /**
   * The configuration entry at this index has taken effect; entries before it may still wait to be applied. `isFirst`:
   * on no node before.
   */
  onConfiguration?(node: NodeView, index: LogIndex, configuration: Configuration, isFirst: boolean): void;
  /** The entries that the node has just applied have made these records of the history. */
  onKept?(node: NodeView, records: readonly HistoryRecord[]): void;
  /** The node begins to write a snapshot of its current state. */
  onSnapshotTaken?(node: NodeView, meta: SnapshotMeta): void;
  /** The snapshot is durable. `print`: fingerprint of its bytes. */
  onSnapshotWritten?(node: NodeView, meta: SnapshotMeta, print: number): void;
  /** A snapshot from the leader is about to replace the node's state. */
  onSnapshotInstalled?(node: NodeView, meta: SnapshotMeta, state: StateView): void;
  /**
   * The node declares its link from a peer lost, this long after the last frame reached it, read or not. `isTorn`: the
   * connection was closed, and the nodes asked to probe the peer got no answer either.
   */
  onLinkLost?(node: NodeView, peer: NodeId, quietMs: number, isTorn: boolean): void;
  /**
   * The node has handled gossip from a peer. `refused`: number of batches that it has rejected as malformed or forged
   * since its start.
   */
  onGossip?(node: NodeId, from: NodeId, refused: number): void;
  /**
   * A leader reports a split as healed: all voters have the same log up to this index. `voters`: those that are
   * running.
   */
  onHealed?(node: NodeView, index: LogIndex, voters: readonly NodeView[]): void;
  /** A leader asks a voter to take over, because that one should lead. */
  onPreferred?(leader: NodeId, to: NodeId): void;
  /** A node's monotonic clock runs faster by this percentage from now on. */
  onDrift?(percent: number): void;
  /** The node has logged a warning or an error. */
  onWarning?(node: NodeId, message: string): void;
  /** An event in which the node was active is over. */
  afterTurn?(node: NodeView): void;

  // Clients.
  /** A write was acknowledged at this index of the log. */
  onAcknowledged?(index: LogIndex): void;
  onRead?(read: KeyRead): void;
  /** A client stopped waiting for the node. `ranAllTheTime`: the node ran without a crash or a pause meanwhile. */
  onClientLeft?(node: NodeId, ranAllTheTime: boolean): void;
  /** A node answered `outcome_unknown` to this request, although it led in one term from the request to the answer. */
  onUnknown?(request: string): void;
  onSubmitted?(task: TaskId): void;
  /** The agent now wants work and has room for more, or no longer. */
  onAsking?(agent: AgentId, isAsking: boolean): void;
  /** The agent's connection broke, and its claims with it, or it has withdrawn a claim. `mustSearch`: for a node. */
  onCutOff?(agent: AgentId, mustSearch: boolean): void;
  /** The process of this registration has ended, perhaps without a word. */
  onStopped?(agent: AgentId, generation: number): void;
  onClaimed?(agent: AgentId, task: TaskId, fence: number): void;
  /** A node is asked to renew a lease. Returns what to call if it acknowledges that, and the agent may work on. */
  onRenewing?(fence: number): (leaseMs: number) => void;
  /** A node gets a heartbeat. Returns what to call if it answers that the agent holds its group's seat. */
  onBeating?(agent: AgentId): ((fence: number, ttlMs: number) => void) | undefined;
  /** The one watcher of tasks gets an event. */
  onWatched?(event: ClusterEvent): void;
  onMark?(mark: WatchMark): void;
  onCompleted?(task: TaskId, result: string): void;

  /** Faults are over, and this is the state of a node that has applied all committed entries. */
  onWhole?(state: ClusterState): void;
  /** The run is over. */
  atEnd?(): void;
}

/** False for the stand-ins of tests. True for the state of an earlier build too, unlike `instanceof`. */
export const isRealState = (state: ReplicaView['state']): state is ClusterState => 'freeze' in state;
