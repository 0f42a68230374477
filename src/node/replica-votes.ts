import { isCertainLoss } from '../raft/rejoin.ts';
import type { Guard } from '../replica/certificates/guard.ts';
import type { Replica } from '../replica/replica.ts';
import type { VoteRecord } from '../storage/store.ts';
import type { VotePorts } from '../voting/context.ts';
import { VoteEpochs } from '../voting/vote-epochs.ts';

interface ReplicaVotesParts extends Omit<VotePorts, 'isReachable' | 'onNews'> {
  readonly replica: Replica;
  readonly guard: Guard;
  readonly autoApprove: readonly string[];
}

/** Makes the votes of a node, which follow the epochs in its log. */
export function votesBeside({ replica, guard, autoApprove, ...ports }: ReplicaVotesParts, records: readonly VoteRecord[]): VoteEpochs {
  const { clock } = ports;
  return new VoteEpochs(
    {
      self: replica.id,
      autoApprove,
      mayBecomeVoter: (node) => replica.raft.configuration.learners.includes(node) && replica.divergence.agrees(node),
      approvesExchange: (exchange) => replica.leadership.autopilot.approves(exchange),
      learners: () => replica.raft.configuration.learners,
      lostIn: (epoch) => (replica.state.epochs.current === epoch ? replica.state.epochs.lost : []),
      current: () => ({ configuration: guard.current, from: guard.currentFrom }),
      configurationOf: (epoch) => guard.configurationOf(epoch),
      isRejoining: () => isCertainLoss(replica.raft.status().rejoining),
      readmittedBy: () => replica.raft.status().rejoinedAt ?? replica.raft.commitIndex,
      appliedIndex: () => replica.appliedIndex,
      votes: {
        ...ports,
        isReachable: (node) => replica.links.isReachable(node, clock.monotonicMs()),
        onNews: (news) => replica.events.note({ ...news, index: replica.appliedIndex, ts: clock.unixMs() }),
      },
    },
    records,
  );
}
