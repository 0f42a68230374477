import type { NodeId } from '../../core/ids.ts';
import type { Replica } from '../../replica/replica.ts';
import type { ReplyTo } from '../../replica/requests/requests.ts';
import type { QuestionOf } from '../../wire/questions.ts';
import type { NodeStatus, RequestBounds, UpgradeStatus } from '../service.ts';
import { settle } from '../waits.ts';

/** Asks the leader which state versions the members know, and with `finish` to raise the cluster's. */
export async function upgradeStatus(
  replica: Replica,
  members: () => NodeStatus['members'],
  finish: { readonly without: readonly NodeId[] } | undefined,
  { timeoutMs, signal }: RequestBounds = {},
): Promise<UpgradeStatus> {
  const { version, known } = await settle<ReplyTo<QuestionOf<'upgrade'>>>(
    (done) => replica.requests.upgrade(finish, timeoutMs, done),
    signal,
    false,
  );
  return {
    version,
    members: members().map(({ nodeId, name }) => {
      const { knows = 0, holds = false } = known.find(({ node }) => node === nodeId) ?? {};
      return { nodeId, name, knows, holds, hasVoted: hasVoted(replica, nodeId) };
    }),
  };
}

function hasVoted({ guard }: Replica, node: NodeId): boolean {
  for (let epoch = guard?.current.epoch ?? -1; epoch >= 0; epoch--)
    if (guard?.configurationOf(epoch)?.members.some(({ nodeId }) => nodeId === node) === true) return true;
  return false;
}
