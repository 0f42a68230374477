import { command } from '../command.ts';
import { revokeTokens } from '../machine-rights.ts';
import { done } from '../apply-context.ts';

/** Ends all tokens of clients in one step, because an administrator can create them faster than they are revoked. */
export const revokeAllTokens = command({
  op: 'RevokeAllTokens',
  number: 76,
  since: 5,
  fields: {},
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'voter',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context) {
    const ids = Array.from(context.tokens.all(), ({ id }) => id);
    revokeTokens(context, ids);
    return done;
  },
});
