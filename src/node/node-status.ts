import type { Cell } from '../core/cell.ts';
import type { PartitionState } from '../partition/partition-state.ts';
import type { RaftStatus } from '../raft/status.ts';
import type { Replica } from '../replica/replica.ts';
import { floorRefusal } from '../state/versions.ts';
import type { Voting } from '../voting/voting.ts';
import type { DiskSpace } from './disk/disk-space.ts';
import type { Peers } from './members/peers.ts';
import type { Health, NodeStatus } from './service.ts';

export interface StatusParts {
  readonly name: string;
  readonly clusterId: string;
  readonly version: string;
  readonly replica: Replica;
  readonly peers: Pick<Peers, 'infoOf' | 'members' | 'isRemoved'>;
  readonly partition: { readonly state: PartitionState };
  readonly disk: Pick<DiskSpace, 'status' | 'detail' | 'memoryShortage' | 'memoryDetail' | 'refusalOf'>;
  /** Undefined if this node is not a member of the epoch. */
  readonly votes: () => Voting | undefined;
  /** Why this node has no log and founds no cluster, if that is so. */
  readonly foundingObjection: () => string | undefined;
}

/** A node's report on itself and its place in the cluster. */
export function statusOf(
  { name, clusterId, version, replica, peers, partition, disk, votes, foundingObjection }: StatusParts,
  nowMs: number,
  cell?: Cell,
): NodeStatus {
  const { raft, heardPeers, appliedIndex, divergence } = replica;
  const leader = raft.leader === undefined ? undefined : peers.infoOf(raft.leader);
  // A voter's record says what it becomes when it is demoted.
  const members = peers.members().map(({ spare, ...member }) => (member.voter || spare === undefined ? member : { ...member, spare }));
  const { logEnd } = raft.status();
  const labels = peers.infoOf(replica.id)?.labels;
  return {
    nodeId: replica.id,
    name,
    clusterId,
    ...(cell && { cell: { number: cell.number, of: cell.of } }),
    version,
    region: labels?.['region'] ?? null,
    zone: labels?.['zone'] ?? null,
    role: roleOf(raft.role, raft.configuration.learners.includes(replica.id)),
    term: raft.term,
    leader: leader === undefined ? null : { nodeId: leader.nodeId, http: leader.http },
    commitIndex: raft.commitIndex,
    appliedIndex,
    members,
    removed: peers.isRemoved,
    ...(replica.requests.isDraining && { isDraining: true }),
    ...((replica.requests.isBehind || replica.isInstalling) && { isCatchingUp: true }),
    ...(replica.requests.logTimeLagMs > 0 && { logTimeLagMs: replica.requests.logTimeLagMs }),
    partition: {
      state: partition.state,
      reachable: members.filter(({ nodeId }) => heardPeers.isReachable(nodeId, nowMs)).map((member) => member.name),
    },
    durability: 'sync',
    lost: foundingObjection() === undefined ? lostOf(raft.status()) : 'store',
    hasGuardLapsed: replica.guard?.hasLapsed === true,
    mayVote: votes()?.mayVote ?? false,
    logEnd,
    disk: replica.requests.isHung ? { ...disk.status, isHung: true } : disk.status,
    logChain: divergence.status(),
    stateVersion: replica.state.version,
    audit: divergence.audit.result() ?? null,
  };
}

function lostOf({ rejoining, term }: RaftStatus): NodeStatus['lost'] {
  switch (rejoining.kind) {
    case 'whole':
      return null;
    case 'lost-disk':
      return 'store';
    case 'lost-log':
      return 'log';
    case 'maybe-new':
    case 'empty-volume':
      // A node that may be new has lost nothing as long as it knows of no election.
      return term === 0 ? null : 'store';
  }
}

function roleOf(role: string, isLearner: boolean): NodeStatus['role'] {
  if (isLearner) return 'learner';
  if (role === 'leader' || role === 'follower') return role;
  return 'candidate';
}

function withoutLeader({ rejoining }: RaftStatus, objection: string | undefined): string {
  if (objection !== undefined) return `no leader is known, and this node has no log and founds no cluster: ${objection}`;
  if (rejoining.kind !== 'empty-volume') return 'no leader is known';
  return 'no leader is known, and a node with an empty volume elects one only once all founders run and are empty too';
}

/** Whether a node can serve requests, and the reason if not. */
export function readinessOf({ replica, peers, disk, foundingObjection }: StatusParts): Health {
  const { raft, appliedIndex, isInstalling, divergence, requests } = replica;
  const { isRemoved } = peers;
  const lost = lostOf(raft.status());
  const { isMinority } = requests;
  const belowFloor = floorRefusal(replica.state.version);
  const checks = [
    {
      name: 'member',
      ok: !isRemoved,
      detail: isRemoved ? 'this node was removed from the cluster' : 'this node is a member of the cluster',
    },
    {
      name: 'leader',
      ok: raft.leader !== undefined,
      detail: raft.leader === undefined ? withoutLeader(raft.status(), foundingObjection()) : `leader is ${raft.leader}`,
    },
    {
      name: 'store',
      ok: lost === null,
      detail: lost === null ? 'the store is intact' : `this node lost its ${lost}, and a majority of intact nodes has not repaired it yet`,
    },
    {
      name: 'applied',
      ok: !requests.isBehind && !isInstalling,
      detail: `this node has ${requests.isBehind ? 'yet to catch up' : 'caught up'} with the log; applied ${appliedIndex}${isInstalling ? '; installing a snapshot' : ''}`,
    },
    {
      name: 'quorum',
      ok: !isMinority,
      detail: isMinority ? 'only a minority of the voters can be reached' : 'a majority of the voters can be reached',
    },
    ...(requests.isDraining ? [{ name: 'drain', ok: false, detail: 'this node is draining, and will stop' }] : []),
    ...(belowFloor === undefined ? [] : [{ name: 'version', ok: false, detail: belowFloor.detail }]),
    { name: 'divergence', ok: !divergence.isDiverged, detail: divergence.detail },
    { name: 'state', ok: requests.suspended === undefined, detail: requests.suspended ?? 'no audit has found a difference in the state' },
  ];
  // A node without disk space or memory can still read and delete, and deletions are needed then.
  const room = [
    { name: 'disk', ok: !disk.status.isShort, detail: disk.detail },
    { name: 'memory', ok: disk.memoryShortage === 0, detail: disk.memoryDetail },
  ];
  return { ok: checks.every(({ ok }) => ok), checks: [...checks, ...room] };
}
