import type { NodeId } from '../../core/ids.ts';
import type { MemberRecord } from '../members.ts';
import { done, type ApplyContext, type CommandOutcome, refused } from '../apply-context.ts';
import { maxKeyLength, maxLabelLength, maxTags } from '../bounds.ts';
import { command } from '../command.ts';
import { flag, group, labels, name, since, text } from '../field.ts';

/** Addresses and role of a node. */
export const member = group({
  nodeId: name<NodeId>(),
  name: name(),
  http: text(0, maxKeyLength),
  peer: text(0, maxKeyLength),
  promote: flag,
  labels: since(2, labels(maxTags, maxLabelLength, maxKeyLength)),
  spare: since(2, flag),
});

/**
 * Stores the addresses of a node that the genesis doesn't name, before the node becomes a member. Membership itself
 * changes with a Raft configuration entry.
 */
export const putMember = command({
  op: 'PutMember',
  number: 20,
  fields: { member },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'voter',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  audited: ({ member: record }) => record,
  apply(context, { member: record }) {
    const refusal = cannotPut(context, record);
    if (refusal !== undefined) return refusal;
    context.members.put(record);
    return done;
  },
});

export function cannotPut({ members, limits }: ApplyContext, record: MemberRecord): CommandOutcome | undefined {
  const other = members.all().find((known) => known.name === record.name && known.nodeId !== record.nodeId);
  if (other !== undefined) return refused('id_conflict', `the name ${record.name} is node ${other.nodeId}'s`);
  if (members.get(record.nodeId) === undefined && members.size >= limits.maxMembers)
    return refused('overloaded', `the cluster knows ${limits.maxMembers} nodes already; remove some`);
  return undefined;
}
