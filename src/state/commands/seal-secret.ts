import type { NodeId } from '../../core/ids.ts';
import { commitOf } from '../../crypto/sealed-records.ts';
import { keyLength, maxSealedLength, maxShareLength, maxShares } from '../bounds.ts';
import { command } from '../command.ts';
import { list, name, text, texts, where, whole } from '../field.ts';
import { accepted, refused } from '../apply-context.ts';
import { isPlain } from '../secrets.ts';

const shares = list(maxShares, { node: name<NodeId>(), generation: whole(1), sealed: text(0, maxShareLength) });

/** A key in shares. */
export const sharedKey = {
  commits: where(texts(maxShares, keyLength, keyLength), (all) => all.length >= 2, 'a key has at least 2 commitments'),
  shares: where(shares, (all) => new Set(all.map(({ node }) => node)).size === all.length, 'a node may have one share'),
};

/** Stores a value that its owner has encrypted, with a share of its key for each voter. */
export const sealSecret = command({
  op: 'SealSecret',
  number: 36,
  since: 2,
  fields: {
    name: name(),
    after: whole(0),
    ciphertext: text(1, maxSealedLength),
    ...sharedKey,
  },
  growth: 'data',
  subject: (secret) => ({ keys: [secret.name] }),
  cell: 'any',
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ secrets, limits, index }, { name: secret, after, op: _op, ...value }) {
    const known = secrets.get(secret);
    // A repeat: each value has a key of its own, and so a commitment of its own.
    if (known !== undefined && !isPlain(known) && commitOf(known.value) === commitOf(value))
      return accepted({ kind: 'key', version: known.version });
    const version = known?.version ?? 0;
    if (version !== after) return refused('version_mismatch', `the secret ${secret} has changed meanwhile; put it again`, { version });
    if (known === undefined && secrets.size >= limits.maxSecrets)
      return refused('overloaded', `there are ${limits.maxSecrets} secrets; delete some`);
    const dealt = value.shares.filter(({ sealed }) => sealed !== '').length;
    if (dealt < value.commits.length)
      return refused('invalid_argument', `${dealt} shares can't reach the threshold of ${value.commits.length}`);
    secrets.put({ name: secret, version: index, after, value, openings: [], splits: [], taken: [] });
    return accepted({ kind: 'key', version: index });
  },
});
