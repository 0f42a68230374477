import { versionWith } from '../../core/state-rules.ts';
import { digestLength } from '../bounds.ts';
import { command } from '../command.ts';
import { name, optional, setOf, text } from '../field.ts';
import { originOf } from '../machine-rights.ts';
import { done, refused } from '../apply-context.ts';
import { scopes } from '../tokens.ts';
import { cannotCreateToken } from './create-token.ts';

const digest = text(digestLength, digestLength);

/** Time in which the node of an admitted machine can join. */
const joinMs = 3_600_000;

/**
 * Gives a machine a token, and uses up its invitation in the same step. An administrator's request needs no invitation.
 * The command may be repeated.
 */
export const admitMachine = command({
  op: 'AdmitMachine',
  number: 128,
  since: 7,
  fields: {
    machine: name(),
    token: name(),
    hash: digest,
    scopes: setOf(scopes),
    /** The hash under which `PutJoinToken` has stored the invitation. */
    invitation: optional(digest),
    /** The hash of a new join token, if the machine runs a node. */
    joinHash: optional(digest),
  },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'voter',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { machine, token: id, hash, scopes: given, invitation, joinHash }) {
    const { tokens, members, index, ts, by, version } = context;
    if (tokens.get(id)?.hash === hash) return done;
    const refusal = cannotCreateToken(context, id);
    if (refusal !== undefined) return refusal;
    if (invitation !== undefined) {
      if (tokens.ofMachine(machine).length > 0) return refused('id_conflict', `there is a machine ${machine} already`);
      if (!members.useToken(invitation, ts)) return refused('token_refused', 'the invitation is used or has expired');
      const holder = version < versionWith.rightsEndWithMachine ? undefined : machine;
      if (joinHash !== undefined) members.putToken(joinHash, { endTs: ts + joinMs, holder });
    }
    tokens.put({
      id,
      hash,
      scopes: given,
      agents: undefined,
      swarm: undefined,
      keys: undefined,
      endTs: undefined,
      creator: by,
      index,
      machine,
      ...originOf(context),
    });
    return done;
  },
});
