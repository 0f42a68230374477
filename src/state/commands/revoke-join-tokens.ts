import { command } from '../command.ts';
import { done } from '../apply-context.ts';

/** Ends all unused join tokens. An evicted liar may have made some, and no one else knows which. */
export const revokeJoinTokens = command({
  op: 'RevokeJoinTokens',
  number: 75,
  since: 5,
  fields: {},
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'voter',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ members }) {
    members.expireTokens(Infinity);
    return done;
  },
});
