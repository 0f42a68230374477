import { failure, type Failure } from '../../core/errors.ts';
import type { NodeId } from '../../core/ids.ts';
import { changeConfiguration, isJoint } from '../../raft/configuration.ts';
import { type ConfigurationChange, leaveJoint, type MemberChange } from '../../raft/configuration-change.ts';
import type { Configuration } from '../../raft/messages.ts';

export const promotionOf = (node: NodeId): ConfigurationChange => ({
  transition: 'auto',
  changes: [{ type: 'add-voter', node }],
  context: '',
});

/** One joint change that makes `learner` a voter and `voter` a learner. */
export const exchangeOf = (voter: NodeId, learner: NodeId): ConfigurationChange => ({
  transition: 'auto',
  changes: [
    { type: 'add-voter', node: learner },
    { type: 'add-learner', node: voter },
  ],
  context: '',
});

/** Rejects an exchange of which another change has made one half, because the number of voters would change. */
export function flawOfExchange(configuration: Configuration, { changes }: ConfigurationChange): Failure | undefined {
  const [up, down] = changes;
  if (changes.length !== 2 || up?.type !== 'add-voter' || down?.type !== 'add-learner' || isJoint(configuration)) return undefined;
  const { voters } = configuration;
  if (voters.includes(up.node)) return failure('wrong_state', `node ${up.node} is a voter already; name a spare or a learner`);
  return voters.includes(down.node) ? undefined : failure('wrong_state', `node ${down.node} is not a voter; name the voter first`);
}

export function afterLeaving(configuration: Configuration): Configuration {
  const left = changeConfiguration(configuration, leaveJoint);
  return left.ok ? left.configuration : configuration;
}

/** True if the change is already made, as for a repeated request. */
export function isInForce(configuration: Configuration, { changes }: ConfigurationChange): boolean {
  return !isJoint(configuration) && changes.every((change) => isMade(configuration, change));
}

function isMade({ voters, learners }: Configuration, { type, node }: MemberChange): boolean {
  switch (type) {
    case 'add-voter':
      return voters.includes(node);
    case 'add-learner':
      return learners.includes(node);
    case 'remove':
      return !voters.includes(node) && !learners.includes(node);
  }
}
