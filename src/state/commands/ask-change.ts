import type { NodeId } from '../../core/ids.ts';
import { command } from '../command.ts';
import { name } from '../field.ts';
import { done } from '../apply-context.ts';

/** Has no effect. It tells the audit which token asked for a change of the members, because Raft's entry doesn't. */
export const askChange = command({
  op: 'AskChange',
  number: 40,
  since: 2,
  fields: { type: name(), node: name<NodeId>() },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'voter',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply: () => done,
});
