import type { LogIndex, NodeId, TaskId, Term } from '../../core/ids.ts';
import type { Logger } from '../../core/logger.ts';
import type { Random } from '../../core/random.ts';
import type { Clock } from '../../core/time.ts';
import type { Dot } from '../../gossip/dot.ts';
import type { ResyncReport } from '../../gossip/resync-tracker.ts';
import type { StreamDigest } from '../../gossip/streams.ts';
import type { View } from '../../partition/classify.ts';
import type { HealPart, HealReport } from '../../partition/heal/heal-report.ts';
import { type HeldLease, maxLeases, type OwnLog, type Summary } from '../../partition/heal/summary.ts';
import type { LeaderAndTerm } from '../../partition/leaderships.ts';
import type { Standing } from '../../partition/partition-state.ts';
import { members } from '../../raft/configuration.ts';
import type { Entry } from '../../raft/messages.ts';
import { jointVote } from '../../raft/quorum.ts';
import type { NodeKeys } from '../../replica/audit/log-head.ts';
import type { Replica } from '../../replica/replica.ts';
import type { ClusterState } from '../../state/state.ts';
import { isTerminal } from '../../tasks/task.ts';
import type { encodePartitionFrame } from '../../wire/partition.ts';
import type { Hold, Tallies } from './split-notes.ts';

/** The state of the node that partition detection needs. */
export interface PartitionView extends Tallies {
  readonly members: readonly NodeId[];
  readonly voters: readonly NodeId[];
  /** True if a node that hears these nodes hears enough voters to be elected. */
  readonly isQuorum: (isHeard: (node: NodeId) => boolean) => boolean;
  readonly leader: NodeId | undefined;
  readonly term: Term;
  readonly lastIndex: () => LogIndex;
  readonly snapshotIndex: () => LogIndex;
  readonly termAt: OwnLog['termAt'];
  /** The hash chain over the applied log. */
  readonly head: Summary['head'];
  readonly chainAt: OwnLog['chainAt'];
  /** Entries that a leader's entries have replaced since the last call. */
  readonly takeTruncated: () => readonly Entry[];
  /** The epoch of the Byzantine votes. */
  readonly epoch: number;
  readonly matchIndex: (voter: NodeId) => LogIndex;
  /** Leases of agents attached to this node. */
  readonly leases: () => readonly HeldLease[];
  /** Undefined for an unknown or deleted task. */
  readonly hold: (task: TaskId) => Hold | undefined;
  readonly appliedIndex: LogIndex;
}

export interface PartitionPorts {
  send(to: NodeId, frame: Uint8Array): void;
  /** Opens a new connection to the peer. */
  dial(peer: NodeId): void;
  /** A relayed frame from `from` arrived. */
  onRelayed(from: NodeId, frame: Uint8Array): void;
  /** Makes this node, which leads but shouldn't, step down. */
  resign(): void;
  transferTo(node: NodeId): void;
  /** Reports whether too few voters hear this node, by their own adverts, so that it can't decide anything. */
  onUnheard(isUnheard: boolean): void;
  /** A majority is heard again and no leader is known. */
  campaignSoon(): void;
  /** Gossips this node's advert and replaces the previous one. */
  publish?(advert: Uint8Array): void;
  /**
   * This node has signed a later advert than it remembers, in the start with this number. So its files were put back
   * from a copy, and it repeats numbers that others have seen. `members`: how many there were then.
   */
  onOlderCopy?(boot: number, members: number): void;
  readonly keys: Pick<NodeKeys, 'sign' | 'verify'>;
  readonly gossip: SplitGossip;
  view(): PartitionView;
  /** Those of the view, which is too costly for each tick. */
  members(): readonly NodeId[];
  /** Undefined while this node can take no writes, because it knows no leader or reaches no majority. */
  leadership(): LeaderAndTerm | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** The standing has changed or a split has healed. */
  onStanding?(standing: Standing, sides: View['sides'], report: HealReport | undefined): void;
  // For the simulator's checks.
  /** The peer counts as lost. `isTorn`: its connection was lost, and no other node reached it. */
  onLost?(peer: NodeId, isTorn: boolean): void;
  /** This leader has found that all voters have the same log up to `index`. */
  onSettled?(index: LogIndex): void;
  /** For the simulator: an encoder that checks its own work. */
  readonly encode?: typeof encodePartitionFrame | undefined;
}

export interface PartitionOptions {
  readonly self: NodeId;
  /** The number of this start of the node, counted durably. Its adverts replace those of earlier starts. */
  readonly boot: number;
  /** The last start that linked, as far as this node remembers. */
  readonly lastBoot: number;
  readonly clusterTag: number;
  readonly heartbeatMs: number;
  /** Interval between calls of `tick`. */
  readonly tickMs: number;
  /** Time after a start in which missing links count as normal, because the nodes may still be connecting. */
  readonly graceMs: number;
}

/** The gossip's part in a split and its healing. */
export interface SplitGossip {
  /** How much of each node's writes this node has. */
  readonly digest: StreamDigest;
  /** Changes that lost peers have brought since `beginSplit`. */
  readonly merged: ResyncReport;
  beginSplit(): void;
  lostPeer(peer: NodeId): void;
  /** A lost peer is back, with this digest. */
  meetPeer(peer: NodeId, have: StreamDigest): void;
  /** True if this node has everything that the peer had when it came back, or if the peer was never lost. */
  isMerged(peer: NodeId): boolean;
}

const textOf = ({ node, counter }: Dot): string => `${node}:${counter}`;

export const gossipPart = ({ values, removed, conflicts }: ResyncReport): HealPart['gossip'] => ({
  merged: values,
  conflicts: conflicts.map(({ key, winner, losers }) => ({ key, winnerDot: textOf(winner), losers: losers.map(textOf) })),
  tombstoned: removed,
});

/** This node's report to a peer that is back. */
export const summaryOf = (view: PartitionView, gossip: Summary['gossip'], leases: readonly HeldLease[]): Summary => ({
  epoch: view.epoch,
  term: view.term,
  lastIndex: view.lastIndex(),
  lastTerm: view.termAt(view.lastIndex()) ?? 0,
  commitIndex: view.commitIndex,
  commitTerm: view.termAt(view.commitIndex) ?? 0,
  head: view.head,
  snapshotIndex: view.snapshotIndex(),
  gossip,
  openVotes: view.votes.open,
  leases,
});

/**
 * The replica's state for partition detection. `names` are the names under which attached agents may know this node.
 */
export function partitionView(
  { raft, state, counters, divergence, guard, appliedIndex }: Replica,
  names: readonly string[],
  votes: PartitionView['votes'] = { open: 0, decided: 0, noConsensus: 0 },
): PartitionView {
  const { configuration, leader, term, commitIndex } = raft;
  const { log } = divergence;
  return {
    members: members(configuration),
    voters: configuration.voters,
    isQuorum: (isHeard) => jointVote(configuration, isHeard) === 'won',
    leader,
    term,
    commitIndex,
    lastIndex: () => raft.status().lastIndex,
    snapshots: counters.snapshotsInstalled,
    snapshotIndex: () => raft.status().firstIndex - 1,
    lateResults: counters.lateResults,
    termAt: (index) => raft.termAt(index),
    head: log.head,
    chainAt: (index) => log.at(index),
    takeTruncated: () => raft.takeTruncated(),
    epoch: guard?.current.epoch ?? 0,
    votes,
    matchIndex: (voter) => raft.status().progress.get(voter)?.match ?? 0,
    leases: () => [...leasesAt(state, names)],
    hold: (task) => {
      const found = state.tasks.get(task);
      if (found === undefined) return undefined;
      const changedIndex = found.history.at(-1)?.index ?? found.createdIndex;
      return { fence: found.fence, agent: found.agent, hasEnded: isTerminal(found.state), changedIndex };
    },
    appliedIndex,
  };
}

function* leasesAt({ tasks, registry }: ClusterState, names: readonly string[]): Generator<HeldLease> {
  let count = 0;
  for (const { id, agent, fence } of tasks.held()) {
    const node = agent === undefined ? undefined : registry.get(agent)?.node;
    if (node === undefined || !names.includes(node)) continue;
    yield { task: id, fence };
    if (++count === maxLeases) return;
  }
}
