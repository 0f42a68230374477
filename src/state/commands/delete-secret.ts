import { done, refused } from '../apply-context.ts';
import { command } from '../command.ts';
import { name } from '../field.ts';

export const deleteSecret = command({
  op: 'DeleteSecret',
  number: 25,
  fields: { name: name() },
  growth: 'little',
  subject: (secret) => ({ keys: [secret.name] }),
  cell: 'any',
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ secrets }, { name: secret }) {
    if (secrets.get(secret) === undefined) return refused('not_found', `there is no secret ${secret}`);
    secrets.delete(secret);
    return done;
  },
});
