import type { GuardedAction } from '../byzantine/certificates/guard.ts';
import type { Failure } from '../core/errors.ts';
import type { LogIndex, NodeId } from '../core/ids.ts';
import type { Logger } from '../core/logger.ts';
import type { Random } from '../core/random.ts';
import type { Clock } from '../core/time.ts';
import type { SplitClass } from '../partition/classify.ts';
import type { Layout } from '../placement/layout.ts';
import type { RaftOptions } from '../raft/config.ts';
import type { Configuration, Entry, RaftMessage, SnapshotMeta } from '../raft/messages.ts';
import { Raft } from '../raft/raft.ts';
import type { Role } from '../raft/status.ts';
import type { Agent } from '../registry/agent.ts';
import type { Command, SessionCommand } from '../state/commands.ts';
import type { MemberInfo } from '../state/members.ts';
import type { CommandResult } from '../state/results.ts';
import type { ClusterState } from '../state/state.ts';
import type { SmallFiles } from '../storage/start-files.ts';
import type { RaftStore, StoredState } from '../storage/store.ts';
import type { StateEvent } from '../tasks/events.ts';
import type { HistoryRecord } from '../tasks/history-records.ts';
import type { NodeKeys } from './audit/log-head.ts';
import type { CertificateGuard } from './guarded/certificate-guard.ts';
import type { FrameOutbox, OutboxPorts } from './outbox.ts';

/** Ticks in one heartbeat interval: the resolution of all timers of a replica. */
export const ticksPerHeartbeat = 5;

/**
 * Read leases are safe while no node's clock runs faster than another's by more than this factor. Real clocks differ
 * far less. The margin costs nothing, because leases are renewed about ten times as often as they expire.
 */
const clockDriftBound = 1.5;

/**
 * Subtracts two ticks, because the first may come late with the next right after it. Node.js truncates timers to whole
 * milliseconds.
 */
const leaseMsOf = (heartbeatMs: number, electionTicks: number): number =>
  Math.floor(((electionTicks - 2) * Math.max(1, Math.trunc(heartbeatMs / ticksPerHeartbeat))) / clockDriftBound);

/** Limits of requests that wait at a node. Their defaults are beside the queues; the simulator makes them small. */
export interface QueueLimits {
  readonly maxPending?: number;
  readonly maxUnapplied?: number;
  readonly maxClaims?: number;
  readonly maxEvents?: number;
}

export interface ReplicaOptions extends QueueLimits {
  readonly id: NodeId;
  /** The configuration at the beginning of the log. */
  readonly founding: Configuration;
  readonly clusterId: string;
  readonly clusterTag: number;
  readonly heartbeatMs: number;
  readonly electionTimeoutMs: number;
  /**
   * Bytes of log after which the node takes a snapshot and compacts the log. More costs a longer start; less costs disk
   * writes. An eighth of it stays in memory.
   */
  readonly snapshotBytes: number;
  /**
   * Size at which a chunk of a snapshot is closed; a single larger record makes a larger chunk. Small enough that
   * heartbeats fit between chunks.
   */
  readonly chunkBytes: number;
  /**
   * Bytes of entries in one AppendEntries, beyond the first entry. More saves round trips to a slow follower; less lets
   * heartbeats through sooner.
   */
  readonly appendBytes: number;
  /**
   * How linearizable reads are confirmed: `safe` asks a majority each time; `lease` relies on a leader's lease, and so
   * on the clocks (docs/internals/raft.md).
   */
  readonly readMode: 'safe' | 'lease';
  /** Verifies guarded entries. Without it there are none, and membership changes need no certificate. */
  readonly guard?: CertificateGuard | undefined;
  /** Blocks the end of an upgrade: the cluster's state version doesn't rise while this is set. */
  readonly holdUpgrade?: boolean | undefined;
  /** As leader, this node lets a pause of the whole cluster count towards the timeouts of attempts. */
  readonly countPauses?: boolean | undefined;
  /** The newest state version that this node says it knows. The simulator's earlier releases have a lower one. */
  readonly knownVersion?: number | undefined;
  /** Time between two state audits; a day by default. */
  readonly auditEveryMs?: number | undefined;
  /** Default timeout of a request, which covers the wait for a leader and for the answer. */
  readonly requestTimeoutMs: number;
}

/** The facts about the members' places that the log alone doesn't have. */
interface Placing {
  /** True if this node approves exchanges by itself, but none for this spare. */
  needsPeople(spare: NodeId): boolean;
  infoOf(node: NodeId): MemberInfo | undefined;
  layout(): Layout | undefined;
  split(): SplitClass;
}

/** The node's history of tasks, as the replica sees it. */
interface RecordKeeper {
  take(records: readonly HistoryRecord[]): void;
  /** Calls back once the records so far are durable, or after a few seconds. */
  whenFlushed(done: () => void): void;
  /** The records so far came from a state that was wrong. */
  onWrongState(): void;
}

/** The timer that calls `Replica.tick`. It lets a calm node doze, and so needs to know what happens. */
export interface TickTimer {
  /** Something other than a heartbeat has happened, so ticks must come at their full rate. */
  wake(): void;
  /** The whole ticks of a doze that have passed since the last call. */
  takeOwedTicks(): number;
  /** The turn of a tick is over. */
  onTicked(hasSentHeartbeat: boolean): void;
}

/**
 * The environment of a replica. The daemon provides libp2p, LevelDB and the machine's clocks; the
 * simulator provides its own.
 */
export interface ReplicaPorts {
  send(to: NodeId, frame: Uint8Array): void;
  /** Writes the frames that were sent in this turn now, and not after the rest of its work. */
  flush?(): void;
  /** The newest frame version that the peer can read; this release's by default. */
  linkVersion?(to: NodeId): number | undefined;
  readonly store: RaftStore;
  readonly history?: RecordKeeper;
  /** For what a leader remembers beside the log. */
  readonly files?: Pick<SmallFiles, 'read' | 'write'>;
  readonly clock: Clock;
  readonly random: Random;
  readonly keys: NodeKeys;
  readonly logger: Logger;
  /** Runs the job soon, after the frames that have already arrived, so that one turn handles them all. */
  defer(job: () => void): void;
  /** Runs the job in `ms` milliseconds, if a tick would be too late. The returned function cancels it. */
  after(ms: number, job: () => void): () => void;
  readonly ticker?: TickTimer;
  /** Stops the node: the disk failed or an invariant broke. */
  onFatal(error: Error): void;
  /** The disk has lost a part of the log. The replica goes on with what it has in memory. */
  readonly onDamage?: (error: Error) => void;
  /**
   * How short of space the disk is: 1 if it takes no new data, 2 if it takes no results of tasks either. Above 0,
   * snapshots are taken early, because each frees the log and deleted data.
   */
  diskShortage?(): number;
  /** The same for memory, for which snapshots do nothing. */
  memoryShortage?(): number;
  /** Why there is no room for what the command adds, if there is none. */
  refusalOf?(command: Command): Failure | undefined;
  /** True if the heap, as it is measured, is nearly full. */
  isHeapFull?(): boolean;
  /** True if clients wait at this node for what others write. */
  hasWatchers?(): boolean;
  /** Returns false if the candidate reports that it can't reach a majority. Its pre-vote requests are then ignored. */
  mayLead?(candidate: NodeId): boolean;
  /** Returns false while a node without a log must leave a first election alone. See `RaftOptions.mayFound`. */
  readonly mayFound?: () => boolean;
  /** Returns true if the voters say that this node is one, although this log, which may be behind, doesn't. */
  isVoter?(node: NodeId): boolean;
  /**
   * The part of an election timeout, from 0 to 1, that this node waits to let better-connected nodes campaign first.
   */
  campaignDelay?(): number;
  /** The number of voters that stand before this one in the first try; undefined if they stand at random. */
  readonly campaignPlace?: () => number | undefined;
  /** How much a voter should lead: the lower, the more. By default all are equal. */
  rankOf?(voter: NodeId): number;
  /** The members or their addresses have changed. */
  onMembers?(): void;
  /**
   * Returns the members' certificate, in base64, for a change of the voters that this leader wants. Until there is one,
   * returns undefined and, if `mayAsk`, has the members vote on it. Nothing holds up the vote for long if `isNeeded`.
   */
  approvalOf?(action: GuardedAction, mayAsk: boolean, isNeeded?: boolean): string | undefined;
  /** Without it, autopilot knows no spare. */
  readonly placing?: Placing;
  /** Called when an agent has contacted this node. */
  onHeard?(agent: Agent): void;
  /** A frame of this peer was dropped, because the peer has spent its budget. */
  readonly onRefused?: (peer: NodeId) => void;
  // Hooks for the simulator's checks.
  /** Makes an outbox that checks its own work. */
  readonly outboxOf?: (clusterTag: number, ports: OutboxPorts) => FrameOutbox;
  /** Called when a configuration takes effect. */
  onConfiguration?(index: LogIndex, configuration: Configuration): void;
  /** Called for each entry as it is applied. */
  onApplied?(entry: Entry): void;
  /** Called once per command with its result, before `onApplied` is called for the entry. */
  onCommand?(index: LogIndex, command: SessionCommand, result: CommandResult, effects: readonly StateEvent[]): void;
  /** Called once per guarded entry with its result, before `onApplied` is called for it. */
  onGuarded?(entry: Entry, result: CommandResult, effects: readonly StateEvent[]): void;
  /** Called for each message that Raft has handled, with the node's role before it. */
  onStep?(from: NodeId, message: RaftMessage, roleBefore: Role): void;
  /** Called with the records of some entries, once these are applied. */
  onKept?(records: readonly HistoryRecord[]): void;
  /** Called when the state is frozen for a snapshot. */
  onSnapshotTaken?(meta: SnapshotMeta): void;
  /** Called just before a leader's snapshot replaces the state. */
  onInstalled?(meta: SnapshotMeta, state: ClusterState): void;
}

/** Counters for metrics. */
export interface ReplicaCounters {
  turns: number;
  /** Time spent in turns, without waiting for the disk. */
  turnMs: number;
  framesDropped: number;
  commandsApplied: number;
  leaderChanges: number;
  /** The newest term whose election a leader has asked for, by handing over. */
  transferTerm: number;
  snapshotsTaken: number;
  snapshotsInstalled: number;
  /** Results rejected because their task had already gone to another agent. */
  lateResults: number;
  /** The same for all commands of a task's holder. */
  staleFences: number;
  /** Messages dropped because they held an entry without a valid certificate. */
  badGuards: number;
}

export const newCounters = (): ReplicaCounters => ({
  turns: 0,
  turnMs: 0,
  framesDropped: 0,
  commandsApplied: 0,
  leaderChanges: 0,
  transferTerm: 0,
  snapshotsTaken: 0,
  snapshotsInstalled: 0,
  lateResults: 0,
  staleFences: 0,
  badGuards: 0,
});

type RaftPorts = Pick<ReplicaPorts, 'random' | 'campaignDelay' | 'campaignPlace' | 'mayFound'> & Pick<RaftOptions, 'hasClients'>;

/** Creates a replica's Raft from the contents of its store. */
export function makeRaft(options: ReplicaOptions, ports: RaftPorts, stored: StoredState): Raft {
  const { hardState, snapshot, entries, compactedIndex, compactedTerm } = stored;
  const { index, term, configuration } = snapshot?.meta ?? { index: 0, term: 0, configuration: options.founding };
  const compacted = { index: compactedIndex, term: compactedTerm };
  const state = { hardState, configuration, snapshot: { index, term }, compacted, entries, appliedIndex: index };
  return new Raft(raftOptions(options, ports), state);
}

function raftOptions(
  { id, heartbeatMs, electionTimeoutMs, appendBytes, snapshotBytes, readMode }: ReplicaOptions,
  { random, campaignDelay, campaignPlace = () => undefined, hasClients = () => true, mayFound = () => true }: RaftPorts,
): RaftOptions {
  const electionTicks = Math.round((electionTimeoutMs / heartbeatMs) * ticksPerHeartbeat);
  return {
    id,
    heartbeatTicks: ticksPerHeartbeat,
    electionTicks,
    preVote: true,
    checkQuorum: true,
    maxInflight: 256,
    // Heartbeats wait behind these: a second at 30 Mbit/s. `maxQueuedBytes` must hold several times as much, because a
    // full queue drops what is needed next.
    maxInflightBytes: 4 * 1024 * 1024,
    maxSizePerMessage: appendBytes,
    // All writes wait behind these, and the news of their commit too: together 2 s at 30 Mbit/s.
    maxUncommittedBytes: 4 * 1024 * 1024,
    // By default 8 MB: twice what may be on its way to a follower.
    tailBytes: snapshotBytes / 8,
    leaseMs: readMode === 'lease' ? leaseMsOf(heartbeatMs, electionTicks) : 0,
    random,
    hasClients,
    mayFound,
    campaignPlace,
    campaignDelay: () => Math.round((campaignDelay?.() ?? 0) * electionTicks),
  };
}
