import type { NodeId } from '../../core/ids.ts';
import { maxKeyLength } from '../bounds.ts';
import { command } from '../command.ts';
import { name, text } from '../field.ts';
import { done, refused } from '../apply-context.ts';

/**
 * Stores the new addresses of the node that sends it. A learner may send it too, so it changes nothing else, and
 * creates no record: a node with a record joins without a token. The leader writes the first record of a founder.
 */
export const moveMember = command({
  op: 'MoveMember',
  number: 130,
  since: 7,
  fields: { node: name<NodeId>(), http: text(1, maxKeyLength), peer: text(1, maxKeyLength) },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'signer',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  audited: ({ node, http, peer }) => ({ nodeId: node, http, peer }),
  apply({ members }, { node, http, peer }) {
    const known = members.get(node);
    if (known === undefined) return refused('not_found', `node ${node} has no record`);
    members.put({ ...known, http, peer });
    return done;
  },
});
