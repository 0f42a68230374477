import type { NodeId } from '../../core/ids.ts';
import { keyLength, signatureLength } from '../bounds.ts';
import { command } from '../command.ts';
import { name, text, whole } from '../field.ts';
import { done, refused } from '../apply-context.ts';
import { isOwnKey } from '../secrets.ts';

/**
 * How long a key of this generation stays at least: the first not at all, then 10 s, 20 s, up to a day. Each new key
 * starts the moves of all shares again, so a liar could otherwise keep them from ever ending.
 */
const pauseMs = (generation: number): number => (generation < 2 ? 0 : Math.min(10_000 * 2 ** Math.min(generation - 2, 14), 86_400_000));

/**
 * Announces a node's public key for shares of secrets. The signature keeps others from replacing it, and the generation
 * from bringing back an old one.
 */
export const putSealKey = command({
  op: 'PutSealKey',
  number: 35,
  since: 2,
  fields: { node: name<NodeId>(), generation: whole(1), key: text(keyLength, keyLength), signature: text(1, signatureLength) },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  // Keys of made-up nodes would leave no room for those of members.
  sender: 'signer',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ secrets, limits, ts }, { op: _op, ...record }) {
    const known = secrets.keyOf(record.node);
    if (known !== undefined && known.generation >= record.generation)
      return refused('version_mismatch', `the node's key has generation ${known.generation}`, { generation: known.generation });
    if (known === undefined && secrets.keyCount >= limits.maxMembers)
      return refused('overloaded', `there are keys of ${limits.maxMembers} nodes`);
    if (!isOwnKey(record)) return refused('invalid_argument', 'the key is not signed by its node');
    const waitMs = known === undefined ? 0 : known.sinceTs + pauseMs(known.generation) - ts;
    if (waitMs > 0) return refused('overloaded', `the node has replaced its key before; try again in ${waitMs} ms`);
    secrets.putKey({ ...record, sinceTs: pauseMs(record.generation) === 0 ? 0 : ts });
    return done;
  },
});
