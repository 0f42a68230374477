import { originOf } from '../machine-rights.ts';
import { done, refused } from '../apply-context.ts';
import { digestLength, maxDelayMs } from '../bounds.ts';
import { command } from '../command.ts';
import { text, whole } from '../field.ts';

/**
 * Lets one node join. The log holds only the token's hexadecimal SHA-256, so that a token can't be read from the log.
 */
export const putJoinToken = command({
  op: 'PutJoinToken',
  number: 22,
  fields: { hash: text(1, digestLength), ttlMs: whole(1, maxDelayMs) },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'voter',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { hash, ttlMs }) {
    const { members, limits, ts } = context;
    members.expireTokens(ts);
    if (members.tokenCount >= limits.maxJoinTokens)
      return refused('overloaded', `there are ${limits.maxJoinTokens} unused tokens; use them or let them expire`);
    members.putToken(hash, { endTs: ts + ttlMs, ...originOf(context) });
    return done;
  },
});
