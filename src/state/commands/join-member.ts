import { done, refused } from '../apply-context.ts';
import { digestLength } from '../bounds.ts';
import { command } from '../command.ts';
import { text } from '../field.ts';
import { cannotPut, member } from './put-member.ts';

/** Uses up a token and stores the node's addresses. The same node may repeat the command. */
export const joinMember = command({
  op: 'JoinMember',
  number: 23,
  fields: { tokenHash: text(1, digestLength), member },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'voter',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  audited: ({ member: record }) => record,
  essence: ({ member: { nodeId, name, http, peer, promote } }) => [nodeId, name, http, peer, promote],
  apply(context, { tokenHash, member: record }) {
    const { members, ts } = context;
    const known = members.get(record.nodeId);
    if (known !== undefined && known.name === record.name && known.http === record.http && known.peer === record.peer) return done;
    const refusal = cannotPut(context, record);
    if (refusal !== undefined) return refusal;
    // Under another name, the node would outlast the revocation of its machine.
    const holder = members.holderOf(tokenHash) ?? record.name;
    if (holder !== record.name) return refused('token_refused', `the token is for the node of the machine ${holder}`);
    if (!members.useToken(tokenHash, ts)) return refused('token_refused', 'the token is unknown, used or expired');
    members.put(record);
    return done;
  },
});
