import { command } from '../command.ts';
import { name } from '../field.ts';
import { revokeTokens } from '../machine-rights.ts';
import { done, refused } from '../machine.ts';

export const revokeToken = command({
  op: 'RevokeToken',
  number: 33,
  since: 2,
  fields: { token: name() },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'voter',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(machine, { token }) {
    if (machine.tokens.get(token) === undefined) return refused('not_found', `there is no token ${token}`);
    revokeTokens(machine, [token]);
    return done;
  },
});
