import { accepted } from '../apply-context.ts';
import { maxNameLength } from '../bounds.ts';
import { command } from '../command.ts';
import { text } from '../field.ts';

/**
 * Opens a client session (Raft thesis §6.3). The nonce is 128 random bits as text, so that a repeat returns the first
 * session.
 */
export const openSession = command({
  op: 'OpenSession',
  number: 1,
  fields: { nonce: text(1, maxNameLength) },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply: ({ sessions, index, ts, by }, { nonce }) => accepted({ kind: 'session', session: sessions.open(nonce, index, ts, by) }),
});
