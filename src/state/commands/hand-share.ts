import type { NodeId } from '../../core/ids.ts';
import { isSignedBy } from '../../crypto/signed-text.ts';
import { digestLength, maxShareLength, signatureLength } from '../bounds.ts';
import { command } from '../command.ts';
import { name, text } from '../field.ts';
import { done, refused } from '../apply-context.ts';
import { handedText } from '../secrets.ts';

/** Hands a node's share to the recipient that the members approved. The share is sealed to that recipient. */
export const handShare = command({
  op: 'HandShare',
  number: 37,
  since: 2,
  fields: {
    name: name(),
    proposal: text(1, digestLength),
    node: name<NodeId>(),
    sealed: text(1, maxShareLength),
    signature: text(1, signatureLength),
  },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'member',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply({ secrets }, { name: secret, proposal, node, sealed, signature }) {
    const known = secrets.sealed(secret);
    const opening = known?.openings.find((one) => one.proposal === proposal);
    if (known === undefined || opening === undefined)
      return refused('not_found', `no approval to open the secret ${secret} has this id, or its time is up`);
    if (opening.shares.some((share) => share.node === node)) return done;
    const share = { node, sealed };
    if (!known.value.shares.some((one) => one.node === node) || !isSignedBy(node, handedText(known.value, proposal, share), signature))
      return refused('invalid_argument', 'the share is not signed by a node that holds one');
    const more = { ...opening, shares: [...opening.shares, share] };
    secrets.put({ ...known, openings: known.openings.map((one) => (one === opening ? more : one)) });
    return done;
  },
});
