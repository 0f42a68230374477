import { versionWith } from '../../core/state-rules.ts';
import { digestLength, maxDelayMs, maxKeyLength, maxNameLength } from '../bounds.ts';
import { command } from '../command.ts';
import { name, optional, setOf, text, whole } from '../field.ts';
import { originOf } from '../machine-rights.ts';
import { type CommandOutcome, done, type ApplyContext, refused } from '../apply-context.ts';
import { isCommandTokenId, operatorId, scopes } from '../tokens.ts';

/** Lets the bearer of a token use client ports. The log holds only the token's hash. */
export const createToken = command({
  op: 'CreateToken',
  number: 32,
  since: 2,
  fields: {
    token: name(),
    hash: text(digestLength, digestLength),
    scopes: setOf(scopes),
    agents: optional(text(1, maxNameLength)),
    swarm: optional(text(1, maxNameLength)),
    keys: optional(text(1, maxKeyLength)),
    ttlMs: optional(whole(1, maxDelayMs)),
  },
  growth: 'little',
  subject: 'none',
  cell: 'any',
  sender: 'voter',
  streamScope: 'never',
  steps: 'usual',
  check: 'none',
  apply(context, { token: id, ttlMs, ...rest }) {
    const refusal = cannotCreateToken(context, id);
    if (refusal !== undefined) return refusal;
    const { tokens, index, ts, by } = context;
    const { hash, agents, swarm, keys } = rest;
    const latestTs = context.version >= versionWith.commandTokensEnd && isCommandTokenId(id) ? tokens.get(by ?? '')?.endTs : undefined;
    const endTs = ttlMs === undefined ? latestTs : Math.min(ts + ttlMs, latestTs ?? Infinity);
    tokens.put({ id, hash, scopes: rest.scopes, agents, swarm, keys, endTs, creator: by, index, ...originOf(context) });
    return done;
  },
});

/** Why no new token can have this id. Drops the expired tokens first. */
export function cannotCreateToken({ tokens, limits, ts, version }: ApplyContext, id: string): CommandOutcome | undefined {
  if (id === operatorId) return refused('invalid_argument', `the id ${id} stands for a node's operator; choose another`);
  if (id === 'leader' && version >= versionWith.leaderIdReserved)
    return refused('invalid_argument', 'the id leader stands for the leader in an audit; choose another');
  tokens.expire(ts);
  if (tokens.get(id) !== undefined) return refused('id_conflict', `there is a token ${id} already`);
  if (tokens.retired.has(id)) return refused('id_conflict', `a token ${id} was revoked or has expired; choose another id`);
  if (tokens.size >= limits.maxTokens) return refused('overloaded', `there are ${limits.maxTokens} tokens; revoke some`);
  return undefined;
}
