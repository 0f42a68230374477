import type { NodeId } from '../../core/ids.ts';
import { command } from '../command.ts';
import { name, whole } from '../field.ts';
import { done } from '../apply-context.ts';

/** A new leader's first command. Raft's log names no leaders, and every node should report each at the same index. */
export const beginTerm = command({
  op: 'BeginTerm',
  number: 74,
  since: 5,
  fields: { node: name<NodeId>(), name: name(), term: whole(1) },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: { leaderSince: 5 },
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ events, index, ts }, leader) {
    events.push({ kind: 'member', index, ts, change: 'leader', node: leader.node, name: leader.name, term: leader.term });
    return done;
  },
});
