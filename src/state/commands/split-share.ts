import type { NodeId } from '../../core/ids.ts';
import { isSignedBy } from '../../crypto/signed-text.ts';
import { signatureLength } from '../bounds.ts';
import { command } from '../command.ts';
import { name, text } from '../field.ts';
import { done, refused } from '../apply-context.ts';
import { haveSameHolders, splitText } from '../secrets.ts';
import { sharedKey } from './seal-secret.ts';

/** Splits a node's share of a secret's key again, for members that have none. */
export const splitShare = command({
  op: 'SplitShare',
  number: 38,
  since: 2,
  fields: { name: name(), node: name<NodeId>(), ...sharedKey, signature: text(1, signatureLength) },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  // Its signature stays valid, and a repeat would end the new shares that members have made from it.
  sender: 'signer',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ secrets }, { op: _op, name: secret, signature, ...split }) {
    const known = secrets.sealed(secret);
    if (known === undefined) return refused('not_found', `there is no sealed secret ${secret}`);
    const { value, splits, taken } = known;
    const { node } = split;
    // The signature is about the present shares, so earlier splits can't be repeated.
    if (!value.shares.some((share) => share.node === node) || !isSignedBy(node, splitText(value, split), signature))
      return refused('invalid_argument', 'the share is not signed by a node that holds one');
    if (haveSameHolders(value.shares, split.shares)) return refused('wrong_state', 'these nodes share the key already');
    secrets.put({
      ...known,
      splits: [...splits.filter((one) => one.node !== node), split],
      taken: taken.filter(({ from }) => !from.includes(node)),
    });
    return done;
  },
});
