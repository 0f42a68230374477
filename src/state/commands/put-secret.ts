import { accepted, refused } from '../apply-context.ts';
import { maxSecretLength } from '../bounds.ts';
import { command } from '../command.ts';
import { name, text } from '../field.ts';

/**
 * Stores a value in clear text, as releases before state version 2 did. `SealSecret` has replaced it. Writing a new
 * value locks the secret, because the members have not approved that value.
 */
export const putSecret = command({
  op: 'PutSecret',
  number: 24,
  fields: { name: name(), value: text(0, maxSecretLength) },
  growth: 'data',
  subject: 'none',
  cell: 'any',
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ secrets, limits, index }, { name: secret, value }) {
    if (secrets.get(secret) === undefined && secrets.size >= limits.maxSecrets)
      return refused('overloaded', `there are ${limits.maxSecrets} secrets; delete some`);
    secrets.put({ name: secret, value, version: index, unlockedUntilTs: undefined });
    return accepted({ kind: 'key', version: index });
  },
});
