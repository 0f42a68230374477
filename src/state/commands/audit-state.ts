import { done } from '../apply-context.ts';
import { command } from '../command.ts';

/** Changes nothing. Every node hashes its state at this index, and the nodes compare the hashes (`replica/audit`). */
export const auditState = command({
  op: 'AuditState',
  number: 28,
  since: 2,
  fields: {},
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'leader',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply: () => done,
});
