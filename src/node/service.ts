import type { heartbeatAnswer } from '../contract/answers/agents.ts';
import type { ViewOf } from '../contract/view.ts';
import type { AgentValues, ValueChanges } from '../core/agent-values.ts';
import type { Cell } from '../core/cell.ts';
import type { Answer } from '../core/errors.ts';
import type { AgentId, LogIndex, NodeId, TaskId, Term } from '../core/ids.ts';
import type { HistoryStatus } from '../history/history.ts';
import type { EndScan, EndVisitor, Lookup, ReadOutcome, RecordVisitor } from '../history/queries.ts';
import type { PartitionState } from '../partition/partition-state.ts';
import type { ConfigurationChange } from '../raft/configuration-change.ts';
import type { Configuration, Position } from '../raft/messages.ts';
import type { ProgressState } from '../raft/progress.ts';
import type { RaftLogView } from '../raft/raft-log.ts';
import type { Agent } from '../registry/agent.ts';
import type { SeatCheckpoint } from '../registry/seats.ts';
import type { LogChainStatus } from '../replica/audit/divergence.ts';
import type { AuditResult } from '../replica/audit/state-audit.ts';
import type { Trail } from '../replica/audit/trail.ts';
import type { ToldEvent } from '../replica/event-log.ts';
import type { CertificateGuard } from '../replica/guarded/certificate-guard.ts';
import type { BadGuard } from '../replica/liars/message-validator.ts';
import type { Freshness, ReadPoint } from '../replica/requests/reads.ts';
import type { HandedTask, ClaimRequest } from '../replica/work/claims.ts';
import type { AgentEvidence, EffectiveStatus } from '../replica/work/liveness.ts';
import type { Command, CommandOf, SessionCommand } from '../state/commands.ts';
import type { KeyEntry } from '../state/key-value.ts';
import type { Ticket } from '../state/locks.ts';
import type { CommandResult } from '../state/results.ts';
import type { ClusterState } from '../state/state.ts';
import type { Learning } from '../tasks/strategies/learning.ts';
import type { Task } from '../tasks/task.ts';
import type { UsageReport } from '../tasks/usage.ts';
import type { OpenedVote, VoteRequest } from '../voting/vote-views.ts';
import type { Voting } from '../voting/voting.ts';
import type { Delivery } from '../wire/broadcast.ts';
import type { OutputPiece } from '../wire/output.ts';
import type { DiskStatus } from './disk/resource-monitor.ts';
import type { ValueClock } from './gossip/value-clocks.ts';
import type { CellBook } from './members/cell-book.ts';
import type { Genesis, CurrentMember } from './members/genesis.ts';
import type { SignedRoster } from './members/signed-roster.ts';
import type { PartitionStatus, SplitsView } from './partition/partition-views.ts';
import type { AutopilotStatus } from './placement/autopilot-status.ts';
import type { UpgradeSteps } from './upgrade/upgrade-steps.ts';
import type { WrittenOutput } from './work/output-keeper.ts';
import type { QueueStats } from './work/queue-stats.ts';

export interface NodeStatus {
  readonly nodeId: NodeId;
  readonly name: string;
  readonly clusterId: string;
  /** Absent if the cluster has one cell. */
  readonly cell?: Cell;
  /** Set while the node sends its clients away before it stops. */
  readonly isDraining?: true;
  /** Present while the node is not ready because it lacks entries. */
  readonly isCatchingUp?: true;
  /** Set while the only voter's clock is over 31 days ahead of the log's time. */
  readonly logTimeLagMs?: number;
  readonly version: string;
  /** The labels of this node; null without them. */
  readonly region: string | null;
  readonly zone: string | null;
  readonly role: 'leader' | 'follower' | 'candidate' | 'learner';
  readonly term: Term;
  readonly leader: { readonly nodeId: NodeId; readonly http: string } | null;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly members: readonly CurrentMember[];
  /** This node was removed from the cluster. It can't decide anything and should be stopped. */
  readonly removed: boolean;
  readonly partition: { readonly state: PartitionState; readonly reachable: readonly string[] };
  readonly durability: 'sync';
  /**
   * Data that this node lost and the others have not restored yet. Without its `store` it doesn't vote; without its
   * `log` it votes but can't lead.
   */
  readonly lost: 'store' | 'log' | null;
  /** Whether this node takes part in Byzantine votes. A voter that lost its store does so from the next epoch on. */
  readonly mayVote: boolean;
  /** The voters were guarded, and too few are left for that. */
  readonly hasGuardLapsed: boolean;
  /** The end of the log; if the log was lost, where it ended. */
  readonly logEnd: Position;
  readonly disk: DiskStatus;
  readonly logChain: LogChainStatus;
  /** The state version of the log: its commands and rules (`state/versions.ts`). */
  readonly stateVersion: number;
  /** Result of the latest state audit; null before the first. */
  readonly audit: AuditResult | null;
}

/** An agent's own report in a heartbeat: not persisted, only advisory. */
export interface HeardReport {
  readonly status?: 'available' | 'busy' | 'draining' | undefined;
  readonly load?: number | undefined;
  readonly latencyMs?: number | undefined;
  readonly successRate?: number | undefined;
  /** Number of the newest state of its group that it has. */
  readonly seq?: number | undefined;
}

/** The seat of a lost holder, and the registration of the agent that has it now. */
export interface InheritedSeat {
  readonly generation: number;
  readonly seat: SeatView;
}

export type CallListener = (inherited?: InheritedSeat) => void;

/** The seat of an agent's group. */
export interface SeatView {
  readonly holder: AgentId | null;
  readonly fence: number;
  readonly isHolder: boolean;
  readonly checkpoint?: Omit<SeatCheckpoint, 'ts'>;
}

/** An agent's report with the renewal of a lease. */
export interface TaskReport {
  readonly progress?: number | undefined;
  /** Counts only with `progress`. */
  readonly note?: string | undefined;
  readonly output?: WrittenOutput | undefined;
  readonly usage?: UsageReport | undefined;
}

/** An agent's registration combined with its latest report. */
export interface AgentView {
  readonly agent: Agent;
  readonly status: EffectiveStatus;
  /** Age of the latest heartbeat known to this node; undefined if there is none. */
  readonly lastSeenMs: number | undefined;
  /** Name of the node that heard it; undefined if only the log knows the agent. */
  readonly heardBy: string | undefined;
  readonly values: AgentValues | undefined;
  readonly report: HeardReport;
  /** Age of the report; undefined if there is none. */
  readonly reportedMs: number | undefined;
  /**
   * The reason why it is suspect or down, with node names; undefined if it is neither or this node doesn't know the
   * reason.
   */
  readonly evidence: EvidenceView | undefined;
}

export interface EvidenceView extends Omit<AgentEvidence, 'noticedBy' | 'atMs'> {
  readonly noticedBy: string | undefined;
  /** Time since it was noticed. */
  readonly ageMs: number;
}

export interface AgentFilter {
  readonly all: readonly string[];
  readonly any: readonly string[];
  readonly none: readonly string[];
  readonly swarm: string | undefined;
  readonly status: EffectiveStatus | undefined;
  /** The agent has each of these as a label or as a published value. */
  readonly where?: readonly (readonly [name: string, text: string])[] | undefined;
  /** A part of its id, in any case. */
  readonly search?: string | undefined;
}

/** A page of a listing; `cursor` asks for the next one. */
export interface Page<T> {
  readonly items: readonly T[];
  readonly cursor: string | undefined;
}

export interface BeatOptions extends RequestBounds {
  /** Whether a stream can send messages to the agent now. If not, they stay in the agent's mailbox. */
  readonly hasRoom?: () => boolean;
}

export type BeatCommand = ViewOf<typeof heartbeatAnswer>['commands'][number];

export interface BeatAnswer {
  readonly ttlMs: number;
  readonly commands: readonly BeatCommand[];
  readonly seat?: SeatView;
  /** Set while the agent is drained. After `withinMs` it must return what it still holds. */
  readonly drain?: { readonly withinMs: number | undefined };
  readonly values?: AgentValues;
}

export interface StateDelta {
  readonly fence: number;
  readonly seq: number;
  /** JSON text. */
  readonly data: string;
}

export interface TaskBeatAnswer {
  readonly leaseMs: number;
  readonly cancelRequested: boolean;
  /** The node is crowded, and no one follows the output. */
  readonly unhurried?: boolean;
}

/**
 * How far the watcher of a prefix has got. It has the present value of each key up to `listedTo`, unless that key has
 * an event after `index`.
 */
export interface WatchPosition {
  readonly index: LogIndex;
  /** The last key of a listing that is not complete. */
  readonly listedTo?: string | undefined;
}

/** The `version` of a deletion is its index. */
export type WatchedChange = KeyEntry | { readonly key: string; readonly deleted: true; readonly version: LogIndex };

/** One step of the watch of a prefix. */
export interface WatchPage {
  /** The watcher must forget its view, because a listing begins. */
  readonly reset: boolean;
  readonly changes: readonly WatchedChange[];
  /** Set if the view, with these changes, equals the prefix at this index. */
  readonly mark: LogIndex | undefined;
  readonly next: WatchPosition;
}

/** `text` holds for the changes of a page, and again for its part of a listing. */
export interface WatchPageLimits {
  readonly text: number;
  readonly listedKeys: number;
}

export interface PrefixService {
  /**
   * The page after a position. The state must be at least as new as the one that gave the position, as it is after a
   * linearizable read.
   */
  page(prefix: string, from: WatchPosition | undefined, limits?: WatchPageLimits): WatchPage;
  /**
   * Waits for the next change of the prefix. The returned position has passed the events of other keys, so that those
   * never cause a reset.
   */
  wait(prefix: string, waitMs: number, signal: Interruption): Promise<{ readonly from: WatchPosition; readonly hasChanged: boolean }>;
}

/** Calls about a ticket reject with `not_found` once it has ended. */
export interface LockService {
  /** Gives a ticket its full time again. The result has the fence that the leader knows. */
  renew(lock: string, id: string, signal?: Interruption, by?: string): Promise<Ticket>;
  /** Resolves when the ticket holds its lock, after `waitMs`, or when the signal aborts. */
  waitForTurn(lock: string, id: string, waitMs: number, signal?: Interruption): Promise<Ticket>;
  /** Rejects as soon as the ticket has ended. Resolves after `waitMs`, or when the signal aborts. */
  waitForEnd(lock: string, id: string, waitMs: number, signal?: Interruption): Promise<Ticket>;
  /** Resolves when the lock no longer has this version, which is 0 while it is free. Otherwise like `waitForKey`. */
  waitForChange(lock: string, version: LogIndex, waitMs: number, signal?: Interruption, as?: Freshness): Promise<void>;
}

export interface KeyLife {
  readonly version: LogIndex;
  readonly expiresInMs: number;
}

export interface Health {
  readonly ok: boolean;
  readonly checks: readonly { readonly name: string; readonly ok: boolean; readonly detail: string }[];
}

/**
 * A snapshot download, as the bytes of a snapshot file. If the node stops or replaces the snapshot, the file ends
 * early.
 */
export interface SnapshotOptions extends TokenBounds {
  /** False leaves the history out. */
  readonly history?: boolean | undefined;
  /** For the file's header. */
  readonly askedTokens?: boolean | undefined;
}

export interface SnapshotDownload {
  readonly index: LogIndex;
  readonly term: Term;
  readonly file: AsyncIterable<Uint8Array>;
}

/** Ends the wait for an answer. An `AbortSignal` is one. */
export interface Interruption {
  readonly aborted: boolean;
  readonly reason: unknown;
  addEventListener(type: 'abort', listener: () => void): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

export interface RequestBounds {
  /** Timeout of the whole request; the node's default if absent. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: Interruption | undefined;
}

export interface TokenBounds extends RequestBounds {
  /** Id of the token that made the request. */
  readonly by?: string | undefined;
}

/**
 * A node's history of tasks, as of its applied state. Reads throw a `QuorateError`: `unavailable` if they have passed a
 * gap whose records another member has, `overloaded` if too many wait, and `upgrade_unfinished`.
 */
export interface NodeHistory {
  scan(scan: EndScan, visit: EndVisitor, bounds?: TokenBounds): Promise<ReadOutcome>;
  lookup(lookup: Lookup, visit: RecordVisitor, bounds?: TokenBounds): Promise<ReadOutcome>;
  /** The status, once the database is open. */
  report(bounds?: TokenBounds): Promise<HistoryStatus & { readonly movedAside: readonly string[] }>;
  /** The file with the records before a position, for the snapshot of an index. */
  file(snapshot: { readonly index: LogIndex; readonly to: number }, bounds?: TokenBounds): Promise<AsyncIterable<Uint8Array>>;
  /** @throws QuorateError if a voter has yet to copy records that this member has. */
  checkLeaving(member: NodeId): Promise<void>;
}

export interface SubmitOptions extends TokenBounds {
  readonly idempotencyKey?: string | undefined;
}

/** An HTTP request that was answered. */
export interface AnsweredRequest {
  readonly method: string;
  /** The route's pattern, such as `/v1/tasks/:id`, so that requests for all tasks share one metric. */
  readonly route: string;
  readonly code: number;
  readonly seconds: number;
}

export interface UpgradeStatus {
  /** The cluster's state version. */
  readonly version: number;
  readonly members: readonly {
    readonly nodeId: NodeId;
    readonly name: string;
    /** The newest state version that the member's release knows; 0 if the leader has not heard from it. */
    readonly knows: number;
    /** The member is configured to hold upgrades back. */
    readonly holds: boolean;
    /** It is a voter, or has been one. */
    readonly hasVoted: boolean;
  }[];
}

/** How far one member has come, as the leader knows it. */
export interface MemberReplication {
  readonly nodeId: NodeId;
  readonly name: string;
  readonly role: 'leader' | 'follower' | 'learner';
  readonly region: string | null;
  readonly zone: string | null;
  readonly state: ProgressState;
  /** The last index on its disk; 0 until it has told this leader. */
  readonly matchIndex: LogIndex;
  /** Committed indices that it lacks. */
  readonly lagEntries: number;
  /** Time since the first of them was committed, or since this leader began. */
  readonly lagMs: number;
  readonly lastContactMs: number;
}

export interface ReplicationStatus {
  readonly leader: NodeId;
  readonly term: Term;
  readonly commitIndex: LogIndex;
  /** Indices in the leader's log that are not committed yet. */
  readonly pendingEntries: number;
  readonly members: readonly MemberReplication[];
}

/** The part of a node's votes that the API reads. */
export type VoteService = Pick<Voting, 'configuration' | 'configurationOf' | 'list' | 'view' | 'isVoid' | 'evidence'>;

export interface RoomRequest {
  readonly queue: string;
  readonly count: number;
  /** Id of the client's token, if it has one. */
  readonly by: string | undefined;
  readonly waitMs: number;
  readonly signal: Interruption;
}

/**
 * A node's service for its HTTP API and stream. Every method works on every node and forwards to the leader if needed.
 * Expected failures are values or `QuorateError`s; promises reject only with `QuorateError`.
 */
export interface NodeService {
  status(): NodeStatus;
  /** The same as in `status`, but cheaper. Its address may not be known yet. */
  readonly leader: NodeId | undefined;
  /** The members, signed by this node, for a node that asks. */
  roster(nonce: string): SignedRoster;
  /** Undefined if the cluster has one cell. */
  readonly cells?: CellBook | undefined;
  /** The founding record, for a node that joins. */
  genesis(): Genesis;
  /** Ready if a leader is known, this node has applied what was committed when it started, and the disk works. */
  readiness(): Health;
  readonly partition: {
    /** This node's view of which nodes hear each other. */
    status(): PartitionStatus;
    /** Splits that this node has seen since its start, as JSON; the newest last, at most `limit`. */
    history(limit?: number): SplitsView;
  };
  /** Prometheus text. */
  metrics(): Promise<string>;
  /** Counts and times a request. */
  onRequest(request: AnsweredRequest): void;
  /** Counts a call of an MCP tool. */
  onToolCall(tool: string, outcome: string): void;

  /** Proposes in this node's own session: applied exactly once, despite leader changes. */
  submit(command: Command, options?: SubmitOptions): Promise<CommandResult>;
  /** Tells the audit what a token asks for, if that is no command. Does nothing without a token. */
  audit(command: CommandOf<'AskChange' | 'AskDecision'>, options: SubmitOptions): Promise<void>;
  /**
   * Proposes a command of a client's own session (the stream's fast path). `done` is called once. A repeated (session,
   * seq) is answered from the session. `bytes` is the command encoded by `encodeSessionCommand` of `wire`, which the
   * log stores unchanged.
   */
  submitEncoded(command: SessionCommand, bytes: Uint8Array, done: (answer: Answer<CommandResult>) => void): void;

  /** Resolves when `state()` may be read with that consistency. Rejects with no_quorum, no_leader or timeout. */
  readPoint(consistency: Freshness, options?: RequestBounds): Promise<ReadPoint>;
  /** The same without a promise. `done` may be called at once, or within a turn: it must not throw. */
  atReadPoint(consistency: Freshness, done: (answer: Answer<ReadPoint>) => void): void;
  /**
   * The state machine. Read it synchronously after a `readPoint`, never change it, and don't keep it: an installed
   * snapshot replaces it.
   */
  state(): ClusterState;
  /**
   * Asks the leader how long a key has left to live, and `renews` it first. Rejects with `not_found`, or with
   * `wrong_state` if it has no time to live.
   */
  timeToLive(key: string, renews: boolean, options?: Omit<SubmitOptions, 'idempotencyKey'>): Promise<KeyLife>;
  /** Renews a key, like `timeToLive`. If it has another version than `ifVersion`, rejects with `version_mismatch`. */
  touch(key: string, ifVersion: LogIndex | undefined, options?: Omit<SubmitOptions, 'idempotencyKey'>): Promise<KeyLife>;
  readonly locks: LockService;
  readonly watches: PrefixService;
  /** Changes values of an agent in this node's gossip, and returns all. Needs no leader. @throws QuorateError */
  publish(agent: AgentId, generation: number, changes: ValueChanges): AgentValues;
  agent(id: AgentId): AgentView | undefined;
  /** The vector clocks of the agent's values, also of removed values that the gossip still has. */
  valueClocks(id: AgentId): readonly ValueClock[];
  agents(query: AgentFilter, limit: number, cursor: string | undefined): Page<AgentView>;

  /** The agent's connection closed without a goodbye. */
  onConnectionLost(agent: AgentId, generation: number): void;
  heartbeat(agent: AgentId, generation: number, report: HeardReport, options?: BeatOptions): Promise<BeatAnswer>;
  /** Sends a message, as JSON, to all agents of a swarm. Best effort: it is not kept on disk. `key` names repeats. */
  broadcast(swarm: string, message: string, options?: TokenBounds, key?: string): Promise<Delivery>;
  /** The same for a change of a group's state, from the holder of its seat to the other members. */
  sendState(group: string, delta: StateDelta, options?: TokenBounds): Promise<Delivery>;
  /**
   * Calls `listener` when the agent's next heartbeat has news for it: a message, its seat or its drain. Until the
   * returned function is called.
   */
  onMessage(agent: AgentId, listener: CallListener): () => void;
  taskHeartbeat(task: TaskId, fence: number, report: TaskReport, options?: RequestBounds): Promise<TaskBeatAnswer>;
  /** The costs of the agents' attempts, as this node has learned them from the log. */
  readonly learning: Pick<Learning, 'typesOf'>;
  /** The work of the queues in numbers, as this node has counted it from the log's events. */
  readonly queueStats: Pick<QueueStats, 'lastHour'>;
  /** The log's present time, as well as this node knows it. */
  logTs(): number;
  readonly history: NodeHistory;
  /** The progress that the task's agent last reported; undefined if none, or if it no longer has the task. */
  progressOf(task: TaskId): Pick<TaskReport, 'progress' | 'note'> | undefined;
  /** The same for all tasks that have reported any. */
  allProgress(): Iterable<{ readonly task: TaskId; readonly note?: string | undefined }>;
  /** The next piece of an attempt's output from an offset on, from the memory of each node that answers. */
  readOutput(fence: number, from: number, options?: TokenBounds): Promise<readonly OutputPiece[]>;
  /**
   * Resolves when the change is applied and a joint configuration that leaves itself is left. A repeated request
   * succeeds. `context`: base64 of the certificate that permits the change, if one is required.
   */
  changeMembers(change: ConfigurationChange, options?: RequestBounds): Promise<Configuration>;
  /**
   * Carries out a decision of the members through the log, exactly once. Resolves with the index of the entry that did
   * it. `subject` selects one of several items; `payload` is the text that was voted on.
   */
  enact(
    certificate: Uint8Array,
    what: {
      readonly subject: string | undefined;
      readonly payload: string;
      /** Rejects to refuse the request. It runs after the request has entered the audit trail. */
      readonly check?: () => Promise<unknown>;
    },
    options?: SubmitOptions,
  ): Promise<LogIndex>;
  /** The epochs that this node has verified. */
  readonly guard: Pick<CertificateGuard, 'current' | 'founding' | 'isGuarded' | 'trustIn'>;
  /** Entries that leaders sent without the required certificate, oldest first. */
  readonly badGuards: readonly BadGuard[];
  /** Makes this node not ready, and answers all claims with `unavailable`, until it stops. */
  drain(): void;
  /** True if an agent that holds a task was last heard by this node. */
  hasWorkingAgents(): boolean;
  /** Resolves with the new leader. */
  transferLeadership(to: NodeId | undefined, options?: RequestBounds): Promise<NodeId>;
  /**
   * The state versions that the members know. With `finish` the cluster upgrades to the newest that all know; dead
   * voters must be excluded by name.
   */
  upgrade(finish?: { readonly without: readonly NodeId[] }, options?: RequestBounds): Promise<UpgradeStatus>;
  /** How far each member has come. */
  replication(options?: RequestBounds): Promise<ReplicationStatus>;
  /** The state of autopilot, as the leader sees it. */
  autopilot(options?: RequestBounds): Promise<AutopilotStatus>;
  readonly steps: Pick<UpgradeSteps, 'vitals' | 'audit' | 'goBack'>;
  /** State and history at a linearizable point, which includes every write acknowledged before the request. */
  snapshot(options?: SnapshotOptions): Promise<SnapshotDownload>;
  /** The Byzantine votes that this node knows; undefined if it is not a member of the epoch. */
  readonly votes: VoteService | undefined;
  /** Resolves when the vote is durable: on this node, or in the log. */
  openVote(request: VoteRequest, options?: RequestBounds & { readonly idempotencyKey?: string | undefined }): Promise<OpenedVote>;
  /** Casts this node's only ballot. Resolves when it is durable. */
  castBallot(id: string, option: string, options?: RequestBounds): Promise<void>;
  /** Resolves when this node has a certificate for the vote, or after `waitMs`. */
  waitForVote(id: string, waitMs: number, signal?: Interruption): Promise<void>;
  /** This node's monotonic clock, in milliseconds. */
  now(): number;
  /** Waits up to `waitMs` for work; empty if there is none. An aborted claim loses its place in the queue. */
  claim(request: ClaimRequest, options?: RequestBounds): Promise<readonly HandedTask[]>;
  /** Gives a task the trace context of its attempt, as `claim` does. */
  readonly traced: (task: HandedTask) => HandedTask;
  /**
   * Requeues tasks whose answer did not reach the agent: those with these fences, or all that it has not begun. It
   * costs them nothing if `wasSent` is false: no byte of the answer has left this node.
   */
  takeBack(agent: AgentId, fences?: readonly number[], wasSent?: boolean): void;
  /** Returns tasks whose answer was not sent, although the log may say that they have arrived. Never fails. */
  release(tasks: readonly HandedTask[], wasSent: boolean): void;

  /** Resolves with the task when it is terminal, or in its current state after `waitMs`; undefined if unknown. */
  waitForTask(task: TaskId, waitMs: number, signal?: Interruption, as?: Freshness): Promise<Task | undefined>;
  /** Resolves when the agent has an unread message or is not registered, or after `waitMs`. */
  waitForMessage(agent: AgentId, waitMs: number, signal?: Interruption, as?: Freshness): Promise<void>;
  /** Resolves when the task has more saved steps than `count`, when no agent holds it, or after `waitMs`. */
  waitForSteps(task: TaskId, count: number, waitMs: number, signal?: Interruption): Promise<void>;
  /** See `Waits.watchTask`. */
  watchTask(task: TaskId, look: (isCutOff: boolean) => void): () => void;
  /** Resolves when the queue may have room for so many tasks, or after `waitMs`. */
  waitForRoom(request: RoomRequest): Promise<void>;
  /**
   * Resolves when the key's version is greater than `version`, when the key is missing and may have been deleted after
   * `version` (unless that is 0), or after `waitMs`. Both waits end early if a read `as` this would lose its quorum.
   */
  waitForKey(key: string, version: LogIndex, waitMs: number, signal?: Interruption, as?: Freshness): Promise<void>;

  /**
   * Events after `index`, oldest first, as far as this node still has them. `ts` is the time of the last event at that
   * index that a node noticed by itself.
   */
  eventsAfter(index: LogIndex, ts?: number): readonly ToldEvent[];
  /** The log after `index`, as far back as this node has it, for auditors. */
  trail(index: LogIndex): Trail;
  /** This node's own Raft log, with its uncommitted entries. */
  readonly log: RaftLogView;
  /** True if this node was removed from the cluster. */
  readonly isRemoved: boolean;
  /** Calls `listener` when this node learns of its removal, before waiting requests fail. */
  onRemoved(listener: () => void): void;
  /** Calls `listener` after each change of the members, their roles or their addresses. */
  onMembers(listener: () => void): void;
  /** Calls `listener` with each batch of new events, in order, until the returned function is called. */
  subscribe(listener: (events: readonly ToldEvent[]) => void): () => void;
}
