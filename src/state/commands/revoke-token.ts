import { versionWith } from '../../core/state-rules.ts';
import { command } from '../command.ts';
import { name } from '../field.ts';
import { revokeTokens } from '../machine-rights.ts';
import { done, refused } from '../apply-context.ts';
import { isCommandTokenId } from '../tokens.ts';

/** Ends a token, and those that workers have created with it for their commands. Its other tokens stay. */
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
  apply(context, { token }) {
    if (context.tokens.get(token) === undefined) return refused('not_found', `there is no token ${token}`);
    const created =
      context.version < versionWith.commandTokensEnd ? [] : [...context.tokens.all()].filter(({ creator }) => creator === token);
    revokeTokens(context, [token, ...created.map(({ id }) => id).filter(isCommandTokenId)]);
    return done;
  },
});
