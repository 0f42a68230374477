import type { NodeId } from '../../core/ids.ts';
import type { CertificateGuard } from '../../replica/guarded/certificate-guard.ts';
import type { Replica } from '../../replica/replica.ts';
import { floorVersion } from '../../state/versions.ts';
import type { VoteRecord } from '../../storage/store.ts';
import type { VotePorts } from '../../voting/context.ts';
import { VoteEpochs } from '../../voting/vote-epochs.ts';
import type { Genesis } from '../members/genesis.ts';

interface ReplicaVotesParts extends Omit<VotePorts, 'isReachable' | 'onNews'> {
  readonly replica: Replica;
  readonly guard: CertificateGuard;
  readonly autoApprove: readonly string[];
  /** The members of the genesis, also those that don't vote. */
  readonly founders: readonly NodeId[];
}

/**
 * True if this node may vote the spare in by itself. A single voter can add spares to the log, and a layout that asks
 * for them. So the log's word is not enough: the genesis, a certificate or this node's operator must name the spare.
 */
export const isKnownSpare = (
  {
    guard,
    autoApprove,
    founders,
  }: Pick<ReplicaVotesParts, 'autoApprove' | 'founders'> & { readonly guard: Pick<CertificateGuard, 'hasVoted'> },
  node: NodeId,
): boolean => founders.includes(node) || guard.hasVoted(node) || autoApprove.includes(`spare:${node}`) || autoApprove.includes('spare:*');

/** True if this node approves exchanges by itself, but none for this spare. */
export function needsPeople(
  { autoApprove, genesis }: { readonly autoApprove: readonly string[]; readonly genesis: Genesis },
  guard: CertificateGuard | undefined,
  spare: NodeId,
): boolean {
  if (guard?.isGuarded !== true || !autoApprove.includes('autopilot')) return false;
  return !isKnownSpare({ guard, autoApprove, founders: genesis.members.map(({ nodeId }) => nodeId) }, spare);
}

/** Makes the votes of a node, which follow the epochs in its log. */
export function votesBeside(parts: ReplicaVotesParts, records: readonly VoteRecord[]): VoteEpochs {
  const { replica, guard, autoApprove, founders: _founders, ...ports } = parts;
  const { clock } = ports;
  return new VoteEpochs(
    {
      self: replica.id,
      autoApprove,
      mayBecomeVoter: (node) => replica.raft.configuration.learners.includes(node) && replica.divergence.agrees(node),
      approvesExchange: (exchange) => isKnownSpare(parts, exchange.new) && replica.leadership.autopilot.approves(exchange),
      learners: () => replica.raft.configuration.learners,
      lostIn: (epoch) => (replica.state.epochs.current === epoch ? replica.state.epochs.lost : []),
      current: () => ({ configuration: guard.current, from: guard.currentFrom }),
      configurationOf: (epoch) => guard.configurationOf(epoch),
      isRejoining: () => replica.raft.status().rejoining.kind === 'lost-disk',
      readmittedBy: () => replica.raft.status().rejoinedAt ?? replica.raft.commitIndex,
      appliedIndex: () => replica.appliedIndex,
      isBelowFloor: () => replica.state.version < floorVersion,
      votes: {
        ...ports,
        isReachable: (node) => replica.heardPeers.isReachable(node, clock.monotonicMs()),
        onNews: (news) => replica.events.note({ ...news, index: replica.appliedIndex, ts: clock.unixMs() }),
      },
    },
    records,
  );
}
