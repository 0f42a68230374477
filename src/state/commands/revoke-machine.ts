import { command } from '../command.ts';
import { name } from '../field.ts';
import { revokeTokens } from '../machine-rights.ts';
import { done } from '../apply-context.ts';
import { tokensEndingWith } from '../tokens.ts';

/**
 * Ends all tokens, join tokens and invitations that a machine holds or has made. It is one step, because an
 * administrator can create them faster than they are revoked. The command may be repeated.
 */
export const revokeMachine = command({
  op: 'RevokeMachine',
  number: 170,
  since: 8,
  fields: { machine: name() },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'voter',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { machine }) {
    revokeTokens(context, tokensEndingWith(machine, context.tokens.all()));
    context.members.endTokens(({ madeOn }) => madeOn === machine);
    return done;
  },
});
