import type { NodeId } from '../../core/ids.ts';
import { done } from '../apply-context.ts';
import { command } from '../command.ts';
import { name } from '../field.ts';

/** Removes the addresses and the seal key of a node that has left the cluster. */
export const forgetMember = command({
  op: 'ForgetMember',
  number: 21,
  fields: { node: name<NodeId>() },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  // Without its address, the others would drop their links to a member.
  sender: { leaderSince: 2 },
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ members, secrets }, { node }) {
    members.forget(node);
    secrets.forgetKey(node);
    return done;
  },
});
