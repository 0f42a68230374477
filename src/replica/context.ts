import type { NodeId, Term } from '../core/ids.ts';
import type { Budgets } from '../intake/budgets.ts';
import type { Raft } from '../raft/raft.ts';
import type { Applier } from './applier.ts';
import type { DiskRoom } from './disk-room.ts';
import type { EventLog } from './event-log.ts';
import type { HeardPeers } from './heard-peers.ts';
import { ElectionProofs } from './liars/election-proofs.ts';
import { LogTime } from './log-time.ts';
import { FrameOutbox } from './outbox.ts';
import type { ReplicaCounters, ReplicaOptions, ReplicaPorts } from './replica-options.ts';
import type { TurnScheduler } from './turn-scheduler.ts';
import type { Liveness } from './work/liveness.ts';

/** The leader, as this node knew it in its latest turn. */
export interface KnownLeader {
  id: NodeId | undefined;
  /** One that is elected again has forgotten what it was told, such as open claims. */
  term: Term;
  /** When it was last heard, or when this node ceased to lead. */
  heardMs: number;
  /** True on a leader that has applied an entry of its own term, and so everything committed before it. */
  isServing: boolean;
}

/** Everything that the parts of a replica share. `Replica` makes it once, and hands it to each of them. */
export interface Context extends ReplicaOptions, Omit<ReplicaPorts, 'defer' | 'onFatal' | 'send'> {
  readonly raft: Raft;
  /** For frames of this replica. Votes and gossip have other budgets, so they can't hold up heartbeats. */
  readonly budgets: Budgets<NodeId>;
  readonly turns: TurnScheduler;
  readonly time: LogTime;
  readonly outbox: FrameOutbox;
  readonly elections: ElectionProofs;
  readonly links: HeardPeers;
  readonly liveness: Liveness;
  readonly room: Pick<DiskRoom, 'ofCluster'>;
  readonly events: EventLog;
  readonly counters: ReplicaCounters;
  readonly leader: Readonly<KnownLeader>;
  /** The replicated state, and its position in the log. */
  readonly applier: Pick<
    Applier,
    | 'expect'
    | 'state'
    | 'index'
    | 'term'
    | 'committedIndex'
    | 'isUpToDate'
    | 'isOverrun'
    | 'isStopped'
    | 'waitingBytes'
    | 'hasChangeWaiting'
  >;
}

/** The parts that send frames, and prove elections in them. Each needs the other. */
export function sendingParts(
  options: ReplicaOptions,
  ports: ReplicaPorts,
  raft: Raft,
  room: DiskRoom,
): Pick<Context, 'outbox' | 'elections' | 'time'> {
  const { outboxOf = (...parts) => new FrameOutbox(...parts) } = ports;
  const outbox = outboxOf(options.clusterTag, {
    ...ports,
    diskShortage: () => room.told,
    electionFor: (to, messages) => elections.with(to, messages),
  });
  const ask = (leader: NodeId, epoch: number): void => outbox.frame(leader, { kind: 'unproven', epoch });
  const time = new LogTime(options.id, ports.clock, ports.logger);
  const elections = new ElectionProofs({ ...options, ...ports, raft, ask, time });
  return { outbox, elections, time };
}

/** The part of Raft that others than the replica's parts may use. */
export type RaftView = Pick<
  Raft,
  'status' | 'role' | 'term' | 'leader' | 'commitIndex' | 'appliedIndex' | 'configuration' | 'termAt' | 'log' | 'takeTruncated'
>;
